"""Records that a NodePool's nodes join the cluster again, before Karpenter's own condition says so.

Karpenter sets ``NodeRegistrationHealthy`` back to True only after several more nodes have registered. A
static NodePool creates no more nodes by itself, so its rotations would stay blocked.
"""

from collections.abc import Iterable
from datetime import datetime

from hooks import names
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation


def registers_again_since(pool: Pool, claims: Iterable[Claim]) -> datetime | None:
    """Return when NodeRegistrationHealthy turned False if a newer NodeClaim has registered, else None."""
    since = pool.not_registering_since
    # Karpenter launches the next NodeClaim in the same second in which it gives up on the last one.
    return since if any(c.registered and c.created >= since for c in claims) else None


def record_registration(obs: Observation) -> Upkeep:
    """Return the change to the NodePool's ``registered-since`` annotation, if it is out of date."""
    # The delete guard and the policy's status see no NodeClaims, so the result is stored on the NodePool.
    since = registers_again_since(obs.pool, obs.claims)
    if since == obs.pool.registered_since:
        return Upkeep()
    return Upkeep({names.REGISTERED_SINCE: None if since is None else format_timestamp(since)})
