"""NodePools and NodeClaims (karpenter.sh/v1): how they become :class:`Pool` and :class:`Claim`.

Owns that reading. Leaves the shapes to :mod:`hooks.protocol.karpenter_shapes` and what the values
mean to :mod:`hooks.rotation`. An annotation that is there but can't be read becomes Malformed; a
part that the API server would never have let in is a :class:`ShapeError`. An empty annotation
names nothing, so of those that hold a name it counts as absent; everywhere else it is unreadable.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping
from dataclasses import replace
from fractions import Fraction
from types import MappingProxyType
from typing import Any, Final, Literal

from pydantic import TypeAdapter

from hooks import names
from hooks.protocol.karpenter_shapes import (
    ClaimAnnotations,
    ClaimDetails,
    ClaimShape,
    DisruptionBudget,
    PoolAnnotations,
    PoolShape,
    PoolStatus,
    Template,
    TemplateSpec,
)
from hooks.protocol.metadata import HOLDS, READY, amounts, instant, requirements, taints
from hooks.protocol.validation import from_object
from hooks.rotation.model.durations import parse_span, parse_stamp
from hooks.rotation.model.objects import (
    Claim,
    ClaimState,
    Malformed,
    Mode,
    Pool,
    Requirement,
    Resources,
    Span,
)

_REGISTERED: Final = "Registered"
_DRIFTED: Final = "Drifted"
_NODES: Final = "nodes"
_IN: Final = "In"
_AUTO_MODE: Final = "eks.amazonaws.com"
"""API group of the node classes of EKS Auto Mode."""
_BUILT_IN: Final = frozenset({"general-purpose", "system"})
"""The NodePools that EKS Auto Mode brings."""
_MANAGED_BY: Final = ("app.kubernetes.io/managed-by", "eks")
_DEFAULTS: Final[Mapping[str, str]] = MappingProxyType({"expireAfter": "720h"})
"""Of Karpenter's own schema."""
_AUTO_MODE_DEFAULTS: Final[Mapping[str, str]] = MappingProxyType(
    {"expireAfter": "336h", "terminationGracePeriod": "24h"}
)
_COUNT: Final = re.compile(r"[0-9]{1,9}")
_STATES: Final[dict[str, ClaimState]] = {state.value: state for state in ClaimState}

_ROTATION_SCOPED: Final = {
    "anchor": names.ACTIVE_ROTATION,
    "anchor_uid": names.ACTIVE_ROTATION_UID,
    "delete_decided": names.ACTIVE_ROTATION_STATE,
    "draining_at": names.DRAINING_AT,
    "surge_wait": names.SURGE_WAIT,
    "mode": names.ROTATION_MODE,
    "workloads": names.WORKLOADS,
    "abort": names.ABORT,
}
"""Field of the shape to annotation key, for names.CLEARED_AT_THE_END."""


_POOL: Final = TypeAdapter(PoolShape)
_ANNOTATIONS: Final = TypeAdapter(PoolAnnotations)
_CLAIM: Final = TypeAdapter(ClaimShape)
_CLAIM_DETAILS: Final = TypeAdapter(ClaimDetails)


def parse_nodepool(value: object) -> Pool:
    """Read a NodePool; raises ShapeError when it isn't one."""
    return pool_from(from_object(_POOL, value))


def parse_nodeclaim(value: object) -> Claim:
    """Read a NodeClaim with all its details; raises ShapeError when it isn't one."""
    claim = claim_from(from_object(_CLAIM, value))
    details = from_object(_CLAIM_DETAILS, value)
    spec, status = details.get("spec") or {}, details.get("status") or {}
    allocatable = status.get("allocatable")
    return replace(
        claim,
        requirements=requirements(spec.get("requirements")),
        allocatable=None if allocatable is None else amounts(allocatable, "status.allocatable"),
        capacity=amounts(status.get("capacity"), "status.capacity") or None,
        conditions=tuple(
            (entry["type"], entry["status"], entry.get("reason") or "")
            for entry in status.get("conditions") or ()
        ),
    )


