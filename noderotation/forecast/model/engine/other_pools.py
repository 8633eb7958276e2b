"""Find out whether other NodePools can provide a node's successor (``surge.successorNodePools``).

The forecast does not predict which of them Karpenter chooses. A freeze ends by itself, so a frozen NodePool
counts here, although the hook server cannot use it yet.
"""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from hooks.rotation.checks.may_start.successor_pools import (
    Policies,
    choose_pools,
    selected_pools,
    why_unusable,
)
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.moves import Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import pods_with_volumes
from hooks.rotation.move.fixes import can_be_avoided, superseded
from hooks.rotation.policy.unrotatable import is_at_limit
from hooks.rotation.successor.nodepool_limits import instance_capacity
from noderotation.forecast.model.engine.fleet import Fleet


def has_room_elsewhere(
    policy: Policy, pool: Pool, policies: Policies, pools: Iterable[Pool]
) -> bool:
    """Return whether the policy selects another NodePool that can add a node, whatever the Pods need."""
    if pool.static or pool.move_problem:
        return False
    for other in selected_pools(policy, pools):
        if other.name == pool.name or why_unusable(other, policies, NEVER):
            continue
        if not is_at_limit(other):
            return True
    return False


def pools_taking_over(fleet: Fleet, obs: Observation, policy: Policy, claim: Claim) -> list[Pool]:
    """Return the other NodePools that suit the node's Pods, and have room for its successor."""
    if policy.successor_pools is None or obs.pool.static:
        return []
    node = fleet.node(claim.node_name) or Node(claim.node_name)
    # The size decides whether the own NodePool is full, and an input may have it only in the NodeClaim.
    node = replace(
        node, allocatable=node.allocatable or claim.allocatable or instance_capacity(claim)
    )
    pods = pods_with_volumes(fleet, claim.node_name)
    choice = choose_pools(replace(obs, now=NEVER), fleet, policy, claim, node, pods)
    return [pool for pool in choice if pool.name != obs.pool.name and not is_at_limit(pool)]


def returns_at(pool: Pool, now: datetime) -> Returns:
    """Return the NodePool's returns as :mod:`hooks.rotation.trust.returns` will have them at ``now``."""
    moves = (superseded(e) if can_be_avoided(pool, e, now) else e for e in pool.returns.moves)
    return Returns(tuple(moves))
