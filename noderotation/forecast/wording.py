"""Format the times, durations, numbers and names that occur in sentences."""

from collections.abc import Collection, Iterable
from datetime import UTC, datetime, timedelta, tzinfo
from typing import Final

from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.model.name_lists import format_name_list

_MAX_CONVERTIBLE_TIME: Final = datetime(9999, 12, 30, tzinfo=UTC)
"""The time from which timestamps are not converted to a local time zone, because the year could overflow."""


def local(at: datetime | None, time_zone: tzinfo, time_format: str = "%a %Y-%m-%d %H:%M %Z") -> str:
    """Format a time in the given time zone, or return "-" for None."""
    if at is None:
        return "-"
    # A time at either end of the datetime range is not converted, because the conversion could overflow.
    return (
        at.astimezone(time_zone) if at.year > 1 and at < _MAX_CONVERTIBLE_TIME else at
    ).strftime(time_format)


def roughly(span: timedelta) -> str:
    """Format a duration, rounded down to its two largest units, such as days and hours."""
    unit = 3600 if span >= timedelta(days=1) else 60 if span >= timedelta(hours=1) else 1
    return format_human_duration(span - span % timedelta(seconds=unit))


def counted(number: int, noun: str) -> str:
    """Return a number followed by a noun in singular or plural, such as "1 node" or "3 nodes"."""
    return f"{number:,} {noun}" + ("" if number == 1 else "s")


def named(kind: str, names: Iterable[str], most: int = 3) -> str:
    """Return a kind with the first few names, such as "NodePool web" or "NodePools data, web"."""
    unique = sorted(set(names))
    plural = f"{kind[:-1]}ies" if kind.endswith("y") else f"{kind}s"
    return f"{plural if unique[1:] else kind} {format_name_list(unique, most)}"


def all_named(kind: str, names: Collection[str]) -> str:
    """Return a kind with every name, for a sentence that the user must apply to each object."""
    return named(kind, names, len(names))


def short_node_name(name: str) -> str:
    """Return a Node's name without its DNS domain, such as ``ip-10-0-1-2``. ``--node`` accepts this form."""
    host = name.partition(".")[0]
    return name if host.isdigit() else host


def named_pools(names: Iterable[str], limit: int = 10) -> str:
    """Return a phrase such as "NodePool api" or "NodePools api, web"."""
    return named("NodePool", names, limit)
