"""Conversion of validation errors in user-written manifests to messages that help the user fix them.

Each problem is reported as a :class:`Finding`. Its message gives the field, the invalid value and, if
possible, a correction from :mod:`.suggestions`. Hook requests are machine-generated, so
:mod:`hooks.protocol.validation` handles their errors instead.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from hooks.protocol.manifests import suggestions
from hooks.protocol.manifests.unknown_fields import Fields, unknown_field_message
from hooks.protocol.ownership import dict_at
from hooks.protocol.policy_formats import LABEL_VALUE, LABEL_VALUE_MESSAGE
from hooks.protocol.validation import format_field_path
from hooks.rotation.model.codes import Finding, ObjectCode, fatal

Location = tuple[str | int, ...]

REQUIRED_MESSAGE: Final = "is required, but is missing"

_NAME_PART: Final = re.compile(r"[a-z0-9]([a-z0-9-]*[a-z0-9])?")
_MAX_NAME_LENGTH: Final = 253
_NAME_MESSAGE: Final = (
    f"must have at most {_MAX_NAME_LENGTH} lower-case letters, digits, '-' and '.', and begin and end with a"
    " letter or digit"
)
_LABEL_VALUE_REGEX: Final = re.compile(f"(?=.{{0,63}}$){LABEL_VALUE}")
_ANY_STRING_REGEX: Final = re.compile(".*", re.DOTALL)
_MESSAGE_TEMPLATES: Final[Mapping[str, str]] = frozendict(
    {
        "missing": REQUIRED_MESSAGE,
        "string_type": "must be a string",
        "bool_type": "must be true or false",
        "int_type": "must be a whole number",
        "literal_error": "must be {expected}",
        "greater_than_equal": "must be at least {ge}",
        "less_than_equal": "must be at most {le}",
        "too_short": "must not be empty",
        "too_long": "must have at most {max_length} entries, but has {actual_length}",
        "string_too_long": "must be at most {max_length} characters long",
        "list_type": "must be a list",
        "dict_type": "must be an object with fields",
        "model_type": "must be an object with fields",
    }
)
"""The message template for each pydantic error type, to be filled in from the error's context.

noderotation's custom error types are not listed, because they carry their own message.
"""

_SUGGESTERS: Final[Mapping[str, Callable[[Any], str]]] = frozendict(
    {
        "string_type": suggestions.string_hint,
        "bool_type": suggestions.unquoted_hint,
        "int_type": suggestions.unquoted_hint,
        "list_type": suggestions.list_hint,
        "greater_than_equal": suggestions.no_hint,
        "less_than_equal": suggestions.no_hint,
        "dict_type": suggestions.no_hint,
        "model_type": suggestions.no_hint,
        "format": suggestions.no_hint,
        "duration": suggestions.duration_hint,
        "zone": suggestions.time_zone_hint,
    }
)
"""The function that suggests a corrected value, for each pydantic error type.

