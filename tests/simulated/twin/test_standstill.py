"""Shows that a controller loses by standing still, and when the administrator is paged and runs a command."""

from dataclasses import replace
from datetime import timedelta
from math import inf

import pytest

from tests.support.repository.monitoring_files import ALERTS
from tests.support.twin import catalogue, incidents, ordinary
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    Arrival,
    Cluster,
    Setup,
)
from tests.support.twin.measures import OUTAGE, measure
from tests.support.twin.pager import EVALUATED, HALTED, RETURNED, WORKLOAD_DOWN
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, NO_DETACH, app, singles
from tests.support.twin.standstill import (
    ALL_PATCHED,
    COMMANDS,
    MOST_PATCHED,
    NEEDLESS_PAGES,
    SPARE,
    UNCALLED_PAGES,
    UNPATCHED,
    measure_standstill,
    uncalled_pages,
)
from tests.support.twin.timeline import OWN_ALARM, Page, Timeline

IMAGE = app(incidents.new_image, DAY)
"""It arrives an hour before Tuesday's window."""


def cluster_of(*arrivals: Arrival, **features: object) -> Cluster:
    plain = Cluster(arrivals, duration=2 * DAY, days=EVERY_DAY, grace=None)
    return replace(plain, features=features).with_default_installation()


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
    run = play(cluster_of(app(catalogue.unrestartable, repair=NEVER), IMAGE, safety=NO_DETACH))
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
def test_a_harmless_return_wakes_nobody_and_its_warning_leads_to_the_repair() -> None:
    cluster = cluster_of(app(catalogue.deleted_tag, repair=6 * HOUR), IMAGE)
    run = play(replace(cluster, duration=2 * DAY + 6 * HOUR))
    assert (run.pages, run.commands) == ([], [])
    assert [move.rotated for move in run.moves] == [False, True]


def expiring(*arrivals: Arrival) -> Timeline:
    """Return a run whose nodes are drifted in Tuesday's window, and expire on Saturday at 14:00."""
    cluster = cluster_of(*arrivals, IMAGE)
    return play(replace(cluster, lifetime=5 * DAY, duration=6 * DAY))


@pytest.mark.slow
def test_a_stuck_node_pages_once_three_days_before_it_expires() -> None:
    run = expiring(app(catalogue.deleted_tag, repair=NEVER))
    page, *_ = run.pages
    assert [each.alert for each in run.pages].count(RETURNED) == 1
    assert abs(page.at - (MONDAY + 2 * DAY + 14 * HOUR)) < HOUR
    assert figures(run, UNCALLED_PAGES) == (0,)


@pytest.mark.slow
def test_a_node_whose_last_chance_stops_a_pod_first_wakes_nobody() -> None:
    run = expiring(app(ordinary.locking), *singles(2))
    assert run.messages("MoveReturned")
    assert run.messages("PodStopsFirst")
    assert run.pages == []


@pytest.mark.slow
def test_a_return_pages_only_for_its_image_and_a_page_before_the_image_would_count() -> None:
    database = app(catalogue.single, kind="StatefulSet")
    run = play(cluster_of(database, app(incidents.bad_image, DAY, repair=NEVER)))
    assert measure(run)[OUTAGE] > 0
    (page,) = (page for page in run.pages if page.alert != OWN_ALARM)
    assert (page.alert, uncalled_pages(run)) == (RETURNED, [])
    run.pages = [Page(RETURNED, at, POOL) for at in (run.moves[0].end, MONDAY + 20 * HOUR)]
    assert uncalled_pages(run) == run.pages[1:]


@pytest.mark.slow
@pytest.mark.parametrize(("strategy", "alert"), [("MoveFirst", RETURNED), ("Surge", WORKLOAD_DOWN)])
def test_a_workload_that_stays_down_pages_until_it_is_up(strategy: str, alert: str) -> None:
    def database(it: App) -> None:
        it.deploy(1, kind="StatefulSet")
        it.after(HOUR, lambda: catalogue.delete_tag(it, it.name, 2 * HOUR))
        # The old node loses its copy of the image too.
        it.after(HOUR, lambda: it.watch("Pod", "ADDED", it.hang))
        it.after(13 * HOUR, lambda: it.change("StatefulSet", replicas=0))

    run = play(cluster_of(app(database), IMAGE, strategy=strategy))
    (page,) = (page for page in run.pages if page.alert != OWN_ALARM)
    assert page.alert == alert
    assert page.at < MONDAY + DAY + 2 * HOUR
    assert page.resolved is not None
    assert page.resolved < MONDAY + DAY + 3 * HOUR + 15 * MINUTE


@pytest.mark.slow
def test_a_node_that_waits_for_the_same_reason_causes_one_warning_a_day() -> None:
    # A late sync would miss the time after each window in which WindowMissed is reported.
    cluster = replace(cluster_of(app(catalogue.protected), IMAGE), duration=4 * DAY)
    run = play(cluster, exact=True)
    events = [life[0] for life in run.lives("Event")]
    about_nodes = (e for e in events if e.obj["involvedObject"]["kind"] == "NodeClaim")
    days = [each.at.day for each in about_nodes if each.obj["type"] == "Warning"]
    assert len(days) == len(set(days)) == 3
    assert run.messages("WindowMissed")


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
