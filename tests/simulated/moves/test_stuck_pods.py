"""Tests moves in which an evicted Pod stays Terminating until its node is gone, as after a hung unmount."""

from datetime import timedelta

import pytest

from hooks import names
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.pods import Pod, Volume
from hooks.rotation.model.records import Workload
from hooks.rotation.move.progress import read_progress
from noderotation.simulator.cluster.controllers import kubelets
from noderotation.simulator.cluster.objects import is_terminating, namespace_of
from tests.support.moves.nights import (
    NEW_IMAGE,
    OPENS,
    annotate_pool,
    at,
    at_the_end,
    events,
    evictions,
    hosts,
    leftovers,
    night,
    remaining_old_nodes,
    seconds_down,
    service,
)
from tests.support.rotation.health_objects import NOW, reader_of
from tests.support.rotation.moved import STARTED, moved
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin.clusters import DAY, HOUR, MINUTE

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def hung_unmount(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let no kubelet finish the Pods of the namespace ``db``."""
    next_stage = kubelets._stage  # noqa: SLF001

    def stage(pod: Object, node: Object) -> str | None:
        is_hung = namespace_of(pod) == "db" and is_terminating(pod)
        return None if is_hung else next_stage(pod, node)

    monkeypatch.setattr(kubelets, "_stage", stage)


@pytest.mark.parametrize("grace", [30, 600])
def test_the_node_is_deleted_if_that_alone_ends_an_outage(grace: int) -> None:
    db = service("db", kind="StatefulSet", terminationGracePeriodSeconds=grace)
    run = night(db, service("web", 2), NEW_IMAGE)
    assert grace + 60 < seconds_down(run, "db") < grace + 240
    assert seconds_down(run, "web") == 0
    assert not events(run, "MoveReturned")
    assert not remaining_old_nodes(run)
    assert not leftovers(run)


def test_the_other_pods_keep_their_way_back_while_the_workload_is_up() -> None:
    db = service("db", 3, kind="StatefulSet", cpu="2500m", pdb={"maxUnavailable": 1})
    run = night(db, service("cache", kind="StatefulSet"), NEW_IMAGE, until=3 * HOUR)
    assert len(evictions(run, "cache")) == 1
    assert seconds_down(run, "db") == 0
    assert len(hosts(run, "db")) == 3
    assert not events(run, "MoveReturned")
    assert not remaining_old_nodes(run)


def test_the_node_is_deleted_if_the_other_members_are_there_too() -> None:
    run = night(service("db", 3, kind="StatefulSet"))
    assert seconds_down(run, "db") < 240
    assert len(at_the_end(run, "Pod", "db")) == 3
    assert not remaining_old_nodes(run)


def test_a_pdb_keeps_the_node_and_the_return_says_how_to_free_the_pod() -> None:
    run = night(service("db", 3, kind="StatefulSet", pdb={"maxUnavailable": 1}))
    assert seconds_down(run, "db") == 0
    assert remaining_old_nodes(run)
    assert "kubectl delete pod -n db db-0 --force" in run.messages("MoveReturned")[0]


def test_a_pause_keeps_the_node_and_the_page_says_how_to_free_the_pod() -> None:
    pause = at(
        HOUR + timedelta(seconds=100), annotate_pool, key=names.FREEZE, value=stamp(OPENS + DAY)
    )
    run = night(service("db", kind="StatefulSet"), pause)
    assert remaining_old_nodes(run)
    assert "kubectl delete pod -n db db-0 --force" in run.messages("MoveReturned")[0]
    assert run.pages


DATA, OTHER = (Volume("data"),), (Volume("other"),)


@pytest.mark.parametrize(
    ("replacement", "needs_deletion"),
    [
        (moved("db-b", ready=False, phase="Pending", volumes=DATA), True),
        (moved("db-b", ready=False, phase="Pending", volumes=OTHER), False),
        (moved("db-b", ready=False, phase="Pending"), False),
        (moved("db-b", ready=False, volumes=DATA), False),
    ],
)
def test_a_replacement_that_exists_must_be_waiting_for_the_stuck_pods_volume(
    replacement: Pod, needs_deletion: bool
) -> None:
    stuck = moved("db-a", "old", deleting=True, ends_by=NOW - 2 * MINUTE, volumes=DATA)
    record = MovingWorkload(Workload("shop", "StatefulSet", "db", 1), "key", 1, 0, 900)
    reader = reader_of(stuck, replacement, wanted={"db": 1})
    (progress,) = read_progress(reader, MoveState(STARTED, "new", (record,)), "old", HOUR, NOW)
    assert progress.needs_deletion is needs_deletion
