"""Ordinary troubles under the minimal policy, with Karpenter's default consolidation.

The workloads arrive on Monday afternoon, and there is a window every night from 01:00 to 05:00.
"""

from dataclasses import replace
from datetime import timedelta
from functools import partial
from math import isinf

import pytest

from noderotation.simulator.cluster.controllers.kubelets import STOP_AFTER
from tests.support.problems import assert_no_problems
from tests.support.twin import catalogue, incidents, ordinary
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import (
    DAY,
    HOUR,
    MINUTE,
    SECOND_POOL,
    Arrival,
    Cluster,
    Setup,
)
from tests.support.twin.measures import OUTAGE, measure
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, app, minimal, singles
from tests.support.twin.standstill import hours_until_patched
from tests.support.twin.timeline import Timeline, node_of
from tests.support.twin.verdict import breaches

pytestmark = pytest.mark.slow


def cluster_of(*arrivals: Arrival, until: timedelta, lifetime: timedelta = 30 * DAY) -> Cluster:
    return replace(minimal(*arrivals, until=until), lifetime=lifetime)


def unpatched(run: Timeline) -> list[str]:
    return [claim for claim, hours in hours_until_patched(run).items() if isinf(hours)]


NEIGHBOURS = cluster_of(
    app(incidents.half_empty_successor),
    *singles(1, cpu="2700m"),
    until=3 * DAY + 8 * HOUR,
    lifetime=4 * DAY,
)
"""Two nodes that are 77 % and 69 % full. The registry fails while the first is rotated on Thursday."""


@pytest.mark.parametrize("pauses", [True, False], ids=["with the pause", "without"])
def test_a_healthy_neighbour_stays_while_the_moved_pods_cannot_pull_their_images(
    pauses: bool,
) -> None:
    features = NEIGHBOURS.features | {"manageBudgets": pauses}
    run = play(replace(NEIGHBOURS, features=features))
    assert run.moves[0].returned
    assert_no_problems(breaches(run, run))
    assert measure(run)[OUTAGE] == 0


def test_the_neighbour_stays_with_a_bad_image_and_a_scout_that_is_slow_to_stop() -> None:
    def slow_to_stop(it: App) -> None:
        template = it.template("600m", {STOP_AFTER: "45s"}, terminationGracePeriodSeconds=60)
        it.deploy(5, template, "StatefulSet")

    image = app(incidents.bad_image, DAY, repair=NEVER)
    run = play(cluster_of(app(slow_to_stop), *singles(1, cpu="2700m"), image, until=DAY + 9 * HOUR))
    assert "slow-to-stop" in {name for move in run.moves for name in move.failed}
    assert measure(run)[OUTAGE] == 0


def test_stock_karpenter_has_no_outage_in_that_night() -> None:
    arrivals = [*NEIGHBOURS.arrivals, app(incidents.registry_outage, 3 * DAY)]
    assert measure(play(replace(NEIGHBOURS, arrivals=arrivals), Setup.ALONE))[OUTAGE] == 0


def stopped(stop: str | None) -> Cluster:
    return replace(NEIGHBOURS, arrivals=[app(incidents.stopped_move, stop=stop)])


def test_a_database_that_gets_no_image_is_back_within_a_minute() -> None:
    run = play(stopped(None))
    assert run.moves[0].returned
    assert 0 < measure(run)[OUTAGE] < 60


@pytest.mark.parametrize("stop", ["suspend", "pause", "abort"])
def test_stopping_in_mid_move_is_no_worse_than_doing_nothing(stop: str) -> None:
    run = play(stopped(stop))
    assert measure(run)[OUTAGE] // 60 <= measure(play(stopped(None)))[OUTAGE] // 60
    assert run.moves[0].node not in {drain.node for drain in run.drains}


def messy_cluster() -> Cluster:
    """Return 17 full nodes with 51 apps. Nine nodes have one untidy app each."""
    untidy = [
        app(catalogue.deleted_tag, repair=NEVER, cpu=SMALL),
        app(ordinary.locking),
        app(ordinary.full_quota),
        app(catalogue.pinned, cpu=SMALL),
        app(ordinary.daily_crash, hour=2),
        app(catalogue.slow, cpu=SMALL),
        app(catalogue.never_ready, cpu=SMALL),
        app(catalogue.rollouts, minute=3, kind="Deployment"),
    ]
    tidy = [Arrival(f"small-{n}", partial(catalogue.single, cpu=SMALL)) for n in range(8)]
    # This app comes last, so that no other takes the capacity for the Pod of its new version.
    stuck_release = app(catalogue.unfinished_rollout, paused=False)
    neighbours_cpu = {"rollouts": "1400m", stuck_release.name: "1200m"}
    arrivals = []
    for node, first in enumerate((*untidy, *tidy, stuck_release)):
        created = 14 * HOUR + 2 * node * MINUTE
        large = partial(catalogue.single, cpu=neighbours_cpu.get(first.name, "1600m"))
        arrivals.append(first._replace(after=created))
        arrivals += [Arrival(f"large-{node}-{n}", large, created) for n in range(2)]
    return cluster_of(*arrivals, app(incidents.new_image, 3 * DAY), until=17 * DAY)


def test_stock_karpenter_patches_the_messy_cluster_within_hours() -> None:
    run = play(replace(messy_cluster(), duration=4 * DAY), Setup.ALONE)
    hours = hours_until_patched(run).values()
    assert len(hours) == 17
    assert max(hours) < 3


def test_the_messy_cluster_is_patched_by_its_drift_deadline_without_a_page() -> None:
    """Only the node of the app without an image may stay. The image arrives on Thursday at midnight."""
    run = play(messy_cluster())
    (stranded,) = run.before("Pod", run.cluster.end, "deleted-tag")
    hours = hours_until_patched(run)
    # A Node's name contains the name of its NodeClaim.
    others = {claim: took for claim, took in hours.items() if claim not in node_of(stranded)}
    assert len(others) == 16
    assert {claim: took for claim, took in others.items() if took > 168 + 6} == {}
    assert (run.commands, run.pages) == ([], [])


TENANT = cluster_of(
    *singles(2),
    *(each._replace(pool=SECOND_POOL) for each in singles(2, cpu="2400m")),
    app(incidents.broken_tenant, DAY + 11 * HOUR, lasts=2 * DAY),
    app(incidents.new_image, DAY + 12 * HOUR)._replace(pool=SECOND_POOL),
    until=5 * DAY + 6 * HOUR,
)
"""The tenant's image is missing from Tuesday noon to Thursday noon. The run ends after Saturday's window."""


def test_both_nodepools_are_rotated_in_the_window_after_a_tenant_has_released_its_fix() -> None:
    run = play(TENANT)
    assert [move.failed for move in run.moves if move.returned] == [{"broken-tenant"}] * 2
    # Each NodePool's new image soaks on one node first.
    on_friday = [each.pool for each in run.drains if each.rotated and each.at.weekday() == 4]
    assert sorted(on_friday) == sorted(run.cluster.pools)
    assert run.commands == []
    assert unpatched(run) == []


def test_an_app_that_loses_its_database_between_two_nights_halts_nothing() -> None:
    run = play(cluster_of(*singles(1), app(incidents.lost_database, 16 * HOUR), until=3 * DAY))
    assert_no_problems(breaches(run, run))
