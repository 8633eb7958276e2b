"""Predict for how long the drain of a node would harm its Pods, and when the node has its last chance.

The rotation core finds the hazards and computes the last chances. This module adds the forecast's
assumption: a hazard in the snapshot lasts, unless it has a known end, belongs to a Job, or is explained by a
rotation in progress.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.may_move.hazards import (
    HAZARD_REASONS,
    Hazard,
    find_hazards,
    job_hazards,
    queued_for,
)
from hooks.rotation.checks.may_move.jobs import cut_short_until
from hooks.rotation.checks.may_move.lasting import LASTING
from hooks.rotation.model.durations import NEVER, add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import budgets_selecting
from hooks.rotation.model.policy import Policy, Safety
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.calendar import calendar_of
from hooks.rotation.policy.last_chance import Queued, last_chances
from noderotation.forecast.model.engine.closing import ClosingPredictor
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.job_ends import expected_end
from noderotation.forecast.model.engine.simulated_node import (
    ExpectedHazard,
    NodeLoad,
    SimulatedNode,
)

_LONGEST_PROTECTION: Final = range(1100 * 24 * 60 * 60)
"""The seconds in which the end of a timed ``do-not-disrupt`` is searched. No plan looks further ahead."""
_AFTER_EXPIRY: Final = Hazard(
    Reason.WORKLOAD_DEGRADED, "The Pods of an expired node still wait for a new node"
)
_PROTECTIONS: Final = frozenset({Reason.JOB_PROTECTED, Reason.POD_PROTECTED})


def expected_hazards(
    fleet: Fleet, safety: Safety, claim: Claim, now: datetime, *, disturbed: bool, moves_first: bool
) -> tuple[ExpectedHazard, ...]:
    """Return the reasons to skip the NodeClaim for the sake of its Pods, most serious first.

    ``disturbed`` is whether a rotation is moving one of the node's workloads. An exhausted
    PodDisruptionBudget or a missing Pod is then expected to recover when that rotation ends.
    """
    found = find_hazards(fleet, safety, claim, now, moves_first=moves_first)
    if not found:
        return ()
    healthy = _with_recovered_budgets(fleet)
    permanent = [
        hazard
        for hazard in find_hazards(healthy, safety, claim, now, moves_first=moves_first)
        if hazard.reason is not Reason.WORKLOAD_DEGRADED
    ]
    expected = []
    for hazard in permanent if disturbed else found:
        until = _end_of(hazard, healthy, claim, now) if hazard.reason in _PROTECTIONS else None
        # The Pod of a Job finishes, so the next node does not inherit its protection.
        moves = hazard in permanent and until is None and hazard.reason is not Reason.JOB_PROTECTED
        expected.append(ExpectedHazard(hazard, until, moves_with_pod=moves))
    return tuple(_with_hung_pods(fleet, safety, claim, expected, now) if moves_first else expected)


def _with_hung_pods(
    fleet: Fleet, safety: Safety, claim: Claim, hazards: Sequence[ExpectedHazard], now: datetime
) -> Iterator[ExpectedHazard]:
    """Yield the hazards, given that a move evicts the Pods that keep a PodDisruptionBudget closed."""
    # By then, each Pod that is not Ready now counts as hung.
    later = add_clamped(now, safety.recovery_timeout)
    remaining = {each.pod for each in find_hazards(fleet, safety, claim, later, moves_first=True)}
    for each in hazards:
        if each.moves_with_pod or each.hazard.reason is not Reason.DISRUPTION_NOT_ALLOWED:
            yield each
        elif each.hazard.pod not in remaining:
            yield replace(each, until=later)
        else:
            yield replace(each, unready_pods=_unready_peers(fleet, claim, each.hazard.pod))


def _unready_peers(fleet: Fleet, claim: Claim, key: str) -> frozenset[str]:
    """Return the Pods that are not Ready, and that share a PodDisruptionBudget with the named Pod."""
    unready = set()
    for pod in (pod for pod in fleet.pods_on(claim.node_name) if pod.key == key):
        for budget in budgets_selecting(fleet.pdbs_near((pod,)), pod):
            peers = fleet.pods_in(budget.namespace, budget.selector)
            unready |= {peer.key for peer in peers if not peer.ready and not peer.is_leaving}
    return frozenset(unready)


def without_unready_pods(load: NodeLoad, replaced: frozenset[str], now: datetime) -> NodeLoad:
    """Return the load without the hazards that end now, because the named Pods have Ready replacements."""
    hazards = []
    for each in load.hazards:
        rest = each.unready_pods - replaced
        if rest == each.unready_pods:
            hazards.append(each)
        else:
            hazards.append(replace(each, unready_pods=rest, until=each.until if rest else now))
    return load if tuple(hazards) == load.hazards else replace(load, hazards=tuple(hazards))


def expected_waits(
    fleet: Fleet, policy: Policy, claim: Claim, now: datetime, job_time: timedelta | None
) -> Iterator[ExpectedHazard]:
    """Yield a hazard for each Pod that the node's rotation lets finish, with the expected end of the wait."""
    for hazard in job_hazards(fleet, policy, claim, now):
        pod = next(pod for pod in fleet.pods_on(claim.node_name) if pod.key == hazard.pod)
        if pod.deleting:
            yield ExpectedHazard(hazard, cut_short_until(pod, claim))
        else:
            end = expected_end(fleet, pod, now, job_time)
            # The operator of a streaming worker starts another one on the next node.
            returns = end == NEVER and pod.controller_kind not in {"", "Job"}
            yield ExpectedHazard(hazard, end, moves_with_pod=returns, is_estimate=True)


