"""Tests what a move learns from the other rotations of a shared workload."""

from dataclasses import replace

import pytest

from hooks.rotation.model.lane import Lane
from hooks.rotation.model.moves import MoveState, MovingWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Sign
from hooks.rotation.move.terms import judge_replacement
from hooks.rotation.state.sharing import recounted, return_beside
from hooks.rotation.state.workloads import WorkloadReservation
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod, reader_of

SHARE = frozenset({"ab", "ab:1/3"})
LANE = Lane(anchor="old", workloads=SHARE)
STARTED = NOW - 10 * MINUTE
BESIDE = Return("other", "other", NOW, ("ab",))


def test_a_reservation_stays_as_stored_if_its_nodeclaim_is_gone() -> None:
    reservation = WorkloadReservation("api", LANE, SHARE)
    assert recounted(reader_of(pools=[Pool("api")]), reservation, ()) == reservation


@pytest.mark.parametrize(
    ("entry", "counts"),
    [
        pytest.param(BESIDE, True, id="during the attempt"),
        pytest.param(replace(BESIDE, at=STARTED - MINUTE), False, id="before the attempt"),
        pytest.param(replace(BESIDE, claim="old"), False, id="its own"),
        pytest.param(replace(BESIDE, workloads=("cd",)), False, id="another workload"),
    ],
)
def test_which_return_stops_a_move(entry: Return, *, counts: bool) -> None:
    reader = reader_of(pools=[Pool("api", returns=Returns((entry,)))])
    found = return_beside(reader, claim("old", started_at=STARTED), LANE)
    assert found == (entry if counts else None)


@pytest.mark.parametrize(("host", "is_healthy"), [("new", False), ("other", True)])
def test_a_pod_that_another_move_sent_back_has_not_relapsed(host: str, *, is_healthy: bool) -> None:
    workload = Workload("shop", "StatefulSet", "db", 3)
    record = MovingWorkload(
        workload, "ab", 1, 0, 900, sign=Sign.RELAPSED, relapsed_at=STARTED, failed_at=NOW
    )
    created = NOW - 2 * MINUTE
    later = pod("db-0", host, created=created, started=created, ready_since=NOW - MINUTE)
    move = MoveState(STARTED - MINUTE, "new", (record,))
    assert judge_replacement(later, move, record, 15 * MINUTE, NOW).is_healthy is is_healthy
