"""Reads the Events in which Metacontroller reports errors about noderotation."""

import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.cluster.errors import ClusterError
from hooks.cluster.resources import event_resource_of
from hooks.cluster.responses import Json
from noderotation.doctor.installation import MAX_OBJECTS, Installation
from noderotation.doctor.results import CannotCheck

ERROR_COUNTS_FOR: Final = timedelta(minutes=10)
"""How long an error Event counts. Metacontroller updates a repeated Event only every five minutes."""
_SETTLING: Final = timedelta(seconds=30)
"""How long a Service, a cached DNS answer or Metacontroller's list of API resources can lag behind."""
_NOT_THERE_YET: Final = re.compile(
    "dial tcp|connection refused|no such host|Client.Timeout|deadline exceeded|discovery|can't find"
)
"""The errors about a server that does not answer yet, or about a CRD that was only just created."""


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


def is_from_start_up(installation: Installation, event: Json) -> bool:
    """Return whether the error only shows that Metacontroller was running before noderotation was.

    That proves nothing until a NodePool sync has succeeded. An error that continues gets a later time.
    """
    server = installation.hook_server
    # A server that has crashed also becomes Ready after the errors.
    if server is None or not server.ready_pods or server.has_restarted:
        return False
    if not _NOT_THERE_YET.search(event.get("message", "")):
        return False
    # Metacontroller rarely retries a controller that it cannot start, so that one must be known to run.
    name = event["involvedObject"]["name"]
    if event["reason"] == "CreateError" and name != names.DECORATOR_CONTROLLER:
        is_composite = name == names.COMPOSITE_CONTROLLER
        if not (is_composite and any(policy.get("status") for policy in installation.policies)):
            return False
    started = server.ready_since
    with suppress(CannotCheck, ClusterError):
        metacontroller = installation.metacontroller
        if metacontroller.ready_pods and not metacontroller.has_restarted:
            started = max(started, metacontroller.ready_since)
    return last_seen(event) <= started + _SETTLING


def last_seen(event: Json) -> datetime:
    """Return the time at which the Event last occurred."""
    return datetime.fromisoformat(
        (event.get("series") or {}).get("lastObservedTime")
        or event.get("lastTimestamp")
        or event.get("eventTime")
        or event["metadata"]["creationTimestamp"]
    )
