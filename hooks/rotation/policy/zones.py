"""Looks up time zones by name and converts local wall-clock times to UTC.

Zone data comes only from the ``tzdata`` package. That way, a container image with a missing or outdated
zone database cannot change when a maintenance window opens.
"""

import re
from datetime import UTC, datetime
from functools import lru_cache
from importlib.resources import files
from typing import Final
from zoneinfo import ZoneInfo

from hooks.rotation.model.durations import ZERO

_TZDATA_PACKAGE: Final = "tzdata"
_PSEUDO_ZONES: Final = frozenset({"Factory"})
"""Names that tzdata lists but that are not real time zones. "Factory" means "not configured yet"."""

_FIXED_OFFSET_ZONE: Final = re.compile("Etc/GMT[+-][1-9][0-9]?")
_ZONE_SUGGESTIONS: Final = frozendict(
    {
        "EST": "America/New_York",
        "MST": "America/Denver",
        "HST": "Pacific/Honolulu",
        "GMT": "Europe/London",
    }
)


def is_known_zone(name: str) -> bool:
    """Return whether ``name`` exactly matches a time zone in the IANA database."""
    # The name is looked up in a list, and is never used as a file path here.
    return name in known_zones()


@lru_cache(maxsize=1024)
def load_zone(name: str) -> ZoneInfo:
    """Return the time zone with this IANA name, or raise :class:`LookupError` if there is none."""
    if not is_known_zone(name):
        raise LookupError(f"unknown time zone {name[:64]!r}")
    with files(_TZDATA_PACKAGE).joinpath("zoneinfo", *name.split("/")).open("rb") as data:
        return ZoneInfo.from_file(data, key=name)


def fixed_offset_hint(name: str) -> str:
    """Return advice for the user if the time zone is easily mistaken for a place's local time.

    For example, ``EST`` has no daylight saving time, so the advice suggests ``America/New_York``. Return
    an empty string if no advice is needed.
    """
    if name in _ZONE_SUGGESTIONS:
        suggestion = _ZONE_SUGGESTIONS[name]
        return (
            f"{name} never switches to daylight saving time. To follow local time, use a zone such "
            f"as {suggestion}."
        )
    if _FIXED_OFFSET_ZONE.fullmatch(name):
        offset = f"UTC{'-' if '+' in name else '+'}{name[8:]}"
        return (
            f"{name} means {offset} all year. To follow local time, use a zone such as "
            "Europe/Berlin."
        )
    return ""


def to_utc(local_zone: ZoneInfo, opens: datetime, closes: datetime) -> tuple[datetime, datetime]:
    """Convert a period's local times to UTC. If a clock change repeats a time, the period is the longer one.

    The arguments are naive datetimes, which halve the cost of computing a year of maintenance windows.
    """
    # A time that daylight saving time skips moves forward by the length of the gap, because the offset
    # from before the change is applied.
    start = opens - (local_zone.utcoffset(opens) or ZERO)
    # For a skipped time, fold=1 alone would move the result backward. The smaller offset gives the
    # later instant, which is correct for both skipped and repeated times.
    repeated = closes.replace(fold=1)
    end = closes - min(local_zone.utcoffset(closes) or ZERO, local_zone.utcoffset(repeated) or ZERO)
    return start.replace(tzinfo=UTC), end.replace(tzinfo=UTC)


@lru_cache(maxsize=1)
def known_zones() -> frozenset[str]:
    """Return the names of all IANA time zones."""
    text = files(_TZDATA_PACKAGE).joinpath("zones").read_text(encoding="utf-8")
    return frozenset(text.split()) - _PSEUDO_ZONES
