"""The kubelets of all Nodes: a bound Pod starts, gets ready, and ends.

Owns when; how a Pod's status then looks is in :mod:`noderotation.simulator.cluster.controllers.podstatus`.
Leaves Pods of Nodes that are gone to :mod:`noderotation.simulator.cluster.controllers.nodelifecycle`. The
stages are KWOK's (v0.8.0 ``kustomize/stage/pod/general``: create, ready, delete), as in the recording
rotation-with-pdb-blocked-drain. Annotations of the simulator's own slow a Pod down or stop a kubelet.
"""

from datetime import datetime, timedelta
from random import Random
from typing import Final, override

from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.images import (
    PULL_TIME,
    NodeImages,
    failed_pulls,
    listed,
)
from noderotation.simulator.cluster.controllers.leveltriggered import (
    LevelTriggeredController,
    varied,
)
from noderotation.simulator.cluster.controllers.podfacts import is_ready, phase_of
from noderotation.simulator.cluster.controllers.podstatus import (
    cannot_create,
    cannot_pull,
    created,
    is_crash_looping,
    is_pull_failing,
    is_rejected,
    oom_killed,
    ready,
    restarted,
    restarts_of,
    running,
    succeeded,
)
from noderotation.simulator.cluster.durations import timedelta_of
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    metadata_of,
    name_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.snapshot import is_finished, node_name_of
from noderotation.simulator.cluster.store.kinds import NODES, PODS
from noderotation.simulator.cluster.store.store import ObjectStore

READY_AFTER: Final = "sandbox.noderotation.io/ready-after"
"""A Go duration from Running to Ready, or ``never``.

On a Node, the value applies to all Pods of ReplicaSets, StatefulSets and Jobs. That simulates a bad image.
"""
RUN_FOR: Final = "sandbox.noderotation.io/run-for"
"""On a Pod: a Go duration from Ready to Succeeded. Without this annotation a Pod runs for ever."""
STOP_AFTER: Final = "sandbox.noderotation.io/stop-after"
"""On a Pod: a Go duration from its deletion to its end, if its grace period allows that much."""
OOM_AFTER: Final = "sandbox.noderotation.io/oom-after"
"""On a Node: a Go duration from Ready to an OOM kill, after each start of a long-running workload Pod."""
REJECTED_IMAGES: Final = "sandbox.noderotation.io/rejected-images"
"""On a Node: the comma-separated images from which its runtime cannot create a container."""
KUBELET: Final = "sandbox.noderotation.io/kubelet"
"""On a Node: with the value ``dead`` its Pods stay as they are."""
DEAD: Final = "dead"
_NEVER: Final = "never"
_WORKLOAD_KINDS: Final = frozenset({"ReplicaSet", "Deployment", "StatefulSet", "Job"})
_FIRST_BACK_OFF: Final = timedelta(seconds=10)
_LONGEST_BACK_OFF: Final = timedelta(minutes=5)


