"""Name the parts of the installation that are declined, as far as the cluster's objects show that."""

from typing import Final

from hooks import names
from hooks.rotation.disruption.protection import PERMISSION_MISSING
from hooks.rotation.model.detach_check import ANY_POD, MISSING_PERMISSION
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.protections import TurnedOff

NO_EVICTIONS: Final = TurnedOff("no permission to evict Pods", "a bad image has no way back")
NO_POOL_PATCHES: Final = TurnedOff(
    "no permission to patch NodePools",
    "only your own disruption budgets keep Karpenter from draining nodes at any hour",
)
NO_POD_PATCHES: Final = TurnedOff(
    "no permission to patch or delete Pods",
    "a PDB that allows no eviction keeps dead Pods, and blocks its node until the last chance",
)
NO_DRAIN: Final = TurnedOff(
    "no graceful drain", "a Deployment's only Pod stops before its replacement is Ready"
)
NO_LAST_REPLICA: Final = TurnedOff(
    "protectLastReplica: false", "a drain can stop all replicas of a Deployment at once"
)


def parts_off(fleet: Fleet, *, has_installation: bool) -> list[TurnedOff]:
    """Return the declined permissions, and what is off in the graceful drain.

    The hook server tries each permission that a policy needs, and records a refusal on the NodePool. A
    missing graceful drain shows only if the input ``has_installation``, which a dump may lack.
    """
    pools = fleet.node_pools.values()
    off = []
    if any(names.EVICTION_ROLE in pool.move_problem for pool in pools):
        off.append(NO_EVICTIONS)
    if any(pool.disruption.refusal == PERMISSION_MISSING for pool in pools):
        off.append(NO_POOL_PATCHES)
    if any(pool.detach_obstacles.get(ANY_POD) == MISSING_PERMISSION for pool in pools):
        off.append(NO_POD_PATCHES)
    rules = fleet.drain_rules
    if has_installation and not fleet.graceful_drain:
        off.append(NO_DRAIN)
    if fleet.graceful_drain and rules.has_settings and not rules.terms.protect_last_replica:
        off.append(NO_LAST_REPLICA)
    return off
