"""Tests when the trial takes a Pod's repeated exit for the doing of a rotation."""

from dataclasses import replace

import pytest

from hooks.rotation.health.trial import Hearing
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Crash
from hooks.rotation.model.policy import Safety
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, reader_of
from tests.support.rotation.moved import STARTED, moved, on_trial, rotation, trial

ROTATING = Lane(anchor="other", to_verify=rotation())


def outcome(lane: Lane, *, restarts: int = 2, ago: int = 1, has_exited: bool = True) -> str:
    """Return what becomes of a Pod that had run for 40 minutes, while another NodePool has this lane."""
    at = NOW - ago * MINUTE
    crash = Crash("it crashed", restarts, 40 * MINUTE, at, exited_at=at if has_exited else None)
    pod = moved("db-0", last_crash=crash, restarts=restarts, ready_since=at, created=LAST_WEEK)
    reader = reader_of(pod, wanted={"db": 1}, pools=[Pool("data", "uid", lanes=(lane,))])
    record = trial(since=LAST_WEEK)
    failures = Hearing(reader, on_trial(record), record, Safety(), NOW).failing_pods(["new"])
    return "".join("counts" if each.is_witness(NOW) else "awaited" for each in failures)


@pytest.mark.parametrize(
    ("lane", "expected"),
    [
        (Lane(), "counts"),
        (ROTATING, "awaited"),
        (replace(ROTATING, to_verify=rotation(started=NOW)), "counts"),
        (replace(ROTATING, delete_decided=True, waiting=frozenset()), "counts"),
        (Lane(last_rotation_at=NOW - 10 * MINUTE), "awaited"),
        (Lane(last_rotation_at=STARTED), "counts"),
    ],
)
def test_an_exit_counts_only_between_rotations(lane: Lane, expected: str) -> None:
    assert outcome(lane) == expected


def test_an_exit_that_has_not_repeated_within_an_hour_is_over() -> None:
    assert outcome(Lane(last_rotation_at=STARTED), ago=61) == ""


def test_no_rotation_excuses_an_oom_kill_or_a_crash_loop() -> None:
    assert outcome(ROTATING, has_exited=False) == "counts"
    assert outcome(ROTATING, restarts=11) == "counts"
