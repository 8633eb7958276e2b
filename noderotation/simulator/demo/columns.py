"""Drops optional columns from a table when the terminal is too narrow, so that no name is cut off."""

from collections.abc import Mapping
from typing import Final

from rich.table import Table

WIDEST: Final = 100
"""The widest that a table gets. In a wider table, the eye loses the line between a name and its state."""


def fit(table: Table, width: int, needs: Mapping[str, int]) -> Table:
    """Drop each column that needs a wider terminal. ``needs`` maps titles to minimum widths."""
    table.columns = [one for one in table.columns if width >= needs.get(str(one.header), 0)]
    return table
