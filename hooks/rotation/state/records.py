"""Converts the records of workload safety into annotation values, and answers questions about them."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import fields, is_dataclass
from datetime import datetime

from hooks.rotation.health.recovery import time_to_recover
from hooks.rotation.model.disruption import ManagedBudgets
from hooks.rotation.model.durations import add_clamped, format_timestamp
from hooks.rotation.model.healing import Healing
from hooks.rotation.model.holds import Hold
from hooks.rotation.model.images import PullRecord
from hooks.rotation.model.moves import MoveState, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import (
    DriftProbe,
    HealthUnknown,
    Revision,
    Shortages,
    Unrecovered,
    VerificationRecord,
    Workload,
)
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.model.urgent import UrgentRequest

type Record = (
    VerificationRecord
    | Trial
    | Halt
    | Unrecovered
    | Shortages
    | DriftProbe
    | PullRecord
    | HealthUnknown
    | Hold
    | MoveState
    | Returns
    | UrgentRequest
    | Healing
    | ManagedBudgets
)
"""A value that is stored as JSON in an annotation."""


def annotation_or_removal(record: Record | None) -> str | None:
    """Return :func:`to_annotation`, or None, which removes the annotation, if there is no record."""
    return None if record is None else to_annotation(record)


def to_annotation(record: Record) -> str:
    """Return the record as compact JSON, without the fields that have their default values."""
    return json.dumps(_to_json(record), separators=(",", ":"))


def _to_json(value: object) -> object:
    if is_dataclass(value):
        members = ((field, getattr(value, field.name)) for field in fields(value))
        return {field.name: _to_json(part) for field, part in members if part != field.default}
    if isinstance(value, Workload | Revision):
        parts = list(zip(value._fields, value, strict=True))
        while parts and value._field_defaults.get(parts[-1][0], ...) == parts[-1][1]:
            parts.pop()
        return [part for _, part in parts]
    if isinstance(value, frozenset):
        return sorted(value)
    if isinstance(value, tuple):
        return [_to_json(part) for part in value]
    return format_timestamp(value) if isinstance(value, datetime) else value


def recovery_deadline(
    move: VerificationRecord, safety: Safety, awaited: Iterable[Workload]
) -> datetime:
    """Return by when the ``awaited`` workloads of a finished rotation must have recovered."""
    return add_clamped(move.finished, time_to_recover(move, safety, *awaited))


def protecting_claims(pool: Pool) -> Iterator[str]:
    """Yield the old NodeClaim's name for each rotation whose markers belong on the NodePool's Nodes.

    These are the rotations in progress, and the finished ones whose successor is still protected.
    """
    for lane in pool.lanes:
        if lane.anchor is not None:
            yield lane.anchor
        # A NodePool that is being deleted verifies nothing, so its records never end.
        if lane.verifying is not None and not pool.deleting:
            yield lane.verifying.claim
