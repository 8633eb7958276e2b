"""Selects the NodeClaim to rotate next: the most urgent one whose Node and Pods may be disrupted now.

One sync may not have time to read every Node from the API server. The reasons for skipping Nodes are
therefore cached, so that the next sync can continue with the remaining Nodes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.lazy import lazy
from hooks.rotation.checks.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.start import (
    HEALTH_CHECKS,
    NODE_CHECKS,
    WORKLOAD_CHECKS,
    candidate_blocker,
)
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, SkipCounts
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.ahead import NOTHING_AHEAD, Ahead
from hooks.rotation.policy.due import mode_for
from hooks.rotation.policy.last_chance import Queued, on_last_chance
from hooks.rotation.selection.ahead import (
    waits_before_it_is_due,
    with_reserves,
    without_opted_out_nodes,
)
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.state.workloads import find_overlapping_reservation

MEMORY: Final = timedelta(seconds=60)
"""How long the reason for skipping a Node is cached before the Node is read again."""
MAX_NODE_READS: Final = 100
"""The maximum number of Nodes that one sync reads."""


@dataclass(frozen=True, slots=True)
class Selection:
    """The result of the search for the next NodeClaim to rotate.

    ``claim`` is the selected NodeClaim, or None if none was found.
    """

    claim: Claim | None = None
    workloads: frozenset[str] = frozenset()
    last_chance: bool = False
    """Whether the NodeClaim was selected although its drain may harm a workload."""
    census: SkipCounts = ()
    eligible: int | None = None
    """The number of NodeClaims that qualify for rotation, or None if no search took place."""
    examined: Mapping[str, NodeCheckResult] = field(default_factory=dict)
    """The results of checking Nodes, by NodeClaim UID, to be cached for the next syncs."""
    blocked: tuple[tuple[Claim, StartBlocker], ...] = ()
    """The NodeClaims that were skipped for a reason that users should see, each with that reason."""
    next_change: datetime | None = None
    """The earliest time at which a skipped NodeClaim becomes due for rotation or can be retried."""
    partial: bool = False
    """Whether the search stopped early, because this sync could not read all Nodes that need rotating."""
    awaited: tuple[Claim, frozenset[str]] | None = None
    """The NodeClaim that waits for another NodePool's rotation, and the workloads on its Node, or None."""
    ahead: Ahead = NOTHING_AHEAD
    """The plan for early rotations that the search followed."""


def select(
    obs: Observation,
    situation: Situation,
    reader: Reader,
    ignore: Callable[[Claim], bool] = lambda _: False,
) -> Selection:
    """Select the most urgent NodeClaim that may be rotated now, and record why others were skipped.

    The result's ``claim`` is None if no NodeClaim was found. A NodeClaim is not considered if ``ignore``
    returns True for it.
    """
    situation = without_opted_out_nodes(situation, reader, obs.now)
    queue, census, next_change = rotation_queue(obs, situation)
    search = _Search(obs, situation, reader)
    found, blocked = Selection(next_change=next_change), list[tuple[Claim, StartBlocker]]()
    for claim in (claim for claim in with_reserves(situation, queue, blocked) if not ignore(claim)):
        examined = search.examine(claim)
        if examined is None:
            found = Selection(next_change=obs.now + SHORT_RESYNC_DELAY, partial=True)
            break
        blocker = search.blocker(claim, examined)
        if blocker is None:
            found = replace(found, claim=claim, workloads=examined.workloads)
            break
        census[blocker.counted_as] += 1
        if blocker.reason is Reason.NO_CANDIDATE:
            continue
        blocked.append((claim, blocker))
        if blocker.reason is Reason.WORKLOAD_BUSY:
            search.reserve(claim, examined)
        elif blocker.reason is Reason.AWAITING_REPLACEMENT and (obs.pool.static or obs.pool.limits):
            # The unscheduled Pod would take the next node's replacement, and the NodePool cannot grow.
            break
    forced = search.first_on_last_chance(blocked, found.claim)
    if forced is not None:
        workloads = search.results[forced.uid].workloads
        found = replace(found, claim=forced, workloads=workloads, last_chance=True)
        blocked = [(claim, blocker) for claim, blocker in blocked if claim is not forced]
    if found.partial:
        # Keep every result until the last NodeClaim of the queue has been examined.
        known = {c.uid: obs.examined[c.uid] for c in obs.claims if c.uid in obs.examined}
        # The times of the blockers are dropped, or the first results would expire before the last is read.
        remembered = {uid: each.without_recheck() for uid, each in (known | search.results).items()}
    else:
        lasting = {claim.uid for claim, _ in blocked}
        results = search.results.items()
        remembered = {uid: each for uid, each in results if uid in lasting or each.is_opted_out}
    return replace(
        found,
        census=tuple(sorted(census.items())),
        eligible=len(queue) - sum(result.is_opted_out for result in search.results.values()),
        examined=remembered,
        blocked=tuple(blocked),
        awaited=search.awaited,
        ahead=situation.ahead,
    )


