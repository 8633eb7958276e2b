"""Group the rows of a table under their explanations."""

import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from noderotation.forecast.wording import counted
from noderotation.output.layout import SCREEN_HEIGHT, Screen, Table
from noderotation.output.one_screen import Part

_INDENT: Final = "  "
_NAME_OR_NUMBER: Final = re.compile(r"\S*[-/\d]\S*")


@dataclass(frozen=True, slots=True)
class Entry:
    """A table row that needs an explanation, such as a failed attempt."""

    noun: str
    summary: str
    detail: str
    cells: Sequence[str]


def record_lines(table: Table, screen: Screen, indent: str = "") -> list[list[str]]:
    """Return the lines of each row, with a dash in each empty cell."""
    rows = [[cell or "-" for cell in row] for row in table.rows]
    return table._replace(rows=rows).narrowed(screen, indent).lines(screen, indent)


def room_beside(parts: Sequence[Part], screen: Screen) -> int | None:
    """Return how many lines the parts that are always shown leave for a table, or None for no limit."""
    if screen.unlimited:
        return None
    # The table also needs an empty line above it, and one that says how to see more.
    return SCREEN_HEIGHT - 2 - sum(screen.height(part.forms[0]) for part in parts if not part.rank)


def explained_table(
    screen: Screen, columns: Table, entries: Sequence[Entry], room: int | None
) -> list[Part]:
    """Return the entries as the rows of the empty table ``columns``, grouped under their explanations.

    If ``room`` is short, similar explanations are merged.
    """
    table = columns._replace(rows=[entry.cells for entry in entries])
    parts = []
    for heading, rows in _group(screen, entries, record_lines(table, screen, _INDENT), room):
        # The groups take turns, so that a rare explanation is not pushed out by a common one.
        for turn, row in enumerate(rows if room is None else rows[:SCREEN_HEIGHT], 1):
            lines = [*heading, *row] if turn == 1 else row
            parts.append(Part(turn, [lines], noun=f"more {table.noun}"))
    return parts


def _group(
    screen: Screen, entries: Sequence[Entry], rows: Sequence[list[str]], room: int | None
) -> list[tuple[list[str], list[list[str]]]]:
    """Return the heading and the rows of each group, in the finest grouping that fits."""
    # Each level has a key for the details, and the most lines that a heading may take.
    levels: tuple[tuple[Callable[[str], str], int], ...] = (
        (str, 4),
        (partial(_NAME_OR_NUMBER.sub, ""), 3),
        (partial(_NAME_OR_NUMBER.sub, ""), 2),
        (lambda _: "", 2),
    )
    kinds = {(entry.noun, entry.summary) for entry in entries}
    # A row matters more than the details of another row's explanation, unless some rows must go anyway.
    has_room_for_all = room is not None and sum(map(len, rows)) + 2 * len(kinds) <= room
    groups: list[tuple[list[str], list[list[str]]]] = []
    for key, most in levels:
        members = defaultdict(list)
        for index, entry in enumerate(entries):
            members[entry.noun, entry.summary, key(entry.detail)].append(index)
        groups = [
            (_heading(screen, [entries[i] for i in group], most), [rows[i] for i in group])
            for group in list(members.values())[: None if room is None else SCREEN_HEIGHT]
        ]
        # Headings with the same summary look alike once their details are cut off.
        cut = [
            name[:2]
            for name, (top, _) in zip(members, groups, strict=False)
            if name[1] and top[-1].endswith(" ...")
        ]
        needed = (row for _, own in groups for row in (own if has_room_for_all else own[:1]))
        height = sum(map(len, (*needed, *(top for top, _ in groups))))
        if room is None or (height <= room and len(cut) == len(set(cut))):
            break
    return groups


def _heading(screen: Screen, group: Sequence[Entry], most: int) -> list[str]:
    first = group[0]
    is_shared = all(entry.detail == first.detail for entry in group)
    detail = first.detail if is_shared or not first.detail else f"For example: {first.detail}"
    text = " ".join(filter(None, (first.summary, detail)))
    return screen.wrap(f"{counted(len(group), first.noun)}: {text}", most=most)
