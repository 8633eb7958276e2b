"""Computes the defaults of a RotationPolicy that depend on its other fields.

The CRD cannot express them. It has no default for the plain ones either, because the API server would write
that into every policy, where it looks like the user's choice.
"""

from collections.abc import Sequence
from datetime import timedelta
from itertools import pairwise
from typing import Final

from hooks import names
from hooks.protocol.policy_formats import NO_DEADLINE
from hooks.protocol.policy_shapes import DriftSpec, MaintenanceWindow, PolicySpec, Surge
from hooks.rotation.model.durations import parse_duration
from hooks.rotation.policy.windows import WEEKDAY_NAMES

SHARE: Final = "10%"
"""The default share of a NodePool's nodes, and of a workload's Pods, that is rotated at once."""
_SOAK: Final = timedelta(hours=20)
"""A new node meets a whole day's load, and the next night's window can still use the result."""
_MOST_DAYS_FOR_SOAK: Final = 3
_SOAK_TO_DEADLINE: Final = timedelta(hours=100)


def is_on(spec: PolicySpec, *, written: bool | None) -> bool:
    """Return ``manageBudgets``, ``rotateAhead`` or ``safety.detachPods``, given what the policy says of it.

    A policy that only surges for age is that of node-rotation-controller, which has none of these.
    """
    only_surges = spec.strategy == "Surge" and spec.rotate_drifted is False
    return not only_surges if written is None else written


def soak(drift: DriftSpec, windows: Sequence[MaintenanceWindow]) -> timedelta | None:
    """Return ``drift.soak``, or None if a rollout does not wait."""
    if drift.soak is not None:
        return parse_duration(drift.soak) or None
    limit = deadline(drift)
    if limit is not None and limit <= _SOAK:
        return None
    # The soak costs one window, which would delay the patches for too long if the windows are rare.
    days = sorted({WEEKDAY_NAMES.index(day) for window in windows for day in window.days})
    gaps = (later - day for day, later in pairwise([*days, *(day + 7 for day in days)]))
    return _SOAK if max(gaps, default=7) <= _MOST_DAYS_FOR_SOAK else None


def deadline(drift: DriftSpec) -> timedelta | None:
    """Return ``drift.deadline``, or None if only a node's expiry causes a last chance."""
    if drift.deadline is None:
        return max(parse_duration(drift.soak or "0s"), _SOAK) + _SOAK_TO_DEADLINE
    return None if drift.deadline == NO_DEADLINE else parse_duration(drift.deadline)


def parallelism(surge: Surge) -> int | str:
    """Return ``surge.parallelism``. Whoever writes ``maxUnavailable: 1`` expects one node at a time."""
    return surge.parallelism or (1 if surge.max_unavailable == 1 else SHARE)


def required_labels(surge: Surge, *, move_first: bool) -> tuple[str, ...]:
    """Return ``surge.matchNodeRequirements.required``."""
    written = surge.match_node_requirements.required
    if written is not None:
        return tuple(written)
    if move_first:
        return (names.ARCH_LABEL,)
    # Without a way back, the successor differs from the old node as little as possible.
    return (names.ZONE_LABEL, names.ARCH_LABEL, names.CAPACITY_TYPE_LABEL)
