"""Validation of JSON bodies and parsed objects against pydantic and msgspec schemas.

A validation failure is raised as :class:`ShapeError` with the path of the invalid field. The schemas
are in the other modules of this package.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, Final, TypeVar

import msgspec
from pydantic import TypeAdapter, ValidationError

from hooks.protocol.errors import MAX_PATH_LENGTH, ShapeError

T = TypeVar("T")

_ADAPTERS: Final[dict[type, TypeAdapter[Any]]] = {}
_STRUCT_LOCATION: Final = re.compile(r" - at (?:`key` in )?`\$(.*)`\Z")
_MISSING_FIELD: Final = re.compile(r"Object missing required field `(.*)`")
_STRUCT_MESSAGES: Final = (
    ("Expected `str` of length", "should have at least 1 character"),
    ("Expected `str", "should be a valid string"),
    ("Expected `object", "should be an object"),
    ("Expected `array", "should be a valid list"),
)


def from_bytes(adapter: TypeAdapter[T], body: bytes) -> T:
    """Parse a JSON body and validate it against a schema, skipping fields that the schema does not list.

    Raises ShapeError if the body is not JSON or does not match the schema.
    """
    # The parser rejects a lone Unicode surrogate or more than 200 levels of nesting, even in a skipped
    # field. If a key occurs twice, the last value is used, as in Go's and Python's JSON parsers.
    #
    # NaN and Infinity are not valid JSON, but the parser tolerates them. This is harmless, because no
    # schema has a floating-point field.
    try:
        return adapter.validate_json(body)
    except ValidationError as error:
        raise _shape_error(error) from None


def adapter_for(shape: type[T]) -> TypeAdapter[T]:
    """Return the validator for a schema. It is built on first use, so that commands start quickly."""
    if shape not in _ADAPTERS:
        _ADAPTERS[shape] = TypeAdapter(shape)
    return _ADAPTERS[shape]


def from_object(shape: type[T], value: object) -> T:
    """Validate already parsed JSON against a schema and return the result, or raise ShapeError."""
    try:
        return adapter_for(shape).validate_python(value)
    except ValidationError as error:
        raise _shape_error(error) from None


def struct_from_bytes(decoder: msgspec.json.Decoder[T], body: bytes) -> T:
    """Parse a JSON body like :func:`from_bytes`, but against a msgspec schema."""
    try:
        if not body.isascii():
            # msgspec does not verify the encoding of the fields that it skips.
            body.decode()
        return decoder.decode(body)
    except msgspec.ValidationError as error:
        raise _struct_error(error) from None
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise ShapeError("body", f"Invalid JSON: {error}") from None


def struct_from_object(shape: type[T], value: object) -> T:
    """Validate already parsed JSON like :func:`from_object`, but against a msgspec schema."""
    try:
        return msgspec.convert(value, shape)
    except msgspec.ValidationError as error:
        raise _struct_error(error) from None
    except UnicodeEncodeError as error:
        raise ShapeError(
            "body", f"has the key {error.object[:64]!r}, which is not valid UTF-8"
        ) from None


def format_field_path(location: Sequence[str | int]) -> str:
    """Format a sequence of keys and list indexes as a path such as ``spec.maintenanceWindows[1].start``."""
    text = ""
    for step in location:
        text += f"[{step}]" if isinstance(step, int) else f".{step}"
    return text.removeprefix(".")[:MAX_PATH_LENGTH]


def _shape_error(error: ValidationError) -> ShapeError:
    first = error.errors(include_url=False, include_context=False, include_input=False)[0]
    return ShapeError(
        format_field_path(first["loc"]) or "body", _error_message(first["type"], first["msg"])
    )


def _struct_error(error: msgspec.ValidationError) -> ShapeError:
    """Return the path and the problem, which msgspec reports only as one sentence."""
    problem, *location = _STRUCT_LOCATION.split(str(error))
    path = "".join(location)
    if missing := _MISSING_FIELD.fullmatch(problem):
        path, problem = f"{path}.{missing[1]}", "is missing"
    known = (message for start, message in _STRUCT_MESSAGES if problem.startswith(start))
    return ShapeError(path.removeprefix(".") or "body", next(known, problem))


def _error_message(kind: str, message: str) -> str:
    if kind == "missing":
        return "is missing"
    return message.replace("Input should be", "should be", 1)
