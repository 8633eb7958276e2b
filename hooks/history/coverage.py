"""Keeps track of the periods in which a NodePool was being synced, without a heartbeat in the cluster.

Each process remembers its own periods, and adds them to the NodeInventory when it writes the inventory
anyway. The periods of a process that is killed are lost, so the gap around a crash is wider than the
outage. It is never narrower.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from hooks.history.model import Interval, NodeInventory

SILENCE: Final = timedelta(seconds=150)
"""The longest normal time between two syncs of a NodePool on one replica, if two replicas alternate."""
LONG_SILENCE: Final = timedelta(minutes=15)
"""The time without a sync that is too long to be explained by other replicas getting the requests."""
MAX_INTERVALS: Final = 200
MAX_LAG: Final = timedelta(days=1)
"""How far the stored periods of an idle NodePool may lag behind those of other NodePools."""


def last_written(inventory: NodeInventory) -> datetime:
    """Return the last time at which a hook server is known to have synced the inventory's NodePool."""
    return max([inventory.recording_since, *(each.until for each in inventory.observed)])


class Coverage:
    """The periods in which one process, which began at ``started``, has synced one NodePool."""

    def __init__(self, started: datetime) -> None:
        self.started = started
        self._intervals: list[Interval] = []
        self._version: object = None

    def note_sync(self, now: datetime, version: object) -> bool:
        """Add a sync of the NodePool, and return whether it is the first or follows a long silence.

        ``version`` stands for the NodePool's resourceVersion and the UIDs of its NodeClaims.
        """
        # Karpenter counts the nodes in the NodePool's status. While the version is the same, no node can
        # have come and gone unseen.
        unchanged, self._version = version == self._version, version
        if not self._intervals:
            since = self.started if now - self.started <= SILENCE else now
            self._intervals = [Interval(min(since, now), now)]
            return True
        last = self._intervals[-1]
        silence = now - last.until
        if silence <= (LONG_SILENCE if unchanged else SILENCE):
            self._intervals[-1] = Interval(last.since, max(now, last.until))
        else:
            self._intervals = [*self._intervals[1 - MAX_INTERVALS :], Interval(now, now)]
        return silence > LONG_SILENCE

    def note_shutdown(self, now: datetime) -> bool:
        """Extend the last period to the shutdown. Return whether the process has any period to store."""
        # The period then overlaps that of the next process, so a rolling restart leaves no gap.
        if self._intervals and now - self._intervals[-1].until <= SILENCE:
            self.note_sync(now, self._version)
        return bool(self._intervals)

    def added_to(self, stored: Iterable[Interval], until: datetime | None) -> tuple[Interval, ...]:
        """Return the union of ``stored`` and this process's periods, which are cut off at ``until``."""
        own = (
            Interval(each.since, min(each.until, until or each.until))
            for each in self._intervals
            if until is None or each.since <= until
        )
        merged: list[Interval] = []
        for each in sorted((*stored, *own)):
            if not merged:
                merged.append(each)
                continue
            last = merged[-1]
            # A short space is no outage if this process was running, and would have answered a request.
            is_short_space = last.until >= self.started and each.since - last.until <= SILENCE
            if each.since <= last.until or is_short_space:
                merged[-1] = Interval(last.since, max(last.until, each.until))
            else:
                merged.append(each)
        # Dropping a period only widens a gap, so the shortest periods can be dropped safely.
        earlier = sorted(merged[:-1], key=lambda each: each.until - each.since)
        return (*sorted(earlier[1 - MAX_INTERVALS :]), *merged[-1:])
