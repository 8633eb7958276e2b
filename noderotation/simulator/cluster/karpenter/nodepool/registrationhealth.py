"""Whether a NodePool's nodes come up: the condition NodeRegistrationHealthy.

Owns the last four outcomes of each pool, in memory, and the condition that follows from them. Seen in
``pkg/state/nodepoolhealth`` and ``pkg/controllers/nodepool/registrationhealth``.
"""

from collections import deque
from typing import Final

from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.conditions import OF_POOLS, Conditions
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.objects import Obj, labels_of, metadata_of, name_of, uid_of
from noderotation.simulator.cluster.store.kinds import NODEPOOLS

HEALTHY: Final = "NodeRegistrationHealthy"
_REMEMBERED: Final = 4
_TOO_MANY: Final = 2


class RegistrationHealth:
    """The outcomes, by NodePool."""

    def __init__(self, context: Context) -> None:
        """Begin with none."""
        self._context = context
        self._outcomes: dict[str, deque[bool]] = {}

    def record(self, claim: Obj, *, succeeded: bool) -> None:
        """Count an outcome of a NodeClaim's registration and tell it on its NodePool."""
        pool = self._context.store.find(NODEPOOLS, "", labels_of(claim).get(names.POOL, ""))
        if pool is None:
            return
        # A NodeClaim of an earlier NodePool with the same name doesn't count.
        owners: list[Obj] = metadata_of(claim).get("ownerReferences") or []
        if not any(owner.get("uid") == uid_of(pool) for owner in owners):
            return
        outcomes = self._outcomes.setdefault(uid_of(pool), deque(maxlen=_REMEMBERED))
        outcomes.append(succeeded)
        is_healthy = outcomes.count(False) < _TOO_MANY
        if is_healthy != succeeded:
            return

        def tell(obj: Obj) -> None:
            conditions = Conditions(obj, OF_POOLS, self._context.clock.now())
            conditions.begin()
            if is_healthy:
                conditions.set_true(HEALTHY)
            else:
                conditions.set_false(HEALTHY, "RegistrationFailed", "Failed to register node")

        self._context.store.modify(NODEPOOLS, "", name_of(pool), tell, "status")
