"""What the demo says at its end: for people and for programs."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

from simulator.demo import manifests, schedule
from simulator.demo.imageverdict import ImageOutcome
from simulator.demo.report import Report, report
from simulator.demo.reportview import PASSED as PASSED_TEXT
from simulator.demo.reportview import show_report
from simulator.verdict.checks import Verdict, Violation
from simulator.verdict.history import Change
from simulator.verdict.rotations import rotations
from tests.simulator.demo.consoles import console, written
from tests.simulator.demo.histories import BEGIN, FAILED, PASSED, rotation


def test_the_report_of_a_pass() -> None:
    on = console(terminal=False)
    show_report(on, report(PASSED, BEGIN, schedule.WINDOWS))
    assert [line.rstrip() for line in written(on).splitlines()] == [
        "node       successor  surge drain total began     window",
        "shop-aaaaa shop-ddddd 1m20s 1m10s    3m Sat 22:01 22:00-24:00",
        PASSED_TEXT.format("1 node was"),
    ]


def test_lines_in_a_file_have_no_blanks_at_their_end_and_are_not_wrapped() -> None:
    on = console(terminal=False)
    show_report(on, report(PASSED, BEGIN, schedule.WINDOWS))
    lines = written(on).splitlines()
    assert [line for line in lines if line != line.rstrip()] == []
    assert len(lines) == 3


def test_a_terminal_shows_the_message_of_the_halt_again_at_the_end() -> None:
    image = ImageOutcome(("shop-ddddd",), "Rotations are halted.", resumed=True)
    on = console(terminal=True)
    show_report(on, replace(report(PASSED, BEGIN, schedule.WINDOWS), image=image))
    assert "Rotations are halted." in written(on)
    assert "A bad image was then stopped" in written(on)


def test_a_node_counts_once_however_often_its_rotation_began() -> None:
    first = report(PASSED, BEGIN, schedule.WINDOWS).rotations[0]
    again = Report(Verdict((), ()), (replace(first, end=None), first, first))
    assert again.replaced == 1
    other = Report(Verdict((), ()), (first, replace(first, claim="shop-bbbbb")))
    on = console(terminal=False)
    show_report(on, other)
    assert PASSED_TEXT.format("2 nodes were") in written(on)


def test_failed_calls_of_the_hooks_come_first() -> None:
    def failed(name: str, count: int) -> Change:
        thing = {"metadata": {"name": name}, "reason": "SyncError", "count": count}
        return Change(1, 1, "Event", "MODIFIED", thing | {"message": f"Sync error: {name}"})

    other = Change(1, 1, "Event", "ADDED", {"metadata": {"name": "x"}, "reason": "Else"})
    changes = [failed("a", 1), failed("a", 3), failed("b", 1), other]
    told = report(FAILED, BEGIN, schedule.WINDOWS, changes)
    assert told.as_json()["failedSyncs"] == 4
    on = console(terminal=False)
    show_report(on, told)
    lines = written(on).splitlines()
    assert lines[2] == "The hooks failed 4 times: Sync error: a"
    assert lines[3].startswith("FAIL: 2 violations")


def test_the_report_of_a_fail_names_each_violation() -> None:
    on = console(terminal=False)
    show_report(on, Report(FAILED, ()))
    assert written(on).splitlines()[-3:] == [
        "FAIL: 2 violations of what was promised",
        "- one_at_a_time: a and b are being deleted at once",
        "- x: y",
    ]


def test_the_report_tells_three_violations_of_a_kind_and_counts_the_others() -> None:
    many = Verdict(tuple(Violation("x", str(number)) for number in range(5)), ())
    on = console(terminal=False)
    show_report(on, Report(many, ()))
    assert written(on).splitlines()[-5:] == [
        "FAIL: 5 violations of what was promised",
        "- x: 0",
        "- x: 1",
        "- x: 2",
        "- x: and 2 more",
    ]


def test_the_report_as_json() -> None:
    assert report(FAILED, BEGIN, schedule.WINDOWS).as_json() == {
        "verdict": "fail",
        "violations": ["one_at_a_time: a and b are being deleted at once", "x: y"],
        "failedSyncs": 0,
        "badImage": None,
        "rotations": [
            {
                "nodeClaim": "shop-aaaaa",
                "node": "kwok-shop-aaaaa",
                "successor": "shop-ddddd",
                "start": "2026-06-06T22:01:30Z",
                "end": "2026-06-06T22:04:30Z",
                "surgeSeconds": 80,
                "drainSeconds": 70,
                "totalSeconds": 180,
                "window": "2026-06-06T22:00:00Z",
            }
        ],
    }


def test_a_rotation_that_never_ended_is_reported() -> None:
    unfinished = tuple(rotations(rotation()[:15], manifests.POOL))
    elsewhen = BEGIN - timedelta(days=1)
    (told,) = report(Verdict((), unfinished), elsewhen, schedule.WINDOWS).rotations
    assert (told.end, told.surge, told.drain, told.total, told.window) == (None,) * 5
    on = console(terminal=False)
    show_report(on, Report(PASSED, (told,)))
    assert written(on).splitlines()[1].split() == [
        "shop-aaaaa",
        "none",
        "-",
        "-",
        "-",
        "Fri",
        "22:01",
        "none",
    ]