def _with_recovered_budgets(fleet: Fleet) -> Fleet:
    """Return the cluster with each PodDisruptionBudget as it would be if all of its Pods were healthy."""
    budgets = []
    for budget in fleet.disruption_budgets:
        allowed = budget.allowed if budget.never_allows else max(budget.allowed, 1)
        budgets.append(replace(budget, stale=False, allowed=allowed, enough_healthy=True))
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


class HazardPredictor:
    """Predicts which hazards each node of one simulated NodePool has, and when its last chance begins."""

    def __init__(self, policy: Policy, closing: ClosingPredictor | None) -> None:
        self._policy = policy
        self._closing = closing
        self._degraded: list[tuple[frozenset[str], datetime]] = []
        self._last_chances: dict[object, tuple[Sequence[Queued], dict[str, datetime]]] = {}

    def record_expiry(self, node: SimulatedNode, now: datetime, ready_at: datetime) -> None:
        """Record that an expired node's workloads lack Pods until its replacement is Ready."""
        self._degraded = [each for each in self._degraded if each[1] > now]
        if node.load.moved:
            self._degraded.append((node.load.workloads, ready_at))

    def at(self, node: SimulatedNode, now: datetime) -> list[Hazard]:
        """Return the node's hazards at the simulated time, most serious first."""
        found = (each.hazard for each in self._expected(node, now))
        return sorted(found, key=lambda hazard: HAZARD_REASONS.index(hazard.reason))

    def next_change(self, node: SimulatedNode, now: datetime) -> datetime | None:
        """Return when the next of the node's hazards ends, or None if none has an end."""
        return min(filter(None, (each.until for each in self._expected(node, now))), default=None)

    def _expected(self, node: SimulatedNode, now: datetime) -> list[ExpectedHazard]:
        load = node.load
        found = [each for each in load.hazards if each.until is None or now < each.until]
        for workloads, until in () if found else reversed(self._degraded):
            if until > now and not workloads.isdisjoint(load.workloads):
                found.append(ExpectedHazard(_AFTER_EXPIRY, until))
                break
        end = self._closing and self._closing.waits_until(node, now)
        if end and load.job_wait:
            jobs = Hazard(load.job_wait, "The node's Jobs have not finished", outlook=LASTING)
            found.append(ExpectedHazard(jobs, None if end == NEVER else end))
        return found

    def is_last_chance(self, claim: Claim, hazards: Sequence[Hazard], now: datetime) -> bool:
        """Return whether the NodeClaim is on its last chance even if no other node waits."""
        queued = queued_for(self._policy, claim, hazards, now)
        return self._begins(claim.name, [queued], now, None).get(claim.name, NEVER) <= now

    def last_chances(
        self, queue: Sequence[Queued], now: datetime, rival: Claim | None
    ) -> dict[str, datetime]:
        """Return the result of :func:`hooks.rotation.policy.last_chance.last_chances`, from a cache."""
        begins = self._begins(rival and (rival.termination_grace_period,), queue, now, rival)
        return {e.claim.name: begins[e.claim.name] for e in queue if e.claim.name in begins}

    def _begins(
        self, key: object, queue: Sequence[Queued], now: datetime, rival: Claim | None
    ) -> dict[str, datetime]:
        # After a drift deadline, each window has its own last chances.
        if self._policy.drift_deadline is not None:
            key = key, calendar_of(self._policy, now).last_closing(now)
        known, begins = self._last_chances.get(key, ((), {}))
        # A node's last chance depends only on the nodes behind it, so the result stays valid while nodes
        # leave the front of the queue.
        if known[-len(queue) :] != queue:
            begins = last_chances(self._policy, queue, now, rival)
            self._last_chances[key] = queue, begins
        return begins
