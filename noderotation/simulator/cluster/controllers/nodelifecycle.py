"""What becomes of Nodes that aren't well, and of the Pods of Nodes that are gone.

Owns the taints that follow from a Node's readiness and its cordon, and the end of orphaned Pods.
Leaves Pods that don't tolerate a taint to :mod:`noderotation.simulator.cluster.controllers.tainteviction`.
Seen in Kubernetes v1.36.3 ``pkg/controller/nodelifecycle/node_lifecycle_controller.go``
(doNoScheduleTaintingPass, doNoExecuteTaintingPass) and ``pkg/controller/podgc/gc_controller.go`` (gcOrphaned:
40 s after the Node was missed; its period of 20 s isn't modelled).
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controllers.conditions import (
    condition_of,
    pod_condition,
    set_condition,
)
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import Obj, generation_of, name_of
from noderotation.simulator.cluster.scheduling.snapshot import is_finished, node_name_of
from noderotation.simulator.cluster.scheduling.taints import NOT_READY, UNREACHABLE, UNSCHEDULABLE
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import NODES, PODS
from noderotation.simulator.cluster.store.store import ObjectStore

QUARANTINE: Final = timedelta(seconds=40)
_READINESS: Final = {"False": NOT_READY, "Unknown": UNREACHABLE}
_OURS: Final = frozenset(
    {
        *((key, "NoSchedule") for key in _READINESS.values()),
        (UNSCHEDULABLE, "NoSchedule"),
        (NOT_READY, "NoExecute"),
        (UNREACHABLE, "NoExecute"),
    }
)


class NodeLifecycle(LevelTriggeredController):
    """Taints Nodes, and removes the Pods of those that are gone."""

    watches = frozenset({NODES, PODS})

    def __init__(self, store: ObjectStore, clock: VirtualClock) -> None:
        super().__init__(store, clock)
        self._missed: dict[str, datetime] = {}

    @override
    def reconcile(self, now: datetime) -> None:
        nodes = self.store.all(NODES)
        for node in nodes:
            self._taint(node, now)
        self._remove_orphans({name_of(node) for node in nodes}, now)

    def _taint(self, node: Obj, now: datetime) -> None:
        wanted = _wanted(node)
        present: list[Obj] = (node.get("spec") or {}).get("taints") or []
        ours = [taint for taint in present if _key(taint) in _OURS]
        if {_key(taint) for taint in ours} == wanted:
            return
        kept = [taint for taint in present if _key(taint) not in _OURS - wanted]
        missing = sorted(wanted - {_key(taint) for taint in ours})
        added = [{"key": key, "effect": effect, "timeAdded": stamp(now)} for key, effect in missing]

        def tainted(it: Obj) -> None:
            it.setdefault("spec", {})["taints"] = [*kept, *added]
            if not it["spec"]["taints"]:
                del it["spec"]["taints"]

        self.modify(NODES, node, tainted)

    def _remove_orphans(self, nodes: set[str], now: datetime) -> None:
        orphans = [
            pod
            for pod in self.store.all(PODS)
            if node_name_of(pod) and node_name_of(pod) not in nodes
        ]
        missed = {node_name_of(pod) for pod in orphans}
        self._missed = {name: self._missed.get(name, now) for name in sorted(missed)}
        for name, since in self._missed.items():
            if self.is_due(since + QUARANTINE):
                self._remove([pod for pod in orphans if node_name_of(pod) == name], now)

    def _remove(self, pods: Sequence[Obj], now: datetime) -> None:
        condition = pod_condition(
            "DisruptionTarget", "True", "DeletionByPodGC", "PodGC: node no longer exists"
        )

        def failed(it: Obj) -> None:
            set_condition(it, now, {**condition, "observedGeneration": generation_of(it)})
            it["status"].update(phase="Failed", observedGeneration=generation_of(it))

        for pod in pods:
            if not is_finished(pod):
                self.modify(PODS, pod, failed, "status")
            self.delete(PODS, pod, grace_seconds=0)


def _key(taint: Obj) -> tuple[str, str]:
    return (taint.get("key", ""), taint.get("effect", ""))


def _wanted(node: Obj) -> set[tuple[str, str]]:
    """Return the taints that follow from what a Node says about itself."""
    wanted: set[tuple[str, str]] = set()
    readiness = condition_of(node, "Ready")
    if readiness is None:
        # The taint that admission gives to each new Node stays until the kubelet reports.
        wanted.add((NOT_READY, "NoSchedule"))
    elif readiness["status"] in _READINESS:
        key = _READINESS[readiness["status"]]
        wanted |= {(key, "NoSchedule"), (key, "NoExecute")}
    if (node.get("spec") or {}).get("unschedulable") is True:
        wanted.add((UNSCHEDULABLE, "NoSchedule"))
    return wanted
