"""Times and durations as they stand in objects.

Owns reading them, and the spread of waiting times. Leaves writing times to the store.
"""

from datetime import datetime, timedelta
from typing import Final

from noderotation.simulator.cluster.durations import canonical, nanoseconds, timedelta_of
from noderotation.simulator.cluster.objects import Obj, metadata_of

NEVER: Final = "Never"


def created_at(obj: Obj) -> datetime:
    """Return when an object was created."""
    return datetime.fromisoformat(metadata_of(obj)["creationTimestamp"])


def deleted_at(obj: Obj) -> datetime | None:
    """Return the deletionTimestamp, None for an object that stays."""
    text: str | None = metadata_of(obj).get("deletionTimestamp")
    return None if text is None else datetime.fromisoformat(text)


def span_of(text: str | None) -> timedelta | None:
    """Return a Go duration; None when there is none, or when it says Never."""
    if text is None or text == NEVER:
        return None
    return timedelta_of(text)


def canonical_span(text: str) -> str:
    """Return how Go writes a duration again: ``2m`` becomes ``2m0s``."""
    return canonical(nanoseconds(text))
