"""Write CSV in which a spreadsheet program reads every name and message as text."""

import csv
import io
import re
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import Final

from noderotation.console import plain_value, printable

type Cell = str | int | bool | datetime | timedelta | None

_MONTH: Final = (
    "jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?|oct(ober)?"
    "|nov(ember)?|dec(ember)?"
)
_CONVERTED: Final = re.compile(rf"[^a-z]|(true|false) *$|({_MONTH})[-./, \d]+$", re.IGNORECASE)
"""Matches text that could become a formula, a number, a date or a boolean, such as ``1e5`` or ``mar-1``."""
_FORMULA_AFTER_SEMICOLON: Final = re.compile(r'(?<=;)(?=[ "]*[-=+@])')
"""In many locales, a spreadsheet program starts a new cell at each semicolon, even between quotes."""


def to_csv(header: Sequence[str], rows: Iterable[Sequence[Cell]]) -> str:
    """Return a CSV document. Text that a spreadsheet would convert gets a leading apostrophe."""
    out = io.StringIO()
    writer = csv.writer(out, lineterminator="\n")
    writer.writerow(header)
    writer.writerows([_format(cell) for cell in row] for row in rows)
    return out.getvalue()


def _format(cell: Cell) -> str | int | None:
    if isinstance(cell, bool):
        return str(cell).lower()
    if isinstance(cell, datetime | timedelta):
        return plain_value(cell)
    if not isinstance(cell, str):
        return cell
    text = _FORMULA_AFTER_SEMICOLON.sub("'", printable(cell))
    return f"'{text}" if _CONVERTED.match(text) else text
