"""Builds the annotation changes that record the progress of a rotation on the NodePool and the NodeClaim.

Each function returns a mapping from annotation keys to new values. A value of None removes the
annotation.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.model.durations import ALWAYS, elapsed, format_go_duration, format_timestamp
from hooks.rotation.model.lane import ACTIVE_ROTATION_KEYS, Lane, Mode, lane_key, working_lanes
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.shares import merged
from hooks.rotation.model.stored import keys_of_one_rotation
from hooks.rotation.policy.schedule import is_overdue
from hooks.rotation.state.records import to_annotation
from hooks.rotation.state.workloads import reserved_until

type Changes = dict[str, str | None]

_ATTEMPT_KEYS: Final = keys_of_one_rotation(Claim)
"""The annotations of a NodeClaim that are removed when an attempt ends."""
_DELETE_DECISION_KEYS: Final = (
    names.ACTIVE_ROTATION_STATE,
    names.DRAINING_AT,
    names.SURGE_WAIT,
    names.MOVES_FIRST,
)


def record_rotation_start(lane: Lane, claim: Claim, mode: Mode, now: datetime) -> Changes:
    """Return the NodePool annotation changes that record ``claim`` as the NodeClaim being replaced."""
    changes = clear_rotation(lane) | {
        names.ACTIVE_ROTATION: claim.name,
        names.ACTIVE_ROTATION_UID: claim.uid,
    }
    # The other modes do not wait for a new node, so the decision to delete the old node is recorded at
    # once.
    if mode is not Mode.SURGE:
        changes |= {
            names.ROTATION_MODE: mode.value,
            names.ACTIVE_ROTATION_STATE: names.DRAINING,
            names.DRAINING_AT: format_timestamp(now),
        }
    return changes


def reserve_workloads(lane: Lane, workloads: frozenset[str]) -> Changes:
    """Return the NodePool annotation change that lists the workloads with Pods on the node being replaced.

    ``workloads`` are hashes of those Pods' controllers and PodDisruptionBudgets. Other rotations read the
    annotation and wait before they evict Pods of the same workloads.
    """
    # The hashes are added to those that this rotation has already recorded. If no hash is new, nothing needs
    # to change.
    recorded = lane.workloads if lane.anchor is not None else frozenset()
    reserved = merged(workloads, recorded)
    return {} if reserved == recorded else {names.WORKLOADS: ",".join(sorted(reserved))}


def begin_verification(lane: Lane, now: datetime) -> Changes:
    """Return the NodePool annotation changes that begin to await the workloads of the lane's rotation."""
    # The verification can begin before the old node is gone, and must not begin again then.
    if lane.to_verify is None or lane.pending_verification is not None:
        return {}
    return {names.VERIFYING: to_annotation(replace(lane.to_verify, completed=now))}


def record_rotation_success(lane: Lane, policy: Policy | None, now: datetime) -> Changes:
    """Return the NodePool annotation changes that end a successful rotation and record ``now`` as its end."""
    # Recording the time starts the cooldown, which is the pause before the next rotation.
    changes = clear_rotation(lane) | {names.LAST_ROTATION_AT: format_timestamp(now)}
    changes |= begin_verification(lane, now)
    # The `last-workloads` annotation remembers which workloads had Pods on the old node, so that later
    # rotations can wait for them. It is needed only during a verification or a cooldown, or if the policy
    # allows deleting a node before the new node is ready.
    still_needed = policy is not None and (
        lane.to_verify is not None or policy.may_forgo_successor or bool(policy.cooldown_after)
    )
    kept = lane.reserved if still_needed else frozenset()
    if kept != lane.last_workloads:
        changes[names.LAST_WORKLOADS] = ",".join(sorted(kept)) or None
    return changes


