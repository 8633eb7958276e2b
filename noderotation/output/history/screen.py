"""Lay out sentences and tables so that they fit on one screen.

All text passes through :func:`noderotation.output.words.printable` here, so that no name or message from the
cluster can send control codes to the terminal.
"""

from __future__ import annotations

import re
import textwrap
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from forecast.wording import counted
from noderotation.output.words import printable

HEIGHT: Final = 23
"""The lines of a screen, apart from the line for the shell's prompt."""
_INDENT: Final = "  "
_NAME_OR_NUMBER: Final = re.compile(r"\S*[-/\d]\S*")


@dataclass(frozen=True, slots=True)
class Entry:
    """A table row that needs an explanation, such as a failed attempt."""

    noun: str
    summary: str
    detail: str
    cells: Sequence[str]


@dataclass(frozen=True, slots=True)
class Screen:
    """The space for a command's output. With ``unlimited``, nothing is cut."""

    width: int
    unlimited: bool = False

    def room_after(self, *blocks: Sequence[str]) -> int | None:
        """Return how many lines the blocks leave free, or None if there is no limit."""
        return None if self.unlimited else HEIGHT - sum(map(self.height, blocks))

    def height(self, lines: Iterable[str]) -> int:
        """Return how many lines of the screen the text takes, including lines that the terminal wraps."""
        return sum(max(1, -(-len(line) // self.width)) for line in lines)

    def wrap(self, text: str, first: str = "", most: int | None = None) -> list[str]:
        """Return the text as lines, of which the first starts with ``first``, and cut it after ``most``."""
        return textwrap.wrap(
            printable(text),
            self.width,
            initial_indent=first,
            subsequent_indent=" " * len(first),
            break_on_hyphens=False,
            max_lines=None if self.unlimited else most,
            placeholder=" ...",
        )

    def bullets(self, texts: Sequence[str], room: int | None) -> list[str]:
        """Return a list of as many of the texts as fit, followed by the number of the others."""
        items = [self.wrap(text, "- ", 2) for text in texts]
        shown = len(items)
        while (
            room is not None
            and shown > 1
            and sum(map(len, items[:shown])) + (shown < len(items)) > room
        ):
            shown -= 1
        rest = [f"- ... and {len(items) - shown} more. Add --all to see them."]
        return [line for item in items[:shown] for line in item] + rest * (shown < len(items))

    def table(
        self,
        header: Sequence[str],
        rows: Iterable[Sequence[str]],
        optional: Sequence[str],
        indent: str = "",
    ) -> list[str]:
        """Return the header and one line for each row.

        A name is never cut. If the table is too wide, the ``optional`` columns are left out, in that order.
        """
        lines = [header, *([printable(cell) or "-" for cell in row] for row in rows)]
        widths = {name: max(len(line[i]) for line in lines) for i, name in enumerate(header)}
        for name in optional:
            if len(indent) + sum(widths.values()) + 2 * (len(widths) - 1) > self.width:
                del widths[name]
        kept = [(i, widths[name]) for i, name in enumerate(header) if name in widths]
        return [indent + "  ".join(line[i].ljust(n) for i, n in kept).rstrip() for line in lines]

    def explained_table(
        self,
        header: Sequence[str],
        entries: Sequence[Entry],
        optional: Sequence[str],
        room: int | None,
    ) -> tuple[list[str], int]:
        """Return a table whose rows are grouped under their explanations, and the number of rows shown.

        If ``room`` is short, similar explanations are merged, and each group shows only its first rows.
        """
        title, *rows = self.table(header, (entry.cells for entry in entries), optional, _INDENT)
        free = None if room is None else room - self.height([title])
        groups = self._group(entries, rows, free)
        shown = [len(lines) if free is None else 0 for _, lines in groups]
        # The groups take turns, so that a rare explanation is not pushed out by a common one.
        for turn in range(HEIGHT):
            for index, (heading, lines) in enumerate(groups[:HEIGHT]):
                if free is not None and shown[index] == turn < len(lines):
                    needed = self.height([lines[turn], *([] if turn else heading)])
                    if needed <= free:
                        free, shown[index] = free - needed, turn + 1
        body = [
            line
            for (heading, lines), count in zip(groups, shown, strict=True)
            for line in (heading + lines[:count] if count else ())
        ]
        return [title, *body], sum(shown)

    def _group(
        self, entries: Sequence[Entry], rows: Sequence[str], room: int | None
    ) -> list[tuple[list[str], list[str]]]:
        """Return the heading and the rows of each group, in the finest grouping that fits."""
        # Each level has a key for the details, and the most lines that a heading may take.
        levels: tuple[tuple[Callable[[str], str], int], ...] = (
            (str, 4),
            (partial(_NAME_OR_NUMBER.sub, ""), 3),
            (partial(_NAME_OR_NUMBER.sub, ""), 2),
            (lambda _: "", 2),
        )
        groups: list[tuple[list[str], list[str]]] = []
        for key, most in levels:
            members = defaultdict(list)
            for index, entry in enumerate(entries):
                members[entry.noun, entry.summary, key(entry.detail)].append(index)
            groups = [
                (self._heading([entries[i] for i in group], most), [rows[i] for i in group])
                for group in list(members.values())[: None if room is None else HEIGHT]
            ]
            if room is None or sum(self.height([*top, lines[0]]) for top, lines in groups) <= room:
                break
        return groups

    def _heading(self, group: Sequence[Entry], most: int) -> list[str]:
        first = group[0]
        is_shared = all(entry.detail == first.detail for entry in group)
        detail = first.detail if is_shared or not first.detail else f"For example: {first.detail}"
        text = " ".join(filter(None, (first.summary, detail)))
        return self.wrap(f"{counted(len(group), first.noun)}. {text}", most=most)
