"""Records on a NodePool whether its node class patches the Drifted nodes in place.

Users choose that to keep local disks, which a rotation would lose. The node class is not in the request, so
each sync reads it while the NodePool has Drifted nodes.
"""

from typing import Final

from structlog import get_logger

from hooks import names
from hooks.cluster.errors import ClusterError, NotServed, Refused
from hooks.cluster.resources import EC2NODECLASSES
from hooks.cluster.verbs import ApiClient
from hooks.rotation.model.observation import Observation
from hooks.rotation.policy.governance import resolve_governance

_IN_PLACE: Final = "ReplaceRootVolume"
_TIMEOUT: Final = 2.0


def node_class_changes(obs: Observation, api: ApiClient) -> dict[str, str | None]:
    """Return the change that brings ``patches-in-place`` up to date. No lane may act before it is stored."""
    pool = obs.pool
    found = ""
    is_drifted = any(claim.drifted for claim in obs.claims)
    if pool.ec2_node_class and is_drifted and resolve_governance(obs.policies, pool).names:
        try:
            node_class = api.briefly(_TIMEOUT).get_one(EC2NODECLASSES, pool.ec2_node_class) or {}
        except ClusterError as error:
            # An error that passes may delay a start, but none may hold up a rotation in progress.
            if not (pool.active_lanes or isinstance(error, NotServed | Refused)):
                raise
            get_logger().warning("node class not read", nodepool=pool.name, problem=str(error))
            return {}
        if (node_class.get("spec") or {}).get("amiDriftAction") == _IN_PLACE:
            found = pool.ec2_node_class
    return {} if found == pool.patches_in_place else {names.PATCHES_IN_PLACE: found or None}
