"""Lay out text for a terminal: wrap sentences and align tables.

A :class:`Screen` passes all text through :func:`printable`, so that no name or message from the cluster can
send control codes to the terminal.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Final, NamedTuple

from noderotation.console import printable
from noderotation.forecast.wording import short_node_name
from noderotation.wrapping import STANDARD_WIDTH, fit_lines, terminal_width, width_of, wrap

SCREEN_HEIGHT: Final = 23
"""The lines that an answer may take, which leaves one line of a small terminal for the prompt."""
_MAX_WIDTH: Final = 100
"""Longer lines of prose are hard to read, even in a wide terminal."""


def table_lines(
    header: Sequence[str], rows: Sequence[Sequence[str]], width: int | None = None
) -> list[str]:
    """Return the rows below their header as plain columns, or no lines if there are no rows."""
    return [line for row in row_lines(header, rows, width or terminal_width()) for line in row]


def row_lines(header: Sequence[str], rows: Sequence[Sequence[str]], width: int) -> list[list[str]]:
    """Return the lines of each row of a table. Those of the first row begin with the header.

    No cell is cut. If the table is wider than ``width``, the header takes two lines. If that
    is not enough, the widest cells move: those of the first column to a line above their row, and those of
    other columns to an indented line below it.
    """
    if not rows:
        return []
    kept, longest_name = list(range(len(header))), width
    while True:
        cells = [[row[n] if n or len(row[0]) <= longest_name else "" for n in kept] for row in rows]
        sizes = [max(map(len, column)) for column in zip(*cells, strict=True)]
        titles = [header[n] for n in kept]
        lines = _aligned([titles, *cells])
        if max(map(width_of, lines)) > width:
            lines = _aligned(
                [*zip(*map(_split_title, titles, sizes, strict=True), strict=True), *cells]
            )
        if len(kept) == 1 or max(map(width_of, lines)) <= width:
            break
        if sizes[0] > max(width // 3 - 1, *sizes[1:]):
            longest_name = sizes[0] - 1
        else:
            del kept[max(range(1, len(kept)), key=lambda n: (sizes[n], n))]
    moved = {n: title and f"{title.lower()}: " for n, title in enumerate(header) if n not in kept}
    result = []
    for line, row in zip(lines[-len(rows) :], rows, strict=True):
        rest = "; ".join(label + row[n] for n, label in moved.items() if row[n] not in {"", "-"})
        name = wrap(row[0], width) if len(row[0]) > longest_name else []
        result.append([*name, line, *wrap(rest, width, "  ", "  ")])
    result[0][:0] = filter(None, lines[: -len(rows)])
    return result


def _aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in rows]


def _split_title(title: str, size: int) -> tuple[str, str]:
    """Return the two header lines that take the least space above cells that are ``size`` wide."""
    words = title.split()
    splits = ((" ".join(words[:n]), " ".join(words[n:])) for n in range(len(words) + 1))
    return min(splits, key=lambda halves: max(size, *map(len, halves)))


@dataclass(frozen=True, slots=True)
class Screen:
    """The space for a command's output. With ``unlimited``, nothing is cut."""

    width: int = field(default_factory=lambda: min(terminal_width(STANDARD_WIDTH), _MAX_WIDTH))
    unlimited: bool = False

    def height(self, lines: Iterable[str]) -> int:
        """Return how many lines of the screen the text takes, including lines that the terminal wraps."""
        return sum(max(1, -(-width_of(line) // self.width)) for line in lines)

    def holds(self, text: str) -> bool:
        """Return whether the text fits on the screen once its long lines are wrapped."""
        return self.height(fit_lines(text.split("\n"), self.width)) <= SCREEN_HEIGHT

    def wrap(
        self,
        text: str,
        first: str = "",
        rest: str | None = None,
        *,
        most: int | None = None,
    ) -> list[str]:
        """Return the text as at most ``most`` lines.

        The first line starts with ``first``. The others start with ``rest``, or are aligned with the first.
        """
        rest = " " * len(first) if rest is None else rest
        lines = wrap(printable(text), self.width, first, rest)
        if self.unlimited or most is None or len(lines) <= most:
            return lines
        last = f"{lines[most - 1]} "[: self.width - len("...")].rpartition(" ")[0]
        return [*lines[: most - 1], f"{last} ..."]

    def notes(self, notes: Iterable[str], rest: str = "", most: int | None = None) -> list[str]:
        """Return the lines of the notes at the end of a command's output."""
        return [line for note in notes for line in self.wrap(f"note: {note}", "", rest, most=most)]


SCREEN: Final = Screen(_MAX_WIDTH)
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
    # How many rows are always shown.
    required: int = 0

    def lines(self, screen: Screen, indent: str = "") -> list[list[str]]:
        """Return the lines of each row. In a table that is too wide, Nodes lose their DNS domain."""
        rows = [list(map(printable, row)) for row in self.rows]
        width = (terminal_width() if screen.unlimited else screen.width) - len(indent)
        may_shorten = "NODE" in self.header and not screen.unlimited
        if may_shorten and max(map(width_of, _aligned([self.header, *rows]))) > width:
            column = self.header.index("NODE")
            for row in rows:
                row[column] = short_node_name(row[column])
        return [[indent + line for line in row] for row in row_lines(self.header, rows, width)]

    def narrowed(self, screen: Screen, indent: str = "") -> Table:
        """Return the table without as many of its spare columns as it takes to save the most lines."""
        tables = []
        for count in range(len(self.spare) + 1):
            kept = [n for n, title in enumerate(self.header) if title not in self.spare[:count]]
            header, *rows = ([row[n] for n in kept] for row in (self.header, *self.rows))
            tables.append(Table(self.noun, header, rows))
        return min(tables, key=lambda table: sum(map(len, table.lines(screen, indent))))


class Items(NamedTuple):
    """A list of sentences, of which the last may be left out. ``noun`` names one, or is "" for an aside."""

    noun: str
    rows: Sequence[str]
    wanted: int = 1
    # Whether the first row gets its turn before all rows of other blocks.
    is_urgent: bool = False
    required: int = 0


type Block = str | Table | Items
"""A string is a paragraph that is always shown."""
GAP: Final = Items("", [""], wanted=SCREEN_HEIGHT)
"""An empty line between two topics, which gives way only to required and urgent rows."""


def screen_lines(blocks: Sequence[Block], screen: Screen) -> list[str]:
    """Return the blocks as lines for a terminal, with an empty line around each table."""
    lines: list[str] = []
    for block in blocks:
        if isinstance(block, str):
            lines += screen.wrap(block)
        elif block == GAP:
            lines += [""] if lines and lines[-1] else []
        elif isinstance(block, Items):
            for row in block.rows:
                lines += screen.wrap(row, rest="  ")
        elif block.rows:
            lines += [""] if lines and lines[-1] else []
            lines += [*chain.from_iterable(block.lines(screen)), ""]
    return lines if not lines or lines[-1] else lines[:-1]
