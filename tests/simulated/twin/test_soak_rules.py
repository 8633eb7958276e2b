"""What ``drift.soak`` counts, what can end it, and which nodes go first.

There is a window every night from 01:00 to 05:00, and the policy has no other setting.
"""

from dataclasses import replace
from datetime import timedelta

import pytest

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import LARGE, SMALL, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Period
from tests.support.twin.playing import play
from tests.support.twin.situations import app, minimal
from tests.support.twin.timeline import OWN_ALARM, Timeline, is_service, time_of
from tests.support.twin.weak_images import SINGLES, WEBS, each_of, fail_under_load, set_image

pytestmark = pytest.mark.long


def rotations_by_night(run: Timeline) -> dict[int, int]:
    nights = [(drain.at - MONDAY).days for drain in run.drains if drain.rotated]
    return {night: nights.count(night) for night in sorted(set(nights))}


def long_job(it: App) -> None:
    """A Job that starts beside a service at 22:00, and runs until the next noon."""
    it.create("batch/v1", "Job", {"template": it.task(14 * HOUR)})


def test_an_image_that_arrives_during_a_long_exclusion_goes_to_one_node_first() -> None:
    cluster = minimal(
        *WEBS,
        app(incidents.new_image, 20 * HOUR),
        app(long_job, 9 * DAY + 22 * HOUR),
        until=11 * DAY + 6 * HOUR,
    )
    run = play(replace(cluster, exclusion=Period(MONDAY + DAY, MONDAY + 10 * DAY)))
    assert rotations_by_night(run) == {10: 1, 11: 5}
    assert [stop for stop in run.stops if stop.killed] == []


@pytest.mark.slow
def test_an_image_that_follows_a_bad_one_goes_to_one_node_first() -> None:
    def hold_the_bad_image(it: App) -> None:
        set_image(it, "weak")
        fail_under_load(it)

    cluster = minimal(
        *WEBS,
        app(hold_the_bad_image, 20 * HOUR),
        app(set_image, 8 * DAY + 20 * HOUR, image="next"),
        app(long_job, 8 * DAY + 22 * HOUR),
        until=10 * DAY + 6 * HOUR,
    )
    run = play(cluster)
    assert next(iter(rotations_by_night(run).values())) == 1
    assert [stop for stop in run.stops if stop.killed] == []


def three_replicas(it: App) -> None:
    """At noon after the first night, the Pod that has moved fails for its own reasons."""

    def fail() -> None:
        it.hang(max(it.pods(), key=time_of))

    it.deploy(3)
    it.after(22 * HOUR, fail)


def test_one_replica_that_fails_during_the_soak_is_only_a_warning() -> None:
    arrivals = (app(three_replicas), *each_of(3, catalogue.single))
    run = play(minimal(*arrivals, app(incidents.new_image, 20 * HOUR), until=3 * DAY + 6 * HOUR))
    assert [page for page in run.pages if page.alert != OWN_ALARM] == []
    assert any("three-replicas/" in each for each in run.messages("MovedPodsFailing"))
    nights = rotations_by_night(run)
    assert (nights[1], nights[2]) == (1, 1)
    # The other two replicas wait, because their workload is degraded.
    assert sum(nights.values()) == 4


def test_a_node_whose_pods_are_down_has_not_soaked() -> None:
    def scale_up(it: App) -> None:
        """The Pod of a new app gets the first node of the image, and fails four hours later."""
        set_image(it, "weak")
        it.after(MINUTE, it.deploy)
        it.after(4 * HOUR, lambda: fail_under_load(it, {it.name}))

    run = play(minimal(*WEBS, app(scale_up, DAY + 5 * HOUR), until=2 * DAY + 6 * HOUR))
    assert rotations_by_night(run) == {2: 1}


def daily_images(it: App) -> None:
    it.daily(12 * HOUR, lambda: set_image(it, f"image-{it.now():%d}"))


def longest_drift(run: Timeline) -> timedelta:
    drifts = (
        (life, life.first(lambda c: is_true(c, "Drifted"))) for life in run.lives("NodeClaim")
    )
    return max(run.end_of(life) - drifted.at for life, drifted in drifts if drifted)


@pytest.mark.slow
@pytest.mark.parametrize(
    "workloads",
    [
        pytest.param([*SINGLES[:5], *each_of(6, catalogue.single, cpu=SMALL)], id="five nodes"),
        pytest.param([*SINGLES, *each_of(1, catalogue.web, cpu=LARGE)], id="ten nodes"),
    ],
)
def test_with_an_image_every_day_no_node_waits_a_week(workloads: list[Arrival]) -> None:
    run = play(minimal(*workloads, app(daily_images), until=9 * DAY + 6 * HOUR))
    assert longest_drift(run) < 7 * DAY
    pods = [life[0].obj for life in run.lives("Pod") if is_service(life[0].obj)]
    for name in {each.name for each in workloads if each.name.startswith("single")}:
        # Its first Pod, and one for each of at most three rotations.
        assert len([name_of(pod) for pod in pods if namespace_of(pod) == name]) <= 4
