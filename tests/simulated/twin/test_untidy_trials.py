"""Untidy workloads neither hide a bad image nor delay healing, and get no good image blamed."""

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import override

import pytest

from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, STOP_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed, unready
from noderotation.simulator.cluster.objects import labels_of
from tests.support.twin import catalogue, moving, moving_incidents, ordinary
from tests.support.twin.apps import SMALL, App, annotated, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.moving_incidents import Symptom
from tests.support.twin.moving_situations import (
    BAD,
    bad_image,
    image,
    late_fault,
    named,
    our_pages,
    time_down,
    unready_pods,
)
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.situations import minimal
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, node_of

pytestmark = pytest.mark.long

PEAK = 18 * HOUR


class Prompt(TwinStage):
    """From the peak on, no sync is more than two minutes late."""

    @override
    def next_poll(self) -> datetime:
        return min(super().next_poll(), max(self.now() + 2 * MINUTE, MONDAY + PEAK))


def run_of(*arrivals: Arrival, lasts: timedelta) -> Timeline:
    return play(minimal(*arrivals, until=PEAK + lasts), make_stage=Prompt)


def deployment(
    name: str, replicas: int, cpu: str = "1800m", after: timedelta = 14 * HOUR
) -> Arrival:
    return named(name, lambda app: app.deploy(replicas, app.template(cpu)), after)


def with_app(name: str, after: timedelta, change: Callable[[App], object]) -> Arrival:
    def apply(app: App) -> None:
        change(app.other(name))

    return Arrival("change", apply, after)


def scale(replicas: int, after: timedelta) -> Arrival:
    return with_app("web", after, lambda app: app.change("Deployment", replicas=replicas))


def release_what_never_starts(app: App) -> None:
    app.change("Deployment", template=annotated(READY_AFTER, "never"))


def broken_cron_job(app: App) -> None:
    app.mark_nodes(MISSING_IMAGES, image_of(app.name))
    job = {"spec": {"template": app.task(MINUTE, "10m")}}
    app.create("batch/v1", "CronJob", {"schedule": "* * * * *", "jobTemplate": job})


def slow_to_stop(app: App) -> None:
    app.deploy(3, app.template("1200m", {STOP_AFTER: "2h"}, terminationGracePeriodSeconds=7200))


WEB = deployment("web", 2, "1200m")
BLIP = with_app("web", PEAK - 90 * MINUTE, lambda app: app.change_status(app.pods()[0], unready))
SEASONED = named(
    "web",
    ordinary.seasoned,
    6 * HOUR,
    replicas=2,
    cpu="1800m",
    kind="Deployment",
    pdb=False,
    restarts=2,
    blip=None,
)
BAD_PEAK = (bad_image(PEAK - 30 * MINUTE), scale(10, PEAK))


@pytest.mark.slow_except("a stuck release")
@pytest.mark.parametrize(
    "arrivals",
    [
        pytest.param((WEB, BLIP), id="one failed probe"),
        pytest.param((SEASONED,), id="two restarts in the morning"),
        pytest.param(
            (WEB, with_app("web", 15 * HOUR, release_what_never_starts)), id="a stuck release"
        ),
        pytest.param((WEB, named("cron", broken_cron_job, PEAK + MINUTE)), id="a broken CronJob"),
        pytest.param(
            (named("web", slow_to_stop), scale(2, PEAK - 20 * MINUTE)), id="a terminating Pod"
        ),
    ],
)
def test_a_bad_image_pages_in_time(arrivals: tuple[Arrival, ...]) -> None:
    assert our_pages(run_of(*arrivals, *BAD_PEAK, lasts=35 * MINUTE))


def test_a_bad_image_pages_if_the_only_old_node_is_lost() -> None:
    lose_node = with_app("web", PEAK, lambda app: app.api.delete("Node", node_of(app.pods()[0])))
    apps = (WEB, deployment("api", 1, SMALL))
    assert our_pages(run_of(*apps, bad_image(PEAK - HOUR), lose_node, lasts=35 * MINUTE))


@pytest.mark.slow
def test_the_outage_of_other_tenants_delays_the_page_by_an_hour_at_most() -> None:
    others = [deployment(name, 1, "100m") for name in "ab"]
    outage = named(
        "outage", moving_incidents.lose_dependency, PEAK - 8 * MINUTE, apps=["a", "b"], lasts=DAY
    )
    assert our_pages(run_of(WEB, *others, outage, *BAD_PEAK, lasts=80 * MINUTE))