def clear_idle_lanes(lanes: Sequence[Lane], policy: Policy, now: datetime) -> Changes:
    """Return the changes that remove obsolete annotations of free lanes, such as a past rotation's end."""
    changes: Changes = {}
    end_times = []
    for lane in (other for other in lanes if other.anchor is None):
        removals = clear_rotation(lane)
        still_needed = policy.may_forgo_successor and lane in working_lanes(
            lanes, policy.parallelism
        )
        if lane.verifying is None and reserved_until(lane, policy, now) is None:
            # Under Recreate, unscheduled Pods of the last workloads block a start for `readyTimeout`.
            recent = still_needed and not is_overdue(policy, lane.last_rotation_at, now)
            removals |= {names.LAST_WORKLOADS: None} if lane.last_workloads and not recent else {}
            if not still_needed and lane.number > 1 and lane.last_rotation_at > ALWAYS:
                removals[names.LAST_ROTATION_AT] = None
                end_times.append(lane.last_rotation_at)
        # The returned keys already have each lane's prefix.
        changes |= with_lane_keys(lane, removals)
    # Lane 1 always keeps its `last-rotation-at` annotation. If a later time was removed from another lane,
    # lane 1 gets that time, so the NodePool still shows when it was last rotated.
    first = lanes[0]
    if first.last_rotation_at < max(end_times, default=ALWAYS) and not first.invalid_values:
        changes[names.LAST_ROTATION_AT] = format_timestamp(max(end_times))
    return changes


def with_lane_keys(lane: Lane, changes: Mapping[str, str | None]) -> Changes:
    """Return ``changes`` with the keys that the lane uses, such as ``lane-2.noderotation.io/abort``."""
    return {lane_key(lane.number, key): value for key, value in changes.items()}


def merge_lane_changes(updates: Iterable[Mapping[str, str | None]]) -> Changes:
    """Merge the annotation changes that parallel rotations request for one NodePool into a single mapping.

    If two rotations set the same timestamp annotation, the later timestamp is kept.
    """
    changes: Changes = {}
    for update in updates:
        for key, value in update.items():
            # The only keys that the rotations share are timestamps.
            changes[key] = max(filter(None, (changes.get(key), value)), default=None)
    return changes


def record_delete_decision(lane: Lane, started: datetime | None, now: datetime) -> Changes:
    """Return the NodePool annotation changes that record that noderotation will now delete the old node.

    ``started`` is when the rotation began to wait for the new node. It is used to record how long the wait
    took.
    """
    changes: Changes = {names.ACTIVE_ROTATION_STATE: names.DRAINING}
    # Callers also use this function to restore lost annotations, so times that are already recorded are
    # kept.
    if names.DRAINING_AT not in lane.leftovers:
        changes[names.DRAINING_AT] = format_timestamp(now)
    if lane.mode is Mode.SURGE and started is not None and names.SURGE_WAIT not in lane.leftovers:
        changes[names.SURGE_WAIT] = format_go_duration(elapsed(started, now))
    return changes


def clear_delete_decision(lane: Lane) -> Changes:
    """Return the changes that remove the NodePool annotations saying that the old node is to be deleted."""
    return {key: None for key in _DELETE_DECISION_KEYS if key in lane.leftovers}


def clear_rotation(lane: Lane) -> Changes:
    """Return the NodePool annotation changes that end a rotation by removing all of its annotations."""
    return {key: None for key in ACTIVE_ROTATION_KEYS if key in lane.leftovers}


def record_attempt_end(state: ClaimState | None, now: datetime) -> Changes:
    """Return the annotation changes for the old NodeClaim after an attempt to replace its node has ended.

    The changes set the ``state`` annotation to ``state``, such as ``failed``, or remove it if ``state`` is
    None. They also remove the attempt's own annotations, such as its start time.
    """
    changes: Changes = {names.STATE: state}
    if state is ClaimState.FAILED:
        changes[names.FAILED_AT] = format_timestamp(now)
    return changes | dict.fromkeys(_ATTEMPT_KEYS)
