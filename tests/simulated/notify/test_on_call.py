"""``status``, the pages and the notifications begin with the present, in whole nights with trouble."""

import pytest

from tests.support.commands.screens import row_of
from tests.support.notify.on_call import (
    Shift,
    halted,
    halted_by_a_drain,
    held,
    overdue,
    pin,
    returned,
)

pytestmark = pytest.mark.slow
NOTHING_DOWN = "Down now: nothing that a rotation has affected."
WAS_DOWN = f"{NOTHING_DOWN} Was down, and is up again: StatefulSet db/db."
PIN = "Pin the image 'first' in the node class"


def page(shift: Shift, time: str) -> str:
    """Return the series from which the critical alerts take their first sentences."""
    lines = shift.scrapes[time].splitlines()
    return "".join(line for line in lines if line.startswith("noderotation_present_timestamp"))


def test_the_status_names_what_a_failing_move_has_taken_down() -> None:
    opening = returned().opening("01:08")
    assert opening.startswith("Down now: StatefulSet db/db. Up, but with failing Pods: Deployment")
    assert "Cause: Pod db/db-0 reports" in opening
    assert opening.endswith("noderotation abort twin")


def test_the_status_and_the_page_after_a_return_name_what_was_down() -> None:
    assert returned().opening("01:50").startswith(WAS_DOWN)
    assert f"Next step: {PIN}" in returned().opening("01:50")
    assert WAS_DOWN in page(returned(), "01:50")


def test_the_messages_about_a_return_name_what_is_down_and_what_was() -> None:
    assert ".\nDown now: StatefulSet db/db." in returned().message("went back")
    assert f"\n{WAS_DOWN}" in returned().message("has closed")
    (event,) = returned().night.run.messages("MoveReturned")
    assert event.startswith(
        "StatefulSet db/db was down when the move went back, after about 15 min"
    )


def test_only_the_summary_tells_of_a_return_that_was_repaired_in_the_window() -> None:
    repaired = returned("02:00")
    assert "StatefulSet db/db was down" in repaired.message("has closed")
    assert "Pin" not in repaired.message("has closed")
    assert repaired.status("05:20").startswith("POOL")


def test_a_halt_asks_for_the_pin_and_not_for_a_resume() -> None:
    night = halted("06:00")
    for text in (night.status("02:55"), page(night, "02:55"), night.message("is halted")):
        assert "resume" not in text
        assert "Down now: StatefulSet db/db, Deployment web/web." in text
        assert PIN in text
    assert f"What to do: {PIN}" in night.message("has closed")


def test_an_hour_after_the_pin_the_next_step_is_to_delete_the_dead_pods() -> None:
    night = halted("06:00", repairs_by_day=False)
    event = night.night.run.messages("RotationHalted")[-1]
    for text in (
        night.status("07:15"),
        night.status("07:15", "-ojson"),
        page(night, "07:15"),
        event,
    ):
        assert "Pin" not in text
        assert "Neither Karpenter" not in text
        assert "kubectl delete pod -n db db-0" in text


def test_the_plan_of_a_halted_nodepool_names_what_is_down_already() -> None:
    plan = halted("06:00", repairs_by_day=False).run("plan", "07:15", "--next-window")
    assert "Down now: StatefulSet db/db, Deployment web/web." in plan


def test_nobody_has_to_act_while_the_faulty_node_is_replaced() -> None:
    night = halted_by_a_drain(pin("02:00"))
    assert "Pin" not in night.status("02:01")
    assert night.present("02:01")["nextStep"]["action"] == "Wait"
    assert f"\n{NOTHING_DOWN}\n" in night.message("no longer halted")


def test_the_summary_does_not_pass_over_a_halt_that_has_ended() -> None:
    summary = halted("03:00").message("has closed")
    assert "What to do: Nothing" not in summary
    assert "StatefulSet db/db. Halts that have ended: 1." in summary


@pytest.mark.parametrize(("fails", "step"), [(False, "End the incident"), (True, "Fix the query")])
def test_a_hold_has_the_same_step_in_the_status_and_the_summary(*, fails: bool, step: str) -> None:
    night = held(fails=fails)
    assert night.opening("05:25").startswith(f"{NOTHING_DOWN} Stopped: Rotations are on hold")
    assert f"Next step: {step}" in night.opening("05:25")
    assert f"What to do: {step}" in night.message("has closed")


def test_an_overdue_node_comes_first() -> None:
    opening = overdue().opening("81:00")
    assert "has been past maxAge since Thu 2026-12-10 00:00 UTC" in opening
    assert "Next step: Ask the team of the PodDisruptionBudget" in opening
    assert "From Sun 2026-12-20 03:18 UTC, noderotation drains it anyway." in opening
    assert "Pod db/db-0 is covered by PodDisruptionBudget db" in opening


def test_the_status_after_a_return_names_only_the_time_of_the_next_attempt() -> None:
    status = returned().status("01:50")
    assert row_of(status, "twin")["NEXT"] == "rotation in 6d23h"
    assert "is rotated before" not in status