def crash_once_and_hang(app: App) -> None:
    moving_incidents.spoil_nodes(app, BAD, Symptom.HANGS)
    for pod in app.pods():
        if moving_incidents.is_on_a_bad_node(app, pod):
            app.change_status(pod, oom_killed)


def ordered_and_slow_to_stop(app: App) -> None:
    template = app.template(SMALL, {STOP_AFTER: "5m"}, terminationGracePeriodSeconds=300)
    selector = {"matchLabels": labels_of(template)}
    spec = {"replicas": 2, "serviceName": app.name, "podManagementPolicy": "OrderedReady"}
    app.create("apps/v1", "StatefulSet", spec | {"selector": selector, "template": template})
    app.declare()


OLD = deployment("old", 1, "3800m")
WEAK = image(15 * HOUR, BAD)


@pytest.mark.slow_except("an ordered StatefulSet")
@pytest.mark.parametrize(
    "arrivals",
    [
        pytest.param((WEB, BLIP, *BAD_PEAK), id="one failed probe"),
        pytest.param(
            (
                WEB,
                WEAK,
                scale(8, 15 * HOUR + 30 * MINUTE),
                with_app("web", PEAK, crash_once_and_hang),
            ),
            id="one crash",
        ),
        pytest.param(
            (OLD, WEAK, named("db", ordered_and_slow_to_stop, 16 * HOUR), late_fault(PEAK)),
            id="an ordered StatefulSet",
        ),
    ],
)
def test_the_pin_heals_within_35_minutes(arrivals: tuple[Arrival, ...]) -> None:
    run = run_of(*arrivals, image(PEAK + 30 * MINUTE), lasts=65 * MINUTE)
    assert unready_pods(run, run.cluster.duration) == []


@pytest.mark.slow
def test_a_hotfix_that_fails_does_not_delay_the_healing() -> None:
    incident = (OLD, WEAK, deployment("web", 3, "1200m", 16 * HOUR), late_fault(PEAK))
    fixes = (
        image(PEAK + 12 * MINUTE),
        with_app("web", PEAK + 13 * MINUTE, release_what_never_starts),
    )
    run = run_of(*incident, *fixes, lasts=HOUR)
    assert len(unready_pods(run, run.cluster.duration)) == 1


@pytest.mark.slow
def test_a_replica_that_is_added_during_an_outage_of_the_database_causes_no_page() -> None:
    lose_node = with_app(
        "web", 16 * HOUR, lambda app: app.api.delete("Node", node_of(app.pods()[0]))
    )
    on_a_new_node = (deployment("web", 2, after=850 * MINUTE), image(15 * HOUR, "good"), lose_node)
    outage = named(
        "outage", moving_incidents.lose_dependency, PEAK, apps=["web"], lasts=40 * MINUTE
    )
    run = run_of(OLD, *on_a_new_node, outage, scale(3, PEAK + 5 * MINUTE), lasts=HOUR)
    assert our_pages(run) == []


def test_apps_that_have_died_on_an_old_node_are_no_witnesses_on_the_next_one() -> None:
    sick = [named(name, moving.orphaned, after=PEAK - 14 * HOUR) for name in "ab"]
    lose_node = with_app(
        "a", PEAK + 2 * HOUR, lambda app: app.api.delete("Node", node_of(app.pods()[0]))
    )
    run = run_of(WEB, *sick, image(16 * HOUR, "good"), lose_node, lasts=3 * HOUR)
    assert run.messages("RotationHalted") == []


@pytest.mark.slow
def test_a_kept_pod_closes_no_node_that_another_tenant_needs() -> None:
    def protected(app: App) -> None:
        app.deploy(1, app.template(SMALL, {DO_NOT_DISRUPT: "true"}))
        app.after(HOUR, lambda: app.hang(app.pods()[0]))

    release = with_app(
        "disk", PEAK, lambda app: app.change("StatefulSet", template=app.new_version())
    )
    tenants = (named("disk", catalogue.local_volume), named("sick", protected, 870 * MINUTE))
    run = run_of(*tenants, image(16 * HOUR, "good"), release, lasts=HOUR)
    assert run.messages("DeadPodKept")
    assert time_down(run, "disk") < 5 * MINUTE


@pytest.mark.slow
def test_a_standby_is_not_taken_for_a_dead_pod() -> None:
    vault = named("vault", catalogue.leader, kind="StatefulSet", replicas=3)
    budget = with_app("vault", 846 * MINUTE, lambda app: app.budget(maxUnavailable=1))
    run = run_of(vault, budget, image(16 * HOUR, "good"), lasts=HOUR)
    assert run.messages("DeadPodEvicted") == []
