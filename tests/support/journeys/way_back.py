"""Says when a move must stop, and when its old node is still needed as the way back.

The crash points and the search both judge by these rules. They read only the objects' JSON, so that they
cannot repeat a mistake in noderotation's own verdict.
"""

from datetime import datetime, timedelta
from typing import Final

from hooks import names
from tests.support.api.live import Json
from tests.support.objects.workloads import is_ready

OLD_NODE: Final = "node-old"
HOLD_WHILE: Final = {"holdWhile": [{"name": "outage", "query": "vector(1)"}]}
"""The part of a policy's ``safety`` that puts the NodePool on hold."""


def must_stop(pool: Json, policy: Json | None) -> bool:
    """Return whether the NodePool or its policy forbids the move of the NodeClaim ``old`` to continue."""
    if policy is None or policy["spec"].get("strategy") != "MoveFirst":
        return True
    notes = pool["metadata"].get("annotations", {})
    # A query that has failed only pauses the move at first.
    has_incident = '"series"' in notes.get(names.HOLD, "")
    return names.FREEZE in notes or has_incident or notes.get(names.ABORT) == "old"


def is_healthy_or_back(pod: Json, now: str, soak: timedelta) -> bool:
    """Return whether a moved Pod is on the old node again, or has been Ready for the time ``soak``."""
    if pod["spec"].get("nodeName") == OLD_NODE:
        return "deletionTimestamp" not in pod["metadata"]
    if not is_ready(pod):
        return False
    return time_between(pod["status"]["conditions"][0]["lastTransitionTime"], now) >= soak


def is_protected(node: Json) -> bool:
    """Return whether Karpenter must not consolidate the Node."""
    return bool(node["metadata"].get("annotations", {}).get(names.DO_NOT_DISRUPT) == "true")


def time_between(earlier: str, later: str) -> timedelta:
    """Return the time between two timestamps."""
    return datetime.fromisoformat(later) - datetime.fromisoformat(earlier)
