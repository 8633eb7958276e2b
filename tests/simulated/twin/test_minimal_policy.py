"""What a user gets who installs the chart without values, and writes only a selector and windows.

The windows last from 01:00 to 05:00, every night unless a test says otherwise.
"""

from dataclasses import replace

import pytest

from noderotation.simulator.cluster.objects import annotations_of, labels_of
from noderotation.simulator.verdict.queries import DO_NOT_DISRUPT, HELD
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Setup
from tests.support.twin.measures import (
    EXPIRED,
    KILLED,
    OUTAGE,
    ROTATED,
    long_outages,
    outages,
)
from tests.support.twin.moving_situations import our_pages
from tests.support.twin.playing import play
from tests.support.twin.situations import app, counts, judged, minimal, singles
from tests.support.twin.standstill import hours_until_patched

pytestmark = pytest.mark.long

BY_DAY = DAY + 11 * HOUR
APPS = (app(catalogue.web), *singles(3))
"""They fill five nodes."""
BAD_IMAGE = app(incidents.bad_image, BY_DAY, repair=6 * HOUR)


def morning_job(it: App) -> None:
    it.create("batch/v1", "Job", {"template": it.task(3 * HOUR)})


def test_an_image_that_arrives_by_day_reaches_all_nodes_in_the_windows_and_stops_nothing() -> None:
    arrivals = (*APPS, app(morning_job, BY_DAY - HOUR), app(incidents.new_image, BY_DAY))
    cluster = minimal(*arrivals, until=3 * DAY + 6 * HOUR)
    run = judged(cluster)
    assert counts(run, OUTAGE, KILLED) == (0, 0)
    assert [each.rotated and 1 <= each.at.hour < 5 for each in run.drains] == [True] * 5
    assert max(hours_until_patched(run).values()) < 48
    assert run.pages == []
    assert all(counts(play(cluster, Setup.ALONE), OUTAGE, KILLED))


def test_a_bad_image_takes_no_app_down_and_pages() -> None:
    cluster = minimal(*APPS, BAD_IMAGE, until=2 * DAY + 12 * HOUR)
    run = judged(cluster)
    assert counts(run, OUTAGE) == (0,)
    assert {move.returned is not None for move in run.moves} == {True}
    assert len(our_pages(run)) == 1
    assert list(long_outages(play(cluster, Setup.ALONE)))


def test_one_window_a_week_is_enough_for_nodes_that_live_for_two() -> None:
    cluster = minimal(*singles(4), until=15 * DAY)
    run = judged(replace(cluster, days=("Sat",), lifetime=336 * HOUR))
    assert counts(run, EXPIRED, OUTAGE) == (0, 0)
    assert counts(run, ROTATED) >= (4,)


def test_a_team_learns_in_time_that_its_app_cannot_start_again() -> None:
    """The node is launched on a Saturday, so it expires on a Monday. Nobody reads warnings at the weekend."""
    stuck = app(catalogue.unrestartable, 5 * DAY + 14 * HOUR, repair=12 * HOUR)
    run = judged(minimal(stuck, until=36 * DAY))
    failed, *_, successful = run.moves
    assert failed.returned is not None
    assert successful.rotated
    assert successful.end < MONDAY + 33 * DAY
    assert (list(outages(run)), run.pages) == ([], [])


def test_a_bad_image_costs_at_most_one_node_if_the_manifest_lists_the_budgets() -> None:
    """Karpenter can take the first Drifted node before noderotation has protected it."""
    cluster = replace(minimal(*APPS, BAD_IMAGE, until=BY_DAY + 5 * HOUR), lists_budgets=True)
    run = judged(cluster)
    assert sum(drain.drifted for drain in run.drains) <= 1
    assert len({name for name, _ in outages(run)}) <= 1
    nodes = run.before("Node", MONDAY + BY_DAY + 10 * MINUTE)
    held = [node for node in nodes if HELD in labels_of(node)]
    assert len(held) >= 4
    assert all(annotations_of(node)[DO_NOT_DISRUPT] == "true" for node in held)
    assert len({str(change.obj["spec"]["disruption"]) for change in run.pool("twin")}) == 1
    assert sum(drain.drifted for drain in play(cluster, Setup.ALONE).drains) > 1


def test_a_good_image_reaches_the_protected_nodes_in_the_windows() -> None:
    cluster = minimal(*APPS, app(incidents.new_image, BY_DAY), until=3 * DAY + 6 * HOUR)
    run = judged(replace(cluster, lists_budgets=True))
    assert counts(run, OUTAGE) == (0,)
    assert counts(run, ROTATED) >= (4,)
    assert max(hours_until_patched(run).values()) < 48
    nodes = run.before("Node", run.cluster.end)
    assert [node for node in nodes if DO_NOT_DISRUPT in annotations_of(node)] == []
