"""An image that reaches the nodes over a weekend, fails under Monday's load, and is then taken back.

Nobody runs a command. There is a window every night from 01:00 to 05:00.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any

import pytest

from hooks.names import FREEZE
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed
from noderotation.simulator.cluster.objects import Obj, name_of, namespace_of
from tests.support.scenarios.policies import stamp
from tests.support.twin import catalogue, incidents, ordinary
from tests.support.twin.apps import LARGE, REGISTRY, SMALL, App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster, Setup
from tests.support.twin.measures import outages
from tests.support.twin.moving_situations import evicted_apps
from tests.support.twin.playing import play
from tests.support.twin.situations import app, minimal
from tests.support.twin.timeline import OWN_ALARM, Timeline, is_service, is_serving
from tests.support.twin.weak_images import (
    LOAD,
    MIXED,
    NO_REPAIRS,
    PINNED,
    SINGLES,
    WEAK_IMAGE,
    WEBS,
    dead_pods,
    each_of,
    fail_under_load,
    keep_crashing,
    last_outages,
    set_image,
    starts,
    weekend,
)

pytestmark = pytest.mark.long


def starts_by_day(run: Timeline) -> list[timedelta]:
    return [at for at in starts(run, timedelta(0)) if not HOUR <= at % DAY < 5 * HOUR]


def endless_jobs(it: App) -> None:
    """A Job whose Pods fill the nodes that exist, and outlast the run."""
    it.create("batch/v1", "Job", {"parallelism": 6, "completions": 6, "template": it.task(9 * DAY)})


def delete_dead_pods(it: App) -> None:
    for pod in filter(is_service, it.api.find("Pod")):
        if not is_serving(pod):
            it.api.delete("Pod", name_of(pod), namespace_of(pod))


def spoil_image(it: App, image: str) -> None:
    """No Pod becomes Ready on the nodes that get this image."""

    def spoil(node: Obj) -> None:
        if node["spec"]["providerID"] in incidents.machines_with_image(it, image):
            it.annotate(node, READY_AFTER, "never")

    it.watch("Node", "ADDED", spoil)


def fail_registry(it: App) -> None:
    it.after(2 * MINUTE, it.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))


TWO_SMALL = {MIXED[3].name, MIXED[8].name}
THREE = SINGLES[:3]
VICTIM = Arrival("victim", partial(catalogue.single, cpu=SMALL), 14 * HOUR + 9 * MINUTE)
DATABASE = Arrival("db", partial(catalogue.single, cpu=SMALL, kind="StatefulSet"))
WORSE_IMAGE = (app(spoil_image, image="worse"), app(set_image, PINNED + HOUR))


def beside(*neighbours: Arrival, **values: Any) -> Cluster:
    """Return a cluster in which the image breaks only one small app."""
    return weekend(*neighbours, VICTIM, fails={VICTIM.name}, **values)


@pytest.mark.slow_except(
    "under PDBs",
    "two apps",
    "crashes in the soak",
    "a second bad image",
    "beside Jobs",
    "the neighbour goes back",
    "the Pod lands on another bad node",
)
@pytest.mark.parametrize(
    "cluster",
    [
        pytest.param(weekend(*WEBS), id="all apps"),
        pytest.param(weekend(*each_of(3, catalogue.web)), id="under PDBs"),
        pytest.param(weekend(*SINGLES), id="eight single replicas"),
        pytest.param(weekend(*SINGLES, crashes=True), id="crash loops"),
        pytest.param(weekend(*WEBS, strategy="Surge"), id="Surge"),
        pytest.param(weekend(*WEBS[:1], app(endless_jobs, LOAD - HOUR)), id="beside Jobs"),
        pytest.param(weekend(*MIXED, fails=TWO_SMALL), id="two apps"),
        pytest.param(weekend(*MIXED, fails=TWO_SMALL, crashes=True), id="two apps crash"),
        pytest.param(weekend(*MIXED, fails={MIXED[3].name}), id="one app"),
        pytest.param(weekend(*SINGLES[:3], load=DAY + 9 * HOUR), id="only the soak's node"),
        pytest.param(
            weekend(*SINGLES[:3], load=DAY + 9 * HOUR, crashes=True), id="crashes in the soak"
        ),
        pytest.param(weekend(*THREE, pin=20 * HOUR, lasts=23 * HOUR), id="a late pin"),
        pytest.param(
            weekend(*THREE, app(delete_dead_pods, LOAD + 10 * MINUTE)),
            id="Pods deleted before the pin",
        ),
        pytest.param(
            weekend(*THREE, app(delete_dead_pods, PINNED + MINUTE)), id="Pods deleted after the pin"
        ),
        pytest.param(
            beside(*THREE, app(fail_under_load, PINNED + 5 * MINUTE)),
            id="more apps fail after the pin",
        ),
        pytest.param(weekend(*THREE, *WORSE_IMAGE, image="worse"), id="a second bad image"),
        pytest.param(
            beside(*SINGLES[:1], *WORSE_IMAGE, image="worse"),
            id="a second bad image and a neighbour",
        ),
        pytest.param(beside(*THREE), id="other bad nodes have room"),
        pytest.param(beside(*THREE, strategy="Recreate"), id="the Pod lands on another bad node"),
        pytest.param(beside(DATABASE, app(fail_registry, PINNED)), id="the neighbour goes back"),
        pytest.param(beside(app(ordinary.locking, LOAD - 2 * HOUR)), id="the neighbour has a lock"),
    ],
)
def test_the_pin_ends_the_outage_within_an_hour_of_stock_karpenter(cluster: Cluster) -> None:
    ours = play(cluster)
    down = last_outages(ours)
    stock = last_outages(play(cluster, Setup.ALONE))
    assert down
    assert max(down.values()) <= max(stock.values()) + HOUR, (down, stock)
    assert dead_pods(ours) == []
    assert ours.commands == []
    pages = [page for page in ours.pages if page.alert != OWN_ALARM]
    assert all(page.resolved is not None for page in pages)


@pytest.mark.slow
def test_dead_pods_do_not_wait_for_the_soak_of_their_working_neighbours() -> None:
    small = MIXED[3:]
    run = play(weekend(*small, fails=TWO_SMALL, safety={"canarySoak": "30m"}))
    down = last_outages(run)
    assert down.keys() == TWO_SMALL
    assert max(down.values()) < PINNED - LOAD + 5 * MINUTE


def everywhere(it: App) -> None:
    """A replica for each of three nodes, under a PDB that evicts none once all are dead."""
    it.deploy(3, it.template(SMALL, affinity=incidents.preferably_apart(it)))
    it.budget(maxUnavailable=1)


def test_a_pdb_that_keeps_dead_pods_on_one_node_delays_no_other_repair() -> None:
    run = play(weekend(*SINGLES[:3], app(everywhere, 15 * HOUR)))
    down = last_outages(run)
    assert max(down[each.name] for each in SINGLES[:3]) < PINNED - LOAD + 15 * MINUTE
    assert dead_pods(run) == []


def test_without_the_field_a_dead_pod_pages_and_is_healed_in_the_next_window() -> None:
    advice: list[str] = []

    def ask(it: App) -> None:
        advice.append(it.command("status", it.pool).output)

    victim = MIXED[8].name
    asked = app(ask, PINNED + HOUR)
    run = play(weekend(*MIXED, asked, fails={victim}, lasts=17 * HOUR, drift=NO_REPAIRS))
    assert starts_by_day(run) == []
    assert f"kubectl delete pod -n {victim} " in " ".join(advice[0].split())
    assert f"{victim}/" in run.pages[-1].text
    (outage,) = (period for name, period in outages(run) if name == victim)
    assert outage.end - MONDAY < 4 * DAY + HOUR + 10 * MINUTE


def pause(it: App) -> None:
    it.api.patch("NodePool", it.pool, annotated(FREEZE, stamp(it.now() + 2 * HOUR)))


def test_a_repair_waits_for_a_pause() -> None:
    run = play(weekend(*WEBS, app(pause, LOAD)))
    first = run.evictions_without_a_move[0].at - MONDAY
    assert LOAD + 2 * HOUR <= first < LOAD + 2 * HOUR + 11 * MINUTE
    assert starts_by_day(run) == []
    assert dead_pods(run) == []


def recover(it: App) -> None:
    for pod in filter(is_service, it.api.find("Pod")):
        it.annotate(pod, READY_AFTER, "1s")


@pytest.mark.slow
def test_pods_that_recover_during_the_pause_are_left_alone() -> None:
    run = play(weekend(*WEBS, app(pause, LOAD), app(recover, LOAD + HOUR)))
    assert dead_pods(run) == []
    assert starts_by_day(run) == []
    assert evicted_apps(run) == []


def test_a_second_bad_image_stops_no_pod_and_is_tried_only_early_in_the_incident() -> None:
    cluster = weekend(*SINGLES[:3])
    arrivals = (*cluster.arrivals[:-1], app(incidents.bad_image, PINNED, repair=100 * DAY))
    run = play(replace(cluster, arrivals=arrivals, duration=LOAD + 7 * HOUR, outage_repair=None))
    tried = [life[0].at for life in run.lives("Event") if life[0].obj["reason"] == "DeadPodEvicted"]
    assert max(tried) < MONDAY + LOAD + 4 * HOUR
    assert (evicted_apps(run), starts_by_day(run)) == ([], [])


# --- Failures that no image has caused. ---

NEXT_IMAGE = 3 * DAY + 15 * HOUR


def hang(it: App, after: timedelta) -> None:
    """One replica that loses its database, so that it is Ready on no node."""

    def fail() -> None:
        it.watch("Pod", "ADDED", it.hang)
        for pod in it.pods():
            it.hang(pod)

    it.deploy()
    it.after(MONDAY + after - it.now(), fail)


def crash_loop(it: App, kind: str) -> None:
    it.deploy(1, it.template(LARGE), kind)
    keep_crashing(it, lambda pod: namespace_of(pod) == it.name, 20 * MINUTE)


def never_ready(it: App, kind: str) -> None:
    it.deploy(1, it.template(LARGE, {READY_AFTER: "never"}), kind)


def long_daily_crash(it: App) -> None:
    """One replica that crashes every day half an hour before the image arrives, and then needs an hour."""

    def crash() -> None:
        for pod in filter(is_serving, it.pods()):
            it.annotate(pod, READY_AFTER, "1h")
            it.change_status(pod, oom_killed)

    it.deploy()
    it.daily(14 * HOUR + 30 * MINUTE, crash)


def bad_release(it: App) -> None:
    def release() -> None:
        it.change("Deployment", template=annotated(READY_AFTER, "never"))

    it.deploy()
    it.change("Deployment", strategy={"type": "Recreate", "rollingUpdate": None})
    it.after(MONDAY + NEXT_IMAGE - HOUR - it.now(), release)


@pytest.mark.slow_except("a bad release", "down since yesterday", "never Ready")
@pytest.mark.parametrize(
    ("tenant", "copies"),
    [
        pytest.param(partial(never_ready, kind="Deployment"), 2, id="never Ready"),
        pytest.param(partial(never_ready, kind="StatefulSet"), 2, id="a StatefulSet, never Ready"),
        pytest.param(partial(crash_loop, kind="Deployment"), 2, id="always crashing"),
        pytest.param(partial(ordinary.daily_crash, hour=15), 2, id="a daily crash"),
        pytest.param(long_daily_crash, 2, id="a long daily crash"),
        pytest.param(bad_release, 2, id="a bad release"),
        pytest.param(partial(hang, after=2 * DAY + 12 * HOUR), 2, id="down since yesterday"),
        pytest.param(partial(hang, after=NEXT_IMAGE + MINUTE), 2, id="down after the image"),
    ],
)
def test_a_tenants_failure_opens_no_window(tenant: Callable[[App], None], copies: int) -> None:
    tenants = (Arrival(f"tenant-{n}", tenant) for n in range(copies))
    images = (WEAK_IMAGE, app(set_image, NEXT_IMAGE, image="next"))
    run = play(minimal(*WEBS[:1], *tenants, *images, until=NEXT_IMAGE + 3 * HOUR))
    assert starts(run, timedelta(0))
    assert starts_by_day(run) == []
