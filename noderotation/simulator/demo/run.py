"""Runs the demo: the cluster, the hook server and the scenario share one simulated clock.

A night of rotations is followed by a bad image. The scenario ``faults`` injects faults into that night.
Pacing only adds real time for the viewer, and never changes what happens in the cluster.
"""

import secrets
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from hooks import names
from hooks.wiring import build_eviction_app, build_hook_app
from noderotation.simulator.cluster.embedded import RestlessError
from noderotation.simulator.cluster.objects import annotations_of
from noderotation.simulator.cluster.store.kinds import NODEPOOLS
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.baseline import run_karpenter_alone
from noderotation.simulator.demo.comparison import Comparison, measure
from noderotation.simulator.demo.imageupdate import ImageUpdate
from noderotation.simulator.demo.installation import SERVICE, installation
from noderotation.simulator.demo.moveverdict import judge_way_back, move_outcome
from noderotation.simulator.demo.pace import Pacer
from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.demo.report import Report, report
from noderotation.simulator.demo.rows import State
from noderotation.simulator.demo.scenario import Scenario
from noderotation.simulator.demo.shop import create, shop_cluster
from noderotation.simulator.demo.view import Screen
from noderotation.simulator.in_process import (
    DirectTransport,
    connect_to,
    hook_settings,
    response_of,
    webhook_settings,
)
from noderotation.simulator.recording import changes_of
from noderotation.simulator.verdict.case import Case, OperatorMark
from noderotation.simulator.verdict.checks import ANSWERS, ROOM, SINGLETONS, SUPPOSED, judge
from noderotation.simulator.verdict.history import Change

