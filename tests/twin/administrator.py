"""The person on call, who follows the same rules in every run.

The administrator learns of a fault only from an alarm: a halted NodePool, a move that went back, a crash
loop, or an outage that has lasted 15 minutes. ``NodeRotationDeadlineNear`` pages too, but changes nothing
here, because the runbook has no remedy for it that the other runs could use as well.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial

from hooks.names import RETURNS
from simulator.cluster.controllers.podstatus import is_crash_looping, restarts_of
from simulator.cluster.objects import annotations_of, is_terminating, name_of, namespace_of, uid_of
from simulator.cluster.store.store import StoreEvent
from tests.scenarios.embedded_stage import EmbeddedStage
from tests.scenarios.stage import Object
from tests.twin.clusters import MINUTE, Cluster
from tests.twin.timeline import BY_HAND, NEEDS, Availability, is_halted, is_serving, is_work

PATIENCE = 15 * MINUTE
"""How long an outage lasts before it raises an alarm, and how long a repair gets to end the outage."""
_RESTARTS_OF_A_CRASH_LOOP = 5
_BETWEEN_DELETIONS = 5 * MINUTE


@dataclass(frozen=True)
class Fault:
    """A fault that ends when ``takes`` has passed since the administrator noticed it."""

    pool: str
    hits: Callable[[Object], bool]
    """Returns whether a Pod fails because of this fault."""
    takes: timedelta
    repair: Callable[[], object]
    victims: set[str] = field(default_factory=set)
    """The workloads that the fault has hit so far."""


class Administrator:
    def __init__(self, stage: EmbeddedStage, cluster: Cluster) -> None:
        self._stage, self._api, self._cluster = stage, stage.api, cluster
        self._unnoticed: list[Fault] = []
        self._availability = Availability()
        self._alarming: set[str] = set()
        self._crash_loops: dict[str, str] = {}
        """The workload of each Pod that is in a crash loop, by the Pod's UID."""
        self._faulty_nodes: list[str] = []
        """The nodes that are known to be faulty, and that may be deleted if a workload cannot wait."""
        self._overdue_nodes: set[str] = set()
        self._next_deletion = stage.now()
        stage.cluster.store.listeners.append(self._observe)

    def expect(self, fault: Fault) -> None:
        """Repair the fault once an alarm has led to it."""
        self._unnoticed.append(fault)

    def replace_faulty_nodes(self, nodes: Collection[str]) -> None:
        """Follow the runbook after the cause of these faulty nodes has been corrected.

        The runbook leaves the nodes to the next window. It says to delete them by hand, one at a time, only
        if their workloads cannot wait, or if nothing replaces them.
        """

        def stop_waiting() -> None:
            self._faulty_nodes += nodes
            self._delete_next_node()

        def give_up() -> None:
            self._overdue_nodes.update(nodes)
            self._delete_next_node()

        self._after(PATIENCE, stop_waiting)
        now = self._stage.now()
        for window in [each for each in self._cluster.windows if each.start > now][:1]:
            self._after(window.end - now, give_up)

    def _observe(self, event: StoreEvent) -> None:
        if event.resource.kind == "NodePool":
            self._alarming.discard(name_of(event.obj))
            if is_halted(event.obj, self._cluster) or RETURNS in annotations_of(event.obj):
                self._alarming.add(name_of(event.obj))
            self._look_for_causes()
        elif event.resource.kind == "Pod" and is_work(event.obj):
            self._observe_pod(event)
            self._look_for_causes()

    def _observe_pod(self, event: StoreEvent) -> None:
        pod, app = event.obj, namespace_of(event.obj)
        needs = annotations_of(self._api.get("Namespace", app)).get(NEEDS, "0")
        was_down = app in self._availability.down_since
        self._availability.note(event, int(needs))
        if not was_down and app in self._availability.down_since:
            self._after(PATIENCE, self._answer_alarms)
        if is_terminating(pod):
            self._crash_loops.pop(uid_of(pod), None)
        elif is_crash_looping(pod) and restarts_of(pod) >= _RESTARTS_OF_A_CRASH_LOOP:
            self._crash_loops[uid_of(pod)] = app
            self._after(timedelta(0), self._answer_alarms)
        for fault in self._unnoticed:
            if fault.hits(pod):
                fault.victims.add(app)

    def _workloads_with_alarms(self) -> set[str]:
        now, down = self._stage.now(), self._availability.down_since
        lasting = {app for app, since in down.items() if now - since >= PATIENCE}
        return lasting | set(self._crash_loops.values())

    def _answer_alarms(self) -> None:
        self._look_for_causes()
        self._delete_next_node()

    def _look_for_causes(self) -> None:
        for fault in [fault for fault in self._unnoticed if fault.victims]:
            if fault.pool in self._alarming or fault.victims & self._workloads_with_alarms():
                self._unnoticed.remove(fault)
                self._after(fault.takes, partial(self._repair, fault))

    def _repair(self, fault: Fault) -> None:
        fault.repair()
        # After a return, the runbook says to run `noderotation resume`, which removes this annotation.
        if RETURNS in annotations_of(self._api.get("NodePool", fault.pool)):
            self._api.patch("NodePool", fault.pool, {"metadata": {"annotations": {RETURNS: None}}})

    def _delete_next_node(self) -> None:
        if self._stage.now() < self._next_deletion:
            return
        for node in self._faulty_nodes:
            claim = self._claim_of(node)
            if claim is None or not self._must_be_deleted(node):
                continue
            self._faulty_nodes.remove(node)
            if not is_terminating(claim):
                note = {"metadata": {"annotations": {BY_HAND: "true"}}}
                self._api.patch("NodeClaim", name_of(claim), note)
                self._api.delete("NodeClaim", name_of(claim))
            self._after(MINUTE, partial(self._delete_failing_pods, node))
            self._next_deletion = self._stage.now() + _BETWEEN_DELETIONS
            self._after(_BETWEEN_DELETIONS, self._delete_next_node)
            return

    def _must_be_deleted(self, node: str) -> bool:
        if node in self._overdue_nodes:
            return True
        workloads = {namespace_of(pod) for pod in self._pods_on(node)}
        return bool(workloads & self._workloads_with_alarms())

    def _delete_failing_pods(self, node: str) -> None:
        """Delete the Pods that serve nobody, and whose PDB or ``do-not-disrupt`` still blocks the drain."""
        for pod in self._pods_on(node):
            if not is_serving(pod) or uid_of(pod) in self._crash_loops:
                self._api.delete("Pod", name_of(pod), namespace_of(pod))

    def _claim_of(self, node: str) -> Object | None:
        claims = self._api.find("NodeClaim")
        return next((e for e in claims if e.get("status", {}).get("nodeName") == node), None)

    def _pods_on(self, node: str) -> list[Object]:
        pods = self._api.find("Pod", fieldSelector=f"spec.nodeName={node}")
        return [pod for pod in pods if is_work(pod)]

    def _after(self, span: timedelta, action: Callable[[], object]) -> None:
        def act() -> None:
            action()

        self._stage.cluster.at(self._stage.now() + span, act)
