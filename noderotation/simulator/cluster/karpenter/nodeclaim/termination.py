"""The end of a NodeClaim: its deadline, its Node first, then its instance, then its finalizer.

Seen in ``pkg/controllers/nodeclaim/lifecycle/controller.go`` (finalize) and the recorded rotation.
"""

from datetime import datetime
from typing import override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.node.termination import drop_finalizer, has_finalizer
from noderotation.simulator.cluster.karpenter.nodepool.template import spec_of
from noderotation.simulator.cluster.karpenter.provider import Provider
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.times import deleted_at, span_of
from noderotation.simulator.cluster.karpenter.view import provider_id_of_claim
from noderotation.simulator.cluster.objects import Obj, annotations_of, is_terminating, uid_of
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODES


class ClaimTermination(Reconciler):
    """Takes each deleted NodeClaim to its end."""

    watches = frozenset({NODECLAIMS, NODES})

    def __init__(self, context: Context, provider: Provider) -> None:
        """End instances through ``provider``."""
        super().__init__(context)
        self._provider = provider

    @override
    def reconcile(self, now: datetime) -> None:
        for claim in self.context.view().claims:
            if is_terminating(claim) and has_finalizer(claim):
                self._end(claim)

    def _end(self, claim: Obj) -> None:
        self._set_deadline(claim)
        node = self.context.view().node_of(claim)
        if is_true(claim, names.REGISTERED) and node is not None:
            if not is_terminating(node):
                self.delete(NODES, node)
            return
        if provider_id_of_claim(claim):
            self.context.set_conditions(
                claim, lambda conditions: conditions.set_true(names.INSTANCE_TERMINATING)
            )
            stop = self.context.pace.instance_stop
            if not is_true(claim, names.REGISTERED) and not self.has_taken(uid_of(claim), stop):
                return
            self._provider.terminate(claim)
        self.modify(NODECLAIMS, claim, drop_finalizer)

    def _set_deadline(self, claim: Obj) -> None:
        grace = span_of(spec_of(claim).get("terminationGracePeriod"))
        deleted = deleted_at(claim)
        if grace is None or deleted is None or names.TERMINATION_TIME in annotations_of(claim):
            return
        deadline = stamp(deleted + grace)

        def annotate(obj: Obj) -> None:
            obj["metadata"].setdefault("annotations", {})[names.TERMINATION_TIME] = deadline

        self.modify(NODECLAIMS, claim, annotate)
