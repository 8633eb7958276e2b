"""What is wrong with an object that people wrote, as findings: the field, what was found, what to write.

Owns the wording of what pydantic refuses. Leaves the guesses to :mod:`hooks.protocol.suggestions`,
and requests, which no person writes, to :mod:`hooks.protocol.validation`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, Final

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from hooks.protocol import suggestions
from hooks.protocol.fields import Fields, unknown
from hooks.protocol.policy_formats import LABEL_VALUE
from hooks.protocol.validation import path
from hooks.rotation.model.codes import Finding, ObjectCode, fatal

Location = tuple[str | int, ...]

_LABEL: Final = re.compile(f"(?=.{{0,63}}$){LABEL_VALUE}")
_ANYTHING: Final = re.compile(".*", re.DOTALL)
_ADVICE: Final[Mapping[str, str]] = MappingProxyType(
    {
        "missing": "must be given",
        "string_type": "must be a text",
        "bool_type": "must be true or false",
        "int_type": "must be a whole number",
        "literal_error": "must be {expected}",
        "greater_than_equal": "must be at least {ge}",
        "less_than_equal": "must be at most {le}",
        "too_short": "must not be empty",
        "too_long": "must not have more than {max_length} entries",
        "string_too_long": "must not be longer than {max_length} characters",
        "list_type": "must be a list",
        "dict_type": "must be an object with fields",
        "model_type": "must be an object with fields",
    }
)
"""By pydantic's kind of error, with what it knows about the case. Our own kinds bring their text."""

_GUESSES: Final[Mapping[str, Callable[[Any], str]]] = MappingProxyType(
    {
        "string_type": suggestions.quoted,
        "bool_type": suggestions.truth,
        "int_type": suggestions.whole,
        "list_type": suggestions.listed,
        "greater_than_equal": suggestions.nothing,
        "less_than_equal": suggestions.nothing,
        "size": suggestions.nothing,
        "clock": suggestions.clock,
        "duration": suggestions.duration,
        "age": suggestions.age,
        "zone": suggestions.zone,
        "instant": suggestions.instant,
    }
)
"""By kind of error: what to write instead. These kinds also show what was found."""


def problems(
    error: ValidationError, code: ObjectCode, fields: Fields, *root: str
) -> list[tuple[Location, Finding]]:
    """Each problem with its place, of a part that stands at ``root`` of its object."""
    return [
        (detail["loc"], problem(code, (*root, *detail["loc"]), _told(detail, fields, root)))
        for detail in error.errors(include_url=False)
    ]


def problem(code: ObjectCode, place: Location, says: str) -> Finding:
    """A fatal finding about one field; its message begins with the field's path."""
    field = path(place)
    return fatal(code, f"{field} {says}", field)


def labelled(code: ObjectCode, metadata: object, *root: str) -> Iterator[tuple[Location, Finding]]:
    """The labels and annotations that the API server refuses, each with its place."""
    parts = metadata if isinstance(metadata, dict) else {}
    for kind, grammar, says in (
        ("labels", _LABEL, "must be a label value: at most 63 letters, digits, -, _ or ."),
        ("annotations", _ANYTHING, "must be a text"),
    ):
        values = parts.get(kind)
        for key, value in values.items() if isinstance(values, dict) else ():
            # Without a value it is an empty one.
            if value is None or (isinstance(value, str) and grammar.fullmatch(value)):
                continue
            place = (*root, kind, key)
            yield place, problem(code, place, _no_label(says, value))


def _told(detail: ErrorDetails, fields: Fields, root: tuple[str, ...]) -> str:
    context, found = detail.get("ctx", {}), detail["input"]
    if detail["type"] == "extra_forbidden":
        *above, name = (step for step in detail["loc"] if isinstance(step, str))
        return unknown(name, ".".join((*root, *above)), fields)
    advice = _ADVICE.get(detail["type"])
    says = detail["msg"] if advice is None else advice.format(**context)
    if detail["type"] == "literal_error":
        return refused(says, found, suggestions.one_of(found, context["expected"].split("'")[1::2]))
    if detail["type"] == "label":
        return _no_label(says, found)
    guess = _GUESSES.get(detail["type"])
    return says if guess is None else refused(says, found, guess(found))


def _no_label(says: str, found: object) -> str:
    """Of what isn't even a text nobody needs to know which characters it may have."""
    if isinstance(found, str):
        return refused(says, found)
    return refused("must be a text", found, suggestions.quoted(found))


def refused(says: str, found: object, instead: str = "") -> str:
    """What must be, what is, and how to get there."""
    text = f"{says}, not {suggestions.shown(found)}"
    hints = [hint for hint in (instead, suggestions.of_any_text(found)) if hint]
    return f"{text}: {', and '.join(hints)}" if hints else text
