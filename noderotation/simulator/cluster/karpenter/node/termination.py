"""The end of a Node: taint, drain, end of the instance, finalizer; and the NodeClaim goes with it.

Owns the Node's finalizer and the conditions Drained, VolumesDetached and InstanceTerminating. Volumes
aren't modelled: there are never any to wait for. Seen in
``pkg/controllers/node/termination/controller.go`` and the recorded rotation (api-t77jf).

As with KWOK, a Node that isn't Ready goes without a drain: the provider says that a deleted Node's
instance is gone.
"""

from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import condition_of, is_true
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.conditions import Conditions, changed_at
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.node.drain import DrainStep, drain_step
from noderotation.simulator.cluster.karpenter.node.evictions import Evictions
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.view import ready_condition
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    metadata_of,
    uid_of,
)
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODES, PODS

MIN_DRAIN: Final = timedelta(seconds=5)
"""How long a drain lasts at least, for Pods that were bound before the taint was seen."""


class NodeTermination(Reconciler):
    """Takes each deleted Node to its end."""

    watches = frozenset({NODES, NODECLAIMS, PODS})

    def __init__(self, context: Context, evictions: Evictions) -> None:
        """Evict through ``evictions``."""
        super().__init__(context)
        self._evictions = evictions

    @override
    def reconcile(self, now: datetime) -> None:
        for node in self.store.all(NODES):
            if is_terminating(node) and has_finalizer(node):
                self._end(node, now)

    def _end(self, node: Obj, now: datetime) -> None:
        claim = self.context.view().claim_of(node)
        if claim is not None and not is_terminating(claim):
            self.delete(NODECLAIMS, claim)
        if ready_condition(node) != "True":
            self.modify(NODES, node, drop_finalizer)
            return
        self.modify(NODES, node, _mark_disrupted)
        ends = annotations_of(claim or {}).get(names.TERMINATION_TIME)
        deadline = None if ends is None else datetime.fromisoformat(ends)
        step = drain_step(self.context.view().pods_on(node), now, deadline)
        self._decide_and_apply(step, now)
        if claim is None:
            if not step.waiting:
                self.modify(NODES, node, drop_finalizer)
            return
        if step.waiting or self._is_young(claim, now):
            self.context.set_conditions(claim, _draining)
            return
        self.context.set_conditions(claim, _drained)
        if self.has_taken(uid_of(node), self.context.pace.instance_stop):
            self.modify(NODES, node, drop_finalizer)

    def _decide_and_apply(self, step: DrainStep, now: datetime) -> None:
        for pod, seconds in step.delete:
            try:
                self.delete(PODS, pod, grace_seconds=seconds)
            except ApiError as error:
                if not error.is_not_found and not error.is_conflict:
                    raise
        self._evictions.add(step.evict, now)
        self.wake_at_next(now, step.look_again)

    def _is_young(self, claim: Obj, now: datetime) -> bool:
        if is_true(claim, names.DRAINED):
            return False
        since = changed_at(claim, names.DRAINED) or now
        return not self.is_due(since + MIN_DRAIN)


def has_finalizer(obj: Obj) -> bool:
    """Tell whether Karpenter still holds an object."""
    return names.FINALIZER in (metadata_of(obj).get("finalizers") or ())


def drop_finalizer(obj: Obj) -> None:
    """Let an object go, in place."""
    finalizers: list[str] = metadata_of(obj).get("finalizers") or []
    obj["metadata"]["finalizers"] = [one for one in finalizers if one != names.FINALIZER]


def _mark_disrupted(node: Obj) -> None:
    taints: list[Obj] = node["spec"].get("taints") or []
    if not names.has_taint(node, names.DISRUPTED):
        others = [one for one in taints if one.get("key") != names.DISRUPTED["key"]]
        node["spec"]["taints"] = [*others, dict(names.DISRUPTED)]
    node["metadata"]["labels"] = {**labels_of(node), names.NO_BALANCERS: "karpenter"}


def _draining(conditions: Conditions) -> None:
    if condition_of(conditions.obj, names.DRAINED) is None:
        conditions.set_unknown(names.DRAINED, "Draining", "Draining")


def _drained(conditions: Conditions) -> None:
    for kind in (names.DRAINED, names.VOLUMES_DETACHED, names.INSTANCE_TERMINATING):
        conditions.set_true(kind)
