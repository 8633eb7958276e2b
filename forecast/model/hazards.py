"""Predict for how long the drain of a node would harm its Pods, and when the node has its last chance.

The rotation core finds the hazards and computes the last chances. This module adds the forecast's
assumption: a hazard in the snapshot lasts, unless it has a known end, belongs to a Job, or is explained by a
rotation in progress.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from forecast.model.fleet import Fleet
from forecast.model.simulated_node import ExpectedHazard, SimulatedNode
from hooks.rotation.checks.hazards import Hazard, find_hazards
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy, Safety
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.last_chance import Queued, last_chances

_LONGEST_PROTECTION: Final = range(1100 * 24 * 60 * 60)
"""The seconds in which the end of a timed ``do-not-disrupt`` is searched. No plan looks further ahead."""
_PROTECTIONS: Final = frozenset({Reason.JOB_PROTECTED, Reason.POD_PROTECTED})


def expected_hazards(
    fleet: Fleet, safety: Safety, claim: Claim, now: datetime, *, disturbed: bool
) -> tuple[ExpectedHazard, ...]:
    """Return the reasons to skip the NodeClaim for the sake of its Pods, most serious first.

    ``disturbed`` is whether a rotation is moving one of the node's workloads. An exhausted
    PodDisruptionBudget or a missing Pod is then expected to recover when that rotation ends.
    """
    found = find_hazards(fleet, safety, claim, now) if safety.enforce else []
    if not found:
        return ()
    healthy = _with_recovered_budgets(fleet)
    permanent = [
        hazard
        for hazard in find_hazards(healthy, safety, claim, now)
        if hazard.reason is not Reason.WORKLOAD_DEGRADED
    ]
    expected = []
    for hazard in permanent if disturbed else found:
        until = _end_of(hazard, healthy, claim, now) if hazard.reason in _PROTECTIONS else None
        # The Pod of a Job finishes, so the next node does not inherit its protection.
        moves = hazard in permanent and until is None and hazard.reason is not Reason.JOB_PROTECTED
        expected.append(ExpectedHazard(hazard, until, moves_with_pod=moves))
    return tuple(expected)


def with_job_ends(
    hazards: Sequence[ExpectedHazard], ends: Mapping[str, datetime]
) -> tuple[ExpectedHazard, ...]:
    """Return the hazards so that each protected Pod that runs to completion blocks only until it finishes.

    ``ends`` has the time at which each such Pod finishes, by namespace and name.
    """

    def ending(each: ExpectedHazard) -> ExpectedHazard:
        end = ends.get(each.hazard.pod)
        if end is None or (each.until is not None and each.until <= end):
            return each
        return replace(each, until=end, moves_with_pod=False, is_estimate=True)

    return tuple(map(ending, hazards))


def _with_recovered_budgets(fleet: Fleet) -> Fleet:
    """Return the cluster with each PodDisruptionBudget as it would be if all of its Pods were healthy."""
    budgets = (
        replace(budget, stale=False, allowed=budget.allowed if budget.never_allows else 1)
        for budget in fleet.disruption_budgets
    )
    return replace(fleet, disruption_budgets=tuple(budgets))


def _end_of(hazard: Hazard, fleet: Fleet, claim: Claim, now: datetime) -> datetime | None:
    """Return when time alone ends the protection of a Pod, or None if the protection has no end."""
    protected = tuple(pod for pod in fleet.pods_on(claim.node_name) if pod.do_not_disrupt)
    alone = Fleet((), {}, {}, {}, {claim.node_name: protected})

    def is_over(seconds: int) -> bool:
        at = add_clamped(now, timedelta(seconds=seconds))
        return hazard not in find_hazards(alone, Safety(), claim, at)

    # A hazard that is missing from the start comes from a PodDisruptionBudget, and not from an annotation.
    if is_over(0) or not is_over(_LONGEST_PROTECTION[-1]):
        return None
    return add_clamped(now, timedelta(seconds=bisect_left(_LONGEST_PROTECTION, 1, key=is_over)))


class LastChances:
    """Computes when the skipped nodes of one NodePool have their last chance, and caches the result."""

    def __init__(self, policy: Policy) -> None:
        self._policy = policy
        self._cache: dict[
            object, tuple[list[tuple[SimulatedNode, Reason]], dict[str, datetime]]
        ] = {}

    def of(
        self,
        skipped: Sequence[tuple[SimulatedNode, Reason]],
        now: datetime,
        rival: Claim | None = None,
    ) -> dict[SimulatedNode, datetime]:
        """Return when the last chance of each node begins. The nodes must be in the order of rotation.

        ``rival`` is a less urgent NodeClaim that would otherwise take the last free lane.
        """
        key = None if rival is None else (rival.termination_grace_period,)
        known, begins = self._cache.get(key, ([], {}))
        # A node's last chance depends only on the nodes behind it, so the result stays valid while nodes
        # leave the front of the queue.
        if skipped and known[-len(skipped) :] != list(skipped):
            queue = (
                Queued(node.claim, workloads=node.load.workloads, evictable=why.traits.evictable)
                for node, why in skipped
            )
            begins = last_chances(self._policy, queue, now, rival)
            self._cache[key] = list(skipped), begins
        return {node: begins[node.claim.name] for node, _ in skipped if node.claim.name in begins}
