"""The rules by which the hook server and the forecast choose the next NodeClaim from the queue.

The search takes the most urgent NodeClaim whose Node and Pods pass the start checks, unless a skipped
NodeClaim is on its last chance.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.retries import has_failed_before
from hooks.rotation.checks.may_start.start import (
    HEALTH_CHECKS,
    NODE_CHECKS,
    WORKLOAD_CHECKS,
    first_blocker,
)
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import SkipCounts
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import OnLastChance
from hooks.rotation.model.reason_traits import Harm
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.shares import behind
from hooks.rotation.policy.ahead import NOTHING_AHEAD, Ahead
from hooks.rotation.policy.due import is_due
from hooks.rotation.policy.last_chance import Queued, first_forced_start, on_last_chance
from hooks.rotation.selection.early_rotations import with_reserves
from hooks.rotation.state.workloads import awaited_annotation_for, find_overlapping_reservation

type Ignore = Callable[[Claim], bool]
"""A function that returns True for the NodeClaims that a search must not consider."""
type Examined = tuple[NodeCheckResult, StartBlocker | None]
"""What is known about a NodeClaim's Node, and the reason to skip the NodeClaim, if there is one."""
type CapacityBlocker = Callable[[Claim], StartBlocker | None]
"""A function that runs the capacity checks for a NodeClaim."""


@dataclass(frozen=True, slots=True)
class Selection:
    """The result of the search for the next NodeClaim to rotate.

    ``claim`` is the selected NodeClaim, or None if none was found.
    """

    claim: Claim | None = None
    workloads: frozenset[str] = frozenset()
    last_chance: bool = False
    """Whether the NodeClaim was selected although its drain may harm a workload."""
    is_retry: bool = False
    """Whether a move of the NodeClaim's node, or of one of its workloads, has gone back before."""
    blocked: tuple[tuple[Claim, StartBlocker], ...] = ()
    """The NodeClaims that were skipped for a reason that users should see, each with that reason."""
    partial: bool = False
    """Whether the search stopped early, because this sync could not read all Nodes that need rotating."""
    awaited: tuple[Claim, frozenset[str]] | None = None
    """The NodeClaim that waits for another NodePool's rotation, and the workloads on its Node, or None."""
    # Only the hook server sets the remaining fields.
    waiting: Sequence[tuple[Claim, StartBlocker]] = ()
    """The NodeClaims that did not enter the queue for a reason that users should see, such as a back-off."""
    census: SkipCounts = ()
    eligible: int | None = None
    """The number of NodeClaims that qualify for rotation, or None if no search took place."""
    examined: Mapping[str, NodeCheckResult] = field(default_factory=dict)
    """The results of checking Nodes, by NodeClaim UID, to be cached for the next syncs."""
    next_change: datetime | None = None
    """The earliest time at which a skipped NodeClaim becomes due for rotation or can be retried."""
    ahead: Ahead = NOTHING_AHEAD
    """The plan for early rotations that the search followed."""


