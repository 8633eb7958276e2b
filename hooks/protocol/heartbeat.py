"""Parsing of the heartbeat: the field ``status.lastSyncAt``, which one RotationPolicy has for the cluster."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final, NamedTuple, TypedDict

from hooks.rotation.model.durations import parse_timestamp

FIELD: Final = "lastSyncAt"


class StatusShape(TypedDict, total=False):
    """The schema of a RotationPolicy of which only ``status`` is read."""

    status: object


class Heartbeat(NamedTuple):
    """The RotationPolicy that carries the heartbeat, and the time in it, if it has one yet."""

    policy: str
    at: datetime | None


def last_sync_of(status: object) -> datetime | None:
    """Return the time in a RotationPolicy's status, or None if it is missing or invalid."""
    text = status.get(FIELD) if isinstance(status, dict) else None
    at = parse_timestamp(text) if isinstance(text, str) else None
    return at if isinstance(at, datetime) else None


def latest_heartbeat(policies: Mapping[str, Mapping[str, Any]]) -> Heartbeat | None:
    """Return the heartbeat of the policies, which are given by name, or None if none has a status yet."""
    statuses = {name: each["status"] for name, each in policies.items() if each.get("status")}
    times = [(at, name) for name, status in statuses.items() if (at := last_sync_of(status))]
    if times:
        at, name = max(times)
        return Heartbeat(name, at)
    return Heartbeat(min(statuses), None) if statuses else None
