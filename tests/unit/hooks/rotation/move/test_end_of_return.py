"""Tests how long a return waits for the graceful drain's restart to be undone, and what its Event keeps."""

import json

from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Workload
from hooks.rotation.move.going_back import RETURN_TIME, is_return_over
from hooks.rotation.move.progress import Progress
from hooks.rotation.reports.move_events import cause_in_returned_event
from tests.support.hook_calls.fixtures import NODEPOOL, paths
from tests.support.rotation.health_objects import MINUTE, NOW


def test_a_return_waits_a_limited_time_for_a_restart_to_be_undone() -> None:
    record = MovingWorkload(Workload("shop", "Deployment", "web", 1), "web", 1, 1, 900)
    restarted = Progress(record, 1, 0, 1, 1, (), (), (), is_restarted=True)
    move = MoveState(NOW - 20 * MINUTE, "new", (record,), returned=NOW)
    assert not is_return_over(move, [restarted], Safety(), NOW + RETURN_TIME)
    assert is_return_over(move, [restarted], Safety(), NOW + RETURN_TIME + MINUTE)


def test_the_cause_of_a_return_can_be_read_from_its_event() -> None:
    fixtures = (json.loads(path.read_text()) for path in paths(NODEPOOL).values())
    writes = (write for each in fixtures for write in each.get("writes", ()))
    note = next(each["note"] for each in writes if each.get("reason") == "MoveReturned")
    cause = cause_in_returned_event(note)
    assert "Deployment default/web" in cause
    assert note.removeprefix(cause).startswith(" noderotation keeps Node node-old")