AFTERMATH: Final = timedelta(minutes=20)
"""How long the cluster keeps running after the last rotation. This is longer than the policy's
cooldownAfter, so that a new node that is mistaken for an old one would be rotated."""
AT_THE_LATEST: Final = schedule.ALL_EXPIRED
HOST: Final = "https://noderotation.invalid"
"""The address of both servers. They are called as functions, so nothing is sent there."""
UNTOLD: Final = frozenset({"Secret", "DecoratorController", "CompositeController"})
"""The kinds that are left out of the history, because they contain or name the token."""
PROMISED: Final = (*ANSWERS, *SUPPOSED, *ROOM, *SINGLETONS)
"""The checks that the verdict runs in addition to its standard checks."""
SETTINGS: Final = {
    "NODEROTATION_ROLLOUT_TIMEOUT": "5m",
    "NODEROTATION_PROTECT_LAST_REPLICA": "true",
}
"""The settings of both servers. An eviction waits for less than the NodePool's terminationGracePeriod."""
WATCH_NIGHT: Final = (
    f"Watch noderotation replace {manifests.SIZE} nodes at night. Each old node stays until "
    "its replacement (the successor) is Ready and its Pods run elsewhere."
)
WATCH_FAULTS: Final = (
    f"Watch noderotation replace {manifests.SIZE} nodes before they expire: only in maintenance "
    "windows, and each only after its replacement (the successor node) is Ready."
)
WATCH_WAY_BACK: Final = (
    "Now watch the way back: Pods cannot start on a new machine image, so they should return to "
    "their old nodes, and no service should go down."
)
WATCH_BASELINE: Final = "The demo now runs the same NodePool with Karpenter alone, for comparison."


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of a demo: the report, and the history that the verdict is based on."""

    report: Report
    history: list[Change] = field(repr=False)
    marks: tuple[OperatorMark, ...] = ()


class Demo:
    """One run of a scenario. The same seed gives the same history."""

    def __init__(self, seed: int, screen: Screen, pace: float, *, has_faults: bool) -> None:
        """Create the cluster. ``pace`` multiplies the waits for the viewer, and 0 turns them off."""
        self._cluster = shop_cluster(seed, manifests.node_pool())
        self._windows = schedule.WINDOWS if has_faults else schedule.ONE_WINDOW
        self._policy = manifests.surge_policy() if has_faults else manifests.policy()
        self._has_faults = has_faults
        self._faults = Scenario(self._cluster.store, self._cluster.at, self._say)
        self._seed = seed
        self._token = secrets.token_urlsafe()
        self._screen = screen
        self._progress = Progress(manifests.POOL, self._windows, schedule.BEGIN)
        self._history: list[Change] = []
        self._revision = 0
        self._pacer = Pacer(self._progress, screen, pace)
        self._pacer.slows_first_rotation = not has_faults
        self._over_since: datetime | None = None

    def run(self) -> Outcome:
        """Run all parts of the scenario, and then the same NodePool with Karpenter alone."""
        with TemporaryDirectory(prefix="noderotation-") as folder, self._screen:
            self._serve(Path(folder))
            self._cluster.at(schedule.INSTALLED, self._install)
            end = self._play()
            if end.verdict.is_pass:
                self._watch(WATCH_BASELINE)
                windows = self._windows
                alone = run_karpenter_alone(self._seed)
                comparison = Comparison(measure(self._history, windows), measure(alone, windows))
                end = replace(end, comparison=comparison)
        return Outcome(end, self.history, self.marks)

    def _play(self) -> Report:
        """Run the night, and then the bad image if the night has passed."""
        if self._has_faults:
            self._cluster.store.listeners.append(self._faults.on_event)
            self._faults.begin()
        self._watch(WATCH_FAULTS if self._has_faults else WATCH_NIGHT)
        self._go_on(self._is_over)
        verdict = judge(self.history, manifests.POOL, self.marks, also=PROMISED)
        move = None
        if verdict.is_pass:
            update = ImageUpdate(self._cluster.store, self._cluster.at, self._say)
            self._watch(WATCH_WAY_BACK)
            self._progress.windows += (schedule.IMAGE_WINDOW,)
            self._go_on(update.is_over)
            case = Case(self.history, manifests.POOL, self.marks)
            move = move_outcome(case)
            verdict = replace(verdict, violations=tuple(judge_way_back(case)))
        end = report(verdict, schedule.BEGIN, self._windows, self.history)
        return replace(end, move=move, has_faults=self._has_faults)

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
        return tuple(self._faults.marks)

    # --- Going on ---

    def _go_on(self, until: Callable[[], bool]) -> None:
        # A controller that never stops writing leaves so many changes that the verdict reports it.
        with suppress(RestlessError):
            while not until():
                if self._cluster.step():
                    continue
                self._look()
                # _say cannot pause, because it may run inside a hook's API call, whose time is limited.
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
        self._progress.move_to(self._cluster.clock.now())
        self._screen.show(self._progress)

    def _say(self, text: str) -> None:
        self._look()
        self._progress.announce(text)
        self._screen.show(self._progress)

    def _is_over(self) -> bool:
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

    def _serve(self, folder: Path) -> None:
        cluster, now = self._cluster, self._cluster.clock.now
        api = connect_to(partial(response_of, cluster.api_server()))
        hooks = build_hook_app(hook_settings(folder, self._token, SETTINGS), api, now)
        webhook = build_eviction_app(webhook_settings(folder, SETTINGS), api, now)
        cluster.metacontroller.dial = partial(DirectTransport, hooks)
        cluster.webhooks.dial = partial(DirectTransport, webhook)
        cluster.services[SERVICE] = HOST

    def _install(self) -> None:
        create(self._cluster, self._policy, *installation(HOST, self._token))
        self._say(
            "The cluster, Karpenter and the clock are simulated. noderotation runs its real code."
        )
        first = schedule.BEGIN + schedule.LIFETIME
        self._say(f"The first of the {manifests.SIZE} nodes will expire on {first:%a %H:%M}.")
        hours = " and ".join(each.hours for each in self._windows)
        self._say(f"An administrator installs noderotation, with the maintenance windows {hours}.")
