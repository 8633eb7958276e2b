"""Provides the decorator for dataclasses whose instances never change, and a fast way to copy them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from functools import cache
from operator import attrgetter
from typing import TYPE_CHECKING, Any, TypeVar, dataclass_transform

_Value = TypeVar("_Value")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def value_class(cls: type[_Value]) -> type[_Value]:
    """Return ``cls`` as a dataclass with slots, whose instances are compared and hashed by their fields.

    The type checker refuses an assignment to a field. ``frozen=True`` would also refuse it at run time, but
    makes each construction several times slower, and compiles six methods for each class whenever a command
    starts. This decorator compiles one.
    """
    made: Any = dataclass(slots=True, eq=False, repr=False)(cls)
    key = attrgetter(*[each.name for each in fields(made) if each.compare] or ["__class__"])

    def equals(self: object, other: object) -> object:
        return key(self) == key(other) if type(other) is type(self) else NotImplemented

    made.__eq__, made.__hash__, made.__repr__ = equals, lambda self: hash(key(self)), _describe
    result: type[_Value] = made
    return result


if TYPE_CHECKING:
    # mypy verifies the names and types of the changes only for this function.
    from dataclasses import replace as replace  # noqa: PLC0414
else:

    def replace(value: _Value, /, **changes: object) -> _Value:
        """Return a changed copy like ``dataclasses.replace``, but faster, for use in the forecast's loops.

        The constructor must accept all fields by position.
        """
        read, positions = _layout(type(value))
        cls, *arguments = read(value)
        for name, new in changes.items():
            arguments[positions[name]] = new
        return cls(*arguments)


@cache
def _layout(cls: type) -> tuple[Callable[[object], tuple[Any, ...]], dict[str, int]]:
    """Return a function that reads the class and the fields of an instance, and each field's position."""
    positions = {each.name: index for index, each in enumerate(fields(cls))}
    return attrgetter("__class__", *positions), positions


def _describe(self: Any) -> str:  # noqa: ANN401 - any dataclass
    parts = (f"{each.name}={getattr(self, each.name)!r}" for each in fields(self) if each.repr)
    return f"{type(self).__qualname__}({', '.join(parts)})"
