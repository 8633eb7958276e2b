"""Tests what the plan of a move does with a workload that cannot be read."""

from datetime import timedelta

import pytest

from hooks.rotation.model.reader import ReadError, ReadFailure, ReadTimeoutError
from hooks.rotation.move.plan import plan_workloads
from tests.support.rotation.health_objects import NOW, pod, reader_of


def planned(error: ReadError | None, *, can_retry: bool) -> list[str]:
    db = pod("db-0")
    reader = reader_of(db, wanted={"db": 1}, error=error)
    found = plan_workloads(reader, (db,), timedelta(minutes=15), (), NOW, can_retry=can_retry)
    return [each.workload.name for each in found]


def test_the_workload_is_left_out_once_there_is_no_time_to_retry() -> None:
    assert planned(None, can_retry=False) == ["db"]
    assert planned(ReadFailure("forbidden"), can_retry=False) == []


@pytest.mark.parametrize(
    ("error", "can_retry"), [(ReadFailure("forbidden"), True), (ReadTimeoutError("late"), False)]
)
def test_the_next_sync_tries_again(error: ReadError, *, can_retry: bool) -> None:
    with pytest.raises(type(error)):
        planned(error, can_retry=can_retry)
