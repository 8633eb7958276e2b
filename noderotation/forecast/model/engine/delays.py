"""Measure for which reasons the nodes of a simulated NodePool wait, to explain why a node is late."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime

from hooks.rotation.checks.may_move.hazards import HAZARD_REASONS, queued_for
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reason_traits import Delay
from hooks.rotation.model.reasons import Reason
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.protected_pods import advised
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode


class Delays:
    """The time for which each cause has delayed the queue while a maintenance window was open."""

    def __init__(self, policy: Policy, now: datetime) -> None:
        self._policy = policy
        self._seconds_by_cause: Counter[Cause] = Counter()
        self._seconds_at_entry: dict[SimulatedNode, dict[Cause, int]] = {}
        self._cause: Cause | None = None
        self._cause_since = now
        self.last_skips: dict[SimulatedNode, StartBlocker] = {}
        """Why each node was last skipped, unless the node has been selected since."""

    def enter(self, node: SimulatedNode, now: datetime) -> None:
        """Start counting for a node, unless the node has been queued before."""
        self.record(self._cause, now)
        if node not in self._seconds_at_entry:
            self._seconds_at_entry[node] = dict(self._seconds_by_cause)

    def record(self, cause: Cause | None, now: datetime) -> None:
        """Record that ``cause``, such as a frozen NodePool, delays all queued nodes from ``now`` on.

        Pass None if the queue is empty or the nodes are only waiting for a maintenance window to open.
        """
        if self._cause is not None:
            self._seconds_by_cause[self._cause] += int((now - self._cause_since).total_seconds())
        self._cause = cause
        self._cause_since = now

    def why_waited(self, node: SimulatedNode, now: datetime) -> Cause:
        """Return what has kept the node from being rotated so far: its own blocker, or the longest delay."""
        skip = self.last_skips.get(node)
        if skip is not None and skip.until is None and skip.reason.traits.delay is Delay.OWN:
            return causes.cause_of_blocker(skip)
        delay = self._longest(node, now)
        hazards = node.load.hazards_at(now)
        if not hazards:
            return delay
        if queued_for(self._policy, node.claim, hazards, node.due or now).not_before == NEVER:
            delay = causes.cause_of_unforced_hazards(hazards, self._policy.safety)
        elif delay.code in HAZARD_REASONS:
            delay = causes.cause_of_hazards(hazards)
        return advised(delay, node.load, node.claim.pool)

    def _longest(self, node: SimulatedNode, now: datetime) -> Cause:
        if node not in self._seconds_at_entry:
            return Cause(causes.DUE_TOO_LATE)
        self.record(self._cause, now)
        longest = (self._seconds_by_cause - Counter(self._seconds_at_entry[node])).most_common(1)
        # If no time was counted, the node only waited for a maintenance window.
        return longest[0][0] if longest else Cause(causes.NO_WINDOW)


def cause_of_skips(skipped: Sequence[tuple[SimulatedNode, StartBlocker]], now: datetime) -> Cause:
    """Return the cause that stands for the whole queue, if the search has skipped each of its nodes."""
    if not skipped:
        return Cause(causes.ATTEMPTS_FAILED)

    def rank(entry: tuple[SimulatedNode, StartBlocker]) -> tuple[bool, bool]:
        reason = entry[1].reason
        # A node's own Pods explain only why that node is late.
        return reason is not Reason.WORKLOAD_BUSY, reason.traits.harm is not None

    return cause_of_skip(*min(skipped, key=rank), now)


def cause_of_skip(node: SimulatedNode, blocker: StartBlocker, now: datetime) -> Cause:
    """Return the cause of a wait for which ``node`` is responsible, without details about that node."""
    if blocker.limits:
        detail = (
            f"A new node would exceed the NodePool's limit for {', '.join(blocker.limits)}."
            if node.load.exceeded_limits
            else "The NodePool's spec.limits do not allow a new node for every parallel rotation."
        )
        return Cause(Reason.NO_HEADROOM, detail)
    if blocker.reason is Reason.WORKLOAD_DEGRADED and not node.load.hazards_at(now):
        # The node only waits until the Pods of an expired node have a new node.
        return Cause(causes.WINDOWS_FULL)
    return causes.cause_of_blocker(StartBlocker(blocker.reason))


def cause_of_busy_lanes(last: SimulatedNode) -> Cause:
    """Return why the queue waits for a lane, going by the node whose attempt started last."""
    attempt = last.attempts[-1]
    if attempt.end is None:
        return Cause(Reason.DRAIN_STUCK, f"The drain of NodeClaim {last.claim.name} is stuck.")
    fails = attempt.deleted is None and attempt.end != last.deadline
    return Cause(causes.ATTEMPTS_FAILED if fails else causes.WINDOWS_FULL)
