"""Finds the outages of a simulated run, to compare them with the forecast."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from noderotation.simulator.verdict.history import Change
from tests.support.scenarios.embedded_stage import START

SPAN, TOLERANCE = timedelta(minutes=30), timedelta(seconds=30)


def time_of(change: Change) -> datetime:
    return START + timedelta(seconds=change.at)


def first_outage(changes: Sequence[Change], after: datetime) -> datetime | None:
    """Return when no Pod of the Deployment is Ready for the first time."""
    ready: set[str] = set()
    for change in changes:
        meta, status = change.object["metadata"], change.object.get("status") or {}
        if change.kind == "Pod" and (meta.get("labels") or {}).get("kind") == "stateless":
            conditions = {each["type"]: each["status"] for each in status.get("conditions") or ()}
            is_ready = conditions.get("Ready") == "True" and not meta.get("deletionTimestamp")
            (ready.add if is_ready and change.type != "DELETED" else ready.discard)(meta["name"])
            if not ready and time_of(change) > after:
                return time_of(change)
    return None
