"""Tests the comparison of the deadlines that two histories of the same world meet."""

from __future__ import annotations

import pytest

from simulator.verdict.case import Case
from simulator.verdict.deadlines import deadlines_met_before, missed_deadlines
from tests.simulator.verdict.safety_histories import Story


def rotated_after(seconds: int) -> Case:
    """Return a history in which a node that expires after an hour is rotated after the given time."""
    story = Story()
    story.single("web", "old", "1h")
    story.node("new")
    story.wait(seconds)
    story.move("web", "old", "new")
    story.wait(7200)
    return story.case()


@pytest.mark.parametrize(
    ("now", "before", "expected"),
    [
        (3700, 3500, ["old missed a deadline that it meets without workload checks"]),
        (3700, 3700, []),
        (3500, 60, []),
    ],
)
def test_only_a_deadline_that_was_met_before_must_be_met(
    now: int, before: int, expected: list[str]
) -> None:
    assert deadlines_met_before(rotated_after(now), rotated_after(before)) == expected


def test_a_node_that_is_still_there_after_its_deadline_has_missed_it() -> None:
    story = Story()
    story.node("late", "1h")
    story.node("young", "2h")
    story.wait(3700)
    assert missed_deadlines(story.case()) == {"late"}
