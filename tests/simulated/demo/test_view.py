"""How the demo looks: on a terminal, without one, without colours, and in a narrow one."""

import re
from datetime import datetime

import pytest

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.demo.report import report
from noderotation.simulator.demo.reportview import show_report
from noderotation.simulator.demo.rows import State
from noderotation.simulator.demo.view import LiveTable, PlainLines, Screen, picture, screen
from tests.support.simulator.demo.consoles import console, written
from tests.support.simulator.demo.histories import (
    BEGIN,
    FAILED,
    PASSED,
    blocked_drain,
    rotation,
    served,
)

COLOUR = re.compile(r"\x1b\[[0-9;]*(?:3[0-7]|9[0-7]|4[0-7])[0-9;]*m")


def progress(changes: int | None = None) -> Progress:
    shown = Progress(manifests.POOL, schedule.WINDOWS, BEGIN)
    for change in rotation()[:changes]:
        shown.see(change)
    return shown


def shown(width: int, changes: int | None = None) -> list[str]:
    """The picture as text, line by line."""
    on = console(width, terminal=False)
    on.print(picture(progress(changes), 24, width))
    return [line.rstrip() for line in written(on).splitlines()]


def test_the_picture() -> None:
    assert shown(80, 21) == [
        "Sat 2026-06-06 22:03:00 UTC                 Window OPEN until 24:00 (1h57m left)",
        "Rotating node shop-aaaaa: successor Ready                   0 of 3 nodes rotated",
        "old node       zone    age expires   state                        successor",
        "shop-aaaaa     b    19d14h Sun 08:00 successor Ready              shop-ddddd",
        "shop-bbbbb     b    19d13h Sun 09:00 waiting",
        "shop-ccccc     b    19d12h Sun 10:00 do-not-disrupt",
        "Faults, administrators and Events ".ljust(80, "─"),
        *[""] * 5,
        "Rotation steps ".ljust(80, "─"),
        "Sat 22:00:00 A maintenance window opens and lasts until 24:00.",
        "Sat 22:01:30 noderotation starts to rotate node shop-aaaaa, which would expire",
        "             on Sun 08:00.",
        "Sat 22:02:00 noderotation cordons node shop-aaaaa.",
        "Sat 22:02:10 A placeholder Pod requests capacity for the Pods of shop-aaaaa.",
        "Sat 22:02:20 Karpenter launches the new node shop-ddddd.",
        "Sat 22:02:40 The new node shop-ddddd is Ready.",
        "Sat 22:02:50 The placeholder Pod reserves that capacity on node shop-ddddd.",
        *[""] * 2,
    ]


@pytest.mark.parametrize("width", [40, 80, 120, 200])
def test_no_line_is_wider_than_the_terminal(width: int) -> None:
    assert max(map(len, shown(width))) <= width


@pytest.mark.parametrize("width", [40, 50, 60, 70, 79])
def test_a_narrow_terminal_still_tells_which_node_is_how_far(width: int) -> None:
    lines = shown(width, 21)
    assert [line.split()[0] for line in lines[3:6]] == ["shop-aaaaa", "shop-bbbbb", "shop-ccccc"]
    assert [state in line for state, line in zip(STATES, lines[3:6], strict=True)] == [True] * 3
    on = console(width)
    show_report(on, report(PASSED, BEGIN, schedule.WINDOWS))
    assert "shop-aaaaa" in written(on).splitlines()[2]


STATES = ("successor Ready", "waiting", "do-not-disrupt")


def test_a_node_that_is_not_ready_says_so() -> None:
    lost = progress()
    lost.rows["shop-bbbbb"].not_ready = True
    on = console(terminal=False)
    on.print(picture(lost))
    assert "waiting" not in written(on)
    assert "NotReady" in written(on)
    lost.rows["shop-ccccc"].state = State.COMING
    lost.rows["shop-ccccc"].not_ready = True
    on.print(picture(lost))
    assert "NotReady, awaits successor" in written(on)


