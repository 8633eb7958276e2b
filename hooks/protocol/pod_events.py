"""Parsing of the Events (events.k8s.io/v1) about a Pod."""

from collections.abc import Iterable, Mapping
from typing import Any

from hooks.protocol.quotes import without_credentials
from hooks.rotation.model.pods import PodEvent


def parse_pod_events(events: Iterable[Mapping[str, Any]]) -> tuple[PodEvent, ...]:
    """Return the Events with the latest one last."""
    return tuple(
        PodEvent(
            str(event.get("reason")),
            without_credentials(str(event.get("note"))),
            event.get("type") == "Warning",
        )
        for event in sorted(events, key=_last_seen)
    )


def _last_seen(event: Mapping[str, Any]) -> str:
    # The kubelet writes the older form of an Event. The times are in UTC, so they sort as text.
    return str(event.get("deprecatedLastTimestamp") or event.get("eventTime") or "")
