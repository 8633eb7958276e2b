"""What the demo says at its end: for people and for programs."""

from dataclasses import replace
from datetime import timedelta

import pytest

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.comparison import Comparison, Figures
from noderotation.simulator.demo.report import Report, report
from noderotation.simulator.demo.reportview import show_report
from noderotation.simulator.verdict.checks import Verdict, Violation
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.rotations import rotations
from tests.support.simulator.demo.consoles import console, written
from tests.support.simulator.demo.histories import BEGIN, FAILED, PASSED, rotation


def test_the_report_of_a_pass() -> None:
    on = console(terminal=False)
    show_report(on, report(PASSED, BEGIN, schedule.WINDOWS))
    assert written(on).splitlines() == [
        "",
        "old node   successor  provisioning drain total started   window",
        "shop-aaaaa shop-ddddd        1m20s 1m10s    3m Sat 22:01 22:00-24:00",
        "",
        "PASS: noderotation replaced 1 node before they expired, inside the maintenance",
        "windows, and each only after its Pods were Ready elsewhere. On the bad image,",
        "one Pod at a time failed and returned to its old node. No service went down, and",
        "no PodDisruptionBudget was violated.",
    ]


@pytest.mark.parametrize("width", [40, 200])
def test_lines_in_a_file_are_wrapped_at_80_columns_and_have_no_trailing_spaces(width: int) -> None:
    standard, other = console(terminal=False), console(width, terminal=False)
    for on in (standard, other):
        show_report(on, report(PASSED, BEGIN, schedule.WINDOWS))
    assert written(other) == written(standard)
    assert [line for line in written(other).splitlines() if line != line.rstrip()] == []


def test_the_comparison_shows_the_figures_of_each_run_in_its_own_column() -> None:
    both = Comparison(Figures(1, 2, 3.4, 4.6, 5, 3600, 7, 8), Figures(9, 8, 7, 6, 5, 90, 3, 2))
    on = console(terminal=False)
    show_report(on, replace(report(PASSED, BEGIN, schedule.WINDOWS), comparison=both))
    _, _, table, *_ = written(on).split("\n\n")
    assert table.splitlines() == [
        "Comparison                                      noderotation  Karpenter alone",
        "Nodes drained inside a maintenance window                  1                9",
        "Nodes drained before a replacement was Ready               2                8",
        "Seconds that Pods waited for a node, in total              3                7",
        "Seconds the single-replica Deployment was down             5                6",
        "New nodes launched                                         5                5",
        "Time to replace all nodes                                 1h               2m",
        "Bad image: nodes drained before the rollback               7                3",
        "Bad image: most Pods unavailable at once                   8                2",
    ]


def test_a_node_counts_once_however_often_its_rotation_began() -> None:
    first = report(PASSED, BEGIN, schedule.WINDOWS).rotations[0]
    again = Report(Verdict((), ()), (replace(first, end=None), first, first))
    assert again.replaced == 1
    other = Report(Verdict((), ()), (first, replace(first, claim="shop-bbbbb")))
    on = console(terminal=False)
    show_report(on, other)
    assert "replaced 2 nodes" in " ".join(written(on).split())


def test_failed_calls_of_the_hooks_come_first() -> None:
    def failed(name: str, count: int) -> Change:
        thing = {"metadata": {"name": name}, "reason": "SyncError", "count": count}
        return Change(1, 1, "Event", "MODIFIED", thing | {"message": f"Sync error: {name}"})

    other = Change(1, 1, "Event", "ADDED", {"metadata": {"name": "x"}, "reason": "Else"})
    changes = [failed("a", 1), failed("a", 3), failed("b", 1), other]
    told = report(FAILED, BEGIN, schedule.WINDOWS, changes)
    assert told.report_fields()["failedSyncs"] == 4
    on = console(terminal=False)
    show_report(on, told)
    lines = written(on).splitlines()
    assert lines[4] == "Calls to noderotation failed 4 times. The first error was: Sync error: a"
    assert lines[5].startswith("FAIL: The demo found 2 violations")


def test_the_report_of_a_fail_names_each_violation() -> None:
    on = console(terminal=False)
    show_report(on, Report(FAILED, ()))
    assert written(on).splitlines()[-3:] == [
        "FAIL: The demo found 2 violations of noderotation's guarantees.",
        "- one_at_a_time: a and b are being deleted at once",
        "- x: y",
    ]


def test_the_report_tells_three_violations_of_a_kind_and_counts_the_others() -> None:
    many = Verdict(tuple(Violation("x", str(number)) for number in range(5)), ())
    on = console(terminal=False)
    show_report(on, Report(many, (), has_faults=True))
    assert written(on).splitlines()[-5:] == [
        "FAIL: The demo found 5 violations of noderotation's guarantees.",
        "- x: 0",
        "- x: 1",
        "- x: 2",
        "- x: 2 more. Use --output json to list them all.",
    ]


def test_the_report_as_json() -> None:
    assert report(FAILED, BEGIN, schedule.WINDOWS).report_fields() == {
        "verdict": "fail",
        "violations": ["one_at_a_time: a and b are being deleted at once", "x: y"],
        "failedSyncs": 0,
        "badImage": None,
        "moveFirst": None,
        "comparison": None,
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
    assert written(on).splitlines()[2].split() == [
        "shop-aaaaa",
        "none",
        "-",
        "-",
        "-",
        "Fri",
        "22:01",
        "none",
    ]