def claim_from(shape: ClaimShape) -> Claim:
    """Read a NodeClaim of a request; runs a thousand times a pass, so it looks up each part once."""
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    labels = meta.get("labels") or {}
    node_name = status.get("nodeName") or ""
    ready = registered = drifted = False
    for condition in status.get("conditions") or ():
        kind = condition["type"]
        if kind == READY:
            ready = condition["status"] == HOLDS
        elif kind == _REGISTERED:
            registered = condition["status"] == HOLDS
        elif kind == _DRIFTED:
            drifted = condition["status"] == HOLDS
    deleted = meta.get("deletionTimestamp")
    claim = Claim(
        name=meta["name"],
        uid=meta["uid"],
        created=instant(meta["creationTimestamp"], "metadata.creationTimestamp"),
        resource_version=meta.get("resourceVersion") or "",
        deleting_since=instant(deleted, "metadata.deletionTimestamp") if deleted else None,
        ready=ready,
        registered=registered,
        drifted=drifted,
        node_name=node_name,
        hostname=labels.get("hostname") or node_name,
        pool=labels.get("pool", ""),
        instance_type=labels.get("instance_type", ""),
        expire_after=parse_span(spec.get("expireAfter")),
        termination_grace_period=parse_span(spec.get("terminationGracePeriod")),
    )
    annotations = meta.get("annotations")
    return _annotated(claim, annotations) if annotations else claim


def defaults_of(spec: Mapping[str, Any]) -> Mapping[str, str]:
    """What is filled in where the template of a NodePool says nothing."""
    group = (spec.get("nodeClassRef") or {}).get("group")
    return _AUTO_MODE_DEFAULTS if group == _AUTO_MODE else _DEFAULTS


def _annotated(claim: Claim, annotations: ClaimAnnotations) -> Claim:
    """Add what we wrote on it, which few claims have."""
    others = _count(annotations.get("other_failures"))
    return replace(
        claim,
        state=_state(annotations.get("state")),
        started_at=parse_stamp(annotations.get("started_at")),
        failed_at=parse_stamp(annotations.get("failed_at")),
        retry_count=_count(annotations.get("retry_count")),
        # One that can't be read relaxes nothing.
        other_failures=others if isinstance(others, int) else sys.maxsize,
        frozen_attempt=parse_stamp(annotations.get("frozen_attempt")),
        surge_claim=annotations.get("surge_claim") or None,
        due_requested=annotations.get("due") == names.TRUE,
    )


def _state(text: str | None) -> ClaimState | Malformed | None:
    return None if text is None else _STATES.get(text) or Malformed(text)


def _count(text: str | None) -> int | Malformed:
    if text is None:
        return 0
    return int(text) if _COUNT.fullmatch(text) else Malformed(text)


def pool_from(shape: PoolShape) -> Pool:
    """Read a NodePool; raises ShapeError for a quantity that can't be read."""
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    template = spec.get("template") or {}
    template_spec = template.get("spec") or {}
    defaults = defaults_of(template_spec)
    auto_mode = defaults is _AUTO_MODE_DEFAULTS
    labels = meta.get("labels") or {}
    annotations = meta.get("annotations") or {}
    pool = Pool(
        name=meta["name"],
        uid=meta.get("uid") or "",
        resource_version=meta.get("resourceVersion") or "",
        labels=labels,
        deleting=bool(meta.get("deletionTimestamp")),
        freeze=parse_stamp(annotations.get("freeze")),
        last_failure_at=parse_stamp(annotations.get("last_failure_at")),
        due_before=parse_stamp(annotations.get("due_before")),
        awaited=annotations.get("awaited"),
        renewed_before=annotations.get("renewed_before"),
        static=spec.get("replicas") is not None,
        replicas=spec.get("replicas") or 0,
        auto_mode=auto_mode,
        built_in=auto_mode and (meta["name"] in _BUILT_IN or _MANAGED_BY in labels.items()),
        nodes_opt_out=_opts_out(template),
        expire_after=_span("expireAfter", template_spec, defaults),
        termination_grace_period=_span("terminationGracePeriod", template_spec, defaults),
        requirements=_template_requirements(template, template_spec),
        taints=taints(template_spec.get("taints")),
        limits=amounts(spec.get("limits"), "spec.limits"),
        used=_used(status),
        not_ready=_not_ready(status),
        not_registering=_not_registering(status),
        drift_is_held=any(map(_holds_drift, (spec.get("disruption") or {}).get("budgets") or ())),
    )
    further = _further_lanes(meta.get("every_annotation") or {})
    return _lane(pool, 1, annotations, tuple(_lane(pool, *each) for each in further))


