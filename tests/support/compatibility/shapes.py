"""The members of a JSON value and their types, for the parts of an answer whose wording may change."""

from typing import Any, Final

TYPES: Final = {
    str: "string",
    int: "number",
    float: "number",
    bool: "boolean",
    type(None): "null",
}


def shape(value: Any) -> Any:
    """The same with types in place of values; a list has one item, with all that its items have."""
    if isinstance(value, dict):
        return {name: shape(part) for name, part in value.items()}
    if isinstance(value, list):
        return [_joined([shape(item) for item in value])] if value else []
    return TYPES[type(value)]


def _joined(shapes: list[Any]) -> Any:
    """One shape for several."""
    if all(isinstance(one, dict) for one in shapes):
        names = dict.fromkeys(name for one in shapes for name in one)
        return {name: _joined([one[name] for one in shapes if name in one]) for name in names}
    if all(isinstance(one, list) for one in shapes):
        items = [item for one in shapes for item in one]
        return [_joined(items)] if items else []
    return " or ".join(sorted({str(one) for one in shapes}))
