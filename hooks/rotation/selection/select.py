"""Which NodeClaim is rotated next: the first in line whose Node and Pods, read live, let it go.

A pass reads for a moment at most. What it learned of those that it passed over is kept in mind, so
the next pass goes on behind them; whoever starts has been read afresh.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.lazy import lazy
from hooks.rotation.checks.drain_blockers import endless_drain
from hooks.rotation.checks.pods_ready import homeless
from hooks.rotation.checks.start import StartBlocker
from hooks.rotation.model.decision import POLL, SOON, Census
from hooks.rotation.model.objects import Claim, Examined, Mode, Observation, Policy, Pool
from hooks.rotation.model.reader import Reader, Unanswered, pods_with_volumes
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import mode_for
from hooks.rotation.policy.schedule import Schedule
from hooks.rotation.selection.candidates import (
    ENDLESS_DRAIN,
    IN_FLIGHT,
    NO_NODE,
    NO_SUCCESSOR,
    OPTED_OUT,
    WORKLOAD_BUSY,
    in_line,
    unfit_node,
)
from hooks.rotation.state.lanes import is_anothers
from hooks.rotation.state.workloads import (
    WorkloadReservation,
    comes_first,
    holder,
    holds_of,
    holds_of_others,
    other_pools,
    workloads_on,
)
from hooks.rotation.successor.template import unfit_template, unknown_device

MEMORY: Final = timedelta(seconds=60)
"""For how long a claim is passed over without reading its Node again."""
MOST_READS: Final = 100
"""How many Nodes one pass reads at most."""
_REASONS: Final = {
    NO_SUCCESSOR: Reason.NO_SUCCESSOR_POSSIBLE,
    ENDLESS_DRAIN: Reason.DRAIN_CANNOT_END,
}


@dataclass(frozen=True, slots=True)
class Selection:
    """The outcome of a selection."""

    claim: Claim | None = None
    workloads: frozenset[str] = frozenset()
    census: Census = ()
    eligible: int | None = None
    """How many could be chosen; None when nobody was looked for."""
    examined: Mapping[str, Examined] = field(default_factory=dict)
    """What to keep in mind."""
    hindered: tuple[tuple[Claim, StartBlocker], ...] = ()
    """Those ahead in line whose Pods keep them from going."""
    edge: datetime | None = None
    """When the next passed-over claim becomes due or leaves its backoff."""
    partial: bool = False
    """Whether more Nodes are due than one pass reads, so that the census isn't whole."""
    awaited: tuple[Claim, frozenset[str]] | None = None
    """The first that waits for its workloads, if it waits for another pool."""


def select(
    obs: Observation,
    policy: Policy,
    schedule: Schedule,
    reader: Reader,
    but: Callable[[Claim], bool] = lambda _: False,
) -> Selection:
    """The due claim with the earliest deadline that may be rotated, ``but`` for some."""
    due, census, edge = in_line(obs, policy, schedule)
    walk = _Walk(obs, policy, reader)
    found, hindered = Selection(edge=edge), []
    for claim in (each for each in due if not but(each)):
        seen = walk.look_at(claim)
        if seen is None:
            found = Selection(edge=obs.now + SOON, partial=True)
            break
        if not walk.why_not(claim, seen):
            found = replace(found, claim=claim, workloads=seen.workloads)
            break
        census[walk.why_not(claim, seen)] += 1
        gate = walk.gate(claim, seen)
        if gate is None:
            continue
        hindered.append((claim, gate))
        if gate.reason is Reason.WORKLOAD_BUSY:
            walk.reserve(claim, seen)
        elif gate.reason is Reason.AWAITING_REPLACEMENT and (obs.pool.static or obs.pool.limits):
            # The Pod that waits would take the next node's replacement, and no further one may come.
            break
    if found.partial:
        # Nothing may be forgotten before the last in line has had its turn.
        kept = {c.uid: obs.examined[c.uid] for c in obs.claims if c.uid in obs.examined} | walk.read
    else:
        lasting = {OPTED_OUT, WORKLOAD_BUSY, *_REASONS}
        read = ((claim, walk.read[claim.uid]) for claim in due if claim.uid in walk.read)
        kept = {claim.uid: seen for claim, seen in read if walk.why_not(claim, seen) in lasting}
    return replace(
        found,
        census=tuple(sorted(census.items())),
        eligible=len(due) - sum(seen.why == OPTED_OUT for seen in walk.read.values()),
        examined=kept,
        hindered=tuple(hindered),
        awaited=walk.awaited,
    )


