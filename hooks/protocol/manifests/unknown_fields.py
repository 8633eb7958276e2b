"""Error messages for misplaced or misspelt fields in a manifest.

The caller supplies the fields that are valid for the kind of object.
"""

from collections.abc import Iterator, Mapping
from typing import get_args

from pydantic import BaseModel

from hooks.protocol.manifests import suggestions

type Fields = Mapping[str, frozenset[str]]
"""The valid field names at each path of an object.

A path such as ``spec.maintenanceWindows`` has no list indexes. The empty path is the top level.
"""


def fields_of(shape: type[BaseModel], place: str) -> dict[str, frozenset[str]]:
    """Return the valid field names at each path of a manifest, as defined by the pydantic model ``shape``.

    Nested models are included. ``place`` is the path of ``shape`` itself in the manifest, such as
    ``spec``. The result is used to explain misplaced and misspelt fields.
    """
    names = {entry.alias or name: entry.annotation for name, entry in shape.model_fields.items()}
    fields = {place: frozenset(names)}
    for name, annotation in names.items():
        for model in _nested_models(annotation):
            fields |= fields_of(model, f"{place}.{name}")
    return fields


def misplaced_field_advice(name: str, place: str, fields: Fields) -> str:
    """Return advice for the unexpected field ``name`` at the path ``place`` of a manifest.

    The advice gives the paths where the field belongs, or else a valid field with a similar name. The
    result is empty if there is neither.
    """
    valid_paths = [
        f"{other}.{name}".lstrip(".") for other, names in fields.items() if name in names
    ]
    if valid_paths:
        return f"is in the wrong place. Move the field to {' or '.join(valid_paths)}"
    hint = suggestions.choice_hint(name, fields.get(place, ()))
    return f"is not a known field{suggestions.as_sentence(hint)} instead" if hint else ""


def unknown_field_message(name: str, place: str, fields: Fields, value: object = None) -> str:
    """Return the error message for the field ``name``, which is not allowed at the path ``place``.

    The message suggests the correct path or spelling if possible. ``value`` is the field's value.
    """
    if "matchLabels" in fields.get(place, ()) and isinstance(value, (str, int)):
        text = value if isinstance(value, str) else suggestions.format_value(value)
        label = f"{name[:64]}: {suggestions.format_value(text)}"
        return f"is not a known field. To select by this label, write `matchLabels: {{{label}}}`"
    return (
        misplaced_field_advice(name, place, fields)
        or "is not a known field. Check the spelling, or remove the field"
    )


def _nested_models(annotation: object) -> Iterator[type[BaseModel]]:
    """Yield the pydantic models that occur in a type annotation such as ``list[Model] | None``."""
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for argument in get_args(annotation):
        yield from _nested_models(argument)
