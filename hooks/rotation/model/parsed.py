"""Defines the results of parsing a value that can be missing or invalid.

A missing annotation becomes None, and an invalid one becomes :class:`Malformed`. Neither is the same as zero.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta


@dataclass(frozen=True, slots=True)
class Malformed:
    """A field or annotation value that is present but cannot be parsed. ``text`` is the original value."""

    text: str


type ParsedTime = datetime | Malformed | None
"""A parsed timestamp: a UTC datetime, :class:`Malformed` if it is invalid, or None if it is missing."""
type ParsedDuration = timedelta | Malformed | None
"""A parsed duration: a timedelta, :class:`Malformed` if invalid, or None if missing or ``Never``."""
