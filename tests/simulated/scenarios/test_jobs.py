"""Tests whole rotations of NodePools that run Jobs, with and without the wait for them."""

from collections.abc import Iterator
from datetime import timedelta

import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.verdict.rotations import rotations
from tests.support.scenarios.hard_pools import Pools
from tests.support.scenarios.job_stream import outcome_of, stream
from tests.support.scenarios.manifests import NAMESPACE, job
from tests.support.scenarios.policies import ALWAYS_OPEN
from tests.support.scenarios.stage import Object

pytestmark = pytest.mark.long

MINUTE = 60
JOBS: Object = {"closeBefore": "5m"}


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def _streams(stage: Pools) -> set[str]:
    """Fill two nodes with Jobs that never finish together, and return the NodeClaims."""
    world = stage.pool()
    for name, run_for in (("a", "170s"), ("b", "230s")):
        stage.api.apply_objects(stream("pa", name, run_for, "1500m", 2))
    stage.pause(MINUTE)
    assert len(world.claims()) == 2
    return set(world.claims())


def _rotated(stage: Pools) -> set[str]:
    return {one.claim for one in rotations(stage.changes, "pa") if one.deleted is not None}


def _closed(stage: Pools) -> list[Object]:
    return stage.api.find("Node", labelSelector=names.CLOSED)


@pytest.mark.slow
@pytest.mark.parametrize("surge", [{}, {"cordon": "WhenReady"}], ids=["AtOnce", "WhenReady"])
def test_a_pool_with_a_stream_of_jobs_is_rotated_and_no_job_is_killed(
    stage: Pools, surge: Object
) -> None:
    originals = _streams(stage)
    stage.rotate(surge, jobs=JOBS)
    stage.pause(15 * MINUTE)

    outcome = outcome_of(stage.changes)
    assert _rotated(stage) == originals
    assert (outcome.killed, outcome.most_closed, _closed(stage)) == (0, 1, [])
    assert outcome.succeeded >= 12
    assert (len(stage.told(names.NODE_CLOSED)), stage.told(names.NODE_REOPENED)) == (2, [])


def test_without_the_wait_the_same_rotations_kill_jobs(stage: Pools) -> None:
    originals = _streams(stage)
    stage.rotate(jobs={"enabled": False})
    stage.pause(5 * MINUTE)
    assert _rotated(stage) == originals
    assert outcome_of(stage.changes).killed >= 4


def test_a_node_is_closed_ahead_of_the_window_and_rotated_when_it_opens(stage: Pools) -> None:
    _streams(stage)
    opens = stage.now() + timedelta(minutes=8)
    window = ALWAYS_OPEN | {"start": f"{opens:%H:%M}", "end": f"{opens + timedelta(hours=1):%H:%M}"}
    stage.rotate(jobs=JOBS, maintenanceWindows=[window])
    stage.pause(1.5 * MINUTE)
    assert _closed(stage) == []
    stage.pause(2 * MINUTE)
    (node,) = _closed(stage)
    assert not node["spec"].get("unschedulable")
    stage.pause(6 * MINUTE)
    assert _rotated(stage) == {node["metadata"]["ownerReferences"][0]["name"]}
    assert outcome_of(stage.changes).killed == 0


@pytest.mark.slow
def test_an_endless_job_does_not_keep_the_other_nodes_from_closing(stage: Pools) -> None:
    world = stage.pool()
    stage.api.apply_objects(job("pa", "3"))
    stage.pause(MINUTE)
    (endless,) = world.claims()
    stage.api.apply_objects(stream("pa", "a", "170s", "1500m", 1))
    stage.pause(MINUTE)
    stage.api.apply_objects(stream("pa", "b", "230s", "1500m", 1))
    others = set(world.claims()) - {endless}
    stage.rotate(jobs=JOBS)
    stage.pause(14 * MINUTE)
    assert (_rotated(stage), outcome_of(stage.changes).killed) == (others, 0)
    assert ["outlasted" in note for note in stage.told(names.NODE_REOPENED)] == [True]

    stage.api.delete("Job", "pa-job", NAMESPACE)
    stage.pause(2 * MINUTE)
    assert endless in _rotated(stage)


def test_the_warning_names_the_limit_that_lets_idle_runners_stay_on_open_nodes(
    stage: Pools,
) -> None:
    world = stage.pool()
    runners = job("pa", "2500m")
    runners["spec"]["parallelism"] = 3
    stage.api.apply_objects(runners)
    stage.pause(MINUTE)
    assert len(world.claims()) == 3
    end = f"{stage.now() + timedelta(minutes=10):%H:%M}"
    stage.rotate(maintenanceWindows=[ALWAYS_OPEN | {"end": end}])
    stage.pause(12 * MINUTE)

    warnings = stage.told(names.WINDOW_MISSED)
    assert len(_closed(stage)) == 1
    assert sorted("jobs.maxClosedNodes" in each for each in warnings) == [False, True, True]
