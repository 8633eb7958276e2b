"""Define and interpret the flags that ``history`` and ``report`` share."""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta, tzinfo
from typing import Final

import click

from hooks.protocol.manifests.suggestions import closest_names
from hooks.rotation.model.durations import ZERO, parse_flag_duration
from hooks.rotation.policy.zones import load_zone
from noderotation.flags.shared import Flags, all_flag, combined, grouped, source_flags
from noderotation.flags.values import zone_flag
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.period import EPOCH, Period
from noderotation.inputs.history_source import DUMP_COMMAND
from noderotation.inputs.times import parse_time_flag
from noderotation.output.layout import SCREEN, Screen
from noderotation.wrapping import terminal_width

EPILOG: Final = (
    f"\b\nTo read a file, save the output of this command and pass it as FILE:\n{DUMP_COMMAND}"
)
_TIME_FORMS: Final = (
    "a duration before now such as 12h or 90d, a date, or a time such as 2026-11-29T22:00"
)


@dataclass(frozen=True, slots=True)
class Scope:
    """The flags that choose the period and the NodePools, and how much of the result is shown."""

    since: datetime | timedelta | None
    until: datetime | timedelta | None
    zone: tzinfo
    pools: tuple[str, ...]
    everything: bool

    def period(self, now: datetime, default_since: Callable[[datetime], datetime]) -> Period:
        """Return the period, which ends no later than now. ``default_since`` receives the period's end."""
        until = min(_resolve(self.until, now) or now, now)
        period = Period(_resolve(self.since, now) or default_since(until), until, self.zone)
        if period.since > until:
            raise click.BadParameter(
                f"{period.moment(period.since)} is after the end of the period,"
                f" {period.moment(until)}. Choose an earlier time.",
                param_hint="--since",
            )
        return period

    def narrow(self, archive: Archive) -> Archive:
        """Return the part of the archive that ``--pool`` selects."""
        for pool in self.pools:
            require_name("--pool", "NodePool", pool, archive.pools)
        return archive.of_pools(self.pools) if self.pools else archive

    def screen(self, in_pipe: int = SCREEN.width) -> Screen:
        """Return the space for text."""
        return Screen(min(terminal_width(in_pipe), SCREEN.width), unlimited=self.everything)


def require_name(flag: str, kind: str, name: str, known: Iterable[str]) -> None:
    """Raise BadParameter with the closest of the ``known`` names, unless ``name`` is one of them."""
    choices = set(known) - {""}
    if name not in choices:
        name = name[:253]
        listed = ", ".join(map(repr, closest_names(name, choices)))
        hint = f" The closest names are {listed}." if listed else ""
        raise click.BadParameter(
            f"The history has no {kind} named {name!r}.{hint}", param_hint=flag
        )


def history_flags(since_default: str) -> Flags:
    """Return a decorator that adds the shared flags, which a command receives as ``source`` and ``scope``."""
    return combined(
        click.option(
            "--since",
            metavar="TIME",
            help=f"The start of the period: {_TIME_FORMS}. The default is {since_default}.",
        ),
        click.option("--until", metavar="TIME", help="The end of the period. The default is now."),
        zone_flag(
            default="UTC",
            show_default=True,
            help="The time zone in which times are shown, and in which --since and --until are read.",
        ),
        click.option(
            "--pool", "pools", metavar="NAME", multiple=True, help="Only this NodePool. Repeatable."
        ),
        all_flag("Print every row, instead of one screen."),
        source_flags,
        grouped("scope", _parse_scope),
    )


def _parse_scope(
    since: str | None, until: str | None, timezone: str, *, pools: tuple[str, ...], everything: bool
) -> Scope:
    zone = load_zone(timezone)
    first, last = _parse_bound(since, "--since", zone), _parse_bound(until, "--until", zone)
    return Scope(first, last, zone, pools, everything)


def _parse_bound(text: str | None, flag: str, zone: tzinfo) -> datetime | timedelta | None:
    if text is None:
        return None
    with suppress(ValueError):
        if (span := parse_flag_duration(text)) >= ZERO:
            return span
    try:
        return parse_time_flag(text, flag, zone)
    except click.BadParameter:
        message = f"{text[:64]!r} is not a time. Write {_TIME_FORMS}."
        raise click.BadParameter(message, param_hint=flag) from None


def _resolve(bound: datetime | timedelta | None, now: datetime) -> datetime | None:
    return max(now - bound, EPOCH) if isinstance(bound, timedelta) else bound
