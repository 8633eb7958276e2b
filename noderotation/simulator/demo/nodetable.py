"""Draws the table of the old nodes in the live view. Every colour accompanies a word that says the same."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from rich.table import Table
from rich.text import Text

from noderotation.simulator.demo.columns import fit
from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.demo.rows import UNDER_WAY, Row, State

_LONGEST_STATE: Final = 28
"""The width of the column of states. It is fixed, so that no column moves when a state changes."""
_NEEDS: Final = frozendict({"zone": 80, "age": 80, "successor": 66, "expires": 54})
"""The terminal width from which each optional column is shown."""
_HOUR: Final = timedelta(hours=1)
_GONE: Final = frozenset({State.REPLACED, State.LOST})
_STYLES: Final = frozendict(
    {
        State.WAITING: "dim",
        State.KEPT: "yellow",
        State.REPLACED: "green",
        State.LOST: "bold red",
        State.DRAINING: "bold magenta",
    }
)
_UNDER_WAY: Final = "bold cyan"


def full_table(progress: Progress, width: int) -> Table:
    """Return a table with a heading and one line for each node."""
    table = Table(box=None, expand=True, padding=(0, 1, 0, 0))
    table.add_column("old node", no_wrap=True, overflow="ellipsis", ratio=4)
    table.add_column("zone", no_wrap=True)
    table.add_column("age", no_wrap=True, justify="right")
    table.add_column("expires", no_wrap=True)
    table.add_column("state", no_wrap=True, overflow="ellipsis", width=_LONGEST_STATE)
    table.add_column("successor", no_wrap=True, overflow="ellipsis", ratio=4)
    for row in _by_deadline(progress):
        table.add_row(
            Text(row.claim),
            Text(row.zone.rpartition("-")[2]),
            Text(_age(row, progress.now)),
            _expiry(row),
            _styled(row, _state(row)),
            Text(row.successor),
            style="dim" if row.state is State.REPLACED else "",
        )
    return fit(table, width, _NEEDS)


def compact_table(progress: Progress) -> Table:
    """Return a table with a heading and two nodes on each line, for a terminal with few rows."""
    table = Table(box=None, expand=True, padding=(0, 1, 0, 0))
    for _ in range(2):
        table.add_column("old node", no_wrap=True)
        table.add_column("expires", no_wrap=True)
        table.add_column("state", no_wrap=True, ratio=1)
    rows = _by_deadline(progress)
    half = (len(rows) + 1) // 2
    for first in range(half):
        table.add_row(*(cell for row in rows[first::half] for cell in _compact_cells(row)))
    return table


def _compact_cells(row: Row) -> Sequence[Text]:
    state = str(row.state)
    if row.not_ready and row.state not in _GONE:
        state = "NotReady"
    elif row.blocked_by:
        state = "blocked by a PDB"
    return Text(row.claim), _expiry(row), _styled(row, state)


def _by_deadline(progress: Progress) -> list[Row]:
    return sorted(progress.rows.values(), key=lambda one: (one.deadline or one.created, one.claim))


def _expiry(row: Row) -> Text:
    return Text(f"{row.deadline:%a %H:%M}" if row.deadline else "never")


def _styled(row: Row, state: str) -> Text:
    return Text(state, style=_STYLES.get(row.state, _UNDER_WAY))


def _state(row: Row) -> str:
    if row.not_ready and row.state not in _GONE:
        return f"NotReady, {row.state}" if row.state in UNDER_WAY else "NotReady"
    if row.blocked_by:
        return f"drain blocked by PDB {row.blocked_by}"
    return str(row.state)


def _age(row: Row, now: datetime) -> str:
    if row.state in _GONE:
        return "gone"
    age = now - row.created
    return f"{age.days}d{(age - timedelta(days=age.days)) // _HOUR:02}h"
