"""This module provides a cached property decorator that takes no lock.

On Python 3.11, ``functools.cached_property`` uses one lock for all instances of a class. If one
NodePool's sync request waited for the API server inside such a property, it would block the syncs of all
other NodePools. No lock is needed, because each object with a ``lazy`` property belongs to one sync request
and therefore to one thread.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, TypeVar, overload

Value = TypeVar("Value")


class lazy(Generic[Value]):  # noqa: N801 - a decorator, so lowercase like property
    """A decorator that turns a method without arguments into an attribute computed once per instance."""

    def __init__(self, compute: Callable[[Any], Value]) -> None:
        self._compute = compute
        self.__doc__ = compute.__doc__

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    @overload
    def __get__(self, instance: None, owner: type) -> lazy[Value]: ...
    @overload
    def __get__(self, instance: object, owner: type) -> Value: ...
    def __get__(self, instance: object | None, owner: type) -> lazy[Value] | Value:
        """Call the decorated method on first access, cache the result on ``instance``, and return the result.

        Later reads find the instance attribute first and do not call this method. Access through the
        class returns the descriptor itself.
        """
        if instance is None:
            return self
        value = self._compute(instance)
        instance.__dict__[self._name] = value
        return value
