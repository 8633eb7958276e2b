"""Runs the demo: the cluster, the hook server and the scenario share one simulated clock.

This module orders the parts of the demo and records the history. Pacing only adds real time for the viewer,
and never changes what happens in the cluster.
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
from simulator.cluster.embedded import RestlessError
from simulator.cluster.objects import annotations_of
from simulator.cluster.store.kinds import NODEPOOLS
from simulator.demo import manifests, schedule
from simulator.demo.baseline import run_karpenter_alone
from simulator.demo.comparison import Comparison, measure
from simulator.demo.imageupdate import ImageUpdate
from simulator.demo.imageverdict import image_outcome, judge_image_update
from simulator.demo.installation import SERVICE, installation
from simulator.demo.movescene import MoveScene
from simulator.demo.moveverdict import judge_move, move_outcome
from simulator.demo.nodeimages import NodeImages
from simulator.demo.pace import Pacer
from simulator.demo.progress import Progress
from simulator.demo.report import Report, report
from simulator.demo.rows import State
from simulator.demo.scenario import Scenario
from simulator.demo.shop import create, shop_cluster
from simulator.hookserver import EvictionServer, HookServer
from simulator.recording import changes_of
from simulator.verdict.case import Case, OperatorMark
from simulator.verdict.checks import ANSWERS, ROOM, SINGLETONS, SUPPOSED, judge
from simulator.verdict.history import Change

if TYPE_CHECKING:
    from simulator.demo.view import Screen

AFTERMATH: Final = timedelta(minutes=20)
"""How long the cluster keeps running after the last rotation. This is longer than the policy's
cooldownAfter, so that a new node that is mistaken for an old one would be rotated."""
AT_THE_LATEST: Final = schedule.ALL_EXPIRED
TIMED_OUT: Final = "Client.Timeout exceeded"
"""The text in Metacontroller's Event about a hook that does not answer."""
MOST_UNANSWERED: Final = 6
"""The number of hook calls that may time out before the demo ends. Each takes ten real seconds, so hooks
that hang would take hours. The number is higher than :mod:`simulator.verdict.calls` forgives."""
UNTOLD: Final = frozenset({"Secret", "DecoratorController", "CompositeController"})
"""The kinds that are left out of the history, because they contain the token or this run's port."""
PROMISED: Final = (*ANSWERS, *SUPPOSED, *ROOM, *SINGLETONS)
"""The checks that the verdict runs in addition to its standard checks."""
SETTINGS: Final = {"NODEROTATION_ROLLOUT_TIMEOUT": "5m"}
"""The settings of both servers. An eviction waits for less than the NodePool's terminationGracePeriod."""
WATCH_ROTATIONS: Final = (
    f"Watch noderotation replace {manifests.SIZE} nodes before they expire: only in maintenance "
    "windows, and each only after its replacement (the successor node) is Ready."
)
WATCH_IMAGE: Final = (
    "Now watch a bad node image being rolled out: noderotation should halt after one node, and "
    "resume when the image is rolled back."
)
WATCH_MOVE: Final = (
    "Now watch the same image with the strategy MoveFirst: one Pod should try the new node and come "
    "back, and no service should go down."
)
WATCH_BASELINE: Final = "The demo now runs the same NodePool with Karpenter alone, for comparison."


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of a demo: the report, and the history that the verdict is based on."""

    report: Report
    history: list[Change] = field(repr=False)
    marks: tuple[OperatorMark, ...] = ()


class Demo:
    """One run of the demo. The same seed gives the same history."""

    def __init__(self, seed: int, screen: Screen, pace: float) -> None:
        """Create the cluster. ``pace`` multiplies the waits for the viewer, and 0 turns them off."""
        self._cluster = shop_cluster(seed)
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
        """Run all parts of the demo."""
        cluster = self._cluster
        cluster.store.listeners.append(self._scenario.on_event)
        with self._hooks() as server:
            install = partial(self._install, server)
            cluster.at(schedule.INSTALLED, install)
            self._scenario.begin()
            with self._screen:
                self._watch(WATCH_ROTATIONS)
                self._go_on(self._is_over)
                verdict = judge(self.history, manifests.POOL, self.marks, also=PROMISED)
                images = NodeImages(cluster.store, cluster.at)
                image = move = None
                # The second part needs a NodePool whose nodes have all been rotated.
                if verdict.is_pass:
                    case = self._update_image(images)
                    image = image_outcome(case)
                    verdict = replace(verdict, violations=tuple(judge_image_update(case)))
                if verdict.is_pass:
                    case = self._move_first(images)
                    move = move_outcome(case)
                    verdict = replace(verdict, violations=tuple(judge_move(case)))
                comparison = self._compare() if verdict.is_pass else None
        end = report(verdict, schedule.BEGIN, schedule.WINDOWS, self.history)
        end = replace(end, image=image, move=move, comparison=comparison)
        return Outcome(end, self.history, self.marks)

    def _update_image(self, images: NodeImages) -> Case:
        """Run the second part of the demo, and return the history of both parts."""
        update = ImageUpdate(self._cluster.store, self._cluster.at, self._say, images)
        update.begin()
        self._watch(WATCH_IMAGE)
        self._progress.windows += (schedule.IMAGE_WINDOW,)
        self._go_on(lambda: self._unanswered > MOST_UNANSWERED or update.is_over())
        return Case(self.history, manifests.POOL, self.marks)

    def _move_first(self, images: NodeImages) -> Case:
        """Run the third part of the demo, and return the history of all parts."""
        scene = MoveScene(self._cluster.store, self._cluster.at, self._say, images)
        scene.begin()
        self._watch(WATCH_MOVE)
        self._progress.windows += (schedule.MOVE_WINDOW,)
        self._go_on(lambda: self._unanswered > MOST_UNANSWERED or scene.is_over())
        return Case(self.history, manifests.POOL, self.marks)

    def _compare(self) -> Comparison | None:
        self._watch(WATCH_BASELINE)
        return Comparison(measure(self._history), measure(run_karpenter_alone(self._seed)))

    def _watch(self, headline: str) -> None:
        self._progress.headline = headline
        self._screen.show(self._progress)

    @property
    def history(self) -> list[Change]:
        """Return every change so far."""
        return list(self._history)

    @property
    def marks(self) -> tuple[OperatorMark, ...]:
        """Return the cordons and annotations that administrators have set so far."""
        return tuple(self._scenario.marks)

    # --- Going on ---

    def _go_on(self, until: Callable[[], bool]) -> None:
        # A controller that never stops writing leaves so many changes that the verdict reports it.
        with suppress(RestlessError):
            while not until():
                if self._cluster.step():
                    continue
                self._look()
                # _say cannot pause, because it may run inside a hook's API call, which would time out.
                self._pacer.pause_for_announcements()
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
        self._progress.announce(text)
        self._screen.show(self._progress)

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
        # The token derives from the seed, so that runs are repeatable. It is valid only for this demo.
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

    def _install(self, server: HookServer) -> None:
        create(self._cluster, manifests.policy(), *installation(server.url, server.token))
        hours = " and ".join(f"{start}-{end}" for start, end in schedule.HOURS)
        first = schedule.BEGIN + schedule.LIFETIME
        self._say(
            "The cluster, Karpenter and the clock are simulated. noderotation runs its real code."
        )
        self._say(f"The first of the {manifests.SIZE} nodes will expire on {first:%a %H:%M}.")
        self._say(f"An administrator installs noderotation, with the maintenance windows {hours}.")
