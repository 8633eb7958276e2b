"""Validation of JSON bodies and parsed objects against pydantic schemas.

A validation failure is raised as :class:`ShapeError` with the path of the invalid field. The schemas
are in the other modules of this package.
"""

from collections.abc import Sequence
from typing import Any, Final

from pydantic import TypeAdapter, ValidationError

from hooks.protocol.errors import MAX_PATH_LENGTH, ShapeError

_ADAPTERS: Final[dict[type, TypeAdapter[Any]]] = {}


def from_bytes[T](shape: type[T], body: bytes) -> T:
    """Parse a JSON body and validate it against a schema, skipping fields that the schema does not list.

    Raises ShapeError if the body is not JSON or does not match the schema.
    """
    # The parser rejects a lone Unicode surrogate or more than 200 levels of nesting, even in a skipped
    # field. If a key occurs twice, the last value is used, as in Go's and Python's JSON parsers.
    #
    # NaN and Infinity are not valid JSON, but the parser tolerates them. This is harmless, because no
    # schema has a floating-point field.
    try:
        return adapter_for(shape).validate_json(body)
    except ValidationError as error:
        raise _shape_error(error) from None


def adapter_for[T](shape: type[T]) -> TypeAdapter[T]:
    """Return the validator for a schema. Building one takes milliseconds, so each is built only once."""
    if shape not in _ADAPTERS:
        _ADAPTERS[shape] = TypeAdapter(shape)
    return _ADAPTERS[shape]


def from_object[T](shape: type[T], value: object) -> T:
    """Validate already parsed JSON against a schema and return the result, or raise ShapeError."""
    try:
        return adapter_for(shape).validate_python(value)
    except ValidationError as error:
        raise _shape_error(error) from None


def format_field_path(location: Sequence[str | int]) -> str:
    """Format a sequence of keys and list indexes as a path such as ``spec.maintenanceWindows[1].start``."""
    text = ""
    for step in location:
        text += f"[{step}]" if isinstance(step, int) else f".{step}"
    return text.removeprefix(".")[:MAX_PATH_LENGTH]


def _shape_error(error: ValidationError) -> ShapeError:
    first = error.errors(include_url=False, include_context=False, include_input=False)[0]
    message = first["msg"].replace("Input should be", "should be", 1)
    if first["type"] == "missing":
        message = "is missing"
    elif first["type"] == "dict_type":
        # For input that is already parsed, pydantic would ask for a Python "dictionary".
        message = "should be an object"
    return ShapeError(format_field_path(first["loc"]) or "body", message)