class Kubelets(LevelTriggeredController):
    """Moves bound Pods on; remembers when each is due, and begins anew if that is lost."""

    watches = frozenset({PODS, NODES})

    def __init__(self, store: ObjectStore, clock: VirtualClock, pace: Pace, rng: Random) -> None:
        super().__init__(store, clock)
        self._pace = pace
        self._rng = rng
        self._images = NodeImages()
        self._timers: dict[tuple[str, str], datetime] = {}

    @override
    def reconcile(self, now: datetime) -> None:
        nodes = {name_of(node): node for node in self.store.all(NODES)}
        timers: dict[tuple[str, str], datetime] = {}
        for pod in self.store.all(PODS):
            node = nodes.get(node_name_of(pod))
            if node is None or annotations_of(node).get(KUBELET) == DEAD:
                continue
            self._move(pod, node, timers, now)
        self._timers = timers
        for due in timers.values():
            self.wake_at(due)

    def _move(
        self, pod: Obj, node: Obj, timers: dict[tuple[str, str], datetime], now: datetime
    ) -> None:
        stage = _stage(pod, node)
        if stage is None or (stage == "run" and self._still_fails(pod, node)):
            return
        key = (uid_of(pod), stage)
        due = self._timers.get(key)
        if due is None:
            span = self._span(pod, node, stage)
            if span is None:
                return
            due = now + span
        if stage == "stop":
            # Its grace may be short, and a second delete makes it shorter.
            due = min(due, datetime.fromisoformat(metadata_of(pod)["deletionTimestamp"]))
        if due > now:
            timers[key] = due
            return
        self._advance(pod, node, stage, now)

    def _still_fails(self, pod: Obj, node: Obj) -> bool:
        """Return whether the Pod reports a failure to start, and another try would end in the same way."""
        if self._failed_pulls(pod, node):
            return is_pull_failing(pod)
        return is_rejected(pod) and bool(rejected_containers(pod, node))

    def _failed_pulls(self, pod: Obj, node: Obj) -> dict[str, str]:
        return failed_pulls(pod, node, self._images.cached_on(node))

    def _span(self, pod: Obj, node: Obj, stage: str) -> timedelta | None:
        """Return how long a stage takes, None for ever."""
        annotations = annotations_of(pod)
        if stage == "stop":
            after = annotations.get(STOP_AFTER)
            return self._varied(self._pace.pod_stop) if after is None else timedelta_of(after)
        if stage == "finish":
            return timedelta_of(annotations[RUN_FOR])
        if stage == "ready":
            after = _ready_after(pod, node) or "0s"
            return None if after == _NEVER else timedelta_of(after)
        if stage in {"crash", "restart"}:
            return _crash_loop_span(pod, node, stage)
        pulls = self._images.count_absent(pod, node) if stage == "run" else 0
        pulling = pulls * timedelta_of(annotations_of(node).get(PULL_TIME, "0s"))
        return self._varied(self._pace.pod_start) / 2 + pulling

    def _varied(self, span: timedelta) -> timedelta:
        return varied(span, self._pace.spread, self._rng)

    def _advance(self, pod: Obj, node: Obj, stage: str, now: datetime) -> None:
        if stage == "stop":
            self.delete(PODS, pod, grace_seconds=0)
            return
        is_ready_at_once = _ready_after(pod, node) is None

        def moved(it: Obj) -> None:
            if stage == "create":
                created(it, node, now)
            elif stage == "run":
                self._run(it, node, now, is_ready=is_ready_at_once)
            elif stage == "finish":
                succeeded(it, now)
            elif stage == "crash":
                oom_killed(it, now)
            elif stage == "restart":
                restarted(it, now, is_ready=is_ready_at_once)
            else:
                ready(it, now)

        self.modify(PODS, pod, moved, "status")

    def _run(self, pod: Obj, node: Obj, now: datetime, *, is_ready: bool) -> None:
        """Pull the Pod's images and start its containers, or report why that fails."""
        self._images.pull(pod, node)
        if failed := self._failed_pulls(pod, node):
            cannot_pull(pod, failed)
        elif rejected := rejected_containers(pod, node):
            cannot_create(pod, rejected)
        else:
            running(pod, now, is_ready=is_ready)


def rejected_containers(pod: Obj, node: Obj) -> list[str]:
    """Return the names of the Pod's containers that the Node's runtime cannot create."""
    rejected = listed(node, REJECTED_IMAGES)
    return [one["name"] for one in pod["spec"]["containers"] if one.get("image") in rejected]


def _crash_loop_span(pod: Obj, node: Obj, stage: str) -> timedelta:
    """Return the time until the next crash, or the back-off, which doubles with each restart."""
    if stage == "crash":
        return timedelta_of(annotations_of(node)[OOM_AFTER])
    doublings = min(restarts_of(pod), 5)
    return min(_FIRST_BACK_OFF * (1 << doublings), _LONGEST_BACK_OFF)


def _is_of_workload(pod: Obj) -> bool:
    owners = metadata_of(pod).get("ownerReferences") or ()
    return any(owner["kind"] in _WORKLOAD_KINDS for owner in owners)


def _ready_after(pod: Obj, node: Obj) -> str | None:
    """Return how long the Pod takes from Running to Ready on the Node, or None if it is Ready at once."""
    of_node = annotations_of(node).get(READY_AFTER) if _is_of_workload(pod) else None
    return of_node or annotations_of(pod).get(READY_AFTER)


def _stage(pod: Obj, node: Obj) -> str | None:
    """Return what comes next for a Pod, None when it stays as it is."""
    if is_terminating(pod):
        return "stop"
    if is_finished(pod):
        return None
    if phase_of(pod) == "Pending":
        return "run" if (pod.get("status") or {}).get("podIP") else "create"
    if not is_ready(pod):
        return "restart" if is_crash_looping(pod) else "ready"
    return _end_of_ready_pod(pod, node)


def _end_of_ready_pod(pod: Obj, node: Obj) -> str | None:
    if RUN_FOR in annotations_of(pod):
        return "finish"
    if OOM_AFTER in annotations_of(node) and _is_of_workload(pod):
        return "crash"
    return None
