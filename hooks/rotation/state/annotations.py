"""What a rotation writes into annotations when it begins, decides, steps back and ends.

Each function gives one update: keys to set, or to remove where the value is None.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Final, TypeAlias

from hooks import names
from hooks.rotation.model.durations import elapsed, format_go, format_stamp
from hooks.rotation.model.objects import Claim, ClaimState, Mode, Policy, Pool
from hooks.rotation.state.workloads import held_until

Changes: TypeAlias = dict[str, str | None]

_DECISION: Final = (names.ACTIVE_ROTATION_STATE, names.DRAINING_AT, names.SURGE_WAIT)


def anchor(pool: Pool, claim: Claim, mode: Mode, now: datetime) -> Changes:
    """The NodePool's beginning; without a successor the delete is decided at once."""
    changes = clear(pool) | {
        names.ACTIVE_ROTATION: claim.name,
        names.ACTIVE_ROTATION_UID: claim.uid,
    }
    if mode is not Mode.SURGE:
        changes |= {
            names.ROTATION_MODE: mode.value,
            names.ACTIVE_ROTATION_STATE: names.DRAINING,
            names.DRAINING_AT: format_stamp(now),
        }
    return changes


def holding(pool: Pool, workloads: frozenset[str]) -> Changes:
    """The NodePool's word of what its rotation takes from, where that isn't said yet."""
    said = pool.workloads if pool.anchor is not None else frozenset()
    return {} if workloads <= said else {names.WORKLOADS: ",".join(sorted(workloads | said))}


def cooling(pool: Pool, policy: Policy | None, now: datetime) -> Changes:
    """The NodePool's after a success; its workloads are kept where somebody will ask for them."""
    changes = clear(pool) | {names.LAST_ROTATION_AT: format_stamp(now)}
    asked = policy is not None and (policy.may_forgo_successor or bool(policy.cooldown_after))
    kept = pool.workloads if asked else frozenset()
    if kept != pool.last_workloads:
        changes[names.LAST_WORKLOADS] = ",".join(sorted(kept)) or None
    return changes


def rested(lanes: Sequence[Pool], policy: Policy | None, now: datetime) -> Changes:
    """What nobody will ask for any more goes, of all ``lanes`` at rest; the keys are theirs already.

    The first lane keeps when the pool's last rotation ended.
    """
    changes: Changes = {}
    ends = []
    for lane in (each for each in lanes if each.anchor is None):
        gone = clear(lane)
        asked = (
            policy is not None and policy.may_forgo_successor and lane.lane <= policy.parallelism
        )
        if not asked and held_until(lane, policy, now) is None:
            gone |= {names.LAST_WORKLOADS: None} if lane.last_workloads else {}
            if lane.lane > 1 and isinstance(lane.last_rotation_at, datetime):
                gone[names.LAST_ROTATION_AT] = None
                ends.append(lane.last_rotation_at)
        changes |= keyed(lane, gone)
    kept = lanes[0].last_rotation_at
    if ends and (kept is None or (isinstance(kept, datetime) and kept < max(ends))):
        changes[names.LAST_ROTATION_AT] = format_stamp(max(ends))
    return changes


def keyed(lane: Pool, changes: Mapping[str, str | None]) -> Changes:
    """An update of the NodePool under the keys of one lane."""
    return {names.lane_key(lane.lane, key): value for key, value in changes.items()}


def merged(updates: Iterable[Mapping[str, str | None]]) -> Changes:
    """The updates of all lanes as one; they share only stamps, of which the latest wins."""
    changes: Changes = {}
    for update in updates:
        for key, value in update.items():
            changes[key] = max(filter(None, (changes.get(key), value)), default=None)
    return changes


def decide_delete(pool: Pool, started: datetime | None, now: datetime) -> Changes:
    """The NodePool's when the delete is decided, or when that word of it has been lost.

    ``started`` is when the surge that waited began; a fallback has waited for nobody.
    """
    changes: Changes = {names.ACTIVE_ROTATION_STATE: names.DRAINING}
    if names.DRAINING_AT not in pool.leftovers:
        changes[names.DRAINING_AT] = format_stamp(now)
    if pool.mode is Mode.SURGE and started is not None and names.SURGE_WAIT not in pool.leftovers:
        changes[names.SURGE_WAIT] = format_go(elapsed(started, now))
    return changes


def undecide(pool: Pool) -> Changes:
    """The NodePool's when the delete is off again: the anchor stays."""
    return {key: None for key in _DECISION if key in pool.leftovers}


def clear(pool: Pool) -> Changes:
    """The NodePool's end of a rotation: every rotation-scoped annotation that is there goes."""
    return {key: None for key in names.CLEARED_AT_THE_END if key in pool.leftovers}


def attempt_over(state: ClaimState | None, now: datetime) -> Changes:
    """The claim's when an attempt ends in this state."""
    changes: Changes = {names.STATE: state}
    if state is ClaimState.FAILED:
        changes[names.FAILED_AT] = format_stamp(now)
    return changes | dict.fromkeys((names.STARTED_AT, names.SURGE_CLAIM, names.FROZEN_ATTEMPT))
