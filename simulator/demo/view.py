"""The demo on a terminal: a live table, or plain lines where there is no terminal.

Owns the looks until the end, which :mod:`.reportview` shows. What is shown comes from
:mod:`.progress`; every colour stands beside a word that says the same, and nothing is wider than
the terminal.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from time import monotonic
from types import MappingProxyType
from typing import Final, Self

from rich import box
from rich.console import Console, Group, RenderableType
from rich.constrain import Constrain
from rich.live import Live
from rich.panel import Panel
from rich.table import Table
from rich.text import Text
from typing_extensions import override

from hooks.rotation.model.durations import format_human_duration
from simulator.demo.columns import WIDEST, fit
from simulator.demo.progress import Message, Progress
from simulator.demo.rows import UNDER_WAY, Row, State

MESSAGES: Final = 30
FRAME: Final = 0.09
"""Seconds between two pictures, at least."""
_AROUND: Final = 7
"""Lines beside nodes, services and messages: titles, frames, the head, and the cursor's."""
_STATE: Final = 27
"""The longest state, so that no column moves when one comes."""
_NEEDS: Final = MappingProxyType({"zone": 80, "age": 80, "successor": 66, "deadline": 54})
"""From which width of the terminal on there is room for a column."""
_MINUTE: Final = timedelta(minutes=1)
_HOUR: Final = timedelta(hours=1)
_STYLES: Final = MappingProxyType(
    {
        State.WAITING: "dim",
        State.KEPT: "yellow",
        State.REPLACED: "green",
        State.LOST: "bold red",
        State.DRAINING: "bold magenta",
    }
)
_UNDER_WAY: Final = "bold cyan"


class Screen:
    """Where the demo is shown, from ``with`` on; this one shows nothing: the output is for programs."""

    def __enter__(self) -> Self:
        """Begin."""
        return self

    def __exit__(self, *_: object) -> None:
        """Leave the terminal as it was found."""

    def show(self, progress: Progress) -> None:
        """Show how far it is."""


class PlainLines(Screen):
    """One line for each message: for files, pipes and terminals that can't move the cursor."""

    def __init__(self, console: Console) -> None:
        """Begin with the first message."""
        self._console = console
        self._shown = 0

    @override
    def show(self, progress: Progress) -> None:
        """Print what has happened since the last time."""
        for one in progress.messages[self._shown :]:
            mark = "* " if one.aside else "  "
            self._console.print(f"{one.at:%a %H:%M:%S} {mark}{one.text}", soft_wrap=True)
        self._shown = len(progress.messages)


class LiveTable(Screen):
    """The table, drawn anew when it is shown, ten times a second at most.

    Nothing draws by itself: another thread would see half a change.
    """

    def __init__(self, console: Console) -> None:
        """Nothing is drawn before ``with``."""
        self._console = console
        self._drawn = float("-inf")
        self._live = Live(console=console, auto_refresh=False, vertical_overflow="crop")

    @override
    def __enter__(self) -> Self:
        """Begin to draw."""
        self._live.start()
        return self

    @override
    def __exit__(self, *_: object) -> None:
        """Leave the last picture standing."""
        self._live.stop()

    @override
    def show(self, progress: Progress) -> None:
        """Draw it, unless it was drawn only just now."""
        if monotonic() - self._drawn >= FRAME:
            self._drawn = monotonic()
            width, height = self._console.size
            self._live.update(picture(progress, height, width), refresh=True)


def screen(console: Console) -> Screen:
    """The best way to show it on this console."""
    moves = console.is_terminal and not console.is_dumb_terminal
    return LiveTable(console) if moves else PlainLines(console)


def picture(progress: Progress, height: int = 50, width: int = 80) -> RenderableType:
    """Head, nodes, and as many of the last messages as the height has room for."""
    taken = _AROUND + len(progress.rows) + len(progress.services)
    room = max(2, min(MESSAGES, height - taken))
    return Constrain(
        Group(_head(progress), _nodes(progress, width), _messages(progress, room)), WIDEST
    )


