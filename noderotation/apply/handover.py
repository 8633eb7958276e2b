"""Wait until the hook server keeps the disruption budgets, before any edit that relies on them."""

import time
from collections.abc import Mapping
from datetime import UTC, datetime

from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError, Unavailable
from hooks.cluster.parsing import parse_named
from hooks.cluster.resources import NODEPOOLS
from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.disruption.managed import Obstacle
from hooks.rotation.disruption.protection import protection_gap
from hooks.rotation.model.policy import Policy
from noderotation.apply import readiness


class NotProtected(ClusterError):
    """A NodePool has not got the hook server's disruption budgets."""


def wait_until_protected(connection: Connection, policies: Mapping[str, Policy]) -> None:
    """Return once each named NodePool has the budgets for its policy, or raise ClusterError."""
    deadline = time.monotonic() + readiness.READY_SECONDS
    for name, policy in policies.items():
        while problem := _problem(connection, name, policy):
            if time.monotonic() >= deadline:
                raise NotProtected(f"NodePool {name} is not protected. {problem}")
            time.sleep(readiness.POLL_SECONDS)


def _problem(connection: Connection, name: str, policy: Policy) -> str:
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
        raise NotProtected(f"NodePool {name} is not protected. {gap.message}")
    return gap.message
