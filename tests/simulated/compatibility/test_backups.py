"""A detached Pod, a repair and a move that a release stored end well in a cluster with all its controllers.

The policies stay as they were stored, so they get today's defaults.
"""

from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import (
    Obj,
    controller_ref,
    labels_of,
    name_of,
    uid_of,
)
from tests.support.compatibility import releases
from tests.support.compatibility.clusters import Cluster, merged, read
from tests.support.compatibility.marks import PREFIX
from tests.support.compatibility.restored import Restored, is_serving, restored
from tests.support.compatibility.rotations import POLICIES
from tests.support.compatibility.upgrade_note import AFTER_THE_UPGRADE, BEFORE_THE_UPGRADE
from tests.support.seed_settings import surge_only

pytestmark = pytest.mark.long

each = partial(releases.each, "backups.json", read=read)


@pytest.fixture(autouse=True)
def _no_log() -> Iterator[None]:
    with capture_logs():
        yield


def _is_detached(pod: Obj) -> bool:
    return PREFIX + "detached" in labels_of(pod)


def _assert_is_whole(cluster: Restored, app: str, replicas: int) -> None:
    """Assert that the workload has only serving Pods, which its ReplicaSet owns, and that nothing is left."""
    pods = cluster.pods(app)
    assert list(map(is_serving, pods)) == [True] * replicas
    for pod in pods:
        assert not _is_detached(pod)
        assert pod["metadata"]["ownerReferences"] == [controller_ref(pod)]
    assert [name_of(e) for e in cluster.api.find("Node") if e["spec"].get("unschedulable")] == []
    assert "MalformedState" not in cluster.reasons()


def _nodes_of(pods: list[Obj]) -> set[str]:
    return {pod["spec"]["nodeName"] for pod in pods}


def _drifted_nodes(cluster: Restored) -> set[str]:
    claims = cluster.api.find("NodeClaim")
    return {claim["status"]["nodeName"] for claim in claims if is_true(claim, "Drifted")}


@pytest.mark.parametrize("path", releases.files("backups.json"), ids=lambda path: path.parent.name)
def test_each_release_has_recorded_a_detached_pod_in_a_move_and_in_a_repair(path: Path) -> None:
    journeys = {
        title.partition(",")[0]
        for title, stored in read(path).items()
        if any(map(_is_detached, stored.objects["pods"].values()))
    }
    assert journeys == {"detach", "detach and return", "repair with a detach"}


@each("detach")
@pytest.mark.slow_except(one_in=3)
def test_a_move_with_a_detached_pod_completes_and_keeps_the_pdb(stored: Cluster) -> None:
    with restored(stored) as cluster:
        cluster.run_for(minutes=30)
        _assert_is_whole(cluster, "web", 2)
        assert cluster.fewest_serving("web") == 2
        assert _drifted_nodes(cluster) == set()
        assert "MoveReturned" not in cluster.reasons()


# The image's fault is stored on the successor, so it cannot be restored before that Node exists.
@each("detach and return", lambda stored: len(stored.objects["nodes"]) > 1)
@pytest.mark.slow_except(one_in=2)
def test_a_detached_pod_is_given_back_if_its_replacement_fails(stored: Cluster) -> None:
    with restored(stored) as cluster:
        cluster.run_for(minutes=30)
        _assert_is_whole(cluster, "web", 2)
        working = filter(is_serving, cluster.stored_pods("web"))
        assert set(map(uid_of, cluster.pods("web"))) == set(map(uid_of, working))
        assert cluster.fewest_serving("web") == 2


@each("repair|repair with a detach")
@pytest.mark.slow_except(one_in=3)
def test_a_repair_replaces_the_dead_pods_and_stops_no_working_one(stored: Cluster) -> None:
    with restored(stored) as cluster:
        cluster.run_for(minutes=20)
        _assert_is_whole(cluster, "shop-0", 6)
        working = filter(is_serving, cluster.stored_pods("shop-0"))
        assert set(map(uid_of, cluster.pods("shop-0"))) >= set(map(uid_of, working))
        assert "RotationStarted" not in cluster.reasons()
        closed = [each for each in cluster.api.find("Node") if PREFIX + "closed" in labels_of(each)]
        assert list(map(name_of, closed)) == []


@each("old drift|only windows")
@pytest.mark.slow_except(one_in=4)
def test_a_week_of_drift_forces_no_pod_in_the_first_night(stored: Cluster) -> None:
    with restored(stored) as cluster:
        cluster.run_for(minutes=5 * 60)
        _assert_is_whole(cluster, "web", 2)
        assert cluster.fewest_serving("web") >= 1
        (protected,) = cluster.stored_pods("protected")
        assert [(uid_of(e), is_serving(e)) for e in cluster.pods("protected")] == [
            (uid_of(protected), True)
        ]
        assert _drifted_nodes(cluster) == _nodes_of([protected])


@each("only windows")
def test_the_upgrade_note_keeps_the_old_behaviour(stored: Cluster) -> None:
    ((name, policy),) = stored.objects[POLICIES].items()
    prepared = merged(stored.objects, {POLICIES: {name: {"spec": BEFORE_THE_UPGRADE}}})
    with restored(Cluster(stored.now, prepared)) as cluster:
        budgets = cluster.api.get("NodePool", name)["spec"]["disruption"]["budgets"]
        drifted = _drifted_nodes(cluster)
        # The window opens before the user has taken the last step.
        cluster.run_for(minutes=60)
        cluster.api.patch("RotationPolicy", name, {"spec": AFTER_THE_UPGRADE})
        cluster.run_for(minutes=60)
        assert (len(drifted), _drifted_nodes(cluster)) == (2, drifted)
        assert "RotationStarted" not in cluster.reasons()
        kept = cluster.api.get("NodePool", name)["spec"]["disruption"]["budgets"]
        assert [each["nodes"] for each in kept] == [each["nodes"] for each in budgets]
        # With these settings, the other tests compare each stored rotation with its recorded course.
        assert cluster.api.get("RotationPolicy", name)["spec"] == surge_only(policy["spec"])
