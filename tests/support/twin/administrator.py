"""The person on call, who notices and repairs the cause of a fault by the same rules in every run.

The administrator learns of a fault only from an alert that names a workload which the fault has hit. The
team's own alarm rings for a crash loop, and for an outage that has lasted 15 minutes. The other pages are
noderotation's critical alerts. Its warnings about workloads are read at 09:00 on working days. In a moving
cluster, so is the team's own warning about a workload that lacks Pods.

Faulty nodes can outlast the repair. The administrator then deletes them by hand, and runs no command of
noderotation. With ``Cluster.follows_status``, the administrator instead does only what ``status`` advises.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial

from noderotation.simulator.cluster.controllers.podstatus import is_crash_looping, restarts_of
from noderotation.simulator.cluster.objects import (
    annotations_of,
    is_terminating,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.store.store import StoreEvent
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.stage import Object
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Cluster
from tests.support.twin.pager import Pager
from tests.support.twin.status_reader import StatusReader
from tests.support.twin.timeline import (
    BY_HAND,
    NEEDS,
    OWN_ALARM,
    Availability,
    Command,
    Page,
    is_serving,
    is_work,
    time_of,
)

PATIENCE = 15 * MINUTE
"""How long an outage lasts before it raises an alarm, and how long a repair gets to end the outage."""
_RESTARTS_OF_A_CRASH_LOOP = 5
_BETWEEN_DELETIONS = 5 * MINUTE


@dataclass(frozen=True, eq=False)
class Fault:
    """A fault that ends ``takes`` after it is noticed, or sooner if it causes an outage."""

    hits: Callable[[Object], bool]
    """Returns whether a Pod fails because of this fault."""
    takes: timedelta
    repair: Callable[[], object]
    image: str = ""
    """The image that causes the fault, if an alert that names it is enough."""
    victims: set[str] = field(default_factory=set)
    """The workloads that the fault has hit so far."""


def _next_working_morning(now: datetime) -> datetime:
    morning = now.replace(hour=9, minute=0, second=0, microsecond=0)
    while morning < now or morning.weekday() >= 5:
        morning += DAY
    return morning


class Administrator:
    def __init__(self, stage: EmbeddedStage, cluster: Cluster) -> None:
        self._stage, self._api, self._cluster = stage, stage.api, cluster
        self.pager = Pager(self._receive_alerts)
        self.own_pages: list[Page] = []
        self.commands: list[Command] = []
        self._repairs: dict[Fault, datetime | None] = {}
        """The faults that have not ended, with the time of their repair once they are noticed."""
        self._availability = Availability()
        self._is_ringing = False
        self._crash_loops: dict[str, str] = {}
        """The workload of each Pod that is in a crash loop, by the Pod's UID."""
        self._faulty_nodes: list[str] = []
        """The nodes that are known to be faulty, and that may be deleted if a workload cannot wait."""
        self._overdue_nodes: set[str] = set()
        self._next_deletion = stage.now()
        self._last_repair = stage.now()
        self._reader: StatusReader | None = None
        if cluster.follows_status:
            self._reader = StatusReader(stage, self.commands, self._is_alarmed)
        stage.cluster.store.listeners.append(self._observe)
        if cluster.spot_pools:
            stage.cluster.at(_next_working_morning(MONDAY), self._look_for_short_workloads)

    @property
    def has_work(self) -> bool:
        """Whether a fault has hit a workload and awaits its repair, or was repaired in the last hours."""
        is_recent = self._stage.now() - self._last_repair < 2 * HOUR
        return is_recent or any(fault.victims for fault in self._repairs)

    def expect(self, fault: Fault) -> None:
        """Repair the fault once an alarm has led to it."""
        self._repairs[fault] = None

    def end(self, fault: Fault) -> None:
        """Repair the fault now, unless it has ended already."""
        if fault in self._repairs:
            del self._repairs[fault]
            fault.repair()
            self._last_repair = self._stage.now()
            self._read_status(after=PATIENCE)

    def replace_faulty_nodes(self, nodes: Collection[str]) -> None:
        """Follow the runbook after the cause of these faulty nodes has been corrected.

        The runbook leaves the nodes to the next window. It says to delete them by hand, one at a time, only
        if their workloads cannot wait, or if nothing replaces them.
        """
        if self._cluster.follows_status:
            return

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
        if event.resource.kind == "Pod" and is_work(event.obj):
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
        elif self._cluster.spot_pools and needs == "0":
            # The alarm of an app that is always sick has long been silenced.
            pass
        elif is_crash_looping(pod) and restarts_of(pod) >= _RESTARTS_OF_A_CRASH_LOOP:
            self._crash_loops[uid_of(pod)] = app
            self._after(timedelta(0), self._answer_alarms)
        for fault in self._repairs:
            if fault.hits(pod):
                fault.victims.add(app)

    def _workloads_with_alarms(self) -> set[str]:
        now, down = self._stage.now(), self._availability.down_since
        lasting = {app for app, since in down.items() if now - since >= PATIENCE}
        return lasting | set(self._crash_loops.values())

    def _is_alarmed(self) -> bool:
        return bool(self.pager.firing or self._workloads_with_alarms())

    def _read_status(self, after: timedelta = timedelta(0)) -> None:
        if self._reader is not None:
            self._reader.begin(after)

    def _answer_alarms(self) -> None:
        self._look_for_causes()
        self._delete_next_node()

    def _receive_alerts(self) -> None:
        now = self._stage.now()
        for page in (page for page in self.pager.firing if page.at == now):
            page.broken = frozenset(app for fault in self._repairs for app in fault.victims)
            self._read_status()
        self._look_for_causes()
        if self.pager.warned:
            self._after(_next_working_morning(now) - now, self._read_warnings)

    def _read_warnings(self) -> None:
        if self.pager.warned:
            self._read_status()
        for fault in self._repairs:
            if fault.victims & self.pager.warned:
                self._plan_repair(fault, fault.takes)

    def _look_for_short_workloads(self) -> None:
        """Read the team's own warning about Pods that have been missing for a while."""
        now = self._stage.now()
        pods = (pod for pod in self._api.find("Pod") if is_work(pod) and not is_serving(pod))
        missing = [pod for pod in pods if now - time_of(pod) >= PATIENCE]
        for fault in self._repairs:
            if any(map(fault.hits, missing)):
                self._plan_repair(fault, fault.takes)
        self._after(_next_working_morning(now + MINUTE) - now, self._look_for_short_workloads)

    def _look_for_causes(self) -> None:
        failing = self._workloads_with_alarms()
        # Workloads that fail together cause one page.
        if failing and not self._is_ringing:
            self.own_pages.append(Page(OWN_ALARM, self._stage.now()))
            self._read_status()
        self._is_ringing = bool(failing)
        for fault in self._repairs:
            if fault.victims & failing:
                self._plan_repair(
                    fault, min(fault.takes, self._cluster.outage_repair or fault.takes)
                )
            elif self._pages_about(fault):
                self._plan_repair(fault, fault.takes)

    def _pages_about(self, fault: Fault) -> list[Page]:
        def is_about_it(page: Page) -> bool:
            return page.names_any_of(fault.victims) or f"'{fault.image}'" in page.text

        return list(filter(is_about_it, self.pager.firing))

    def _plan_repair(self, fault: Fault, takes: timedelta) -> None:
        planned = self._repairs[fault]
        done = self._stage.now() + takes
        if planned is None or done < planned:
            self._repairs[fault] = done
            self._after(takes, partial(self.end, fault))

    def _note_command(self, text: str) -> None:
        self.commands.append(Command(self._stage.now(), text))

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
                self._note_command(f"kubectl delete nodeclaim {name_of(claim)}")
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
        pods = (pod for pod in self._pods_on(node) if not is_terminating(pod))
        failing = [pod for pod in pods if not is_serving(pod) or uid_of(pod) in self._crash_loops]
        for pod in failing:
            self._api.delete("Pod", name_of(pod), namespace_of(pod))
        if failing:
            self._note_command(f"kubectl delete pod {' '.join(map(name_of, failing))}")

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
