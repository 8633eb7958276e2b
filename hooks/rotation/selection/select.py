"""Runs the search for the next NodeClaim to rotate against the API server.

One sync may not have time to read every Node from the API server. The reasons for skipping Nodes are
therefore cached, so that the next sync can continue with the remaining Nodes.
"""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Final

from typing_extensions import override

from hooks.lazy import lazy
from hooks.rotation.checks.candidate import Candidate, Reservations, Situation
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.policy.due import mode_for
from hooks.rotation.selection.ahead import without_opted_out_nodes
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.selection.loads import known_workloads, read_loads
from hooks.rotation.selection.order import unhurried_claims, widest_workloads_first
from hooks.rotation.selection.search import Examined, Ignore, Search, Selection

MEMORY: Final = timedelta(seconds=60)
"""How long the reason for skipping a Node is cached before the Node is read again."""
MAX_NODE_READS: Final = 100
"""The maximum number of Nodes that one sync reads."""


def select(situation: Situation, reader: Reader, ignore: Ignore) -> Selection:
    """Select the most urgent NodeClaim that may be rotated now, and record why others were skipped."""
    obs = situation.obs
    if loads := read_loads(situation, reader, situation.contested if situation.plans_ahead else ()):
        situation = situation.knowing(loads)
    situation = without_opted_out_nodes(situation, reader, obs.now)
    queue, census, next_change, waiting = rotation_queue(situation)
    unhurried = unhurried_claims(situation, queue)
    loads |= read_loads(situation, reader, unhurried)
    workloads = known_workloads(unhurried, {**obs.examined, **loads}) if unhurried else {}
    search = _CachingSearch(situation, reader, census)
    found = search.run(widest_workloads_first(queue, workloads), ignore, workloads)
    if found.partial:
        next_change = obs.now + SHORT_RESYNC_DELAY
        # Keep every result until the last NodeClaim of the queue has been examined.
        known = {c.uid: obs.examined[c.uid] for c in obs.claims if c.uid in obs.examined}
        # The times of the blockers are dropped, or the first results would expire before the last is read.
        remembered = {uid: each.without_recheck() for uid, each in (known | search.results).items()}
    else:
        lasting = {claim.uid for claim, _ in found.blocked}
        results = search.results.items()
        remembered = {uid: each for uid, each in results if uid in lasting or each.is_opted_out}
    return replace(
        found,
        census=tuple(sorted(census.items())),
        eligible=len(queue) - sum(result.is_opted_out for result in search.results.values()),
        examined=remembered | loads,
        waiting=waiting,
        next_change=next_change,
        ahead=situation.ahead,
    )


class _CachingSearch(Search):
    """A search that reads only as many Nodes as one sync has time for, and counts the skipped NodeClaims."""

    def __init__(self, situation: Situation, reader: Reader, census: Counter[str]) -> None:
        super().__init__(situation, Reservations(situation, reader))
        self._reader, self._census = reader, census
        self.results: dict[str, NodeCheckResult] = {}
        """The results for the Nodes that this search has read, by NodeClaim UID."""

    @lazy
    def _brief_reader(self) -> Reader:
        return self._reader.briefly()

    @override
    def candidate(self, claim: Claim) -> Candidate:
        mode = mode_for(self._situation.policy, claim, self._situation.now)
        return Candidate(self._situation, self._reader, self._reservations, claim, mode)

    @override
    def _examine(self, claim: Claim) -> Examined | None:
        examined = self._still_blocked(claim) or self._read_if_in_time(claim)
        if examined is not None and examined[1] is not None:
            self._census[examined[1].counted_as] += 1
        return examined

    def _still_blocked(self, claim: Claim) -> Examined | None:
        # A cached result can only skip a NodeClaim. Before a NodeClaim is selected, its Node is always read
        # again.
        known = self._situation.obs.examined.get(claim.uid)
        blocker = known and (
            known.blocker
            or self._workload_blocker(self.candidate(claim).knowing(known.workloads, known.size))
            or known.hazard
        )
        return (known, blocker) if known and blocker else None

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
