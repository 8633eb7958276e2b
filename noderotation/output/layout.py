"""Lay out text for a terminal: wrap sentences, align tables, and cut an answer to one screen.

A :class:`Screen` passes all text through :func:`printable`, so that no name or message from the cluster can
send control codes to the terminal.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from noderotation.console import printable as printable  # noqa: PLC0414 - part of this module's interface
from noderotation.forecast.wording import counted, short_node_name
from noderotation.wrapping import STANDARD_WIDTH, fit_lines, terminal_width, width_of, wrap

SCREEN_HEIGHT: Final = 23
"""The lines that an answer may take, which leaves one line of a small terminal for the prompt."""
_MAX_WIDTH: Final = 100
"""Longer lines of prose are hard to read, even in a wide terminal."""


def table_lines(
    header: Sequence[str], rows: Sequence[Sequence[str]], width: int | None = None
) -> list[str]:
    """Return the rows below their header as plain columns, or no lines if there are no rows.

    No cell is cut. If the table is wider than ``width`` or the terminal, the header takes two lines. If that
    is not enough, the widest cells move: those of the first column to a line above their row, and those of
    other columns to an indented line below it.
    """
    if not rows:
        return []
    width = width or terminal_width()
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
    result = list(filter(None, lines[: -len(rows)]))
    for line, row in zip(lines[-len(rows) :], rows, strict=True):
        rest = "; ".join(label + row[n] for n, label in moved.items() if row[n] not in {"", "-"})
        result += wrap(row[0], width) if len(row[0]) > longest_name else ()
        result += [line, *wrap(rest, width, "  ", "  ")]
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

    def room_after(self, *blocks: Sequence[str]) -> int | None:
        """Return how many lines the blocks leave free, or None if there is no limit."""
        return None if self.unlimited else SCREEN_HEIGHT - sum(map(self.height, blocks))

    def height(self, lines: Iterable[str]) -> int:
        """Return how many lines of the screen the text takes, including lines that the terminal wraps."""
        return sum(max(1, -(-width_of(line) // self.width)) for line in lines)

    def holds(self, text: str) -> bool:
        """Return whether the text fits on the screen once its long lines are wrapped."""
        return self.height(fit_lines(text.split("\n"), self.width)) <= SCREEN_HEIGHT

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
            lines = [indent + line for line in _aligned([table.header, *table.rows]) if cells]
            if self.fits(lines):
                break
        return lines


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

    def ever_narrower(self) -> Iterator[Table]:
        """Yield the whole table, and then the table without one more spare column each time."""
        for count in range(len(self.spare) + 1):
            kept = [n for n, title in enumerate(self.header) if title not in self.spare[:count]]
            header, *rows = ([row[n] for n in kept] for row in (self.header, *self.rows))
            yield Table(self.noun, header, rows)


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


def narrow_table_lines(table: Table, screen: Screen) -> list[str]:
    """Return the lines of a table. If it is too wide, the Nodes are shown without their DNS domain."""
    rows = [list(map(printable, row)) for row in table.rows]
    is_too_wide = not (screen.unlimited or screen.fits(_aligned([table.header, *rows])))
    if "NODE" in table.header and is_too_wide:
        column = table.header.index("NODE")
        for row in rows:
            row[column] = short_node_name(row[column])
    return table_lines(table.header, rows, None if screen.unlimited else screen.width)


def screen_lines(blocks: Sequence[Block], screen: Screen | None = None) -> list[str]:
    """Return the blocks as lines for a terminal, with an empty line around each table."""
    screen = screen or Screen()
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
            lines += [
                *([""] if lines and lines[-1] else []),
                *narrow_table_lines(block, screen),
                "",
            ]
    return lines if not lines or lines[-1] else lines[:-1]


def fit_to_screen(blocks: Sequence[Block], screen: Screen | None = None) -> list[Block]:
    """Return the blocks with as many rows as fit on one screen, and a last line about the other rows."""
    screen = screen or Screen()

    def fits(cut: Sequence[Block]) -> bool:
        return screen.height(screen_lines(cut, screen)) <= SCREEN_HEIGHT

    lists = {n: block for n, block in enumerate(blocks) if not isinstance(block, str)}
    shown = {n: block.required for n, block in lists.items()}
    turns = sorted(
        (_round(block, row), -block.wanted, n, row)
        for n, block in lists.items()
        for row in range(min(len(block.rows), SCREEN_HEIGHT))
    )
    if len(turns) <= SCREEN_HEIGHT:
        whole = _cut(screen, blocks, {n: len(block.rows) for n, block in lists.items()})
        if fits(whole):
            return whole
    for *_, n, row in turns:
        if shown[n] == row and fits(_cut(screen, blocks, shown | {n: row + 1})):
            shown[n] = row + 1
    return _cut(screen, blocks, shown)


def _round(block: Table | Items, row: int) -> int:
    """Return in which round a row gets the chance to take a line of the screen."""
    if isinstance(block, Items) and block.is_urgent and not row:
        return -1
    return max(row + 1 - block.wanted, 0)


def _cut(screen: Screen, blocks: Sequence[Block], shown: dict[int, int]) -> list[Block]:
    kept: list[Block] = []
    omitted: dict[str, int] = {}
    lacks_columns = False
    for n, block in enumerate(blocks):
        if isinstance(block, str):
            kept.append(block)
            continue
        if isinstance(block, Table):
            whole = block._replace(rows=block.rows[: shown[n]])
            table = min(whole.ever_narrower(), key=lambda t: len(narrow_table_lines(t, screen)))
            lacks_columns |= len(table.header) < len(block.header)
            kept.append(table)
        else:
            kept.append(block._replace(rows=block.rows[: shown[n]]))
        if block.noun:
            omitted[block.noun] = omitted.get(block.noun, 0) + len(block.rows) - shown[n]
    counts = [counted(count, f"more {noun}") for noun, count in omitted.items() if count]
    rest = counts[:1] + ["other details" if counts else "every column"] * (
        lacks_columns or len(counts) > 1
    )
    return [*kept, f"Add --all to see {' and '.join(rest)}."] if rest else kept
