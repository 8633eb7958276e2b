"""Group the rows of a table under their explanations, and choose the rows that fit on the screen."""

import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from noderotation.forecast.wording import counted
from noderotation.output.layout import SCREEN_HEIGHT, Screen

_INDENT: Final = "  "
_NAME_OR_NUMBER: Final = re.compile(r"\S*[-/\d]\S*")


@dataclass(frozen=True, slots=True)
class Entry:
    """A table row that needs an explanation, such as a failed attempt."""

    noun: str
    summary: str
    detail: str
    cells: Sequence[str]


def explained_table(
    screen: Screen,
    header: Sequence[str],
    entries: Sequence[Entry],
    optional: Sequence[str],
    room: int | None,
) -> tuple[list[str], int]:
    """Return a table whose rows are grouped under their explanations, and the number of rows shown.

    If ``room`` is short, similar explanations are merged, and each group shows only its first rows.
    """
    title, *rows = screen.table(header, (entry.cells for entry in entries), optional, _INDENT)
    free = None if room is None else room - screen.height([title])
    groups = _group(screen, entries, rows, free)
    shown = [len(lines) if free is None else 0 for _, lines in groups]
    # The groups take turns, so that a rare explanation is not pushed out by a common one.
    for turn in range(SCREEN_HEIGHT):
        for index, (heading, lines) in enumerate(groups[:SCREEN_HEIGHT]):
            if free is not None and shown[index] == turn < len(lines):
                needed = screen.height([lines[turn], *([] if turn else heading)])
                if needed <= free:
                    free, shown[index] = free - needed, turn + 1
    body = [
        line
        for (heading, lines), count in zip(groups, shown, strict=True)
        for line in (heading + lines[:count] if count else ())
    ]
    # Above an explanation, the header would be far from its first row.
    first = next((top for (top, _), count in zip(groups, shown, strict=True) if count), ())
    body.insert(len(first), title)
    return body, sum(shown)


def _group(
    screen: Screen, entries: Sequence[Entry], rows: Sequence[str], room: int | None
) -> list[tuple[list[str], list[str]]]:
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
    has_room_for_all = room is not None and screen.height(rows) + 2 * len(kinds) <= room
    groups: list[tuple[list[str], list[str]]] = []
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
        needed = (lines if has_room_for_all else lines[:1] for _, lines in groups)
        height = sum(map(screen.height, (*needed, *(top for top, _ in groups))))
        if room is None or (height <= room and len(cut) == len(set(cut))):
            break
    return groups


def _heading(screen: Screen, group: Sequence[Entry], most: int) -> list[str]:
    first = group[0]
    is_shared = all(entry.detail == first.detail for entry in group)
    detail = first.detail if is_shared or not first.detail else f"For example: {first.detail}"
    text = " ".join(filter(None, (first.summary, detail)))
    return screen.wrap(f"{counted(len(group), first.noun)}: {text}", most=most)