The messages for these error types also quote the invalid value.
"""

_SELECTOR_EXAMPLE: Final = "{matchLabels: {team: shop}}"
_EXAMPLES: Final[Mapping[str, str]] = frozendict(
    {
        "nodePoolSelector": _SELECTOR_EXAMPLE,
        "successorNodePools": _SELECTOR_EXAMPLE,
        "podSelector": _SELECTOR_EXAMPLE,
        "operatorManagedBudgets": _SELECTOR_EXAMPLE,
        "matchLabels": "{team: shop}",
        "matchExpressions": "[{key: team, operator: In, values: [shop]}]",
        "maintenanceWindows": '[{timezone: UTC, days: [Sat], start: "02:00", end: "06:00"}]',
        "exclusions": '[{start: "2026-12-24T00:00:00Z", end: "2026-12-27T00:00:00Z"}]',
        "drift": "{soak: 20h, deadline: 120h}",
        "surge": "{parallelism: 2}",
        "matchNodeRequirements": "{required: [kubernetes.io/arch]}",
        "forcefulFallback": "{enabled: true}",
        "wholeNodeReservation": "{enabled: false}",
        "safety": "{recoveryTimeout: 30m}",
        "prePull": "{enabled: true}",
        "imagePullSecrets": "[{name: registry-credentials}]",
        "jobs": "{}",
    }
)
"""A valid value for each field of a RotationPolicy that holds an object or a list of objects."""


def validation_findings(
    error: ValidationError, code: ObjectCode, fields: Fields, *root: str
) -> list[tuple[Location, Finding]]:
    """Convert each error in a pydantic ValidationError to a problem report (Finding) for the user.

    Return (field path, Finding) pairs, where each Finding has the severity fatal and the code ``code``.
    ``root`` is the path of the part of the manifest that was validated, such as ``spec``, and the
    returned paths are relative to ``root``. ``fields`` lists the valid field names, which are used to
    suggest corrections.
    """
    # Unlike the returned path, the text of a Finding names the field by its full path.
    return [
        (
            detail["loc"],
            field_finding(code, (*root, *detail["loc"]), _error_message(detail, fields, root)),
        )
        for detail in error.errors(include_url=False)
    ]


def field_finding(code: ObjectCode, place: Location, message: str) -> Finding:
    """Return a problem report (Finding) of severity fatal for one invalid field of a manifest.

    ``place`` is the path of the field. The report's text is that path followed by ``message``, such as
    ``metadata.name is required, but is missing.`` This function adds the final full stop.
    """
    field = format_field_path(place)
    return fatal(code, f"{field} {message}.", field)


def metadata_findings(
    code: ObjectCode, metadata: object, *root: str
) -> Iterator[tuple[Location, Finding]]:
    """Check a manifest's labels and annotations for values that the API server would reject.

    For each such value, yield its path and a problem report (Finding) of severity fatal. ``root`` is
    the path of ``metadata`` in the manifest.
    """
    for kind, pattern, message in (
        ("labels", _LABEL_VALUE_REGEX, LABEL_VALUE_MESSAGE),
        ("annotations", _ANY_STRING_REGEX, "must be a string"),
    ):
        for key, value in dict_at(metadata, kind).items():
            # The API server stores a null value as an empty string, which is valid.
            if value is None or (isinstance(value, str) and pattern.fullmatch(value)):
                continue
            place = (*root, kind, key)
            yield place, field_finding(code, place, _invalid_label_message(message, value))


def name_findings(code: ObjectCode, name: str) -> Iterator[Finding]:
    """Yield a fatal finding if the API server would reject the manifest's ``metadata.name``."""
    if len(name) > _MAX_NAME_LENGTH or not all(map(_NAME_PART.fullmatch, name.split("."))):
        yield field_finding(code, ("metadata", "name"), invalid_value_message(_NAME_MESSAGE, name))


def _error_message(detail: ErrorDetails, fields: Fields, root: tuple[str, ...]) -> str:
    """Return the user-facing message for one pydantic error, without the path of the field."""
    context, value = detail.get("ctx", {}), detail["input"]
    *parents, name = (*root, *(step for step in detail["loc"] if isinstance(step, str))) or ("",)
    if detail["type"] == "extra_forbidden":
        return unknown_field_message(name, ".".join(parents), fields, value)
    template = _MESSAGE_TEMPLATES.get(detail["type"])
    message = detail["msg"] if template is None else template.format(**context)
    if detail["type"] in {"model_type", "dict_type", "list_type"} and name in _EXAMPLES:
        hint = _off_hint(name) if value is False else _example_hint(name)
        return invalid_value_message(message, value, hint)
    if detail["type"] == "missing" and parents[-1:] == ["imagePullSecrets"]:
        message += suggestions.as_sentence(_example_hint(parents[-1]))
    if detail["type"] == "literal_error":
        return invalid_value_message(
            message, value, suggestions.choice_hint(value, context["expected"].split("'")[1::2])
        )
    if detail["type"] == "string_too_long":
        return f"{message}, but has {len(value)} characters"
    if detail["type"] == "label":
        return _invalid_label_message(message, value)
    suggest = _SUGGESTERS.get(detail["type"])
    return message if suggest is None else invalid_value_message(message, value, suggest(value))


def _off_hint(field: str) -> str:
    # This is the only section that is on by default.
    return "write `jobs: {enabled: false}`" if field == "jobs" else "remove the field"


def _example_hint(field: str) -> str:
    return f"for example, write `{field}: {_EXAMPLES[field]}`"


def _invalid_label_message(message: str, value: object) -> str:
    """Return the error message for an invalid label or annotation value.

    ``message`` states the rule for the value, such as the allowed characters. If ``value`` is not a
    string at all, the result omits that rule and only asks for a string.
    """
    if isinstance(value, str):
        return invalid_value_message(message, value)
    return invalid_value_message("must be a string", value, suggestions.string_hint(value))


def invalid_value_message(requirement: str, value: object, suggestion: str = "") -> str:
    """Return an error message that states the ``requirement``, the actual ``value`` and any correction.

    An example is ``must be a duration such as 1h, but is '2d'. Write 48h``.
    """
    hints = map(suggestions.as_sentence, (suggestion, suggestions.general_hint(value)))
    return f"{requirement}, but is {suggestions.format_value(value)}{''.join(hints)}"
