"""The scheduler: a Node for each Pod that has none.

Owns the order of the Pods, binding, the condition PodScheduled and the deletion of victims. Leaves
what fits to :mod:`noderotation.simulator.cluster.scheduling` and whom to push aside to
:mod:`noderotation.simulator.cluster.controllers.preemption`. Seen in kube-scheduler v1.36.3
``schedule_one.go`` (handleSchedulingFailure), ``framework/preemption/executor.go`` (PreemptPod);
kube-apiserver ``pkg/registry/core/pod/storage/storage.go`` (setPodNodeAndMetadata); the messages and the
topology labels of a bound Pod in the recording rotation-with-pdb-blocked-drain; in a run on the real control
plane that a Pod is told before its victims go, and not again while they end. A Pod that fits nowhere is tried
again at each change; the real backoff of 1 to 10 s is not modelled.
"""

from collections.abc import Sequence
from datetime import datetime
from random import Random
from typing import Final, override

from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controllers.conditions import (
    condition_of,
    pod_condition,
    set_condition,
)
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.controllers.podfacts import is_active, priority_of
from noderotation.simulator.cluster.controllers.preemption import (
    BY_SCHEDULER,
    WAITING,
    Preemption,
    choose,
    may_not_preempt,
)
from noderotation.simulator.cluster.objects import Obj, generation_of, labels_of, metadata_of
from noderotation.simulator.cluster.scheduling.placement import (
    NO_NODES,
    Fitting,
    Place,
    Snapshot,
    unavailable,
)
from noderotation.simulator.cluster.scheduling.scoring import best
from noderotation.simulator.cluster.scheduling.snapshot import node_name_of
from noderotation.simulator.cluster.scheduling.volumes import Volumes
from noderotation.simulator.cluster.store.kinds import (
    NAMESPACES,
    NODES,
    PODDISRUPTIONBUDGETS,
    PODS,
    STORAGE,
)
from noderotation.simulator.cluster.store.store import ObjectStore
from noderotation.simulator.cluster.store.writing import BINDING

SCHEDULED: Final = "PodScheduled"
_NAME: Final = "default-scheduler"
_TOPOLOGY: Final = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")
"""The labels of its Node that a Pod gets with the binding."""


class Scheduler(LevelTriggeredController):
    """Binds Pods, the most important and then the oldest first."""

    watches = frozenset({PODS, NODES, *STORAGE})

    def __init__(self, store: ObjectStore, clock: VirtualClock, rng: Random) -> None:
        super().__init__(store, clock)
        self._rng = rng

    @override
    def reconcile(self, now: datetime) -> None:
        pods = self.store.all(PODS)
        waiting = sorted((pod for pod in pods if _is_waiting(pod)), key=_turn)
        if not waiting:
            return
        volumes = Volumes(*map(self.store.all, STORAGE))
        snapshot = Snapshot.of(self.store.all(NODES), pods, self.store.all(NAMESPACES), volumes)
        for pod in waiting:
            if not self._schedule(pod, waiting, snapshot, now):
                # Victims change what there is for the others.
                return

    def _schedule(
        self, pod: Obj, waiting: Sequence[Obj], snapshot: Snapshot, now: datetime
    ) -> bool:
        """Bind a Pod or say why not; False when Pods were pushed aside for it."""
        if not snapshot.places:
            self._refuse(pod, NO_NODES, "", now)
            return True
        seen = _with_nominated(pod, waiting, snapshot)
        fitting = Fitting(pod, seen)
        results = {name: fitting.result(place) for name, place in seen.places.items()}
        fit = [place for name, place in seen.places.items() if not results[name].reasons]
        if fit:
            place = self._choose(pod, fit, seen)
            self._bind(pod, place, now)
            snapshot.put(pod, place.name)
            return True
        message = unavailable({name: result.reasons for name, result in results.items()})
        nominated = _nominated(pod)
        why: Preemption | str | None = may_not_preempt(pod, seen, results)
        if why is None:
            why = choose(pod, seen, results, self.store.all(PODDISRUPTIONBUDGETS))
            nominated = why.node if isinstance(why, Preemption) else ""
        if isinstance(why, Preemption):
            self._refuse(pod, message, nominated, now)
            cause = f"{_NAME}: preempting to accommodate a higher priority pod"
            for victim in why.victims:
                if is_active(victim):
                    self.disrupt(victim, BY_SCHEDULER, cause)
            return False
        if why == WAITING:
            # The end of a victim brings its next turn; until then it was told all there is.
            return True
        told = f"{message} no new claims to deallocate, preemption: {why}"
        self._refuse(pod, told, nominated, now)
        return True

    def _choose(self, pod: Obj, fit: list[Place], snapshot: Snapshot) -> Place:
        nominated = _nominated(pod)
        for place in fit:
            if place.name == nominated:
                return place
        equal = best(pod, fit, snapshot)
        return equal[0] if len(equal) == 1 else self._rng.choice(equal)

    def _bind(self, pod: Obj, place: Place, now: datetime) -> None:
        topology = {key: place.labels[key] for key in _TOPOLOGY if key in place.labels}

        def bound(it: Obj) -> None:
            it["spec"]["nodeName"] = place.name
            if topology:
                it["metadata"]["labels"] = {**labels_of(it), **topology}
            it.setdefault("status", {}).pop("nominatedNodeName", None)
            set_condition(it, now, pod_condition(SCHEDULED, "True"))

        self.modify(PODS, pod, bound, BINDING)

    def _refuse(self, pod: Obj, message: str, nominated: str, now: datetime) -> None:
        condition = pod_condition(SCHEDULED, "False", "Unschedulable", message)
        known: Obj = condition_of(pod, SCHEDULED) or {}
        if (known.get("message"), _nominated(pod)) == (message, nominated):
            return

        def refused(it: Obj) -> None:
            set_condition(it, now, {**condition, "observedGeneration": generation_of(it)})
            if nominated:
                it["status"]["nominatedNodeName"] = nominated
            else:
                it["status"].pop("nominatedNodeName", None)

        self.modify(PODS, pod, refused, "status")


def _is_waiting(pod: Obj) -> bool:
    spec: Obj = pod.get("spec") or {}
    return (
        not node_name_of(pod)
        and is_active(pod)
        and not spec.get("schedulingGates")
        and (spec.get("schedulerName") or _NAME) == _NAME
    )


def _turn(pod: Obj) -> tuple[int, str]:
    return (-priority_of(pod), metadata_of(pod)["creationTimestamp"])


def _nominated(pod: Obj) -> str:
    """Return the Node on which room was made for a Pod."""
    name: str = (pod.get("status") or {}).get("nominatedNodeName") or ""
    return name


def _with_nominated(pod: Obj, waiting: Sequence[Obj], snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with the room kept for Pods that are at least as important."""
    kept = [
        (other, _nominated(other))
        for other in waiting
        if _nominated(other) in snapshot.places
        and other is not pod
        and priority_of(other) >= priority_of(pod)
    ]
    if not kept:
        return snapshot
    seen = snapshot.copy()
    for other, node in kept:
        # One that was bound a moment ago is on a Node already.
        if not any(one is other for place in seen.places for one in seen.pods_at(place)):
            seen.put(other, node)
    return seen
