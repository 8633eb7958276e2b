"""The minimal policy, and Karpenter's default consolidation, for tests on a real control plane."""

from datetime import datetime, timedelta

from tests.support.scenarios.policies import ALWAYS_OPEN, policy
from tests.support.scenarios.stage import Object

NO_DRIFT: Object = {"nodes": "0", "reasons": ["Drifted"]}
"""The disruption budget that blocks Karpenter's drift."""


def default_disruption(*budgets: Object) -> Object:
    """Return Karpenter's default ``spec.disruption``, with these additional disruption budgets."""
    settings: Object = {"consolidationPolicy": "WhenEmptyOrUnderutilized", "consolidateAfter": "0s"}
    # A manifest that lists budgets would keep the hook server from adding its own.
    return settings | {"budgets": [{"nodes": "10%"}, *budgets]} if budgets else settings


def consolidation_pause(now: datetime) -> Object:
    """Return the disruption budget that pauses ``Underutilized`` around the policy's window."""
    start = now - timedelta(hours=1)
    return {
        "nodes": "0",
        "reasons": ["Underutilized"],
        "schedule": f"{start.minute} {start.hour} * * *",
        "duration": "7h",
    }


def minimal_policy(pool: str, now: datetime) -> Object:
    """Return the policy of ``docs/install.md``, with a window that has just opened."""
    window = ALWAYS_OPEN | {
        "start": f"{now - timedelta(minutes=1):%H:%M}",
        "end": f"{now + timedelta(hours=4):%H:%M}",
    }
    spec = {"nodePoolSelector": {"matchLabels": {"pool": pool}}, "maintenanceWindows": [window]}
    return policy(pool) | {"spec": spec}
