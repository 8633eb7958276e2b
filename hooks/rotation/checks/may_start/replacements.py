"""Keeps a node from being deleted without a successor while earlier replacements are still missing.

These checks cover the nodes, and Pods that have no node. :mod:`hooks.rotation.trust.verify` waits until the
moved Pods are Ready, after rotations of every kind.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.blockers import StartBlocker, polled
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.durations import ALWAYS, add_clamped, known
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.schedule import is_overdue, max_rotation_time
from hooks.rotation.state.workloads import workloads_of
from hooks.rotation.successor.pod_requests import reschedulable_pods

UNSCHEDULED_SAMPLE: Final = 20
"""The number of unscheduled Pods that one list asks for. A batch queue can have thousands."""
_REPLACEMENT_DELAY: Final = timedelta(minutes=2)
"""How long after a rotation ends a new node still counts as the replacement of the old node."""


@dataclass(frozen=True, slots=True)
class PendingReplacement:
    """A node or Pod that must start up before the next rotation begins, such as a recreated Pending Pod.

    ``what`` describes the problem to the user, and ``since`` is when the wait began.
    """

    what: str
    since: datetime


def replacement_blocker(obs: Observation, policy: Policy) -> StartBlocker | None:
    """Return a blocker until the nodes that replace those of the latest rotations are Ready, else None."""
    missing = (each for lane in obs.pool.lanes for each in _missing_in_lane(obs, lane, policy))
    return _to_start_blocker(missing, policy, obs.now)


def unscheduled_sample(reader: Reader) -> tuple[Pod, ...]:
    """Return the cluster's first unscheduled Pods. :mod:`.long_queue` takes over if there are more."""
    return reader.unscheduled_pods(None, Selector(), UNSCHEDULED_SAMPLE)


def blocker_for_unscheduled(
    pods: Iterable[Pod], workloads: frozenset[str], policy: Policy, now: datetime
) -> StartBlocker | None:
    """Return a blocker if one of the unscheduled ``pods`` belongs to one of ``workloads``, else None."""
    # Pods that are tied to one node, such as DaemonSet Pods, do not count.
    missing = (
        PendingReplacement(
            f"The rotation waits, because Pod {p.key} is not scheduled yet",
            known(p.created) or now,
        )
        for p in reschedulable_pods(sorted(pods, key=lambda pod: pod.key))
        if workloads_of((p,), ()) & workloads
    )
    return _to_start_blocker(missing, policy, now, SkipReason.WORKLOAD_BUSY)


def _to_start_blocker(
    missing: Iterable[PendingReplacement],
    policy: Policy,
    now: datetime,
    skip: SkipReason | None = None,
) -> StartBlocker | None:
    oldest = min(missing, key=lambda each: each.since, default=None)
    if oldest is None:
        return None
    late = is_overdue(policy, oldest.since, now)
    blocker = polled(Reason.AWAITING_REPLACEMENT, now + POLL_DELAY, oldest.what)
    return replace(blocker, overdue=late, skip=skip)


def _missing_in_lane(obs: Observation, lane: Lane, policy: Policy) -> Iterator[PendingReplacement]:
    pool = obs.pool
    ended = lane.last_rotation_at
    # Also wait for a concurrent rotation that deletes its old node before a new node exists. If only blocked
    # Pods remain on that node, the rotation counts as ended.
    if lane.anchor is not None and lane.mode is not Mode.SURGE:
        old = (claim for claim in obs.claims if lane.is_waiting and claim.name == lane.anchor)
        ended = next((claim.deleting_since for claim in old), None) or ALWAYS
        if ended == ALWAYS:
            yield PendingReplacement(
                f"The next rotation waits until the rotation of NodeClaim {lane.anchor} has ended",
                obs.now,
            )
    if ended == ALWAYS:
        return
    began = add_clamped(ended, -max_rotation_time(policy, pool.termination_grace_period))
    settled = add_clamped(ended, _REPLACEMENT_DELAY)
    remaining_claims = obs.remaining_claims
    new_claims = [claim for claim in remaining_claims if claim.created >= began]
    # Once one new node is Ready, nodes created after `settled` count as scale-up, not as replacements.
    later_nodes_are_growth = not pool.static and any(claim.ready for claim in new_claims)
    for claim in new_claims:
        if not claim.ready and not (later_nodes_are_growth and claim.created > settled):
            yield PendingReplacement(
                f"The next rotation waits, because the new NodeClaim {claim.name} is not Ready yet",
                max(ended, claim.created),
            )
    if len(remaining_claims) < pool.replicas:
        yield PendingReplacement(
            f"The next rotation waits, because the NodePool has only {len(remaining_claims)} of "
            f"its {pool.replicas} nodes",
            ended,
        )
