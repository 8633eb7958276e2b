"""Runs the search for the next NodeClaim to rotate against the API server.

One sync may not have time to read every Node from the API server. The hook server therefore remembers for
a minute why Nodes were skipped, and where in the queue the next sync must continue.
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Final, override

from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.drift_soak import read_soak_starts
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import mode_for
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.selection.early_rotations import without_opted_out_nodes
from hooks.rotation.selection.loads import LoadReader
from hooks.rotation.selection.order import unhurried_claims, widest_workloads_first
from hooks.rotation.selection.search import Examined, Ignore, Search, Selection

MAX_NODE_READS: Final = 100
"""The maximum number of Nodes that one sync reads."""


def select(situation: Situation, reader: Reader, loads: LoadReader, ignore: Ignore) -> Selection:
    """Select the most urgent NodeClaim that may be rotated now, and record why others were skipped."""
    now = situation.now
    situation = without_opted_out_nodes(loads.inform(situation), reader, now)
    situation = situation.with_soak_starts(
        read_soak_starts(reader, situation.obs, situation.policy)
    )
    queue, census, next_change, waiting = rotation_queue(situation)
    unhurried = unhurried_claims(situation, queue)
    known = loads.loads(situation, unhurried)
    workloads = {
        claim.name: known[claim.name].workloads if claim.name in known else frozenset[str]()
        for claim in unhurried
    }
    queue = widest_workloads_first(queue, workloads)
    search = _CachingSearch(situation, reader, census, queue)
    found = search.run(queue, ignore, workloads)
    return replace(
        found,
        census=tuple(sorted(census.items())),
        eligible=len(queue) - sum(result.is_opted_out for result in search.results.values()),
        examined=search.to_remember(found),
        waiting=waiting,
        next_change=now + SHORT_RESYNC_DELAY if found.partial else next_change,
        ahead=situation.ahead,
    )


class _CachingSearch(Search):
    """A search that reads only as many Nodes as one sync has time for, and counts the skipped NodeClaims."""

    def __init__(
        self, situation: Situation, reader: Reader, census: Counter[str], queue: Sequence[Claim]
    ) -> None:
        super().__init__(situation, Reservations(situation, reader))
        self._reader = reader
        self._census = census
        self.results: dict[str, NodeCheckResult] = {}
        """The results for the Nodes that this search has read, by NodeClaim UID."""
        self._position_key = f"position/{situation.pool.uid}"
        self._resumed_at = situation.obs.examined.get(
            self._position_key, NodeCheckResult()
        ).resume_at
        self._stopped_at: str | None = None
        in_order = [claim.name for claim in queue]
        position = in_order.index(self._resumed_at) if self._resumed_at in in_order else 0
        self._had_their_turn = frozenset(in_order[:position])

    def to_remember(self, found: Selection) -> dict[str, NodeCheckResult]:
        """Return what the next syncs should know about this search, whose result is ``found``."""
        if found.partial:
            # The results stay for the whole minute, so that the last sync of the search can report them all.
            results = {uid: each.without_recheck() for uid, each in self.results.items()}
        else:
            blocked = {claim.uid for claim, _ in found.blocked}
            results = {
                uid: each
                for uid, each in self.results.items()
                if uid in blocked or each.is_opted_out
            }
        if self._stopped_at or self._resumed_at:
            results[self._position_key] = NodeCheckResult(resume_at=self._stopped_at)
        return results

    @cached_property
    def _brief_reader(self) -> Reader:
        return self._reader.briefly()

    @override
    def candidate(self, claim: Claim) -> Candidate:
        mode = mode_for(self._situation.policy, claim, self._situation.now)
        return Candidate(self._situation, self._reader, self._reservations, claim, mode)

    @override
    def _examine(self, claim: Claim) -> Examined | None:
        examined = self._still_blocked(claim)
        # A long queue can take over a minute to read. If each sync then began with the first Nodes again,
        # no sync would ever reach the last ones.
        is_forgotten = claim.uid not in self._situation.obs.examined
        if is_forgotten and claim.name in self._had_their_turn:
            return NodeCheckResult(), StartBlocker(Reason.NO_CANDIDATE)
        examined = examined or self._read_if_in_time(claim)
        if examined is None:
            self._stopped_at = claim.name
        elif examined[1] is not None:
            self._census[examined[1].counted_as] += 1
        return examined

    def _still_blocked(self, claim: Claim) -> Examined | None:
        # A cached result can only skip a NodeClaim. Before a NodeClaim is selected, its Node is always read
        # again.
        known = self._situation.obs.examined.get(claim.uid)
        if known is None:
            return None
        blocker = (
            known.blocker
            or self._workload_blocker(self.candidate(claim).knowing(known.workloads, known.size))
            or known.hazard
        )
        return None if blocker is None else (known, blocker)

    def _read_if_in_time(self, claim: Claim) -> Examined | None:
        """Return None if the sync has no time or reads left, or if a read other than the first fails."""
        if not self.results:
            # The first read may use all the time of the sync, so each sync progresses or fails visibly.
            return self._check(self.candidate(claim))
        if len(self.results) < MAX_NODE_READS:
            with suppress(ReadError):
                return self._check(replace(self.candidate(claim), reader=self._brief_reader))
        return None

    @override
    def _check(self, candidate: Candidate) -> Examined:
        examined = super()._check(candidate)
        self.results[candidate.claim.uid] = examined[0]
        return examined

    @override
    def _workload_blocker(self, candidate: Candidate) -> StartBlocker | None:
        # These checks read what concerns all Nodes, so they use the cache and the time of the whole sync.
        if candidate.reader is not self._reader:
            candidate = self.candidate(candidate.claim).knowing(candidate.workloads, candidate.size)
        return super()._workload_blocker(candidate)
