"""The demo itself: cluster, hook server and scenario on one virtual clock, until all is over.

Owns the order of things, the end, and the history. The clock is slowed down where there is something
to see; what is slowed down is the onlooker's time, never the cluster's.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from hashlib import sha256
from typing import TYPE_CHECKING, Final

from hooks import names
from simulator.cluster.controller import Pace
from simulator.cluster.embedded import EmbeddedCluster, RestlessError
from simulator.cluster.objects import Obj, annotations_of
from simulator.cluster.store.kinds import NODEPOOLS, SERVED
from simulator.demo import manifests, schedule
from simulator.demo.imageupdate import ImageUpdate
from simulator.demo.imageverdict import image_outcome, judge_image_update
from simulator.demo.installation import SERVICE, installation
from simulator.demo.pace import Pacer
from simulator.demo.progress import Progress
from simulator.demo.report import Report, report
from simulator.demo.rows import State
from simulator.demo.scenario import Scenario
from simulator.hookserver import EvictionServer, HookServer
from simulator.recording import changes_of
from simulator.verdict.case import Case, OperatorMark
from simulator.verdict.checks import ANSWERS, ROOM, SINGLETONS, SUPPOSED, judge
from simulator.verdict.history import Change

if TYPE_CHECKING:
    from simulator.demo.view import Screen

MACHINES: Final = Pace(
    launch=timedelta(seconds=4),
    register=timedelta(seconds=30),
    node_ready=timedelta(seconds=10),
    pod_start=timedelta(seconds=12),
    pod_stop=timedelta(seconds=15),
    instance_stop=timedelta(seconds=20),
)
AFTERMATH: Final = timedelta(minutes=20)
"""How long the cluster is watched after the end, for whatever shouldn't happen any more. Longer than the
policy's cooldownAfter: a new node that is taken for an old one gets its turn only then."""
AT_THE_LATEST: Final = schedule.LAST_DEADLINE + timedelta(minutes=45)
MOST_AT_ONCE: Final = 1000
"""Steps at one moment; a good run has thirty."""
TIMED_OUT: Final = "Client.Timeout exceeded"
"""What Metacontroller says of a hook that doesn't answer."""
MOST_UNANSWERED: Final = 6
"""Calls that may time out: each takes ten seconds of the onlooker's time, and hooks that hang would take
hours. More than :mod:`simulator.verdict.calls` forgives."""
UNTOLD: Final = frozenset({"Secret", "DecoratorController", "CompositeController"})
"""Kinds that stay out of the history: a token has no place in a file, nor has this run's port."""
PROMISED: Final = (*ANSWERS, *SUPPOSED, *ROOM, *SINGLETONS)
"""What the verdict is to look at besides what always holds."""
SETTINGS: Final = {"NODEROTATION_ROLLOUT_TIMEOUT": "5m"}
"""Of both servers: an eviction waits for less than the pool's terminationGracePeriod."""
_KINDS: Final = {resource.kind: resource for resource in SERVED}


@dataclass(frozen=True, slots=True)
class Outcome:
    """What is left of a demo: its report, and the history that the verdict was given on."""

    report: Report
    history: list[Change] = field(repr=False)
    marks: tuple[OperatorMark, ...] = ()


