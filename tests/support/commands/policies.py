"""A NodePool and its policy, for the commands that pause and resume rotations."""

from datetime import UTC, datetime

from hooks.cluster.responses import Json
from tests.support.api.things import POOLS

POOL = f"{POOLS}/api"
POLICIES = "/apis/noderotation.io/v1alpha1/rotationpolicies"
THEN = datetime(2026, 11, 29, 21, tzinfo=UTC)


def policy(**safety: object) -> Json:
    window = {"timezone": "UTC", "days": ["Sat"], "start": "02:00", "end": "06:00"}
    return {
        "apiVersion": "noderotation.io/v1alpha1",
        "kind": "RotationPolicy",
        "metadata": {"name": "weekly"},
        "spec": {"nodePoolSelector": {}, "maintenanceWindows": [window], "safety": safety},
    }
