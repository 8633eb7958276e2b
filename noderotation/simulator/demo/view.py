"""Shows the running demo: as a live view on a terminal, and as plain lines elsewhere.

The live view fits into 80 columns and 24 rows. :mod:`.reportview` prints the closing summary.
"""

from datetime import timedelta
from time import monotonic
from typing import Final, Self, override

from rich.console import Console, Group, RenderableType
from rich.constrain import Constrain
from rich.live import Live
from rich.table import Table
from rich.text import Text

from hooks.rotation.model.durations import format_human_duration
from noderotation.simulator.demo.columns import WIDEST
from noderotation.simulator.demo.messagepanes import TITLES, message_panes
from noderotation.simulator.demo.nodetable import compact_table, full_table
from noderotation.simulator.demo.progress import Message, Progress
from noderotation.simulator.demo.wrapping import STANDARD_WIDTH, text_width, wrapped

FRAME: Final = 0.09
"""The minimum number of seconds between two pictures."""
_MOST_MESSAGE_ROWS: Final = 30
_ENOUGH_MESSAGE_ROWS: Final = 9
"""If the full table of nodes leaves fewer rows for messages, the compact table is used."""
_FIXED_ROWS: Final = 4 + TITLES
"""The rows for the clock, the activity, the table's heading, the cursor, and the titles of the panes."""
_MINUTE: Final = timedelta(minutes=1)


class Screen:
    """Shows the demo inside a ``with`` block. This base class shows nothing, which suits JSON output."""

    def __enter__(self) -> Self:
        """Start to show the demo."""
        return self

    def __exit__(self, *_: object) -> None:
        """Leave the terminal as it was found."""

    def show(self, progress: Progress) -> None:
        """Show the current state."""


class PlainLines(Screen):
    """Prints each message once. This is for files, pipes and terminals that cannot move the cursor."""

    def __init__(self, console: Console) -> None:
        """Start before the first message."""
        self._console = console
        self._headline = ""
        self._shown = 0

    @override
    def show(self, progress: Progress) -> None:
        """Print the messages that are new, and the headline if it has changed."""
        for one in progress.messages[self._shown :]:
            _print_message(self._console, one)
        self._shown = len(progress.messages)
        if progress.headline != self._headline:
            lines = wrapped(progress.headline, text_width(self._console))
            self._console.out("\n" * bool(self._headline) + "\n".join(lines))
            self._headline = progress.headline


class LiveTable(Screen):
    """Redraws the live view when :meth:`show` is called, about ten times a second at most.

    There is no automatic refresh, because another thread would see half-applied changes.
    """

    def __init__(self, console: Console) -> None:
        """Prepare the view. Nothing is drawn outside of a ``with`` block."""
        self._console = console
        self._drawn = float("-inf")
        self._headline = ""
        self._announcements: list[Message] = []
        self._live = Live(
            console=console, auto_refresh=False, transient=True, vertical_overflow="crop"
        )

    @override
    def __enter__(self) -> Self:
        """Start to draw."""
        self._live.start()
        return self

    @override
    def __exit__(self, *_: object) -> None:
        """Replace the live view with all announcements, so that the viewer can read them again."""
        self._live.stop()
        for one in self._announcements:
            _print_message(self._console, one)

    @override
    def show(self, progress: Progress) -> None:
        """Draw the view, unless it was drawn a moment ago with the same headline."""
        self._announcements = progress.announcements
        if monotonic() - self._drawn >= FRAME or progress.headline != self._headline:
            self._drawn, self._headline = monotonic(), progress.headline
            width, height = self._console.size
            self._live.update(picture(progress, height, width), refresh=True)


def _print_message(console: Console, message: Message) -> None:
    prefix = f"{message.at:%a %H:%M:%S} {'*' if message.is_announcement else ' '} "
    console.out("\n".join(wrapped(message.text, text_width(console), prefix)))


def screen(console: Console) -> Screen:
    """Return the best kind of screen for the console."""
    moves = console.is_terminal and not console.is_dumb_terminal
    return LiveTable(console) if moves else PlainLines(console)


def picture(progress: Progress, height: int = 50, width: int = 80) -> RenderableType:
    """Return the live view: the headline, the clock, the nodes, and the last messages that fit."""
    width = min(width, WIDEST)
    headline = [Text(line, style="bold") for line in wrapped(progress.headline, width)]
    free = height - _FIXED_ROWS - len(headline) - len(progress.services)
    count = len(progress.rows)
    if free - count < _ENOUGH_MESSAGE_ROWS and width >= STANDARD_WIDTH:
        nodes, free = compact_table(progress), free - (count + 1) // 2
    else:
        nodes, free = full_table(progress, width), free - count
    messages = message_panes(progress, max(2, min(_MOST_MESSAGE_ROWS, free)), width)
    return Constrain(Group(*headline, _head(progress), nodes, messages), width)


def _head(progress: Progress) -> RenderableType:
    rows = ", ".join(f"{row.claim}: {row.state}" for row in progress.under_way)
    doing = Text(f"Rotating node {rows}" if rows else progress.activity or _idle(progress))
    replaced = Text(f"{progress.replaced} of {len(progress.rows)} nodes rotated", style="bold")
    return Group(
        _line_of(Text(f"{progress.now:%a %Y-%m-%d %H:%M:%S} UTC", style="bold"), _window(progress)),
        _line_of(doing, replaced),
        *(_line_of(_service(service, ready)) for service, ready in progress.services.items()),
    )


def _line_of(left: Text, right: Text | None = None) -> RenderableType:
    """Return a line with text on the left and on the right, laid out independently of other lines."""
    line = Table.grid(padding=(0, 1, 0, 0), expand=True)
    line.add_column(ratio=1, no_wrap=True, overflow="ellipsis")
    line.add_column(justify="right", no_wrap=True)
    line.add_row(left, right)
    return line


def _service(name: str, ready: int) -> Text:
    if not ready:
        return Text(f"Single-replica Service {name} is DOWN", style="bold red")
    pods = "1 Pod" if ready == 1 else f"{ready} Pods"
    return Text(
        f"Single-replica Service {name} is up: {pods} Ready",
        style="green" if ready == 1 else "cyan",
    )


def _window(progress: Progress) -> Text:
    if progress.open_window is not None:
        left = format_human_duration((progress.open_window.end - progress.now) // _MINUTE * _MINUTE)
        ends = progress.open_window.closes
        return Text(f"Window OPEN until {ends} ({left} left)", style="bold green")
    if progress.next_window is not None:
        return Text(f"Window closed, opens {progress.next_window.start:%a %H:%M}", style="yellow")
    return Text("Window closed", style="yellow")


def _idle(progress: Progress) -> str:
    if progress.rows and progress.replaced == len(progress.rows):
        return "No rotation is in progress"
    return (
        "Pausing between two rotations"
        if progress.open_window
        else "Waiting for a maintenance window"
    )