class Demo:
    """One run; the same seed gives the same history."""

    def __init__(self, seed: int, screen: Screen, pace: float) -> None:
        """Make the cluster; ``pace`` is how many times slower than usual it goes, 0 at once."""
        self._cluster = EmbeddedCluster(
            schedule.BEGIN, seed=seed, pace=MACHINES, most_at_once=MOST_AT_ONCE
        )
        self._seed = seed
        self._screen = screen
        self._progress = Progress(manifests.POOL, schedule.WINDOWS, schedule.BEGIN)
        self._history: list[Change] = []
        self._revision = 0
        self._pacer = Pacer(self._progress, screen, pace)
        self._scenario = Scenario(self._cluster.store, self._cluster.at, self._say)
        self._over_since: datetime | None = None
        self._unanswered = 0

    def run(self) -> Outcome:
        """Run it to its end."""
        cluster = self._cluster
        cluster.store.listeners.append(self._scenario.on_event)
        with self._hooks() as server:
            cluster.at(schedule.BEGIN, self._build)
            for number, grown in enumerate(schedule.GROWTH[1:], start=2):
                cluster.at(schedule.BEGIN + grown, partial(self._grow, number))
            install = partial(self._install, server)
            cluster.at(schedule.INSTALLED, install)
            self._scenario.begin()
            with self._screen:
                self._go_on(self._is_over)
                verdict = judge(self.history, manifests.POOL, self.marks, also=PROMISED)
                image = None
                # The second part needs a NodePool whose nodes have all been rotated.
                if verdict.is_pass:
                    case = self._update_image()
                    image = image_outcome(case)
                    verdict = replace(verdict, violations=tuple(judge_image_update(case)))
        end = report(verdict, schedule.BEGIN, schedule.WINDOWS, self.history)
        return Outcome(replace(end, image=image), self.history, self.marks)

    def _update_image(self) -> Case:
        """Run the second part of the demo, and return the history of both parts."""
        update = ImageUpdate(self._cluster.store, self._cluster.at, self._say)
        update.begin()
        self._progress.windows += (schedule.IMAGE_WINDOW,)
        self._go_on(lambda: self._unanswered > MOST_UNANSWERED or update.is_over())
        return Case(self.history, manifests.POOL, self.marks)

    @property
    def history(self) -> list[Change]:
        """Every change until now."""
        return list(self._history)

    @property
    def marks(self) -> tuple[OperatorMark, ...]:
        """What operators have marked until now."""
        return tuple(self._scenario.marks)

    # --- Going on ---

    def _go_on(self, until: Callable[[], bool]) -> None:
        # Who never rests has written so much that the verdict names it.
        with suppress(RestlessError):
            while not until():
                if self._cluster.step():
                    continue
                self._look()
                before = self._cluster.clock.now()
                self._cluster.jump(AT_THE_LATEST)
                self._pacer.pass_from(before, self._cluster.clock.now())
        self._look()

    def _look(self) -> None:
        for change in changes_of(self._cluster.store, schedule.BEGIN, self._revision):
            self._revision = change.revision
            self._progress.see(change)
            if change.kind not in UNTOLD:
                self._history.append(change)
            if change.kind == "Event" and TIMED_OUT in change.object.get("message", ""):
                self._unanswered += 1
        self._progress.move_to(self._cluster.clock.now())
        self._screen.show(self._progress)

    def _say(self, text: str) -> None:
        self._look()
        self._progress.note(text, aside=True)

    def _is_over(self) -> bool:
        if self._unanswered > MOST_UNANSWERED:
            return True
        now = self._cluster.clock.now()
        rows = self._progress.rows.values()
        done = bool(rows) and all(row.state in {State.REPLACED, State.LOST} for row in rows)
        pool = self._cluster.store.find(NODEPOOLS, "", manifests.POOL)
        if not done or names.ACTIVE_ROTATION in annotations_of(pool or {}):
            self._over_since = None
            return now >= AT_THE_LATEST
        self._over_since = self._over_since or now
        return now >= self._over_since + AFTERMATH

    # --- Building ---

    @contextmanager
    def _hooks(self) -> Iterator[HookServer]:
        # Of the seed, so that the same seed gives the same objects. It opens nothing but this demo.
        token = sha256(f"noderotation demo {self._seed}".encode()).hexdigest()
        cluster, now = self._cluster, self._cluster.clock.now
        with cluster.api_server() as api_server, cluster.api_server() as other_api_server:
            server = HookServer(api_server, now, token=token, settings=SETTINGS)
            try:
                with server, EvictionServer(other_api_server, now, settings=SETTINGS) as webhook:
                    cluster.services[SERVICE] = webhook.url
                    yield server
            finally:
                cluster.close()

    def _build(self) -> None:
        self._create(
            manifests.namespace(manifests.NAMESPACE),
            manifests.node_class(),
            manifests.node_pool(),
            manifests.agent(),
            *map(manifests.budget, manifests.WORKLOADS),
            *(manifests.workload_object(workload, 1) for workload in manifests.WORKLOADS),
        )

    def _grow(self, replicas: int) -> None:
        def change(obj: Obj) -> None:
            obj["spec"]["replicas"] = replicas

        for workload in manifests.WORKLOADS:
            kind = _KINDS[workload.kind]
            self._cluster.store.modify(kind, manifests.NAMESPACE, workload.name, change)
        if replicas == len(schedule.GROWTH):
            self._create(*manifests.singleton())

    def _install(self, server: HookServer) -> None:
        self._create(manifests.policy(), *installation(server.url, server.token))
        hours = ", ".join(f"{start}-{end}" for start, end in schedule.HOURS)
        first = schedule.BEGIN + schedule.LIFETIME
        self._say("Cluster, Karpenter and clock are simulated; the hooks are real.")
        self._say(f"{manifests.SIZE} nodes will expire from {first:%a %H:%M} on, if nobody acts.")
        self._say(f"noderotation is installed; windows {hours}.")

    def _create(self, *objects: Obj) -> None:
        for one in objects:
            self._cluster.store.create(_KINDS[one["kind"]], one)
