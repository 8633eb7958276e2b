"""Lay out text for a terminal: wrap sentences, align tables, and cut an answer to one screen.

A :class:`Screen` passes all text through :func:`printable`, so that no name or message from the cluster can
send control codes to the terminal.
"""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple, TypeAlias

from forecast.wording import counted, short_node_name
from hooks.values import value_class

SCREEN_HEIGHT: Final = 23
"""The lines that an answer may take, which leaves one line of a small terminal for the prompt."""


def printable(text: str) -> str:
    """Return the text with each unprintable character replaced by its escape sequence.

    This stops text from the cluster from sending control codes to the terminal or starting a new line.
    """
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)


def table_lines(header: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the rows below their header as plain columns, or no lines if there are no rows."""
    widths = [max(map(len, column)) for column in zip(header, *rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in (header, *rows) if rows]


@value_class
class Screen:
    """The space for a command's output. With ``unlimited``, nothing is cut."""

    width: int = 100
    unlimited: bool = False

    def room_after(self, *blocks: Sequence[str]) -> int | None:
        """Return how many lines the blocks leave free, or None if there is no limit."""
        return None if self.unlimited else SCREEN_HEIGHT - sum(map(self.height, blocks))

    def height(self, lines: Iterable[str]) -> int:
        """Return how many lines of the screen the text takes, including lines that the terminal wraps."""
        return sum(max(1, -(-len(line) // self.width)) for line in lines)

    def fits(self, lines: Sequence[str]) -> bool:
        """Return whether no line is wider than the screen."""
        return self.height(lines) == len(lines)

    def wrap(
        self,
        text: str,
        first: str = "",
        rest: str | None = None,
        *,
        most: int | None = None,
        split_words: bool = True,
    ) -> list[str]:
        """Return the text as at most ``most`` lines.

        The first line starts with ``first``. The others start with ``rest``, or are aligned with the first.
        """
        return textwrap.wrap(
            printable(text),
            self.width,
            initial_indent=first,
            subsequent_indent=" " * len(first) if rest is None else rest,
            break_on_hyphens=False,
            break_long_words=split_words,
            max_lines=None if self.unlimited else most,
            placeholder=" ...",
        )

    def notes(self, notes: Iterable[str], rest: str = "", most: int | None = None) -> list[str]:
        """Return the lines of the notes at the end of a command's output."""
        return [line for note in notes for line in self.wrap(f"note: {note}", "", rest, most=most)]

    def bullets(self, texts: Sequence[str], room: int | None) -> list[str]:
        """Return a list of as many of the texts as fit, followed by the number of the others."""
        items = [self.wrap(text, "- ", most=2) for text in texts]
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
        spare: Sequence[str],
        indent: str = "",
    ) -> list[str]:
        """Return the header and one line for each row.

        A name is never cut. If the table is too wide, the ``spare`` columns are left out, in that order.
        """
        cells = [[printable(cell) or "-" for cell in row] for row in rows]
        lines: list[str] = []
        for table in Table("", header, cells, spare=spare).ever_narrower():
            lines = [indent + line for line in table_lines(table.header, table.rows)]
            if self.fits(lines):
                break
        return lines


SCREEN: Final = Screen()
"""The screen of output whose width does not depend on the terminal."""


class Table(NamedTuple):
    """A table whose last rows may be left out. ``noun`` names what one row stands for."""

    noun: str
    header: Sequence[str]
    rows: Sequence[Sequence[str]]
    # How many rows get their turn in the first round. In each later round, every block gets one more row.
    wanted: int = 1
    # The headers of the columns that are left out, in this order, if long names make the table too wide.
    spare: Sequence[str] = ()

    def ever_narrower(self) -> Iterator[Table]:
        """Yield the whole table, and then the table without one more spare column each time."""
        for count in range(len(self.spare) + 1):
            kept = [n for n, title in enumerate(self.header) if title not in self.spare[:count]]
            header, *rows = ([row[n] for n in kept] for row in (self.header, *self.rows))
            yield Table(self.noun, header, rows)


class Items(NamedTuple):
    """A list of sentences, of which the last may be left out. ``noun`` names one of them."""

    noun: str
    rows: Sequence[str]
    wanted: int = 1
    # Whether the first row gets its turn before all rows of other blocks.
    is_urgent: bool = False


Block: TypeAlias = str | Table | Items
"""A string is a paragraph that is always shown."""


def narrow_table_lines(table: Table) -> list[str]:
    """Return the lines of a table. If it is too wide, the Nodes are shown without their DNS domain."""
    rows = [list(map(printable, row)) for row in table.rows]
    lines = table_lines(table.header, rows)
    if "NODE" not in table.header or SCREEN.fits(lines):
        return lines
    column = table.header.index("NODE")
    for row in rows:
        row[column] = short_node_name(row[column])
    return table_lines(table.header, rows)


def screen_lines(blocks: Sequence[Block]) -> list[str]:
    """Return the blocks as lines for a terminal, with an empty line around each table."""
    lines: list[str] = []
    for block in blocks:
        if isinstance(block, str):
            lines += SCREEN.wrap(block, split_words=False)
        elif isinstance(block, Items):
            for row in block.rows:
                lines += SCREEN.wrap(row, rest="  ", split_words=False)
        elif block.rows:
            lines += [*([""] if lines and lines[-1] else []), *narrow_table_lines(block), ""]
    return lines if not lines or lines[-1] else lines[:-1]


def fit_to_screen(blocks: Sequence[Block]) -> list[Block]:
    """Return the blocks with as many rows as fit on one screen, and a last line about the other rows."""
    lists = {n: block for n, block in enumerate(blocks) if not isinstance(block, str)}
    shown = dict.fromkeys(lists, 0)
    turns = sorted(
        (_round(block, row), -block.wanted, n, row)
        for n, block in lists.items()
        for row in range(min(len(block.rows), SCREEN_HEIGHT))
    )
    if len(turns) <= SCREEN_HEIGHT:
        whole = _cut(blocks, {n: len(block.rows) for n, block in lists.items()})
        if _height(whole) <= SCREEN_HEIGHT:
            return whole
    for *_, n, row in turns:
        if shown[n] == row and _height(_cut(blocks, shown | {n: row + 1})) <= SCREEN_HEIGHT:
            shown[n] = row + 1
    return _cut(blocks, shown)


def _round(block: Table | Items, row: int) -> int:
    """Return in which round a row gets the chance to take a line of the screen."""
    if isinstance(block, Items) and block.is_urgent and not row:
        return -1
    return max(row + 1 - block.wanted, 0)


def _height(blocks: Sequence[Block]) -> int:
    return SCREEN.height(screen_lines(blocks))


def _cut(blocks: Sequence[Block], shown: dict[int, int]) -> list[Block]:
    kept: list[Block] = []
    omitted: dict[str, int] = {}
    columns = 0
    for n, block in enumerate(blocks):
        if isinstance(block, str):
            kept.append(block)
            continue
        if isinstance(block, Table):
            whole = block._replace(rows=block.rows[: shown[n]])
            fitting = (t for t in whole.ever_narrower() if SCREEN.fits(narrow_table_lines(t)))
            table = next(fitting, whole)
            columns += len(block.header) - len(table.header)
            kept.append(table)
        else:
            kept.append(Items(block.noun, block.rows[: shown[n]]))
        omitted[block.noun] = omitted.get(block.noun, 0) + len(block.rows) - shown[n]
    omitted["column"] = columns
    counts = [counted(count, noun) for noun, count in omitted.items() if count]
    return [*kept, f"Not shown: {', '.join(counts)}. Add --all to see them."] if counts else kept
