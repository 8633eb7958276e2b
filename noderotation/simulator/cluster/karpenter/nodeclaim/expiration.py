"""Forceful expiry, and NodeClaims whose instance is gone.

Owns both reasons for which Karpenter deletes a NodeClaim without asking anybody: its own
``expireAfter`` counted from its creation, and a Node that vanished. Seen in
``pkg/controllers/nodeclaim/expiration`` and ``nodeclaim/garbagecollection``.
"""

from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.nodepool.template import is_managed_claim, spec_of
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.times import created_at, span_of
from noderotation.simulator.cluster.objects import Obj, is_terminating
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODES

SEARCH_PERIOD: Final = timedelta(minutes=2)


class Expiration(Reconciler):
    """Deletes NodeClaims that are too old."""

    watches = frozenset({NODECLAIMS})

    @override
    def reconcile(self, now: datetime) -> None:
        for claim in self.store.all(NODECLAIMS):
            if is_terminating(claim) or not is_managed_claim(claim):
                continue
            lifetime = span_of(spec_of(claim).get("expireAfter"))
            if lifetime is not None and self.is_due(created_at(claim) + lifetime):
                self.delete(NODECLAIMS, claim)


class LostInstances(Reconciler):
    """Deletes registered NodeClaims without a Node; looks every two minutes."""

    watches = frozenset({NODECLAIMS, NODES})

    @override
    def reconcile(self, now: datetime) -> None:
        lost = [claim for claim in self.context.view().claims if self._is_lost(claim)]
        if not lost:
            self._tick = None
        elif self.has_ticked(SEARCH_PERIOD):
            for claim in lost:
                self.delete(NODECLAIMS, claim)

    def _is_lost(self, claim: Obj) -> bool:
        return (
            is_true(claim, names.REGISTERED)
            and not is_terminating(claim)
            and is_managed_claim(claim)
            and self.context.view().node_of(claim) is None
        )