def test_a_drain_that_a_budget_blocks_names_it() -> None:
    blocked = Progress(manifests.POOL, schedule.WINDOWS, BEGIN)
    for change in blocked_drain():
        blocked.see(change)
    on = console(terminal=False)
    on.print(picture(blocked))
    assert "drain blocked by PDB web" in written(on)


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        (4, "Single-replica Service till is up: 1 Pod Ready"),
        (6, "Single-replica Service till is up: 2 Pods Ready"),
        (9, "Single-replica Service till is DOWN"),
    ],
)
def test_the_head_tells_of_each_service(changes: int, line: str) -> None:
    till = Progress(manifests.POOL, schedule.WINDOWS, BEGIN)
    for change in served()[:changes]:
        till.see(change)
    on = console(terminal=False)
    on.print(picture(till, 24))
    lines = [one.rstrip() for one in written(on).splitlines()]
    assert lines[2] == line
    assert len(lines) < 24


@pytest.mark.parametrize(
    ("at", "head"),
    [
        (schedule.WINDOWS[0].end, "Window closed, opens Sun 04:00"),
        (schedule.WINDOWS[1].start, "Window OPEN until 06:00 (2h left)"),
        (schedule.WINDOWS[1].end, "Window closed"),
    ],
)
def test_the_head_tells_the_next_edge(at: datetime, head: str) -> None:
    later = progress()
    later.move_to(at)
    on = console(terminal=False)
    on.print(picture(later))
    assert written(on).splitlines()[0].rstrip().endswith(head)


def test_a_terminal_gets_the_moving_picture_and_all_others_lines(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert isinstance(screen(console()), LiveTable)
    assert isinstance(screen(console(terminal=False)), PlainLines)
    monkeypatch.setenv("TERM", "dumb")
    assert isinstance(screen(console()), PlainLines)


def test_without_a_terminal_there_are_plain_lines_and_no_control_characters() -> None:
    on = console(terminal=False)
    with screen(on) as lines:
        lines.show(progress(17))
        lines.show(progress())
    show_report(on, report(PASSED, BEGIN, schedule.WINDOWS))
    text = written(on)
    assert text.splitlines()[:4] == [
        "Sat 22:00:00   A maintenance window opens and lasts until 24:00.",
        "Sat 22:01:30   noderotation starts to rotate node shop-aaaaa, which would expire",
        "               on Sun 08:00.",
        "Sat 22:02:00   noderotation cordons node shop-aaaaa.",
    ]
    filled = [line for line in text.splitlines() if line]
    assert len(filled) == len(set(filled))
    assert [one for one in text if not one.isprintable() and one != "\n"] == []
    assert max(map(len, filled)) <= 80


def test_a_terminal_shows_the_announcements_again_when_the_live_view_ends() -> None:
    on, halted = console(), progress()
    with screen(on) as moving:
        moving.show(halted)
        halted.announce("Rotations are halted.")
        moving.show(halted)
    assert written(on).endswith(" * Rotations are halted.\n")


def test_colours_are_left_out_when_they_are_not_wanted(monkeypatch: pytest.MonkeyPatch) -> None:
    coloured = console()
    coloured.print(picture(progress()))
    monkeypatch.setenv("NO_COLOR", "1")
    plain = console()
    plain.print(picture(progress()))
    show_report(plain, report(FAILED, BEGIN, schedule.WINDOWS))
    assert COLOUR.search(written(coloured)) is not None
    assert COLOUR.search(written(plain)) is None


def test_the_moving_picture_leaves_the_cursor_as_it_was() -> None:
    on = console()
    with screen(on) as moving:
        moving.show(progress(17))
        moving.show(progress())
    text = written(on)
    assert text.count("\x1b[?25l") == text.count("\x1b[?25h") == 1


def test_nothing_shows_nothing() -> None:
    with Screen() as silent:
        silent.show(progress())
