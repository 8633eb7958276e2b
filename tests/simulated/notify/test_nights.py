"""Which messages the team gets in whole nights, from two hook servers."""

from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest

from hooks import names
from tests.support.notify.nights import NIGHTLY, SUMMARY, THURSDAY, TwoServers, night, request_all
from tests.support.seed_settings import surge_only
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import LARGE, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, POOL, Arrival, Cluster
from tests.support.twin.measures import FORCED, ROTATED, measure
from tests.support.twin.situations import NEVER, app, singles

pytestmark = pytest.mark.slow
FAST = {"surge": {"cooldownAfter": "1m"}}
RESTARTS = {THURSDAY + 5 * HOUR + n * 40 * MINUTE: TwoServers.restart for n in range(1, 4)}


def cluster_of(
    *arrivals: Arrival, until: timedelta = THURSDAY + 8 * HOUR, **spec: object
) -> Cluster:
    return replace(NIGHTLY, arrivals=arrivals, duration=until, features=surge_only(FAST | spec))


def test_ten_rotations_and_one_return_send_two_messages(tmp_path: Path) -> None:
    stuck = app(catalogue.deleted_tag, 17 * HOUR, repair=NEVER, replicas=1, cpu=LARGE, pdb=False)
    others = [each._replace(pool="other") for each in singles(10)[:3]]
    cluster = cluster_of(*others, *singles(10)[3:], stuck, strategy="MoveFirst")
    run, titles, bodies = night(cluster, tmp_path, RESTARTS)
    assert measure(run)[ROTATED] == 10
    assert titles == [f"A move went back in NodePool {POOL}", SUMMARY]
    assert "ImagePullBackOff" in bodies[0]
    assert "Nodes rotated: 10. Moves that went back: 1." in bodies[1]


def test_only_a_window_with_rotations_has_a_summary_even_without_the_history(
    tmp_path: Path,
) -> None:
    cluster = cluster_of(*singles(2), until=5 * DAY)
    _, titles, bodies = night(cluster, tmp_path, NODEROTATION_HISTORY="false")
    assert titles == [SUMMARY]
    assert "nothing was counted" in bodies[0]


def test_a_halt_and_its_end_send_one_message_each(tmp_path: Path) -> None:
    image = app(incidents.bad_image, 2 * DAY, repair=12 * HOUR)
    _, titles, _ = night(cluster_of(*singles(3), image, until=4 * DAY), tmp_path, RESTARTS)
    assert [title for title in titles if "halted" in title] == [
        f"NodePool {POOL} is halted",
        f"NodePool {POOL} is no longer halted",
    ]


def test_a_halt_that_a_user_ends_is_reported_once(tmp_path: Path) -> None:
    def resume(stage: TwoServers) -> None:
        change = {"metadata": {"annotations": {names.VERIFICATION_FAILED: None}}}
        stage.api.patch("NodePool", POOL, change)

    image = app(incidents.bad_image, 2 * DAY, repair=NEVER)
    cluster = cluster_of(*singles(3), image)
    _, titles, bodies = night(cluster, tmp_path, {THURSDAY + 4 * HOUR + 58 * MINUTE: resume})
    assert titles.count(f"NodePool {POOL} is no longer halted") == 1
    assert any("a user has resumed it" in body for body in bodies)


def blocked(it: App) -> None:
    it.deploy(2)
    it.budget(maxUnavailable=0)


def test_each_node_with_a_forced_pod_sends_one_message(tmp_path: Path) -> None:
    run, titles, bodies = night(cluster_of(app(blocked), until=4 * DAY + 9 * HOUR), tmp_path)
    assert measure(run)[FORCED] == titles.count(f"Pods were forced in NodePool {POOL}") == 2
    assert any("blocked/" in body for body in bodies)


def test_many_nodes_that_miss_their_last_window_send_one_message(tmp_path: Path) -> None:
    many = Arrival("many", partial(App.deploy, replicas=14))
    _, titles, bodies = night(cluster_of(many, until=4 * DAY + 9 * HOUR, suspend=True), tmp_path)
    assert titles == [f"14 nodes of NodePool {POOL} have missed their last window"]
    assert "Suspended" in bodies[0]


@pytest.mark.parametrize(("drifts", "is_requested"), [(True, False), (False, True), (True, True)])
def test_a_finished_rollout_sends_one_message(
    tmp_path: Path, drifts: bool, is_requested: bool
) -> None:
    image = [app(incidents.new_image, 20 * HOUR)] * drifts
    surge = {"parallelism": 3, "cooldownAfter": "1m"}
    cluster = cluster_of(*singles(4), *image, until=2 * DAY, rotateDrifted=True, surge=surge)
    _, titles, _ = night(cluster, tmp_path, {21 * HOUR: request_all} if is_requested else {})
    assert titles == [SUMMARY, f"The rollout in NodePool {POOL} has finished"]
