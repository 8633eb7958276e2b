"""Validation and parsing of NodePool manifests from files, which the API server has not yet checked.

This module does what the API server would do when the manifest is applied: it drops null fields and
detects invalid values, such as a label that is not a string. It also reports fields that are at the
wrong path. :mod:`hooks.protocol.karpenter` then parses the result and applies the defaults.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import takewhile
from typing import Any, Final

from pydantic import ValidationError

from hooks.protocol.karpenter import defaults_of, parse_nodepool
from hooks.protocol.karpenter_shapes import PoolShape
from hooks.protocol.manifests import suggestions
from hooks.protocol.manifests.errors import (
    Location,
    field_finding,
    invalid_value_message,
    metadata_findings,
    name_findings,
    validation_findings,
)
from hooks.protocol.manifests.unknown_fields import Fields, misplaced_field_advice
from hooks.protocol.ownership import dict_at, member_at
from hooks.protocol.policy_formats import LABEL_VALUE_MESSAGE
from hooks.protocol.validation import adapter_for, format_field_path
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.quantity import parse_quantity

Json = dict[str, Any]

_INVALID: Final = ObjectCode.NODEPOOL_INVALID
_TEMPLATE_SPEC: Final = ("spec", "template", "spec")
_DURATION: Final = "([0-9]+[smh])+"
_DURATION_FIELDS: Final = {
    "expireAfter": (re.compile(f"{_DURATION}|Never"), "must be Never or a duration such as 336h"),
    "terminationGracePeriod": (re.compile(_DURATION), "must be a duration such as 1h"),
}
"""The duration fields of a NodePool's template, each with its pattern and error message.