def examine(reader: Reader, pool: Pool, claim: Claim, mode: Mode) -> Examined:
    """Read what only its Node and its Pods can tell of a claim."""
    node = reader.node(claim.node_name)
    why = None if node is None else unfit_node(node)
    if node is None or why is not None:
        return Examined(why or NO_NODE)
    if is_anothers(pool, node):
        return Examined(IN_FLIGHT)
    pods = pods_with_volumes(reader, node.name)
    unfit = unfit_template(pool, node, pods, mode, reader.daemon_sets)
    if unfit is None and mode is Mode.FALLBACK:
        # Not a gate, as for Recreate: the nodes behind it may surge.
        unfit = pool.not_registering
    if unfit is None and mode is not Mode.SURGE and not pool.static:
        unfit = unknown_device(pods, lambda: reader.claim(claim.name) or claim)
    if unfit is not None:
        return Examined(NO_SUCCESSOR, unfit)
    endless = endless_drain(reader, claim, before_cordon=mode is Mode.SURGE)
    if endless is not None:
        return Examined(ENDLESS_DRAIN, endless)
    return Examined(workloads=workloads_on(reader, node.name))


class _Walk:
    """The reads of one selection."""

    def __init__(self, obs: Observation, policy: Policy, reader: Reader) -> None:
        self._policy = policy
        self._obs = obs
        self._reader = reader
        self._own = holds_of(reader, obs.pool.siblings, obs.policies, obs.now)
        self._reserved: Examined | None = None
        self.awaited: tuple[Claim, frozenset[str]] | None = None
        self.read: dict[str, Examined] = {}

    @lazy
    def _briefly(self) -> Reader:
        return self._reader.briefly()

    @lazy
    def _holds(self) -> tuple[WorkloadReservation, ...]:
        return holds_of_others(self._reader, self._obs.pool, self._obs.policies, self._obs.now)

    def look_at(self, claim: Claim) -> Examined | None:
        """What there is to know of it; None when this pass has read enough."""
        known = self._obs.examined.get(claim.uid)
        return known if known is not None and self.why_not(claim, known) else self._afresh(claim)

    def _afresh(self, claim: Claim) -> Examined | None:
        """The first has all the time of the pass: so each pass gets on, or fails aloud."""
        pool, mode = self._obs.pool, mode_for(self._policy, claim, self._obs.now)
        if not self.read:
            self.read[claim.uid] = examine(self._reader, pool, claim, mode)
        elif len(self.read) < MOST_READS:
            with suppress(Unanswered):
                self.read[claim.uid] = examine(self._briefly, pool, claim, mode)
        return self.read.get(claim.uid)

    def reserve(self, claim: Claim, seen: Examined) -> None:
        """Nobody overtakes the first that waits with one of its workloads, or it might wait for ever.

        If all that wait did so, few lanes would ever be busy.
        """
        if self._reserved is None:
            self._reserved = seen
            # Once said, it stays: or its own lanes and the other pool's would take turns before it.
            abroad = self._obs.pool.awaited or not holder(self._own, seen.workloads)
            if abroad and not self._policy.dry_run:
                self.awaited = (claim, seen.workloads)

    def why_not(self, claim: Claim, seen: Examined) -> str:
        """Its word in the census; empty when it may go."""
        return seen.why or ("" if self.gate(claim, seen) is None else WORKLOAD_BUSY)

    def gate(self, claim: Claim, seen: Examined) -> StartBlocker | None:
        """What its Pods have against it."""
        if seen.why in _REASONS:
            return StartBlocker(_REASONS[seen.why], detail=seen.detail)
        wanted, first = seen.workloads, self._reserved
        if first is not None and self._policy.parallelism > 1 and first.workloads & wanted:
            wanted |= first.workloads
        if not wanted:
            return None
        now = self._obs.now
        hold = holder(self._own, wanted) or holder(self._holds, wanted)
        if hold is not None:
            return StartBlocker(Reason.WORKLOAD_BUSY, hold.until or now + POLL, hold.worded)
        ahead = comes_first(other_pools(self._reader, self._obs.pool), claim, wanted, now)
        if ahead is None:
            return homeless(self._policy, self._reader, seen.workloads, now)
        why = f"it shares a workload with a node of NodePool {ahead.name} whose deadline is earlier"
        return StartBlocker(Reason.WORKLOAD_BUSY, now + POLL, why)
