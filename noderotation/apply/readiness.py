"""Wait until the hook server has accepted a RotationPolicy."""

import time
from collections.abc import Mapping
from typing import Any, Final

from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError, Unavailable
from hooks.cluster.resources import ROTATIONPOLICIES

READY_SECONDS: Final = 180.0
POLL_SECONDS: Final = 1.0


class NotReady(ClusterError):
    """A RotationPolicy has not become Ready in time."""


def wait_until_ready(connection: Connection, name: str) -> None:
    """Return once the policy is Ready for its current spec, or raise ClusterError."""
    deadline = time.monotonic() + READY_SECONDS
    while True:
        try:
            problem = why_not_ready(connection.get(ROTATIONPOLICIES.object_path(name)))
        except Unavailable as error:
            problem = str(error)
        if not problem:
            return
        # Even Ready=False can pass, because Metacontroller may not have seen the other writes yet.
        if time.monotonic() >= deadline:
            raise NotReady(
                f"RotationPolicy {name} is not Ready after {READY_SECONDS:g} seconds: {problem}"
            )
        time.sleep(POLL_SECONDS)


def why_not_ready(policy: Mapping[str, Any]) -> str:
    """Return why the policy is not Ready for its current spec, or "" if it is."""
    status = policy.get("status") or {}
    if status.get("observedGeneration") == policy["metadata"].get("generation"):
        for condition in status.get("conditions") or ():
            if condition["type"] == "Ready":
                is_ready = condition["status"] == "True"
                return "" if is_ready else f"{condition.get('reason')}: {condition.get('message')}"
    return "it has no status for its current spec. Run `noderotation doctor` to find the cause"
