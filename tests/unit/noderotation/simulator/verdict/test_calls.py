"""Hooks that fail again and again for the same object."""

from typing import Any

import pytest

from noderotation.simulator.verdict.calls import FORGIVEN, calls_answered
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import ANSWERS, judge
from tests.support.simulator.verdict.histories import GOOD, POOL, HistoryBuilder, Step, history_of


def failing(times: int, reason: str = "SyncError", about: str = "weekend") -> Step:
    """So many calls fail: one Event counts all but the last one, which has its own."""

    def step(history: HistoryBuilder) -> None:
        policy = {"kind": "RotationPolicy", "name": about}
        event: dict[str, Any] = {"reason": reason, "involvedObject": policy}
        for count in range(1, times):
            repeated: dict[str, Any] = event | {"count": count}
            history.put("Event", f"{about}.1", **repeated)
        history.put("Event", f"{about}.2", **event)

    return step


def test_a_hook_that_goes_on_failing_is_a_breach_whatever_becomes_of_the_nodes() -> None:
    changes = history_of(*GOOD, failing(FORGIVEN + 1))
    assert judge(changes, POOL).is_pass
    assert [str(one) for one in judge(changes, POOL, also=ANSWERS).violations] == [
        "calls_answered: 4 hook calls failed for RotationPolicy weekend"
    ]


@pytest.mark.parametrize(
    "steps",
    [
        (),
        (failing(FORGIVEN),),
        (failing(FORGIVEN), failing(FORGIVEN, about="other")),
        (failing(FORGIVEN + 1, reason="Other"),),
    ],
)
def test_what_fails_for_a_moment_is_none(steps: tuple[Step, ...]) -> None:
    assert calls_answered(Case(history_of(*GOOD, *steps), POOL)) == []
