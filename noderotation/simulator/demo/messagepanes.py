"""Draws the lower part of the live view: the announcements, and below them the steps of the rotations.

Announcements have a pane of their own, so that the many routine steps cannot push them off the screen.
"""

from collections.abc import Sequence
from typing import Final

from rich.console import Group, RenderableType
from rich.rule import Rule
from rich.text import Text

from noderotation.simulator.demo.progress import Message, Progress
from noderotation.simulator.demo.wrapping import wrapped

TITLES: Final = 2
"""The rows that the titles of the two panes take."""
_ANNOUNCEMENT_ROWS: Final = 5


def message_panes(progress: Progress, rows: int, width: int) -> RenderableType:
    """Return both panes with ``rows`` rows of text. The newest announcements take what they need."""
    announcements = progress.announcements
    steps = [one for one in progress.messages if not one.is_announcement]
    newest = [one for one in announcements if one.at == announcements[-1].at]
    needed = sum(len(_lines(one, rows + 1, width)) for one in newest)
    upper = min(rows + 1, max(needed, min(_ANNOUNCEMENT_ROWS, rows - 1)))
    parts = [_title("Faults, administrators and Events"), *_last(announcements, upper, width)]
    if upper <= rows:
        parts += [_title("Rotation steps"), *_last(steps, rows - upper, width)]
    return Group(*parts)


def _title(text: str) -> RenderableType:
    return Rule(Text(text, style="bold"), align="left", style="dim")


def _last(messages: Sequence[Message], rows: int, width: int) -> list[Text]:
    """Return exactly ``rows`` lines, with as many of the last messages as fit completely."""
    lines: list[Text] = []
    for one in reversed(messages):
        more = _lines(one, rows, width)
        if lines and len(more) + len(lines) > rows:
            break
        lines = more + lines
    return (lines + [Text("")] * rows)[:rows]


def _lines(message: Message, rows: int, width: int) -> list[Text]:
    time = f"{message.at:%a %H:%M:%S} "
    style = "yellow" if message.is_announcement else ""
    lines = wrapped(message.text, width, time)
    # A message that would be cut off also uses the column below its time.
    first, *rest = lines if len(lines) <= rows else wrapped(time + message.text, width)
    head = Text.assemble((first[: len(time)], "dim"), (first[len(time) :], style))
    return [head, *(Text(line, style) for line in rest)]
