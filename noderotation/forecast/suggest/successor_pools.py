"""Decide which NodePools get ``surge.successorNodePools``."""

from dataclasses import replace

from hooks import names
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.unrotatable import is_retired
from noderotation.forecast.defaults import minimal_policy
from noderotation.forecast.fallback_capacity import is_preferred
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.other_pools import has_room_elsewhere, pools_taking_over


def with_successor_pools(fleet: Fleet, obs: Observation, policy: Policy) -> Policy:
    """Return the policy with a free choice of NodePools, if the NodePool is weighted.

    A retired NodePool asks the others by default, so it only needs to accept their capacity type.
    """
    if not policy.move_first or obs.pool.static:
        return policy
    # The NodePools often differ in just the capacity type.
    required = tuple(key for key in policy.required if key != names.CAPACITY_TYPE_LABEL)
    if required != policy.required:
        required = required or minimal_policy().required
    accepting = replace(policy, required=required)
    if is_retired(obs.pool):
        return accepting
    # Karpenter itself considers all NodePools, and so does the default selector.
    choosing = replace(accepting, prefers_own_pool=False)
    return choosing if _is_weighted(fleet, obs, choosing) else policy


def _is_weighted(fleet: Fleet, obs: Observation, policy: Policy) -> bool:
    """Return whether Karpenter chooses by weight between this NodePool and another for the same Pods."""
    pool = obs.pool
    others = [each for each in fleet.pools() if not each.static and not is_retired(each)]
    if any(is_preferred(other, pool) for other in others):
        return True
    if all(other.weight == pool.weight for other in others):
        return False
    if not obs.claims:
        return any(is_preferred(pool, other) for other in others)
    # The Pods may tolerate a preferred NodePool's taints, or need a fallback when this one has no capacity.
    for claim in obs.claims:
        if any(each.weight != pool.weight for each in pools_taking_over(fleet, obs, policy, claim)):
            return True
    return False


def can_be_emptied(fleet: Fleet, obs: Observation, policy: Policy) -> bool:
    """Return whether rotations can move Pods of the NodePool to another one."""
    if obs.pool.not_ready is not None or not policy.move_first:
        return False
    if not obs.claims:
        return has_room_elsewhere(policy, obs.pool, fleet.policies, fleet.pools())
    return any(pools_taking_over(fleet, obs, policy, claim) for claim in obs.claims)
