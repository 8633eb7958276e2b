"""NodePools as people write them: what the API server makes of one, and what it refuses.

Owns what happens between a file and the object that Karpenter sees: nulls, texts that aren't
texts, fields in the wrong place. Leaves what is read of the result, and its defaults, to
:mod:`hooks.protocol.karpenter`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import takewhile
from types import MappingProxyType
from typing import Any, Final

from pydantic import TypeAdapter, ValidationError

from hooks.protocol import suggestions
from hooks.protocol.fields import Fields, meant
from hooks.protocol.karpenter import defaults_of, parse_nodepool
from hooks.protocol.karpenter_shapes import PoolShape
from hooks.protocol.problems import Location, labelled, problem, problems, refused
from hooks.protocol.validation import path
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from hooks.rotation.model.objects import Pool
from hooks.rotation.model.quantity import parse_quantity

Json = dict[str, Any]

_INVALID: Final = ObjectCode.NODEPOOL_INVALID
_TEMPLATE_SPEC: Final = ("spec", "template", "spec")
_DURATION: Final = "([0-9]+[smh])+"
_SPANS: Final[Mapping[str, tuple[re.Pattern[str], str, Callable[[object], str]]]] = (
    MappingProxyType(
        {
            "expireAfter": (
                re.compile(f"{_DURATION}|Never"),
                "must be Never, or a duration such as 336h",
                lambda found: suggestions.duration_or(found, "Never"),
            ),
            "terminationGracePeriod": (
                re.compile(_DURATION),
                "must be a duration such as 1h",
                suggestions.duration,
            ),
        }
    )
)
"""What Karpenter takes, which is less than Go's durations."""
_FIELDS: Final[Fields] = MappingProxyType(
    {
        "": frozenset({"apiVersion", "kind", "metadata", "spec", "status"}),
        "spec": frozenset({"disruption", "limits", "replicas", "template", "weight"}),
        "spec.disruption": frozenset({"budgets", "consolidateAfter", "consolidationPolicy"}),
        "spec.template": frozenset({"metadata", "spec"}),
        "spec.template.metadata": frozenset({"annotations", "labels"}),
        "spec.template.spec.nodeClassRef": frozenset({"group", "kind", "name"}),
        "spec.template.spec": frozenset(
            {
                "expireAfter",
                "nodeClassRef",
                "requirements",
                "startupTaints",
                "taints",
                "terminationGracePeriod",
            }
        ),
    }
)
_OPERATORS: Final = ("In", "NotIn", "Exists", "DoesNotExist", "Gte", "Lte", "Gt", "Lt")
_LABEL_VALUE: Final = re.compile("([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?")
_SHAPE: Final = TypeAdapter(PoolShape)


@dataclass(frozen=True, slots=True)
class PoolFile:
    """What can be read of a NodePool, what of it is wrong, and which defaults it gets."""

    pool: Pool
    findings: tuple[Finding, ...]
    defaults: tuple[tuple[str, str], ...]
    """Name and value of each duration that the file leaves out."""


def parse_nodepool_file(value: Mapping[str, Any]) -> PoolFile:
    """Read a NodePool with a name from a file; nothing else that is wrong with it is an error."""
    stored = _pruned(value)
    found = [*_misplaced(stored), *_durations(stored)]
    for check in (_metadata, _quantities, _shape, _requirements):
        for place, finding in list(check(stored)):
            found.append(finding)
            _drop(stored, place)
    spec = _part(stored, *_TEMPLATE_SPEC)
    unsaid = tuple((name, text) for name, text in defaults_of(spec).items() if name not in spec)
    return PoolFile(parse_nodepool(stored), tuple(found), unsaid)


def _pruned(value: Mapping[str, Any]) -> Json:
    """The object without its nulls; a label or annotation of its own without a value is empty."""
    stored = _without_nulls(value)
    metadata = value.get("metadata")
    for kind in ("labels", "annotations"):
        texts = metadata.get(kind) if isinstance(metadata, dict) else None
        if isinstance(texts, dict):
            filled = {key: "" if text is None else text for key, text in texts.items()}
            stored["metadata"][kind] = filled
    return stored


def _without_nulls(value: Mapping[str, Any]) -> Json:
    return {
        key: _without_nulls(part) if isinstance(part, dict) else part
        for key, part in value.items()
        if part is not None
    }


def _part(value: Json, *place: str) -> Json:
    """An object inside of another one; an empty one where there is none."""
    found: Any = value
    for step in place:
        found = found.get(step) if isinstance(found, dict) else None
    return found if isinstance(found, dict) else {}


def _drop(value: Json, place: Location) -> None:
    """Leave out a field, or the whole list that it is in."""
    *above, last = takewhile(lambda step: isinstance(step, str), place)
    _part(value, *map(str, above)).pop(str(last), None)


def _misplaced(value: Json) -> Iterator[Finding]:
    """Known fields in another place. Others may be those of a newer Karpenter."""
    for place, names in _FIELDS.items():
        steps = tuple(place.split(".")) if place else ()
        for name in _part(value, *steps):
            advice = "" if name in names else meant(name, place, _FIELDS)
            if advice:
                field = path((*steps, name))
                text = f"{field} {advice}; where it stands it has no effect"
                yield warning(ObjectCode.UNKNOWN_FIELD, text, field)


def _metadata(value: Json) -> Iterator[tuple[Location, Finding]]:
    for place in (("metadata",), ("spec", "template", "metadata")):
        yield from labelled(_INVALID, _part(value, *place), *place)


def _durations(value: Json) -> Iterator[Finding]:
    """Durations that Karpenter's schema refuses; each is made a text that is none for anybody.

    So it doesn't become the default, for nobody knows yet what it is to be.
    """
    spec = _part(value, *_TEMPLATE_SPEC)
    for name, (grammar, says, guess) in _SPANS.items():
        text = spec.get(name)
        if text is None or (isinstance(text, str) and grammar.fullmatch(text)):
            continue
        spec[name] = f"({suggestions.shown(text)})"
        advice = refused(says, text, guess(text))
        yield problem(_INVALID, (*_TEMPLATE_SPEC, name), advice)


def _quantities(value: Json) -> Iterator[tuple[Location, Finding]]:
    for place in (("spec", "limits"), ("status", "resources")):
        for name, amount in _part(value, *place).items():
            try:
                parse_quantity(amount)
            except ValueError:
                says = refused("must be a quantity such as 100 or 1.5Gi", amount)
                yield (*place, name), problem(_INVALID, (*place, name), says)


def _requirements(value: Json) -> Iterator[tuple[Location, Finding]]:
    """Operators and values that are none; their types are right by now."""
    for index, each in enumerate(_part(value, *_TEMPLATE_SPEC).get("requirements", ())):
        place, operator = (*_TEMPLATE_SPEC, "requirements", index), each.get("operator")
        if operator not in _OPERATORS:
            guess = suggestions.one_of(operator, _OPERATORS)
            says = refused(f"must be one of {', '.join(_OPERATORS)}", operator, guess)
            yield place, problem(_INVALID, (*place, "operator"), says)
        for number, text in enumerate(each.get("values") or ()):
            if not _LABEL_VALUE.fullmatch(text):
                says = refused("must be a label's value: up to 63 letters, digits, - _ and .", text)
                yield place, problem(_INVALID, (*place, "values", number), says)


def _shape(value: Json) -> list[tuple[Location, Finding]]:
    """Everything else that has another type than it should."""
    try:
        _SHAPE.validate_python(value)
    except ValidationError as error:
        return problems(error, _INVALID, _FIELDS)
    return []
