"""Schemas and parsers for fields that many kinds of Kubernetes object share.

These are names, timestamps, conditions, owner references, resource quantities, taints and selector
requirements.
"""

from collections.abc import Iterable
from datetime import datetime
from typing import Annotated, Any, Final, NotRequired, TypedDict

from pydantic import Field, StrictInt

from hooks.protocol.errors import ShapeError
from hooks.protocol.quotes import Quoted
from hooks.rotation.model.durations import parse_time, parse_timestamp
from hooks.rotation.model.nodes import Taint
from hooks.rotation.model.quantity import Resources, parse_quantity
from hooks.rotation.model.selectors import Requirement

Name = Annotated[str, Field(min_length=1)]
"""The name or UID of a Kubernetes object, or another string that must not be empty."""

Quantities = dict[str, Any]
"""A map from resource name to unparsed quantity.

A quantity is a string such as ``1.5Gi``, or a plain number where a CRD declares int-or-string.
"""


class ObjectShape[Meta, Spec, Status](TypedDict):
    """The schema of a Kubernetes object whose ``spec`` and ``status`` may be missing."""

    metadata: Meta
    spec: NotRequired[Spec | None]
    status: NotRequired[Status | None]


class NamedMeta(TypedDict):
    """The ``metadata`` of an object, of which only ``name`` is read."""

    name: Name


class ConditionShape(TypedDict):
    """An entry of ``status.conditions``, with only its type and status."""

    type: str
    status: str


class ConditionDetail(ConditionShape):
    """An entry of ``status.conditions``, including its reason and message."""

    reason: NotRequired[str | None]
    message: NotRequired[Quoted | None]
    lastTransitionTime: NotRequired[str | None]


class OwnerShape(TypedDict):
    """An entry of ``metadata.ownerReferences``."""

    kind: str
    name: str
    controller: NotRequired[bool | None]
    apiVersion: NotRequired[str | None]


class TaintShape(TypedDict):
    """A taint of a Node or of a NodePool's template."""

    key: str
    effect: str
    value: NotRequired[str | None]


class RequirementShape(TypedDict):
    """A node selector or label selector requirement. ``minValues`` is a Karpenter extension."""

    key: str
    operator: str
    values: NotRequired[list[str] | None]
    minValues: NotRequired[StrictInt | None]


READY: Final = "Ready"
CONDITION_TRUE: Final = "True"


def is_condition_true(conditions: Iterable[ConditionShape] | None, kind: str) -> bool:
    """Return whether ``conditions`` has a condition of type ``kind`` whose status is ``True``."""
    return any(
        condition["type"] == kind and condition["status"] == CONDITION_TRUE
        for condition in conditions or ()
    )


def replica_failure(conditions: Iterable[ConditionDetail] | None) -> str:
    """Return why a Deployment or a ReplicaSet cannot create a Pod, or "" if it reports no such failure."""
    failures = (
        each.get("message") or each.get("reason") or ""
        for each in conditions or ()
        if each["type"] == "ReplicaFailure" and each["status"] == CONDITION_TRUE
    )
    return next(failures, "")


def transition_time(
    conditions: Iterable[ConditionDetail] | None, kind: str, default: datetime
) -> datetime:
    """Return the ``lastTransitionTime`` of the condition of type ``kind``, or else ``default``."""
    times = (each.get("lastTransitionTime") for each in conditions or () if each["type"] == kind)
    return parse_time(next(times, None), default)


def require_timestamp(text: str, field: str) -> datetime:
    """Parse an RFC 3339 timestamp, or raise ShapeError if it is invalid.

    ``field`` is the path of the timestamp in its object, for the error message. Use this function for
    timestamps that the API server writes or validates. If one of those is invalid, the whole object is
    invalid.
    """
    parsed = parse_timestamp(text)
    if not isinstance(parsed, datetime):
        raise ShapeError(
            field, f"{text[:64]!r} is not an RFC 3339 time such as 2026-01-31T09:30:00Z"
        )
    return parsed


def parse_quantities(quantities: Quantities | None, field: str) -> Resources:
    """Parse a map of resource quantities, such as a container's requests, into exact numbers.

    An invalid quantity raises ShapeError, because the API server would have rejected it. ``field`` is
    the path of the map, for the error message.
    """
    parsed = {}
    for name, text in (quantities or {}).items():
        try:
            parsed[name] = parse_quantity(text)
        except ValueError as error:
            raise ShapeError(f"{field}.{name}", str(error)[:512]) from None
    return parsed


def parse_requirements(shapes: Iterable[RequirementShape] | None) -> tuple[Requirement, ...]:
    """Convert selector requirements to :class:`Requirement` dataclasses, keeping their order."""
    return tuple(
        Requirement(
            shape["key"],
            shape["operator"],
            tuple(shape.get("values") or ()),
            shape.get("minValues") or 1,
        )
        for shape in shapes or ()
    )


def parse_taints(shapes: Iterable[TaintShape] | None) -> tuple[Taint, ...]:
    """Convert taints to :class:`Taint` dataclasses, keeping their order."""
    return tuple(
        Taint(shape["key"], shape["effect"], shape.get("value") or "") for shape in shapes or ()
    )


def condition_problem(conditions: Iterable[ConditionDetail] | None, kind: str) -> str:
    """Return the message of the condition of type ``kind`` if that condition reports a failure, or ""."""
    for condition in conditions or ():
        # Karpenter gives this reason to each condition that it has not evaluated yet.
        is_evaluated = condition.get("reason") != "AwaitingReconciliation"
        if condition["type"] == kind and condition["status"] != CONDITION_TRUE and is_evaluated:
            return condition.get("message") or ""
    return ""
