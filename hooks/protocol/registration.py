"""Parsing of whether a NodePool's new nodes fail to join the cluster.

Karpenter reports that in the condition ``NodeRegistrationHealthy``, and resets the condition after any edit
of the NodePool. A patch of the disruption budgets is such an edit, but fixes nothing. So their record keeps
the failure until a node joins, or the template or the node class changes.
"""

import hashlib
import json
from datetime import datetime
from typing import Final

from hooks.protocol.common_fields import CONDITION_TRUE, ConditionDetail, transition_time
from hooks.protocol.karpenter_shapes import PoolShape, PoolStatus
from hooks.rotation.model.disruption import Disruption, ManagedBudgets
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.parsed import ParsedTime

_HEALTHY: Final = "NodeRegistrationHealthy"


def registration_problem(status: PoolStatus) -> str:
    """Return the message for a NodePool whose newest nodes failed to join."""
    tense = "is" if _conditions(status, "False") else "was"
    return (
        "The NodePool's newest nodes failed to join the cluster (its NodeRegistrationHealthy"
        f" condition {tense} False). Check the node class that the NodePool's nodeClassRef names"
    )


def not_registering_since(status: PoolStatus) -> datetime:
    """Return when the condition turned False, or NEVER if it is not False."""
    return transition_time(_conditions(status, "False"), _HEALTHY, NEVER)


def failed_setup_of(pool: PoolShape, disruption: Disruption, registered_since: ParsedTime) -> str:
    """Return a digest of the settings with which the newest nodes failed to join, or "" if none failed."""
    status = pool.get("status") or {}
    record = disruption.managed
    recorded = record.failed_setup if isinstance(record, ManagedBudgets) else ""
    if _conditions(status, "False"):
        # Karpenter clears the condition only after several more nodes have joined. One is enough here.
        if registered_since and registered_since == not_registering_since(status):
            return ""
        # Just after the user's fix, the condition is still about the recorded settings.
        return recorded or _setup_of(pool)
    if not recorded or _conditions(status, CONDITION_TRUE):
        return ""
    return recorded if recorded == _setup_of(pool) else ""


def _conditions(status: PoolStatus, value: str) -> list[ConditionDetail]:
    conditions = status.get("conditions") or ()
    return [each for each in conditions if (each["type"], each["status"]) == (_HEALTHY, value)]


def _setup_of(pool: PoolShape) -> str:
    template = (pool.get("spec") or {}).get("template") or {}
    parts = (
        (pool["metadata"].get("annotations") or {}).get("nodepool_hash"),
        # Karpenter's hash leaves the requirements out.
        (template.get("spec") or {}).get("requirements"),
        (pool.get("status") or {}).get("nodeClassObservedGeneration"),
    )
    return hashlib.sha256(json.dumps(parts, sort_keys=True, default=str).encode()).hexdigest()[:12]
