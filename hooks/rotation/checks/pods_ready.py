"""Delays the next rotation until the previous rotation's new node is Ready and the evicted Pods run again.

The delay applies only to rotations that delete the old node without waiting for a new node.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.objects import Claim, Mode, Observation, Pod, Policy, Pool, StartBlocker
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import is_overdue, max_rotation_time
from hooks.rotation.state.lanes import lanes_of
from hooks.rotation.state.workloads import reserved_until, workloads_of
from hooks.rotation.successor.pod_requests import reschedulable_pods

# A Pod that disappeared with its node is recreated only after the garbage collector has noticed.
_POD_RECREATION_DELAY: Final = timedelta(minutes=2)
"""How long after a rotation ends a new Pod still counts as the replacement of a Pod from the old node."""
_MAX_NODES_TO_READ: Final = 10
"""The maximum number of new nodes whose Pods are checked for readiness."""


@dataclass(frozen=True, slots=True)
class PendingReplacement:
    """A node or Pod that must start up before the next rotation begins, such as a recreated Pending Pod.

    ``what`` describes the problem to the user, and ``since`` is when the wait began.
    """

    what: str
    since: datetime


def replacement_blocker(obs: Observation, policy: Policy, reader: Reader) -> StartBlocker | None:
    """Return why the NodePool has not yet recovered from its latest rotations, or None if it has recovered.

    The NodePool has recovered when the new nodes are Ready and the evicted Pods run again.
    """
    lanes = lanes_of(obs.pool)
    return _to_start_blocker(
        (entry for lane in lanes for entry in _missing_in_lane(obs, lane, policy, reader)),
        policy,
        obs.now,
    )


def unscheduled_pod_blocker(
    policy: Policy, reader: Reader, workloads: frozenset[str], now: datetime
) -> StartBlocker | None:
    """Return a reason not to rotate a node while one of its workloads has an unscheduled Pod, else None.

    ``workloads`` holds the IDs of the workloads, such as Deployments, with Pods on that node. The result is
    always None unless the policy uses the Recreate strategy, which deletes the old node first.
    """
    # Recreate deletes a node before a new node exists. A workload with an unscheduled Pod must not lose
    # another Pod, whatever made the first Pod unschedulable.
    pods = _pending_pods(reader, workloads) if policy.recreate else ()
    missing = (
        PendingReplacement(f"Pod {p.key} has no node", _created_at(p, now))
        for p in pods
        if not p.node_name
    )
    return _to_start_blocker(missing, policy, now)


def should_verify_replacement(pool: Pool, policy: Policy, now: datetime) -> bool:
    """Return whether to check now that the last rotation's new node is Ready and the evicted Pods run again.

    The result is always False unless the policy uses the Recreate strategy, which deletes the old node
    first.
    """
    ended = pool.last_rotation_at
    # The `last-workloads` annotation lists the workloads that were moved. The caller verifies them even if
    # no other node needs rotating. The caller then emits a warning or removes the annotation, so that later
    # problems of those workloads are not blamed on the rotation.
    if not policy.recreate or not pool.last_workloads or not isinstance(ended, datetime):
        return False
    # Both `readyTimeout` and `cooldownAfter` must have passed since the rotation ended.
    return is_overdue(policy, ended, now) and reserved_until(pool, policy, now) is None


def _to_start_blocker(
    missing: Iterable[PendingReplacement], policy: Policy, now: datetime
) -> StartBlocker | None:
    oldest = min(missing, key=lambda each: each.since, default=None)
    if oldest is None:
        return None
    late = is_overdue(policy, oldest.since, now)
    return StartBlocker(Reason.AWAITING_REPLACEMENT, now + POLL_DELAY, oldest.what, overdue=late)


def _missing_in_lane(
    obs: Observation, pool: Pool, policy: Policy, reader: Reader
) -> Iterator[PendingReplacement]:
    # Also wait for a concurrent rotation that deletes its old node before a new node exists.
    if pool.anchor is not None and pool.mode is not Mode.SURGE:
        yield PendingReplacement(
            f"NodeClaim {pool.anchor} goes without a successor already", obs.now
        )
        return
    ended = pool.last_rotation_at
    if not isinstance(ended, datetime):
        return
    began = add_clamped(ended, -max_rotation_time(policy, pool.termination_grace_period))
    settled = add_clamped(ended, _POD_RECREATION_DELAY)
    remaining_claims = [claim for claim in obs.claims if not claim.deleting]
    new_claims = [claim for claim in remaining_claims if claim.created >= began]
    # Once one new node is Ready, nodes created after `settled` count as scale-up, not as replacements.
    later_nodes_are_growth = not pool.static and any(claim.ready for claim in new_claims)
    for claim in new_claims:
        if not claim.ready and not (later_nodes_are_growth and claim.created > settled):
            yield PendingReplacement(
                f"NodeClaim {claim.name} isn't Ready yet", max(ended, claim.created)
            )
    if len(remaining_claims) < pool.replicas:
        yield PendingReplacement(
            f"{len(remaining_claims)} of {pool.replicas} nodes are there", ended
        )
    for pod in _pending_pods(reader, pool.last_workloads):
        created = _created_at(pod, ended)
        # An unscheduled Pod can be a replacement even if it was not created between `began` and `settled`.
        # It may have been recreated again since, or created early in a drain that took too long.
        awaits_node = not pod.node_name and (
            policy.recreate or (began <= created and not later_nodes_are_growth)
        )
        if awaits_node or began <= created <= settled:
            yield PendingReplacement(f"Pod {pod.key} doesn't run yet", max(ended, created))
    # Only Recreate waits for Pods to be Ready. A forceful fallback that waited would let its node expire,
    # because of a Pod that may never have been Ready.
    for pod in (
        _unready_pods(reader, pool.last_workloads, new_claims, ended) if policy.recreate else ()
    ):
        if began <= (created := _created_at(pod, ended)) <= settled:
            yield PendingReplacement(f"Pod {pod.key} isn't Ready yet", max(ended, created))


def _unready_pods(
    reader: Reader, workloads: frozenset[str], new_claims: list[Claim], ended: datetime
) -> list[Pod]:
    """Return the Pods of ``workloads`` that are Running but not Ready on the Nodes of ``new_claims``.

    The function reads at most ten Nodes: those created closest to ``ended``, the end of the last rotation.
    """
    nearest = sorted(new_claims, key=lambda claim: (abs(claim.created - ended), claim.name))[
        :_MAX_NODES_TO_READ
    ]
    pods = (pod for claim in nearest if workloads for pod in reader.pods_on(claim.node_name))
    # A Pod that crashes on a new node is not Pending, so the list of Pending Pods does not include it.
    return _pods_of_workloads(
        workloads, (pod for pod in pods if pod.phase == "Running" and pod.unready)
    )


def _pending_pods(reader: Reader, workloads: frozenset[str]) -> list[Pod]:
    """Return the Pending Pods of ``workloads``, leaving out Pods tied to one node, such as DaemonSet Pods."""
    return _pods_of_workloads(workloads, reader.pending_pods()) if workloads else []


def _pods_of_workloads(workloads: frozenset[str], pods: Iterable[Pod]) -> list[Pod]:
    movable_pods = reschedulable_pods(sorted(pods, key=lambda pod: pod.key))
    return [pod for pod in movable_pods if workloads_of((pod,), ()) & workloads]


def _created_at(pod: Pod, default: datetime) -> datetime:
    return pod.created if isinstance(pod.created, datetime) else default
