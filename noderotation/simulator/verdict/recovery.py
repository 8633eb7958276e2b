"""Follows which workloads each drain moved, and whether those workloads have recovered.

The numbers come from the Pods and their controllers, never from the records that noderotation writes.
"""

from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from noderotation.simulator.verdict.capacity import has_to_leave
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.queries import (
    DETACHED,
    STATE,
    World,
    annotation,
    is_ready,
    label,
    node_of,
    pods_on,
)

REPLICATED = frozenset({"Deployment", "StatefulSet"})
"""The kinds of controller whose Pods are meant to run for ever."""


class Workload(NamedTuple):
    """The controller of a Pod. The Pods of all ReplicaSets of a Deployment belong to the Deployment."""

    kind: str
    namespace: str
    name: str


@dataclass(frozen=True, slots=True)
class Drain:
    """A drain that noderotation began, with each moved workload's number of Ready Pods at that time."""

    claim: str
    ready_before: dict[Workload, int]


def workload_of(pod: Object) -> Workload | None:
    """Return the Pod's controller, or None if it has none. A detached Pod still serves its Deployment."""
    owners = pod["metadata"].get("ownerReferences", ())
    if label(pod, DETACHED):
        owners = [one | {"controller": True} for one in owners if one["kind"] == "Deployment"]
    owner = next((one for one in owners if one.get("controller")), None)
    if owner is None:
        return None
    revision = label(pod, "pod-template-hash")
    kind = "Deployment" if revision else owner["kind"]
    name = owner["name"].removesuffix(f"-{revision}")
    return Workload(kind, pod["metadata"].get("namespace", ""), name)


def begins_our_drain(case: Case, moment: Moment) -> bool:
    """Return whether noderotation deletes a NodeClaim of the pool in order to rotate it."""
    return case.is_delete(moment) and annotation(moment.change.object, STATE) == "draining"


def pods_wanted(world: World, workload: Workload) -> int:
    """Return how many Pods the workload wants now. A controller that is not in the history wants none."""
    controller = world[workload.kind].get((workload.namespace, workload.name))
    if controller is None:
        return 0
    spec = controller.get("spec", {})
    if workload.kind != "Job":
        return int(spec.get("replicas", 1))
    parallelism = spec.get("parallelism", 1)
    succeeded = controller.get("status", {}).get("succeeded", 0)
    return int(min(parallelism, spec.get("completions", parallelism) - succeeded))


class Recoveries:
    """The drains of one pool and the Ready Pods of all workloads, updated change by change."""

    def __init__(self, case: Case) -> None:
        """Begin before the first change of the case."""
        self._case = case
        self._ready: Counter[Workload | None] = Counter()
        self.drains: dict[str, Drain] = {}

    def see(self, moment: Moment) -> None:
        """Take the next change into account."""
        change = moment.change
        if change.kind == "Pod":
            if moment.before is not None and is_ready(moment.before):
                self._ready[workload_of(moment.before)] -= 1
            if change.type != "DELETED" and is_ready(change.object):
                self._ready[workload_of(change.object)] += 1
        elif begins_our_drain(self._case, moment):
            there = pods_on(moment.world, node_of(change.object))
            moved = (workload_of(pod) for pod in there if is_ready(pod) and has_to_leave(pod))
            counts = {workload: self._ready[workload] for workload in moved if workload is not None}
            self.drains[change.name] = Drain(change.name, counts)

    def is_surplus(self, world: World, pod: Object) -> bool:
        """Return whether the workload of an unready Pod has all its replicas Ready, as during a rollout."""
        workload = workload_of(pod)
        return workload is not None and 0 < pods_wanted(world, workload) <= self._ready[workload]

    def lagging(self, world: World, drain: Drain) -> list[Workload]:
        """Return the workloads that have fewer Ready Pods than before the drain, and want more."""
        return [
            workload
            for workload, before in drain.ready_before.items()
            if self._ready[workload] < min(before, pods_wanted(world, workload))
        ]
