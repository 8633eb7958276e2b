"""Shows that a controller loses by standing still, and when the administrator is paged and runs a command."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from math import inf

import pytest

from tests.monitoring_files import ALERTS
from tests.twin import catalogue, incidents, ordinary
from tests.twin.apps import SMALL, App
from tests.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster, Setup
from tests.twin.measures import OUTAGE, measure
from tests.twin.pager import EVALUATED, HALTED, RETURNED
from tests.twin.playing import play
from tests.twin.situations import NEVER, app, singles
from tests.twin.standstill import (
    ALERT_HOURS,
    ALL_PATCHED,
    COMMANDS,
    MOST_PATCHED,
    NEEDLESS_PAGES,
    PAGES,
    SPARE,
    UNPATCHED,
    measure_standstill,
)
from tests.twin.timeline import OWN_ALARM, Timeline
from tests.twin.variants import Variant

IMAGE = app(incidents.new_image, DAY)
"""It arrives an hour before Tuesday's window."""


def cluster_of(*arrivals: Arrival, **features: object) -> Cluster:
    plain = Cluster(arrivals, duration=2 * DAY, days=EVERY_DAY, grace=None)
    cluster = Variant(recommended=True).applied_to(plain)
    return replace(cluster, features=cluster.features | features)


def figures(run: Timeline, *names: str) -> tuple[float, ...]:
    measured = measure_standstill(run)
    return tuple(round(measured[name], 0) for name in names)


def test_a_suspended_policy_has_no_outage_and_never_patches_a_node() -> None:
    working = play(cluster_of(*singles(1), IMAGE))
    suspended = play(cluster_of(*singles(1), IMAGE, suspend=True))
    assert measure(working)[OUTAGE] == measure(suspended)[OUTAGE] == 0
    assert figures(working, ALL_PATCHED, UNPATCHED) == (1, 1)
    assert figures(suspended, ALL_PATCHED, UNPATCHED) == (inf, 24)


@pytest.mark.slow
@pytest.mark.parametrize(("others", "hours"), [(9, 0), (8, inf)])
def test_one_stuck_node_in_ten_delays_only_the_whole_rollout(others: int, hours: float) -> None:
    run = play(cluster_of(app(catalogue.protected), *singles(others), IMAGE), Setup.ALONE)
    assert figures(run, MOST_PATCHED, ALL_PATCHED) == (hours, inf)


def test_a_node_is_spare_from_when_its_pods_would_fit_on_another() -> None:
    def filler(it: App) -> None:
        it.deploy(1, it.template("3500m"))
        it.after(10 * HOUR, lambda: it.change("Deployment", replicas=0))

    cluster = cluster_of(app(filler), app(catalogue.single, cpu=SMALL), *singles(1))
    assert figures(play(cluster, Setup.ALONE), SPARE) == (24,)
    assert figures(play(cluster.with_default_consolidation(), Setup.ALONE), SPARE) == (0,)


@pytest.mark.slow
def test_a_node_that_runs_only_the_graceful_drains_second_pod_is_spare() -> None:
    run = play(cluster_of(app(catalogue.unrestartable, repair=NEVER), IMAGE))
    _, successor = run.lives("Node")
    hours = (successor[-1].at - successor[0].at) / HOUR
    assert measure_standstill(run)[SPARE] == pytest.approx(hours, abs=0.01)


@pytest.mark.parametrize("setup", [Setup.ALONE, Setup.TUNED])
def test_the_delayed_retries_do_not_slow_an_opponents_rollout(setup: Setup) -> None:
    cluster = cluster_of(*singles(2), app(incidents.new_image, 20 * HOUR))
    exact = measure_standstill(play(cluster, setup, exact=True))[ALL_PATCHED]
    assert measure_standstill(play(cluster, setup))[ALL_PATCHED] == pytest.approx(exact, abs=0.01)


def test_the_pager_knows_each_critical_alert_that_a_running_server_can_cause() -> None:
    critical = {name for name, rule in ALERTS.items() if rule["labels"]["severity"] == "critical"}
    assert critical == {*EVALUATED, "NodeRotationUnattended"}


@pytest.mark.slow
def test_the_administrator_resumes_after_a_repair_because_the_page_says_to() -> None:
    run = play(cluster_of(app(catalogue.deleted_tag, repair=6 * HOUR), IMAGE))
    (page,) = run.pages
    assert page.alert == RETURNED
    assert run.commands == [(page.at + 6 * HOUR, "noderotation resume twin")]
    assert figures(run, PAGES, NEEDLESS_PAGES, ALERT_HOURS, COMMANDS) == (1, 1, 6, 1)


@pytest.mark.slow
def test_the_page_of_a_halt_asks_for_no_command() -> None:
    image = app(incidents.bad_image, DAY, repair=2 * HOUR)
    run = play(cluster_of(*singles(1), image, strategy="Surge"))
    assert {page.alert for page in run.pages} == {HALTED, OWN_ALARM}
    assert figures(run, NEEDLESS_PAGES, COMMANDS) == (0, 0)
    assert not run.is_halted(run.cluster.end)


@pytest.mark.slow
def test_an_outage_is_repaired_within_hours_and_a_harmless_fault_stays() -> None:
    cluster = cluster_of(app(catalogue.deleted_tag, repair=NEVER), IMAGE)
    cluster = replace(cluster, outage_repair=2 * HOUR)
    assert measure(play(cluster, Setup.ALONE))[OUTAGE] // 60 == 15 + 120
    assert figures(play(cluster), ALL_PATCHED, COMMANDS) == (inf, 0)


def test_a_healthy_pod_has_a_past_that_is_no_outage() -> None:
    values = {"replicas": 1, "cpu": SMALL, "kind": "Deployment", "pdb": False}
    seasoned = app(ordinary.seasoned, timedelta(0), restarts=12, blip=2 * HOUR, **values)
    run = play(cluster_of(seasoned), Setup.ALONE)
    (pod,) = run.before("Pod", MONDAY + 2 * HOUR + MINUTE)
    (ready,) = (each for each in pod["status"]["conditions"] if each["type"] == "Ready")
    assert (ready["status"], ready["lastTransitionTime"]) == ("True", "2026-12-07T02:00:00Z")
    assert pod["status"]["containerStatuses"][0]["restartCount"] == 12
    assert (measure(run)[OUTAGE], run.pages) == (0, [])
