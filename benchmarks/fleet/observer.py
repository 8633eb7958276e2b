"""Measures what the replacement of a NodePool's nodes did to the workloads, from a recorded history.

The observer shares no code with ``hooks``. It reads only Pods and NodeClaims, so it judges noderotation and
Karpenter by the same rules. The one exception is the canary's soak, which only noderotation's annotations
show. A workload is the set of Pods with one value of the label ``app``. DaemonSet Pods and Pods without
that label, such as placeholders, are ignored.
"""

import json
from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from noderotation.simulator.verdict.history import Change, Object


@dataclass(frozen=True, slots=True)
class Figures:
    """The measurements of one replacement of all nodes."""

    old_nodes: float
    old_pods: float
    seconds: float
    """The time from the start until the last old NodeClaim was gone."""
    soak_seconds: float
    """The part of ``seconds`` in which a canary had recovered and was only soaking."""
    overlaps: float
    """How often a workload lost a Ready Pod while it still lacked one that it had lost on another node."""
    evictions: float
    """The Pods that were removed from a node, whether by an eviction or by a rollout."""
    unscheduled_seconds: float
    """The sum of the seconds for which each Pod existed without a node."""
    single_down_seconds: float
    """The sum of the seconds for which each workload with one replica had no Ready Pod."""
    new_nodes: float
    unschedulable_pods: float = 0
    """The Pods for which the scheduler found no node, for however short a time."""
    reads: float = 0
    """The hook server's get and list calls. They come from the audit log, and not from the history."""


class _Pod(NamedTuple):
    app: str
    node: str
    ready: bool
    """Whether the Pod serves. A terminating Pod does not, even if its Ready condition is still true."""
    terminating: bool


def observe(changes: Sequence[Change], started: float) -> Figures:
    """Return the figures of a history in which all workloads were healthy at the time ``started``.

    Raises ValueError if a NodeClaim that existed at that time is still there at the end of the history.
    """
    claims = [change for change in changes if change.kind == "NodeClaim"]
    old = {change.name for change in claims if change.at < started}
    gone = {change.name: change.at for change in claims if change.type == "DELETED"}
    if remaining := old - gone.keys():
        message = f"These NodeClaims were not replaced: {', '.join(sorted(remaining))}"
        raise ValueError(message)
    finished = max(gone[name] for name in old)
    pods = [change for change in changes if _is_of_a_workload(change)]
    workloads = _Workloads((change for change in pods if change.at < started), started)
    for change in pods:
        if change.at >= started:
            workloads.apply(change)
    workloads.advance_to(max(change.at for change in changes))
    return Figures(
        old_nodes=len(old),
        old_pods=workloads.replicas.total(),
        seconds=finished - started,
        soak_seconds=sum(_soaks(changes, finished)) + sum(_soaks_in_moves(changes)),
        overlaps=workloads.overlaps,
        evictions=len(workloads.evicted),
        unscheduled_seconds=workloads.unscheduled_seconds,
        single_down_seconds=workloads.single_down_seconds,
        new_nodes=len({change.name for change in claims} - old),
        unschedulable_pods=len(
            {e.object["metadata"]["uid"] for e in pods if e.at >= started and _found_no_node(e)}
        ),
    )


class _Workloads:
    """Follows the workloads' Pods from one change to the next, and adds up the harm."""

    def __init__(self, initial: Iterable[Change], now: float) -> None:
        self._now = now
        self._pods = {change.object["metadata"]["uid"]: _parse(change) for change in initial}
        # For each workload, the nodes of the lost Pods that have not been replaced yet, oldest first.
        self._losses: defaultdict[str, deque[str]] = defaultdict(deque)
        self.replicas = self._ready()
        self.evicted: set[str] = set()
        self.overlaps = 0
        self.unscheduled_seconds = 0.0
        self.single_down_seconds = 0.0

    def advance_to(self, now: float) -> None:
        """Add the harm that the current state does until ``now``."""
        elapsed, ready = now - self._now, self._ready()
        unscheduled = sum(not pod.node and not pod.terminating for pod in self._pods.values())
        down = sum(count == 1 and not ready[app] for app, count in self.replicas.items())
        self.unscheduled_seconds += elapsed * unscheduled
        self.single_down_seconds += elapsed * down
        self._now = now

    def apply(self, change: Change) -> None:
        """Advance to a change of a Pod, and apply the change."""
        self.advance_to(change.at)
        uid, pod = change.object["metadata"]["uid"], _parse(change)
        self._pods[uid] = pod
        if pod.terminating and pod.node:
            self.evicted.add(uid)
        losses = self._losses[pod.app]
        missing = max(self.replicas[pod.app] - self._ready()[pod.app], 0)
        if missing > len(losses):
            self.overlaps += any(node != pod.node for node in losses)
            losses.append(pod.node)
        elif missing < len(losses):
            losses.popleft()

    def _ready(self) -> Counter[str]:
        return Counter(pod.app for pod in self._pods.values() if pod.ready)


def _is_of_a_workload(change: Change) -> bool:
    metadata = change.object["metadata"]
    owners = {owner["kind"] for owner in metadata.get("ownerReferences", ())}
    return (
        change.kind == "Pod" and "app" in metadata.get("labels", {}) and "DaemonSet" not in owners
    )


def _found_no_node(change: Change) -> bool:
    conditions = change.object.get("status", {}).get("conditions", ())
    return any(one["type"] == "PodScheduled" and one["status"] == "False" for one in conditions)


def _parse(change: Change) -> _Pod:
    metadata = change.object["metadata"]
    terminating = change.type == "DELETED" or "deletionTimestamp" in metadata
    conditions = change.object.get("status", {}).get("conditions", ())
    ready = any(one["type"] == "Ready" and one["status"] == "True" for one in conditions)
    node = change.object["spec"].get("nodeName", "")
    return _Pod(metadata["labels"]["app"], node, ready and not terminating, terminating)


def _soaks(changes: Sequence[Change], until: float) -> Iterator[float]:
    """Yield the lengths of the periods before ``until`` in which the NodePool recorded a soaking canary."""
    pools = (change for change in changes if change.kind == "NodePool")
    for change, following in pairwise(pools):
        if any("recovered" in record for record in _lane_records(change, "verifying")):
            yield min(following.at, until) - min(change.at, until)


def _soaks_in_moves(changes: Sequence[Change]) -> Iterator[float]:
    """Yield the lengths of the periods in which a move kept its old node only for the canary's soak."""
    canaries = {
        record["claim"]
        for change in changes
        if change.kind == "NodePool"
        for record in _lane_records(change, "moving")
        if record.get("canary")
    }
    since: dict[str, float] = {}
    for change in changes:
        if change.kind != "NodeClaim" or change.name not in canaries:
            continue
        if change.name in since:
            yield change.at - since.pop(change.name)
        annotations = change.object["metadata"].get("annotations", {})
        move = json.loads(annotations.get("noderotation.io/move", "{}"))
        has_arrived = "recovered" in move and not move.get("has_next_round")
        if annotations.get("noderotation.io/state") == "moving" and has_arrived:
            since[change.name] = change.at


def _lane_records(pool: Change, name: str) -> Iterator[Object]:
    """Yield the JSON annotation with this name of each of the NodePool's lanes."""
    annotations = pool.object["metadata"].get("annotations", {})
    return (json.loads(text) for key, text in annotations.items() if key.endswith(f".io/{name}"))
