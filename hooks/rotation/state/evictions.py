"""Derives from a NodePool's recorded evictions of dead Pods which Nodes must be closed to new Pods."""

from collections.abc import Sequence

from hooks.rotation.model.healing import EVICTION_TIME, NOTHING_TO_HEAL
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import DEFAULT_POLICY


def is_evicting(obs: Observation) -> bool:
    """Return whether a dead Pod is about to be evicted, or its replacement may still need a node."""
    latest = obs.pool.last_eviction
    if abs(obs.now - latest) >= DEFAULT_POLICY.ready_timeout:
        return False
    if obs.now - latest < EVICTION_TIME:
        return True
    # Karpenter may have launched such a node for the replacement. It gives up on the node after that time.
    return any(latest <= claim.created < latest + EVICTION_TIME for claim in obs.starting_claims)


def claims_to_heal(pool: Pool, claims: Sequence[Claim]) -> list[Claim]:
    """Return the Drifted nodes that healing may close and evict Pods from.

    The old node of a rotation is left alone, because it is the way back for the moved Pods.
    """
    rotating = {lane.anchor for lane in pool.active_lanes}
    drifted = (claim for claim in claims if claim.drifted and claim.node_name)
    return [claim for claim in drifted if not claim.deleting and claim.name not in rotating]


def claims_to_close(obs: Observation) -> list[Claim]:
    """Return all Drifted nodes while dead Pods are evicted, and else those that have lost or keep one."""
    if obs.pool.healing == NOTHING_TO_HEAL:
        return []
    claims = claims_to_heal(obs.pool, obs.claims)
    if is_evicting(obs):
        return claims
    # Pods that have gone back to a node may work nowhere else.
    suspects = obs.pool.suspect_nodes - {each.claim for each in obs.pool.returns.standing}
    return [claim for claim in claims if claim.name in suspects]
