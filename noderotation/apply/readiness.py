"""Wait until the hook server has accepted a RotationPolicy, and keeps the NodePools' disruption budgets."""

import time
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError, Unavailable
from hooks.cluster.parsing import parse_named
from hooks.cluster.resources import NODEPOOLS, ROTATIONPOLICIES
from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.disruption.managed import Obstacle
from hooks.rotation.disruption.protection import protection_gap
from hooks.rotation.model.policy import Policy

READY_SECONDS: Final = 180.0
POLL_SECONDS: Final = 1.0


def wait_until_ready(connection: Connection, name: str) -> None:
    """Return once the policy is Ready for its current spec, or raise ClusterError."""
    deadline = time.monotonic() + READY_SECONDS
    while True:
        try:
            problem = _why_not_ready(connection.get(ROTATIONPOLICIES.object_path(name)))
        except Unavailable as error:
            problem = str(error)
        if not problem:
            return
        # Even Ready=False can pass, because Metacontroller may not have seen the other writes yet.
        if time.monotonic() >= deadline:
            raise ClusterError(
                f"RotationPolicy {name} is not Ready after {READY_SECONDS:g} seconds: {problem}"
            )
        time.sleep(POLL_SECONDS)


def _why_not_ready(policy: Mapping[str, Any]) -> str:
    """Return why the policy is not Ready for its current spec, or "" if it is."""
    status = policy.get("status") or {}
    if status.get("observedGeneration") == policy["metadata"].get("generation"):
        for condition in status.get("conditions") or ():
            if condition["type"] == "Ready":
                is_ready = condition["status"] == "True"
                return "" if is_ready else f"{condition.get('reason')}: {condition.get('message')}"
    return "it has no status for its current spec. Run `noderotation doctor` to find the cause"


def wait_until_protected(connection: Connection, policies: Mapping[str, Policy]) -> None:
    """Return once each named NodePool has the budgets for its policy, or raise ClusterError."""
    deadline = time.monotonic() + READY_SECONDS
    for name, policy in policies.items():
        while problem := _why_not_protected(connection, name, policy):
            if time.monotonic() >= deadline:
                raise ClusterError(f"NodePool {name} is not protected. {problem}")
            time.sleep(POLL_SECONDS)


def _why_not_protected(connection: Connection, name: str, policy: Policy) -> str:
    """Return why the NodePool lacks budgets that may still come, or "" if it has them."""
    try:
        stored = connection.get(NODEPOOLS.object_path(name))
    except Unavailable as error:
        return str(error)
    pool = parse_named(parse_nodepool, "NodePool", stored)
    gap = protection_gap(pool, policy, datetime.now(UTC))
    if gap is None:
        return ""
    if gap.obstacle not in {Obstacle.NOT_WRITTEN, Obstacle.REMOVED}:
        raise ClusterError(f"NodePool {name} is not protected. {gap.message}")
    return gap.message
