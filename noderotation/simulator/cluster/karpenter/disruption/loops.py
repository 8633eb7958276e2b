"""Ends a loop of consolidations, in NodePools that ask for it. The real Karpenter has no such rule.

Karpenter plans to put each Pod on the first node that fits, but the scheduler prefers the emptiest node. If
a Pod is then left without capacity, Karpenter launches a node, and can consolidate again. The simulated
controllers always act in the same order, so they would repeat that every few minutes for weeks.
"""

from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.disruption.candidates import Candidate
from noderotation.simulator.cluster.objects import annotations_of, namespace_of

END_LOOPS: Final = "sandbox.noderotation.io/end-consolidation-loops"
"""On a NodePool: a node is left alone if consolidating the same Pods has just been in vain three times."""
_ATTEMPTS: Final = 3
_WITHIN: Final = timedelta(hours=6)


class _Attempt(NamedTuple):
    """A consolidation was in vain if the same attempt comes up again, with the same number of nodes."""

    nodes: int
    namespaces: tuple[str, ...]


class Loops:
    """Remembers the consolidations that have begun."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._begun: dict[_Attempt, list[datetime]] = defaultdict(list)
        self._given_up: dict[str, _Attempt] = {}

    def note(self, consolidated: Iterable[Candidate], now: datetime) -> None:
        """Record that the consolidation of these nodes has begun."""
        for attempt in set(map(self._attempt, consolidated)):
            self._begun[attempt].append(now)

    def is_futile(self, candidate: Candidate, now: datetime) -> bool:
        """Return whether the node is left alone, until its Pods or the number of nodes change."""
        if END_LOOPS not in annotations_of(candidate.pool):
            return False
        attempt = self._attempt(candidate)
        if sum(now - at < _WITHIN for at in self._begun.get(attempt, ())) >= _ATTEMPTS:
            self._given_up[candidate.provider_id] = attempt
        return self._given_up.get(candidate.provider_id) == attempt

    def _attempt(self, candidate: Candidate) -> _Attempt:
        namespaces = sorted(map(namespace_of, candidate.moving))
        return _Attempt(len(self._context.view().machines), tuple(namespaces))
