"""Slows the patches of a NodePool's disruption budgets down while another tool keeps undoing them.

Such a tool can undo any annotation that would count the patches, so each process counts its own. A restart
allows a few more patches, and changes nothing else.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.lru import LRUCache
from hooks.rotation.model.codes import ObjectCode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import event_about, event_name

MAX_REPEATS: Final = 10
"""How many patches in a row are sent without a wait. A person removes the budgets less often."""
RETRY: Final = timedelta(minutes=5)
"""The wait between further patches. Drift is not blocked meanwhile, so it is short."""
_QUIET: Final = timedelta(minutes=15)
"""A patch that lasts this long ends the count. GitOps tools usually apply every ten minutes or sooner."""
_MAX_POOLS: Final = 10_000
_NOTE: Final = (
    "Another tool keeps undoing noderotation's patches of spec.disruption.budgets, so Karpenter can replace"
    " Drifted nodes at any hour. noderotation now patches the NodePool at most every five minutes. Remove"
    " budgets and the noderotation.io/ annotations from the NodePool's manifest."
)


@dataclass(frozen=True, slots=True)
class _Patches:
    """The latest patches of one NodePool that all began with the same entries and record."""

    before: tuple[object, ...]
    count: int
    last: datetime


class Reverts:
    """Counts the patches that were undone, for each NodePool."""

    def __init__(self) -> None:
        self._patches: LRUCache[str, _Patches] = LRUCache(_MAX_POOLS)

    def note_patch(self, before: Pool, now: datetime) -> None:
        """Count a patch of the NodePool ``before``."""
        undone = self._undone(before, now)
        count = 1 if undone is None else undone.count + 1
        self._patches.put(before.uid, _Patches(_state_of(before), count, now))

    def must_wait(self, pool: Pool, now: datetime) -> bool:
        """Return whether it is too soon to patch the NodePool again."""
        undone = self._undone(pool, now)
        return undone is not None and undone.count >= MAX_REPEATS and now - undone.last < RETRY

    def warnings(self, pool: Pool, now: datetime) -> list[EmitEvent]:
        """Return a Warning, which is new in each hour, if the NodePool's patches keep being undone."""
        undone = self._undone(pool, now)
        if undone is None or undone.count < MAX_REPEATS:
            return []
        reason = ObjectCode.DRIFT_OUTSIDE_WINDOWS
        name = event_name(pool.uid, reason, f"{now:%F %H}")
        return [event_about(pool, name, reason, _NOTE, now)]

    def _undone(self, pool: Pool, now: datetime) -> _Patches | None:
        """Return the latest patches if the NodePool is again as it was before them."""
        patches = self._patches.get(pool.uid)
        if patches is None or now - patches.last > _QUIET:
            return None
        return patches if patches.before == _state_of(pool) else None


def _state_of(pool: Pool) -> tuple[object, ...]:
    """Return the parts of a NodePool that a patch changes."""
    return pool.disruption.own, pool.disruption.managed