The patterns are those of Karpenter's CRD, which accepts only a subset of Go durations.
"""
_FIELDS: Final[Fields] = frozendict(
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


@dataclass(frozen=True, slots=True)
class PoolFile:
    """The result of parsing a NodePool manifest from a file.

    ``pool`` is the NodePool, built from the valid fields. ``findings`` lists the problems in the
    manifest. ``defaults`` lists the default values that apply to omitted duration fields.
    """

    pool: Pool
    findings: tuple[Finding, ...]
    defaults: tuple[tuple[str, str], ...]
    """The name and default value of each duration field that the manifest omits."""


def parse_nodepool_file(value: Mapping[str, Any]) -> PoolFile:
    """Parse a NodePool manifest from a file, and return the NodePool with the problems found in it.

    The manifest must have ``metadata.name``. Other problems raise no exception: they are listed in the
    result's ``findings``.
    """
    stored = _normalize(value)
    findings = [*_check_misplaced_fields(stored), *_check_durations(stored)]
    for check in (_check_metadata, _check_quantities, _check_schema, _check_requirements):
        for place, finding in list(check(stored)):
            findings.append(finding)
            _delete_field(stored, place)
    spec = dict_at(stored, *_TEMPLATE_SPEC)
    defaults = tuple((name, text) for name, text in defaults_of(spec).items() if name not in spec)
    pool = parse_nodepool(stored)
    return PoolFile(pool, (*name_findings(_INVALID, pool.name), *findings), defaults)


def _normalize(value: Mapping[str, Any]) -> Json:
    """Return a copy of a manifest without its null fields, as the API server would store it.

    A null value in the top-level ``metadata.labels`` or ``metadata.annotations`` becomes an empty
    string.
    """
    stored = _without_nulls(value)
    for kind in ("labels", "annotations"):
        entries = member_at(value.get("metadata"), kind)
        if isinstance(entries, dict):
            filled = {key: "" if text is None else text for key, text in entries.items()}
            stored["metadata"][kind] = filled
    return stored


def _without_nulls(value: Mapping[str, Any]) -> Json:
    return {
        key: _without_nulls(part) if isinstance(part, dict) else part
        for key, part in value.items()
        if part is not None
    }


def _delete_field(value: Json, place: Location) -> None:
    """Delete the field at the path ``place`` from a manifest.

    If the path leads into a list, delete the whole list.
    """
    *parents, last = takewhile(lambda step: isinstance(step, str), place)
    dict_at(value, *map(str, parents)).pop(str(last), None)


def _check_misplaced_fields(value: Json) -> Iterator[Finding]:
    """Yield a warning for each NodePool field that is at the wrong path or is slightly misspelt.

    Other unknown fields are not reported, because they may belong to a newer version of Karpenter.
    """
    for place, names in _FIELDS.items():
        steps = tuple(place.split(".")) if place else ()
        for name in dict_at(value, *steps):
            advice = "" if name in names else misplaced_field_advice(name, place, _FIELDS)
            if advice:
                field = format_field_path((*steps, name))
                text = f"{field} {advice}. As written, the field has no effect."
                yield warning(ObjectCode.UNKNOWN_FIELD, text, field)


def _check_metadata(value: Json) -> Iterator[tuple[Location, Finding]]:
    for place in (("metadata",), ("spec", "template", "metadata")):
        yield from metadata_findings(_INVALID, dict_at(value, *place), *place)


def _check_durations(value: Json) -> Iterator[Finding]:
    """Yield a problem report for each duration in a NodePool's template that Karpenter's CRD would reject.

    This function also overwrites each rejected duration in the manifest ``value`` with text that cannot
    be parsed as a duration.
    """
    spec = dict_at(value, *_TEMPLATE_SPEC)
    for name, (pattern, message) in _DURATION_FIELDS.items():
        text = spec.get(name)
        if text is None or (isinstance(text, str) and pattern.fullmatch(text)):
            continue
        # The parentheses stop hooks.protocol.karpenter from accepting the duration. Deleting the field
        # instead would apply the default duration, which the author may not intend.
        spec[name] = f"({suggestions.format_value(text)})"
        advice = invalid_value_message(message, text, suggestions.duration_hint(text))
        yield field_finding(_INVALID, (*_TEMPLATE_SPEC, name), advice)


def _check_quantities(value: Json) -> Iterator[tuple[Location, Finding]]:
    for place in (("spec", "limits"), ("status", "resources")):
        for name, amount in dict_at(value, *place).items():
            try:
                parse_quantity(amount)
            except ValueError:
                message = invalid_value_message("must be a quantity such as 100 or 1.5Gi", amount)
                yield (*place, name), field_finding(_INVALID, (*place, name), message)


def _check_requirements(value: Json) -> Iterator[tuple[Location, Finding]]:
    """Check the operators and values in the ``requirements`` of a NodePool manifest.

    For each invalid one, yield the path of the requirement and a problem report. The caller must first
    remove the fields that :func:`_check_schema` rejects, because this function assumes correct types.
    """
    for index, requirement in enumerate(dict_at(value, *_TEMPLATE_SPEC).get("requirements", ())):
        place, operator = (*_TEMPLATE_SPEC, "requirements", index), requirement.get("operator")
        if operator not in _OPERATORS:
            hint = suggestions.choice_hint(operator, _OPERATORS)
            message = invalid_value_message(
                f"must be one of {', '.join(_OPERATORS)}", operator, hint
            )
            yield place, field_finding(_INVALID, (*place, "operator"), message)
        for value_index, text in enumerate(requirement.get("values") or ()):
            if not _LABEL_VALUE.fullmatch(text):
                message = invalid_value_message(LABEL_VALUE_MESSAGE, text)
                yield place, field_finding(_INVALID, (*place, "values", value_index), message)


def _check_schema(value: Json) -> list[tuple[Location, Finding]]:
    """Check a manifest against the NodePool schema, and return each invalid field's path and problem."""
    try:
        adapter_for(PoolShape).validate_python(value)
    except ValidationError as error:
        return validation_findings(error, _INVALID, _FIELDS)
    return []
