"""Holds that begin or end in each phase of a rotation."""

from collections.abc import Mapping
from datetime import timedelta
from itertools import count
from pathlib import Path

import pytest

from hooks.names import HOLD
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER
from noderotation.simulator.cluster.objects import annotations_of
from tests.support.notify.alerts import OPENS, cluster_of, night_with_alert, night_with_answers
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL
from tests.support.twin.measures import ROTATED, measure, outages
from tests.support.twin.situations import NEVER, app, singles

pytestmark = pytest.mark.slow


def image_that_fails_during_the_soak(it: App) -> None:
    incidents.new_image(it)
    it.watch("Node", "ADDED", lambda node: it.annotate(node, OOM_AFTER, "3m"))


@pytest.mark.parametrize("minutes", [0, 1, 60])
def test_a_pod_that_fails_during_the_soak_goes_back_however_long_a_hold_lasts(
    tmp_path: Path, minutes: int
) -> None:
    database = app(catalogue.single, kind="StatefulSet")
    image = app(image_that_fails_during_the_soak, DAY + 20 * HOUR)
    cluster = cluster_of(database, image, until=OPENS + 40 * MINUTE)
    run, _, _ = night_with_alert(cluster, tmp_path, OPENS + 2 * MINUTE, minutes * MINUTE)
    assert (measure(run)[ROTATED], len(run.messages("MoveReturned"))) == (0, 1)


def test_a_hold_during_the_surge_gives_back_the_successor_and_reopens_the_old_node(
    tmp_path: Path,
) -> None:
    cluster = cluster_of(*singles(1), until=OPENS + 40 * MINUTE)
    run, _, _ = night_with_alert(cluster, tmp_path, OPENS + MINUTE / 2)
    (node,) = run.before("Node", cluster.end)
    assert not node["spec"].get("unschedulable")
    assert (len(run.lives("NodeClaim")), run.evictions) == (2, [])


def test_a_restart_by_the_graceful_drain_is_taken_back_during_a_hold(tmp_path: Path) -> None:
    image = app(incidents.bad_image, DAY + 20 * HOUR, repair=NEVER)
    cluster = cluster_of(*singles(1), image, until=OPENS + 40 * MINUTE)
    run, _, _ = night_with_alert(cluster, tmp_path, OPENS + 3 * MINUTE)
    assert run.messages("OnHold")
    assert run.messages("MoveReturned")
    assert list(outages(run)) == []


def test_recreate_deletes_no_node_until_the_hold_ends(tmp_path: Path) -> None:
    cluster = cluster_of(*singles(1), until=OPENS + 40 * MINUTE, strategy="Recreate")
    run, _, _ = night_with_alert(cluster, tmp_path, OPENS, 20 * MINUTE)
    (drain,) = (each for each in run.drains if each.rotated)
    assert drain.at >= MONDAY + OPENS + 20 * MINUTE


def test_a_hold_stays_between_the_windows_until_its_query_is_empty(tmp_path: Path) -> None:
    cluster = cluster_of(*singles(1), until=OPENS + 14 * HOUR)
    scrapes: list[str] = []
    actions = {OPENS + 9 * HOUR: lambda stage: scrapes.append(stage.replicas[0].scrape())}
    run, _, _ = night_with_alert(cluster, tmp_path, OPENS, 10 * HOUR, actions)
    pools = (run.pool(POOL).before(MONDAY + OPENS + hours * HOUR) for hours in (9, 13))
    assert [HOLD in annotations_of(pool or {}) for pool in pools] == [True, False]
    assert f'noderotation_reason{{nodepool="{POOL}",reason="OnHold"}} 1' in scrapes[0]
    assert f'noderotation_long_hold{{nodepool="{POOL}"}} 1' in scrapes[0]


@pytest.mark.parametrize("gap", ["three minutes", "one query in twenty"])
def test_a_short_gap_in_the_answers_costs_no_attempt(tmp_path: Path, gap: str) -> None:
    queries = count(1)
    failed: list[timedelta] = []

    def answer(at: timedelta) -> Mapping[str, object]:
        fails = next(queries) % 20 == 0
        if gap == "three minutes":
            fails = OPENS + 2 * MINUTE <= at < OPENS + 5 * MINUTE
        if fails:
            failed.append(at)
            return {"status": "error", "error": "unavailable"}
        return {"status": "success", "data": {"resultType": "vector", "result": []}}

    def slow_database(it: App) -> None:
        it.deploy(3, it.template(SMALL, {READY_AFTER: "2m"}), "StatefulSet")

    cluster = cluster_of(app(slow_database), until=OPENS + HOUR)
    run, _, _ = night_with_answers(cluster, tmp_path, answer)
    (move,) = run.moves
    assert move.rotated
    assert any(move.at < MONDAY + at < move.end for at in failed)
    if gap == "three minutes":
        assert not [e for e in run.evictions if failed[0] < e.at - MONDAY <= failed[-1]]


def test_a_query_that_keeps_failing_delays_no_return(tmp_path: Path) -> None:
    def answer(at: timedelta) -> Mapping[str, object]:
        if at >= OPENS + 2 * MINUTE:
            return {"status": "error", "error": "unavailable"}
        return {"status": "success", "data": {"resultType": "vector", "result": []}}

    database = app(catalogue.single, kind="StatefulSet")
    image = app(incidents.bad_image, DAY + 20 * HOUR, repair=NEVER)
    cluster = cluster_of(database, image, until=OPENS + 40 * MINUTE)
    run, _, _ = night_with_answers(cluster, tmp_path, answer)
    ((_, (start, end)),) = outages(run)
    assert end - start < 17 * MINUTE