def _head(progress: Progress) -> RenderableType:
    rows = ", ".join(f"{row.claim}: {row.state}" for row in progress.under_way)
    doing = Text(f"replacing {rows}" if rows else progress.activity or _idle(progress))
    replaced = Text(f"{progress.replaced} of {len(progress.rows)} nodes replaced", style="bold")
    return Group(
        _line_of(Text(_clock(progress.now) + " UTC", style="bold"), _window(progress)),
        _line_of(doing, replaced),
        *(_line_of(_service(service, ready)) for service, ready in progress.services.items()),
    )


def _line_of(left: Text, right: Text | None = None) -> RenderableType:
    """A line of its own: what stands above or below takes none of its room."""
    line = Table.grid(padding=(0, 1, 0, 0), expand=True)
    line.add_column(ratio=1, no_wrap=True, overflow="ellipsis")
    line.add_column(justify="right", no_wrap=True)
    line.add_row(left, right)
    return line


def _service(name: str, ready: int) -> Text:
    if not ready:
        return Text(f"Service {name} is DOWN", style="bold red")
    pods = "1 Pod" if ready == 1 else f"{ready} Pods"
    return Text(f"Service {name} is up: {pods} Ready", style="green" if ready == 1 else "cyan")


def _window(progress: Progress) -> Text:
    if progress.open_window is not None:
        left = format_human_duration((progress.open_window.end - progress.now) // _MINUTE * _MINUTE)
        ends = progress.open_window.closes
        return Text(f"window OPEN until {ends} ({left} left)", style="bold green")
    if progress.next_window is not None:
        return Text(f"window closed, opens {progress.next_window.start:%a %H:%M}", style="yellow")
    return Text("window closed", style="yellow")


def _idle(progress: Progress) -> str:
    if progress.rows and progress.replaced == len(progress.rows):
        return "nothing left to do"
    return "between two rotations" if progress.open_window else "waiting for the window"


def _nodes(progress: Progress, width: int) -> RenderableType:
    table = Table(box=box.SIMPLE_HEAD, expand=True, padding=(0, 1, 0, 0), show_edge=False)
    table.add_column("node", no_wrap=True, overflow="ellipsis", ratio=4)
    table.add_column("zone", no_wrap=True)
    table.add_column("age", no_wrap=True, justify="right")
    table.add_column("deadline", no_wrap=True)
    table.add_column("state", no_wrap=True, overflow="ellipsis", width=_STATE)
    table.add_column("successor", no_wrap=True, overflow="ellipsis", ratio=4)
    for row in sorted(
        progress.rows.values(), key=lambda one: (one.deadline or one.created, one.claim)
    ):
        table.add_row(
            Text(row.claim),
            Text(row.zone.rpartition("-")[2]),
            Text(_age(row, progress.now)),
            Text(f"{row.deadline:%a %H:%M}" if row.deadline else "never"),
            Text(_state(row), style=_STYLES.get(row.state, _UNDER_WAY)),
            Text(row.successor),
            style="dim" if row.state is State.REPLACED else "",
        )
    return fit(table, width, _NEEDS)


def _state(row: Row) -> str:
    if row.not_ready and row.state not in {State.REPLACED, State.LOST}:
        return f"{row.state}, not Ready" if row.state in UNDER_WAY else "not Ready"
    if row.blocked_by:
        return f"{row.state}, budget {row.blocked_by}"
    return str(row.state)


def _age(row: Row, now: datetime) -> str:
    if row.state in {State.REPLACED, State.LOST}:
        return "gone"
    age = now - row.created
    return f"{age.days}d{(age - timedelta(days=age.days)) // _HOUR:02}h"


def _messages(progress: Progress, room: int) -> RenderableType:
    lines = [_line(one) for one in progress.messages[-room:]]
    lines += [Text("")] * (room - len(lines))
    return Panel(Group(*lines), title="what happened", title_align="left", box=box.HORIZONTALS)


def _line(one: Message) -> Text:
    line = Text(f"{one.at:%a %H:%M:%S} ", style="dim", no_wrap=True, overflow="ellipsis")
    return line.append(one.text, style="yellow" if one.aside else "not dim")


def _clock(at: datetime) -> str:
    return f"{at:%a %Y-%m-%d %H:%M:%S}"
