"""Chooses the few of many objects that one sync reads, so that its cost does not grow with the NodePool."""

from collections.abc import Sequence
from datetime import datetime, timedelta


def turn_at(now: datetime, period: timedelta) -> int:
    """Return a number that grows by one in each period."""
    return int(now.timestamp() // period.total_seconds())


def share_of[Item](items: Sequence[Item], most: int, turn: int) -> list[Item]:
    """Return up to ``most`` of the items. Consecutive turns cover all of them."""
    shares = max(-(-len(items) // most), 1)
    return list(items[turn % shares :: shares])
