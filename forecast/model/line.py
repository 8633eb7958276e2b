"""The simulated queue of a NodePool's due nodes, which also records why each node waits."""

from __future__ import annotations

from bisect import insort
from collections import Counter
from collections.abc import Iterator
from datetime import datetime

from forecast.model import causes
from forecast.model.life import Cause, Life
from hooks.rotation.policy.due import order_key


class Line:
    """The nodes of one NodePool that are due for rotation, in the order in which the hook server picks them.

    The queue also adds up how long each cause blocks rotations while a maintenance window is open. The
    cause that blocked a node the longest is reported as the reason why that node is late.
    """

    def __init__(self, now: datetime) -> None:
        self._lives: list[Life] = []
        self._seconds_by_cause: Counter[Cause] = Counter()
        self._seconds_at_entry: dict[Life, Counter[Cause]] = {}
        self._cause: Cause | None = None
        self._cause_since = now

    def __iter__(self) -> Iterator[Life]:
        return iter(self._lives)

    def __len__(self) -> int:
        return len(self._lives)

    def enter(self, node: Life, now: datetime) -> None:
        """Add a due node to the queue, or move a queued node to the position that matches its trigger.

        Nodes that are due only because of drift come after all other nodes.
        """
        self.leave(node)
        self.wait_for(self._cause, now)
        self._seconds_at_entry.setdefault(node, self._seconds_by_cause.copy())
        insort(
            self._lives,
            node,
            key=lambda queued: (queued.trigger == "Drifted", order_key(queued.claim)),
        )

    def leave(self, node: Life) -> None:
        """Remove the node from the queue, if the node is queued."""
        if node in self._lives:
            self._lives.remove(node)

    def wait_for(self, cause: Cause | None, now: datetime) -> None:
        """Record that ``cause`` blocks all queued nodes from ``now`` on.

        None means that the nodes wait for a maintenance window. That time is not counted for any cause.
        """
        if self._cause is not None:
            self._seconds_by_cause[self._cause] += int((now - self._cause_since).total_seconds())
        self._cause, self._cause_since = cause, now

    def why_late(self, node: Life, now: datetime) -> Cause:
        """Return the cause that has blocked the node the longest since the node first joined the queue.

        The cause is ``DueTooLate`` if the node was never queued, and ``NoWindow`` if the node only waited
        for a maintenance window.
        """
        if node not in self._seconds_at_entry:
            return Cause(causes.DUE_TOO_LATE)
        self.wait_for(self._cause, now)
        longest = (self._seconds_by_cause - self._seconds_at_entry[node]).most_common(1)
        return longest[0][0] if longest else Cause(causes.NO_WINDOW)
