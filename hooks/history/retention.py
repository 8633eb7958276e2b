"""Decides which RotationRecords are deleted, and when the records must be listed again."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final, NamedTuple

_LONGEST_BATCH: Final = timedelta(hours=1)
"""Records that expire within this time of each other are deleted together, after one list."""


class StoredRecord(NamedTuple):
    """The metadata of a RotationRecord. A record is never created before the end that it describes."""

    created: datetime
    name: str
    uid: str
    pool: str


class Retention:
    """Keeps records for at most ``age``, and at most ``count`` of them, without polling the API server."""

    def __init__(self, age: timedelta, count: int) -> None:
        self.age = age
        self._count = count
        self._list_at: datetime | None = None
        self._creates_until_list = 0

    def note_create(self) -> None:
        """Count a record that this process has created."""
        self._creates_until_list -= 1

    def must_list(self, now: datetime) -> bool:
        """Return whether a record may have become too old, or the records too many."""
        return self._list_at is None or now >= self._list_at or self._creates_until_list <= 0

    def choose(self, records: Iterable[StoredRecord], now: datetime) -> list[StoredRecord]:
        """Return the records to delete, oldest first, and work out when to list the records again."""
        ordered = sorted(records)
        too_old = sum(record.created + self.age <= now for record in ordered)
        excess = max(too_old, len(ordered) - self._count)
        kept = ordered[excess:]
        expiry = (kept[0].created if kept else now) + self.age
        self._list_at = max(expiry, now + min(_LONGEST_BATCH, self.age / 10))
        # Other replicas create records too, so this process may use only a part of the room that is left.
        self._creates_until_list = max((self._count - len(kept)) // 4, self._count // 100, 1)
        return ordered[:excess]