def _further_lanes(annotations: Mapping[str, object]) -> list[tuple[int, PoolAnnotations]]:
    found: dict[int, dict[str, object]] = {}
    for key, value in annotations.items():
        if key in names.LANE_KEYS:
            number, plain = names.LANE_KEYS[key]
            found.setdefault(number, {})[plain] = value
    return [(number, from_object(_ANNOTATIONS, found[number])) for number in sorted(found)]


def _lane(
    pool: Pool, number: int, annotations: PoolAnnotations, siblings: tuple[Pool, ...] = ()
) -> Pool:
    return replace(
        pool,
        lane=number,
        siblings=siblings,
        anchor=annotations.get("anchor") or None,
        anchor_uid=annotations.get("anchor_uid") or None,
        delete_decided=annotations.get("delete_decided") == names.DRAINING,
        draining_at=parse_stamp(annotations.get("draining_at")),
        surge_wait=annotations.get("surge_wait") or None,
        mode=_mode(annotations.get("mode")),
        workloads=_words(annotations.get("workloads")),
        last_workloads=_words(annotations.get("last_workloads")),
        abort=annotations.get("abort") or None,
        last_rotation_at=parse_stamp(annotations.get("last_rotation_at")),
        leftovers=frozenset(
            _ROTATION_SCOPED[field] for field in _ROTATION_SCOPED.keys() & annotations
        ),
    )


def _holds_drift(budget: DisruptionBudget) -> bool:
    # To Karpenter a budget without reasons is for all, and one with an empty list for none.
    reasons = budget.get("reasons")
    always = not budget.get("schedule") and (reasons is None or _DRIFTED in reasons)
    return always and str(budget.get("nodes")) in {"0", "0%"}


def _words(text: str | None) -> frozenset[str]:
    return frozenset(text.split(",") if text else ())


def _opts_out(template: Template) -> bool:
    annotations = (template.get("metadata") or {}).get("annotations") or {}
    return annotations.get("do_not_disrupt") == names.TRUE


def _span(
    field: Literal["expireAfter", "terminationGracePeriod"],
    spec: TemplateSpec,
    defaults: Mapping[str, str],
) -> Span:
    text = spec.get(field)
    return parse_span(defaults.get(field) if text is None else text)


def _mode(text: str | None) -> Mode:
    return next((mode for mode in Mode if mode == text), Mode.SURGE)


def _template_requirements(template: Template, spec: TemplateSpec) -> tuple[Requirement, ...]:
    """The template's requirements; each of its labels says that the value is just that."""
    labels = (template.get("metadata") or {}).get("labels") or {}
    return requirements(spec.get("requirements")) + tuple(
        Requirement(key, _IN, (value,)) for key, value in sorted(labels.items())
    )


def _not_ready(status: PoolStatus) -> str | None:
    for entry in status.get("conditions") or ():
        if entry["type"] == READY and entry["status"] != HOLDS:
            why = entry.get("message") or entry.get("reason") or entry["status"]
            # After each edit Ready is Unknown for a moment, though all that it rests on still holds.
            edited = all(part.endswith(f"={HOLDS}") for part in why.split(", "))
            return None if edited and entry["status"] == "Unknown" else why
    return None


def _not_registering(status: PoolStatus) -> str | None:
    told = {entry["type"]: entry["status"] for entry in status.get("conditions") or ()}
    why = "the pool's last new nodes didn't join (NodeRegistrationHealthy is False): mend the node class"
    return why if told.get("NodeRegistrationHealthy") == "False" else None


def _used(status: PoolStatus) -> Resources:
    """What the pool uses; the plain count of nodes is newer than the resource of that name."""
    used = amounts(status.get("resources"), "status.resources")
    count = status.get("nodes")
    return used if count is None else {**used, _NODES: Fraction(count)}
