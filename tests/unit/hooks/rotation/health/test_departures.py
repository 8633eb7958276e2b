"""Tests which Pods count as having left the old node since a rotation started."""

from dataclasses import replace

import pytest

from hooks.rotation.health.departures import find_departures
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadFailure, ReadTimeoutError
from hooks.rotation.model.records import Workload
from tests.support.rotation.health_objects import LAST_WEEK, reader_of
from tests.support.rotation.moved import moved, rotation

RECORD = rotation(workloads=(Workload("shop", "StatefulSet", "db", 2),))


def old(name: str, node: str = "old") -> Pod:
    return moved(name, node, created=LAST_WEEK)


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        ((old("db-0"), old("db-1")), []),
        ((moved("db-0"), old("db-1", "other")), ["db-0"]),
        ((moved("db-0", "", ready=False), old("db-1", "other")), ["db-0"]),
        ((replace(old("db-0"), deleting=True), old("db-1")), ["db-0"]),
        ((moved("db-0", ready=False), old("db-1")), ["db-0"]),
        ((moved("db-0", "other", ready=False), old("db-1")), []),
        ((moved("db-0", version="2"), old("db-1", "other")), []),
        ((old("db-0"), old("db-1"), moved("db-2", ready=False)), []),
    ],
    ids=[
        "untouched",
        "replaced",
        "waiting for a node",
        "still stopping",
        "one of two",
        "lost elsewhere",
        "a release",
        "a scale-up",
    ],
)
def test_the_pods_that_stand_for_a_departure(pods: tuple[Pod, ...], expected: list[str]) -> None:
    found = find_departures(reader_of(*pods, wanted={"db": len(pods)}), RECORD, "old", {"new"})
    assert [pod.name for each in found for pod in each.pods] == expected


def test_a_workload_that_cannot_be_read_is_not_awaited() -> None:
    reader = reader_of(moved("db-0"), error=ReadFailure("forbidden"))
    assert find_departures(reader, RECORD, "old", {"new"}) == []


def test_a_timeout_ends_the_sync() -> None:
    with pytest.raises(ReadTimeoutError):
        find_departures(reader_of(error=ReadTimeoutError("slow")), RECORD, "old", {"new"})