class _Search:
    """The state of one search for a NodeClaim to rotate, such as the results for the Nodes checked so far."""

    def __init__(self, obs: Observation, situation: Situation, reader: Reader) -> None:
        self._obs = obs
        self._situation = situation
        self._reader = reader
        self._reservations = Reservations(obs, reader)
        self._first_waiting: NodeCheckResult | None = None
        self.awaited: tuple[Claim, frozenset[str]] | None = None
        self.results: dict[str, NodeCheckResult] = {}

    @lazy
    def _brief_reader(self) -> Reader:
        return self._reader.briefly()

    def examine(self, claim: Claim) -> NodeCheckResult | None:
        """Check the NodeClaim's Node, and return either a reason to skip the Node or the workloads on it.

        Return None if this sync runs out of time or Node reads, or if a read other than the first one
        fails.
        """
        known = self._obs.examined.get(claim.uid)
        still_blocked = known is not None and self.blocker(claim, known) is not None
        # A cached result can only skip a NodeClaim. Before a NodeClaim is selected, its Node is always read
        # again.
        return known if still_blocked else self._read_if_in_time(claim)

    def first_on_last_chance(
        self, blocked: Sequence[tuple[Claim, StartBlocker]], selected: Claim | None
    ) -> Claim | None:
        """Return the most urgent of the ``blocked`` NodeClaims that must be rotated in spite of its Pods.

        ``selected`` is the less urgent NodeClaim that is rotated otherwise, or None.
        """
        policy, known = self._situation.policy, {**self._obs.examined, **self.results}
        # Only the blocked nodes count. The others are not waiting, so they are rotated in the meantime.
        queue = [
            Queued(
                claim,
                workloads=known[claim.uid].workloads,
                evictable=blocker.reason.traits.evictable,
            )
            for claim, blocker in blocked
            if blocker.reason.traits.forcible
            and policy.safety.rotate_on_last_chance
            and not waits_before_it_is_due(self._situation, claim)
        ]
        is_last_lane = len(self._situation.claims_of_other_lanes) + 1 >= policy.parallelism
        rival = selected if is_last_lane else None
        pressed = on_last_chance(policy, queue, self._obs.now, rival) if queue else frozenset()
        for claim in (each.claim for each in queue if each.claim.name in pressed):
            # This read must not be put off for lack of time, and a sync makes it for one node at most.
            result = self.results[claim.uid] = self._read(claim, self._reader, pressed=True)
            return claim if self.blocker(claim, result) is None else None
        return None

    def _read_if_in_time(self, claim: Claim) -> NodeCheckResult | None:
        if not self.results:
            # The first read may use all the time of the sync, so each sync progresses or fails visibly.
            self.results[claim.uid] = self._read(claim, self._reader)
        elif len(self.results) < MAX_NODE_READS:
            with suppress(ReadError):
                self.results[claim.uid] = self._read(claim, self._brief_reader)
        return self.results.get(claim.uid)

    def _read(self, claim: Claim, reader: Reader, *, pressed: bool = False) -> NodeCheckResult:
        candidate = replace(self._candidate(claim, reader), pressed_by_queue=pressed)
        blocker = candidate_blocker(candidate, NODE_CHECKS)
        if blocker is not None:
            return NodeCheckResult(blocker)
        result = NodeCheckResult(workloads=candidate.workloads, size=candidate.size)
        if self.blocker(claim, result) is not None:
            return result
        return replace(result, hazard=candidate_blocker(candidate, HEALTH_CHECKS))

    def _candidate(
        self, claim: Claim, reader: Reader, known: NodeCheckResult | None = None
    ) -> Candidate:
        obs, situation = self._obs, self._situation
        mode = mode_for(situation.policy, claim, obs.now)
        return Candidate(obs, situation, reader, self._reservations, claim, mode, known)

    def reserve(self, claim: Claim, examined: NodeCheckResult) -> None:
        """Keep less urgent NodeClaims from overtaking ``claim`` while it waits for another rotation.

        This affects only NodeClaims whose Nodes run Pods of the same workloads as the Node of ``claim``.
        Only the first call in a search has an effect.
        """
        # `claim` waits for another rotation, and without priority it could be overtaken forever. Only the
        # first waiting NodeClaim gets priority, because otherwise few rotations could run concurrently.
        if self._first_waiting is not None:
            return
        self._first_waiting = examined
        # The `awaited` annotation stays once it is set. Otherwise this NodePool's lanes and the other
        # NodePool could take turns, and the NodeClaim would never start.
        for_another_pool = self._obs.pool.awaited or not find_overlapping_reservation(
            self._reservations.in_pool, examined.workloads
        )
        if for_another_pool and not self._situation.policy.dry_run:
            self.awaited = (claim, examined.workloads)

    def blocker(self, claim: Claim, examined: NodeCheckResult) -> StartBlocker | None:
        """Return why the NodeClaim cannot be rotated now, or None if its Node and workloads pass the checks.

        ``examined`` is the result of checking the NodeClaim's Node.
        """
        if examined.blocker is not None:
            return examined.blocker
        wanted, first = examined.workloads, self._first_waiting
        if (
            first is not None
            and self._situation.policy.parallelism > 1
            and first.workloads & wanted
        ):
            wanted |= first.workloads
        candidate = self._candidate(claim, self._reader, replace(examined, workloads=wanted))
        return candidate_blocker(candidate, WORKLOAD_CHECKS) or examined.hazard
