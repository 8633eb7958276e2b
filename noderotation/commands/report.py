"""Implement ``noderotation report``, which shows whether any node was older than a limit."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from functools import partial
from typing import Final

import click

from forecast.history.age_causes import current_blockers
from forecast.history.age_report import AgeReport, build_age_report
from forecast.history.archive import Archive
from forecast.history.node_ages import Verdict
from hooks.history.model import BlockedBy
from noderotation.console import print_note, print_text, to_json
from noderotation.flags.history import EPILOG, Scope, history_flags
from noderotation.flags.shared import output_flag
from noderotation.flags.values import SECOND, duration_flag
from noderotation.inputs.cluster_reading import OnDemandReader
from noderotation.inputs.forecast_source import open_listing
from noderotation.inputs.history_source import read_archive, saved_by
from noderotation.inputs.source import Source
from noderotation.output.history.report_data import report_csv, report_json
from noderotation.output.history.report_text import report_text
from noderotation.output.layout import printable

_DEFAULT_PERIOD: Final = timedelta(days=30)
_FIRST_SYNC: Final = timedelta(minutes=10)
"""How far apart the histories of NodePools can begin although they began with the same installation."""
_EXIT_STATUSES: Final[Mapping[Verdict | None, int]] = {Verdict.OVER: 1, Verdict.UNKNOWN: 3}


@click.command(name="report", epilog=EPILOG)
@duration_flag(
    "--max-age",
    "limit",
    least=SECOND,
    most=timedelta.max,
    problem="{!r} is less than one second. Write an age such as 21d.",
    help="The highest age that a node may reach, such as 21d. Without it, only the ages are shown.",
)
@history_flags("30 days before the end, or the start of the history if that is later")
@output_flag(
    "text",
    "json",
    "csv",
    "html",
    description="The output format. html is a self-contained document.",
)
def command(*, source: Source, scope: Scope, limit: timedelta | None, output: str) -> None:
    """Show how old each node became, and whether any node was older than a limit.

    The report covers the nodes that ended in the period and the nodes that are running, and states what
    the history cannot show. The command reads the given files. If you give no file, it reads your cluster.

    The exit status is 1 if a node was older than --max-age. It is 3 if no known node was, but the history
    is too incomplete to rule it out.
    """
    notes: list[str] = []
    whole, now = read_archive(source, notes)
    archive = scope.narrow(whole)
    period = scope.period(now, partial(_default_since, archive))

    if scope.since is None and period.until - period.since < _DEFAULT_PERIOD:
        notes.append("The period is shorter than 30d, because the complete history begins later.")
    if "NodePool" in archive.missing_kinds and not scope.pools:
        notes.append(
            "Without NodePools in the input, a NodePool with no nodes and no history is not covered."
        )

    def find_blockers(claims: frozenset[str]) -> Mapping[str, BlockedBy]:
        # What blocks a rotation now does not explain a period that has ended earlier.
        return _blockers(source, whole, claims, now, notes) if period.until == now else {}

    # In a quiet cluster, the newest timestamp can be weeks older than the dump.
    is_guessed = bool(source.files) and source.at is None and period.until == whole.newest
    report = build_age_report(
        archive,
        period,
        limit,
        pools=scope.pools,
        notes=notes,
        find_blockers=find_blockers,
        saved_by=saved_by(source) if is_guessed else None,
    )
    _print(report, output, scope)
    if report.verdict in _EXIT_STATUSES:
        raise click.exceptions.Exit(_EXIT_STATUSES[report.verdict])


def _default_since(archive: Archive, until: datetime) -> datetime:
    """Return the start of the default period, which leaves out the time before the history begins."""
    inventories = archive.inventories.values()
    begins = sorted(each.recording_since for each in inventories)
    starts = [at for at in begins if at - begins[0] <= _FIRST_SYNC]
    starts += [each.pruned_before for each in inventories if each.pruned_before]
    return max([until - _DEFAULT_PERIOD, *(at for at in starts if at <= until)])


def _blockers(
    source: Source, archive: Archive, claims: frozenset[str], now: datetime, notes: list[str]
) -> Mapping[str, BlockedBy]:
    """Return what blocks the rotation of the NodeClaims, and read only the objects that this depends on."""
    question = partial(current_blockers, claims=claims, now=now)
    if source.files:
        return question(archive.fleet)
    try:
        with open_listing(source, []) as listing:
            return OnDemandReader(listing).answer(question)
    except click.ClickException as error:
        notes.append(f"The causes for running nodes may be incomplete: {error.message}")
        return {}


def _print(report: AgeReport, output: str, scope: Scope) -> None:
    if output == "json":
        click.echo(to_json(report_json(report)))
    elif output == "html":
        # Imported here so that the other formats do not have to wait for Jinja to load.
        from noderotation.output.history.report_html import report_html  # noqa: PLC0415

        click.echo(report_html(report).encode())
    elif output == "csv":
        click.echo(report_csv(report).encode(), nl=False)
        gaps = (
            each.message
            for each in report.unknowns
            if not each.routine or each.can_hide(report.limit)
        )
        for note in (report.answer, *gaps, *report.notes):
            print_note(printable(note))
    else:
        print_text(report_text(report, scope.screen()))
