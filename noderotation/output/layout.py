"""Lay out a short answer so that it fits on one screen. An answer is a sequence of blocks."""

from __future__ import annotations

from collections.abc import Sequence
from textwrap import wrap
from typing import Final, NamedTuple, TypeAlias

from forecast.wording import counted, short_node_name
from noderotation.output import words

SCREEN_WIDTH: Final = 100
SCREEN_HEIGHT: Final = 23
"""The lines that an answer may take, which leaves one line of a small terminal for the prompt."""


class Table(NamedTuple):
    """A table whose last rows may be left out. ``noun`` names what one row stands for."""

    noun: str
    header: Sequence[str]
    rows: Sequence[Sequence[str]]
    # How many rows get their turn in the first round. In each later round, every block gets one more row.
    wanted: int = 1
    # The headers of the columns that are left out, in this order, if long names make the table too wide.
    spare: Sequence[str] = ()


class Items(NamedTuple):
    """A list of sentences, of which the last may be left out. ``noun`` names one of them."""

    noun: str
    rows: Sequence[str]
    wanted: int = 1
    # Whether the first row gets its turn before all rows of other blocks.
    is_urgent: bool = False


Block: TypeAlias = str | Table | Items
"""A string is a paragraph that is always shown."""


def table_lines(header: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the rows below their header as plain columns, or no lines if there are no rows."""
    widths = [max(map(len, column)) for column in zip(header, *rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in (header, *rows) if rows]


def narrow_table_lines(table: Table) -> list[str]:
    """Return the lines of a table. If it is too wide, the Nodes are shown without their DNS domain."""
    rows = [list(map(words.printable, row)) for row in table.rows]
    lines = table_lines(table.header, rows)
    if "NODE" not in table.header or all(len(line) <= SCREEN_WIDTH for line in lines):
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
            lines += _wrapped(block, "")
        elif isinstance(block, Items):
            lines += [line for row in block.rows for line in _wrapped(row, "  ")]
        elif block.rows:
            lines += [*([""] if lines and lines[-1] else []), *narrow_table_lines(block), ""]
    return lines if not lines or lines[-1] else lines[:-1]


def _wrapped(text: str, indent: str) -> list[str]:
    return wrap(
        words.printable(text),
        SCREEN_WIDTH,
        subsequent_indent=indent,
        break_on_hyphens=False,
        break_long_words=False,
    )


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
    return sum(max(-(-len(line) // SCREEN_WIDTH), 1) for line in screen_lines(blocks))


def _without_spare_columns(table: Table) -> Table:
    """Return the table without as few spare columns as make it fit, or unchanged if it cannot fit."""
    for count in range(len(table.spare) + 1):
        kept = [n for n, title in enumerate(table.header) if title not in table.spare[:count]]
        header, *rows = ([row[n] for n in kept] for row in (table.header, *table.rows))
        narrower = Table(table.noun, header, rows)
        if all(len(line) <= SCREEN_WIDTH for line in narrow_table_lines(narrower)):
            return narrower
    return table


def _cut(blocks: Sequence[Block], shown: dict[int, int]) -> list[Block]:
    kept: list[Block] = []
    omitted: dict[str, int] = {}
    columns = 0
    for n, block in enumerate(blocks):
        if isinstance(block, str):
            kept.append(block)
            continue
        if isinstance(block, Table):
            table = _without_spare_columns(block._replace(rows=block.rows[: shown[n]]))
            columns += len(block.header) - len(table.header)
            kept.append(table)
        else:
            kept.append(Items(block.noun, block.rows[: shown[n]]))
        omitted[block.noun] = omitted.get(block.noun, 0) + len(block.rows) - shown[n]
    omitted["column"] = columns
    counts = [counted(count, noun) for noun, count in omitted.items() if count]
    return [*kept, f"Not shown: {', '.join(counts)}. Add --all to see them."] if counts else kept
