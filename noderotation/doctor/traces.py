"""Judges Metacontroller's calls by their traces in the API, for when the call counters cannot be read.

A firewall often keeps the API server from reaching the metrics ports of Pods. A trace only proves that
the calls have worked, and the heartbeat can be minutes old. But Metacontroller calls the hook server
periodically and reports every failure in an Event. So the calls still work if both programs have been running
for a whole period, and no such Event is newer than the last trace.
"""

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final

from hooks import names
from hooks.cluster.errors import NotServed
from hooks.cluster.resources import NODEINVENTORIES, event_resource_of
from noderotation.doctor.error_events import ERROR_COUNTS_FOR, last_seen, read_error_events
from noderotation.doctor.installation import MAX_OBJECTS, Installation
from noderotation.doctor.results import CannotCheck, Outcome, failed, passed
from noderotation.forecast.liveness import Heartbeat, standstill_of

_MAX_INVENTORIES: Final = 20
"""The number of NodeInventories to read. Each one lists all nodes of a NodePool."""
_FIELD_MANAGER: Final = "noderotation"
_STATUS_DELAY: Final = timedelta(minutes=2)
"""How long after a window has opened the status may still name it as the next one."""
_RUN_AGAIN: Final = "Run the command again"


def judge_traces(installation: Installation, period: timedelta) -> Outcome:
    """Return the outcome of ``hook-calls``. Raise CannotCheck if the traces are not conclusive.

    ``period`` is the longest time between two of Metacontroller's calls for a NodePool.
    """
    now = datetime.now(UTC)
    programs = (installation.require_hook_server(), installation.metacontroller)
    for program in programs:
        if not program.ready_pods:
            return failed(
                f"Metacontroller cannot call noderotation, because no Pod of {program.name} is Ready.",
                f"Run 'kubectl --namespace {program.namespace} get pods', and read the Pod's log.",
            )
    # A Metacontroller that waits for the Lease is Ready too, so only the heartbeat shows that one leads.
    beat = installation.heartbeat
    if beat is not None:
        read_at = installation.client.server_time() or now
        if standstill := standstill_of(Heartbeat(beat, read_at)):
            return failed(
                standstill.fact, "Read the logs of Metacontroller and of the hook server."
            )
    _require_current_statuses(installation, now)
    last_sync = max(_nodepool_sync_times(installation), default=None)
    if last_sync is None:
        raise CannotCheck(
            "No NodeInventory and no Event shows that noderotation has ever handled a NodePool.",
            "Make sure that a RotationPolicy selects a NodePool, and that the history is not turned off.",
        )
    _require_no_error_since(installation, last_sync, now)
    started = max(program.ready_since for program in programs)
    if last_sync < started and now < started + period:
        raise CannotCheck(
            "Metacontroller or noderotation has only just started, so a failure may not show yet.",
            f"{_RUN_AGAIN} in {(started + period - now).seconds + 1} seconds.",
        )
    return passed(
        "Every RotationPolicy has a current status, noderotation last handled a NodePool at "
        f"{last_sync:%Y-%m-%d %H:%M:%S} UTC, and Metacontroller is Ready and reports no newer error. "
        "The call counters were not available through the API server's proxy."
    )


def _require_current_statuses(installation: Installation, now: datetime) -> None:
    if not installation.policies:
        raise CannotCheck(
            "No RotationPolicy exists whose status could show that the calls work.",
            f"Apply a RotationPolicy, if necessary with spec.suspend. {_RUN_AGAIN} then.",
        )
    for policy in installation.policies:
        status = policy.get("status") or {}
        is_observed = status.get("observedGeneration") == policy["metadata"].get("generation")
        opens = status.get("nextWindow")
        if not is_observed or (opens and now >= datetime.fromisoformat(opens) + _STATUS_DELAY):
            raise CannotCheck(
                f"The status of the RotationPolicy {policy['metadata']['name']} is missing or outdated.",
                f"{_RUN_AGAIN} if you have just applied the policy. Otherwise read Metacontroller's log.",
            )


def _nodepool_sync_times(installation: Installation) -> Iterator[datetime]:
    """Yield the times of the writes that the hook server makes only after a call for a NodePool."""
    client = installation.client
    if beat := installation.heartbeat:
        yield beat
    with suppress(NotServed):
        for inventory in client.first(NODEINVENTORIES.collection_path(), _MAX_INVENTORIES):
            for write in inventory["metadata"].get("managedFields") or ():
                if write.get("manager") == _FIELD_MANAGER and "time" in write:
                    yield datetime.fromisoformat(write["time"])
    path = event_resource_of("v1").collection_path(names.EVENT_NAMESPACE)
    ours = f"reportingComponent={names.REPORTING_CONTROLLER}"
    for event in client.first(path, MAX_OBJECTS, fields=ours):
        if event.get("reportingInstance") == names.DECORATOR_CONTROLLER:
            yield last_seen(event)


def _require_no_error_since(installation: Installation, last_sync: datetime, now: datetime) -> None:
    errors = read_error_events(installation)
    for event in errors.events:
        if last_seen(event) < last_sync:
            continue
        # Metacontroller retries a controller that it cannot start less often than every ten minutes.
        if event["reason"] == "CreateError" or now < last_seen(event) + ERROR_COUNTS_FOR:
            raise CannotCheck(
                f"Metacontroller reported a {event['reason']} at {last_seen(event):%H:%M:%S} UTC, and "
                "nothing shows that a NodePool was synced since then.",
                f"Read the Event with 'kubectl get events --field-selector reason={event['reason']}'.",
            )
    errors.require_complete()
