"""Reads the Events in which Metacontroller reports errors about noderotation."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.cluster.resources import event_resource_of
from hooks.cluster.responses import Json
from noderotation.doctor.installation import MAX_OBJECTS, Installation
from noderotation.doctor.results import CannotCheck

RECENT: Final = timedelta(minutes=10)
"""How old a recent Event can be. Metacontroller updates a repeated Event only every five minutes."""


@dataclass(frozen=True, slots=True)
class ErrorEvents:
    """Metacontroller's error Events about noderotation, of any age."""

    events: list[Json]
    is_complete: bool

    def require_complete(self) -> None:
        """Raise CannotCheck if some Events were not read, so that the absence of one proves nothing."""
        if not self.is_complete:
            raise CannotCheck(f"There are {MAX_OBJECTS} or more error Events, too many to read.")


def read_error_events(installation: Installation) -> ErrorEvents:
    """Return the Events with the reasons SyncError and CreateError."""
    path = event_resource_of("v1").collection_path(names.EVENT_NAMESPACE)
    events: list[Json] = []
    is_complete = True
    for reason in ("SyncError", "CreateError"):
        found = installation.client.first(path, MAX_OBJECTS, fields=f"reason={reason}")
        events += (event for event in found if _is_about_noderotation(event["involvedObject"]))
        if len(found) == MAX_OBJECTS:
            is_complete = False
    return ErrorEvents(events, is_complete)


def _is_about_noderotation(reference: Json) -> bool:
    if reference.get("kind") in {"DecoratorController", "CompositeController"}:
        ours = {names.DECORATOR_CONTROLLER, names.COMPOSITE_CONTROLLER, names.DRAIN_CONTROLLER}
        return reference.get("name") in ours
    return reference.get("kind") in {names.NODEPOOL_KIND, names.POLICY_KIND}


def last_seen(event: Json) -> datetime:
    """Return the time at which the Event last occurred."""
    return datetime.fromisoformat(
        (event.get("series") or {}).get("lastObservedTime")
        or event.get("lastTimestamp")
        or event.get("eventTime")
        or event["metadata"]["creationTimestamp"]
    )