class Search(ABC):
    """One search for a NodeClaim to rotate. A subclass supplies the candidates."""

    def __init__(self, situation: Situation, reservations: Reservations) -> None:
        self._situation = situation
        self._reservations = reservations
        self._first_waiting: frozenset[str] | None = None
        self._awaited: tuple[Claim, frozenset[str]] | None = None

    @abstractmethod
    def candidate(self, claim: Claim) -> Candidate:
        """Return the input for the checks of the NodeClaim's Node."""

    def run(self, queue: Iterable[Claim], ignore: Ignore, unhurried: Container[str]) -> Selection:
        """Select a NodeClaim from ``queue``, whose entries have passed the checks of a NodeClaim.

        No lane is kept idle for a NodeClaim that is named in ``unhurried`` and waits for another lane.
        """
        blocked: list[tuple[Claim, StartBlocker]] = []
        workloads: dict[str, frozenset[str]] = {}
        found = self._first_choice(self._rotatable(queue, ignore, unhurried, blocked, workloads))
        pressed = self._first_on_last_chance(blocked, workloads, found.claim) if blocked else None
        if pressed is not None and (forced := self._force(pressed)) is not None:
            found = replace(found, claim=pressed, workloads=forced.workloads, last_chance=True)
            blocked = [each for each in blocked if each[0] is not pressed]
        return replace(found, blocked=tuple(blocked), awaited=self._awaited) if workloads else found

    def _rotatable(
        self,
        queue: Iterable[Claim],
        ignore: Ignore,
        unhurried: Container[str],
        blocked: list[tuple[Claim, StartBlocker]],
        workloads: dict[str, frozenset[str]],
    ) -> Iterator[Selection]:
        """Yield the NodeClaims that pass the checks, and add the others to ``blocked`` and ``workloads``."""
        pool = self._situation.pool
        for claim in with_reserves(self._situation, queue, blocked):
            if ignore(claim):
                continue
            examined = self._examine(claim)
            if examined is None:
                # No time was left to examine the NodeClaim, which ends the search.
                break
            result, blocker = examined
            if blocker is None:
                is_retry = self._situation.policy.move_first and has_failed_before(
                    self.candidate(claim).knowing(result.workloads, result.size)
                )
                yield Selection(claim, result.workloads, is_retry=is_retry)
                continue
            if blocker.reason is Reason.NO_CANDIDATE:
                continue
            blocked.append((claim, blocker))
            workloads[claim.name] = result.workloads
            if blocker.reason is Reason.WORKLOAD_BUSY:
                self._reserve(claim, result.workloads, unhurried=claim.name in unhurried)
            elif blocker.reason is Reason.AWAITING_REPLACEMENT and (pool.static or pool.limits):
                # The unscheduled Pod would take the next node's replacement, and the NodePool cannot grow.
                return
        else:
            return
        yield Selection(partial=True)

    def _first_choice(self, rotatable: Iterator[Selection]) -> Selection:
        """Return the first NodeClaim. One whose move has failed before goes last, unless it cannot wait."""
        first = next(rotatable, Selection())
        if first.claim is None or not first.is_retry:
            return first
        other = next((each for each in rotatable if not each.is_retry), Selection())
        if other.claim is None:
            return first
        timetable = self._situation.timetable
        now = self._situation.now
        is_pressed = timetable.is_in_last_window(first.claim, now)
        return first if is_pressed and not timetable.is_in_last_window(other.claim, now) else other

    @abstractmethod
    def _examine(self, claim: Claim) -> Examined | None:
        """Return the result of ``_check``. None ends the search, because the Node cannot be checked now."""

    def _force(self, claim: Claim) -> NodeCheckResult | None:
        """Check the Node again on its last chance. Return None if the NodeClaim is still blocked."""
        # This read must not be put off for lack of time, and a search makes it for one node at most.
        result, blocker = self._check(replace(self.candidate(claim), pressed_by_queue=True))
        return result if blocker is None else None

    def _check(self, candidate: Candidate) -> Examined:
        if blocker := first_blocker(candidate, NODE_CHECKS):
            return NodeCheckResult(blocker), blocker
        workloads = candidate.workloads
        size = candidate.size
        wait = self._workload_blocker(candidate)
        hazard = None if wait else first_blocker(candidate, HEALTH_CHECKS)
        return NodeCheckResult(None, workloads, size, hazard), wait or hazard

    def _workload_blocker(self, candidate: Candidate) -> StartBlocker | None:
        first = self._first_waiting
        if first and self._situation.policy.parallelism > 1 and first & candidate.workloads:
            candidate = candidate.knowing(behind(first, candidate.workloads), candidate.size)
        return first_blocker(candidate, WORKLOAD_CHECKS)

    def _reserve(self, claim: Claim, workloads: frozenset[str], *, unhurried: bool) -> None:
        """Keep NodeClaims with the same workloads from overtaking ``claim``, which waits for a rotation."""
        # Without priority, `claim` could be overtaken forever. Only the first waiting NodeClaim gets
        # priority, because otherwise few rotations could run concurrently.
        if self._first_waiting is not None:
            return
        # The `awaited` annotation stays once it is set. Otherwise this NodePool's lanes and the other
        # NodePool could take turns, and the NodeClaim would never start.
        for_another_pool = self._situation.pool.awaited or not find_overlapping_reservation(
            self._reservations.in_pool, workloads
        )
        if for_another_pool or not unhurried:
            self._first_waiting = workloads
        if for_another_pool and not self._situation.policy.dry_run:
            self._awaited = (claim, workloads)

    def _first_on_last_chance(
        self,
        blocked: Sequence[tuple[Claim, StartBlocker]],
        workloads: Mapping[str, frozenset[str]],
        selected: Claim | None,
    ) -> Claim | None:
        """Return the most urgent of the ``blocked`` NodeClaims that must be rotated in spite of its Pods.

        ``selected`` is the less urgent NodeClaim that is rotated otherwise, or None.
        """
        situation = self._situation
        policy = self._situation.policy
        ahead = self._situation.ahead
        # The plan for rotateAhead also sees the slow drains of nodes that are not due yet. It alone
        # can force a node before its own last window.
        for claim, why in blocked:
            planned = max(ahead.forced.get(claim.name, NEVER), why.forcible_from) <= situation.now
            # With Rotate, the queue below already brings the last chance of a due node forward.
            early = policy.safety.on_last_chance is OnLastChance.AUTO or ahead.is_due(
                claim.name, situation.now
            )
            refused = planned and early and why.reason.traits.harm is Harm.REFUSED
            # The plan may have read the Pods a minute ago. If their PDB was repaired since, waiting can help.
            if refused and self.candidate(claim).has_held_pods():
                return claim
        # Only the blocked nodes count. The others are not waiting, so they are rotated in the meantime.
        queue = [
            Queued(
                claim,
                workloads=workloads[claim.name],
                evictable=why.reason.traits.evictable,
                not_before=first,
            )
            for claim, why in blocked
            if (first := first_forced_start(policy, claim, why.forcible_from, situation.now))
            < NEVER
            # Other nodes' deadlines never force the drain of a node that is not due yet.
            if not policy.rotate_ahead or is_due(situation.timetable, claim, situation.now)
        ]
        if not queue:
            return None
        running = sum(bool(lane.anchor) and not lane.is_waiting for lane in situation.other_lanes)
        is_last_lane = running + 1 >= policy.parallelism
        pressed = self._on_last_chance(queue, selected if is_last_lane else None)
        return next((each.claim for each in queue if each.claim.name in pressed), None)

    def _on_last_chance(self, queue: Sequence[Queued], rival: Claim | None) -> frozenset[str]:
        return on_last_chance(self._situation.policy, queue, self._situation.now, rival)


def awaited_annotation(selection: Selection, capacity_blocker: CapacityBlocker) -> str | None:
    """Return the value for the NodePool's ``awaited`` annotation, which claims the next turn for one node.

    That node is waiting because another NodePool is evicting Pods of a workload that also runs on the node.
    Other NodePools read the annotation and let the node rotate next. Return None if no node needs a turn.
    """
    # Other NodePools should yield only to a node that could then be rotated.
    if selection.awaited is None or capacity_blocker(selection.awaited[0]):
        return None
    return awaited_annotation_for(*selection.awaited)
