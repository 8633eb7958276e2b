"""Implement ``noderotation report``, which shows whether any node was too old or still runs an image."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

import click

from hooks.history.model import BlockedBy
from noderotation.console import print_note, print_text, printable, to_json
from noderotation.flags.history import EPILOG, Scope, history_flags
from noderotation.flags.shared import output_flag
from noderotation.flags.values import SECOND, duration_flag
from noderotation.forecast.history.age_causes import current_blockers
from noderotation.forecast.history.age_report import AgeReport, build_age_report
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.images import ImageQuestion
from noderotation.forecast.history.node_ages import Verdict
from noderotation.forecast.history.period import Period
from noderotation.forecast.history.unknowns import distinct
from noderotation.forecast.wording import counted
from noderotation.inputs.cluster_reading import OnDemandReader, open_listing
from noderotation.inputs.history_source import read_archive, saved_by
from noderotation.inputs.source import Source
from noderotation.output.history.report_data import report_csv, report_json
from noderotation.output.history.report_html import report_html
from noderotation.output.history.report_text import report_text
from noderotation.wrapping import STANDARD_WIDTH

_DEFAULT_PERIOD: Final = timedelta(days=30)
_FIRST_SYNC: Final = timedelta(minutes=10)
"""How far apart the histories of NodePools can begin although they began with the same installation."""
_EXIT_STATUSES: Final[Mapping[Verdict | None, int]] = {Verdict.OVER: 1, Verdict.UNKNOWN: 3}


def _parse_images(_: click.Context, _flag: click.Parameter, texts: Sequence[str]) -> list[str]:
    # A value that cannot match any node, such as an unset shell variable, must not pass as "no node".
    for text in texts:
        if len(text.split()) != 1 or "," in text or "*" in text:
            raise click.BadParameter(
                f"{text[:200]!r} is not one image ID. Write a NodeClaim's status.imageID, such as"
                " ami-0a1b2c3d, and repeat the flag for each image."
            )
    return list(dict.fromkeys(text.strip() for text in texts))


@click.command(name="report", epilog=EPILOG)
@duration_flag(
    "--max-age",
    "limit",
    least=SECOND,
    most=timedelta.max,
    problem="{!r} is less than one second. Write an age such as 21d.",
    help="The highest age that a node may reach, such as 21d. The default is the policies' maxAge."
    " Without either, only the ages are shown.",
)
@click.option(
    "--image",
    "images",
    metavar="ID",
    multiple=True,
    callback=_parse_images,
    help="Show which nodes still run this machine image, or when the last one was deleted. Repeatable.",
)
@click.option(
    "--cluster-name",
    metavar="NAME",
    help="The cluster's name, for the HTML and JSON output. A dump does not contain that name.",
)
@history_flags("the start of the history, and for the ages at most 30 days before the end")
@output_flag(
    "text",
    "json",
    "csv",
    "html",
    description="The output format. html is a self-contained document.",
)
def command(
    *,
    source: Source,
    scope: Scope,
    limit: timedelta | None,
    images: list[str],
    cluster_name: str | None,
    output: str,
) -> None:
    """Show whether any node was older than a limit, or still runs an old machine image.

    The report covers the nodes that were deleted in the period or are running, and states what
    the history cannot show. The command reads the given files. If you give no file, it reads your cluster.

    The exit status is 1 if a node was older than the limit, or still runs an --image. It is 3 if no such
    node is known, but the input is too incomplete to rule one out.
    """
    notes: list[str] = []
    is_about_ages = limit is not None or not images
    whole, now = read_archive(source, notes, needs_history=is_about_ages, with_nodes=bool(images))
    if cluster_name:
        whole = replace(whole, origin=f"cluster {cluster_name} ({whole.origin})")
    archive = scope.narrow(whole)
    if is_about_ages and limit is None:
        limit = _default_limit(archive, notes)
    period = scope.period(now, partial(_default_since if is_about_ages else _beginning, archive))

    notes += _images_out_of_scope(whole, archive, images, period, now)
    if is_about_ages and scope.since is None and period.until - period.since < _DEFAULT_PERIOD:
        notes.append("The period is shorter than 30d, because the complete history begins later.")
    if "NodePool" in archive.missing_kinds and not scope.pools:
        notes.append("The input has no NodePools, so the report may leave out an empty NodePool.")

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
        images=ImageQuestion(images, archive, period, now) if images else None,
    )
    _print(report, output, scope)
    if report.verdict in _EXIT_STATUSES:
        raise click.exceptions.Exit(_EXIT_STATUSES[report.verdict])


def _default_limit(archive: Archive, notes: list[str]) -> timedelta | None:
    """Return the ``maxAge`` that all NodePools have, or None. Append a remark to ``notes`` if any has one."""
    limits = {archive.max_age_of(pool) for pool in archive.fleet.node_pools}
    if len(limits) > 1:
        notes.append("The NodePools do not all have the same maxAge. To check one, add --pool.")
        return None
    limit = next(iter(limits), None)
    if limit is not None:
        notes.append(
            "The limit is the maxAge of the RotationPolicy. To check another, add --max-age."
        )
    return limit


def _default_since(archive: Archive, until: datetime) -> datetime:
    """Return the start of the default period, which leaves out the time before the history begins."""
    inventories = archive.inventories.values()
    begins = sorted(each.recording_since for each in inventories)
    starts = [at for at in begins if at - begins[0] <= _FIRST_SYNC]
    starts += [each.pruned_before for each in inventories if each.pruned_before]
    return max([until - _DEFAULT_PERIOD, *(at for at in starts if at <= until)])


def _beginning(archive: Archive, until: datetime) -> datetime:
    """Return the start of a period that covers the whole history."""
    ends = (record.times.ended_at for record in archive.records[:1])
    return min([until, *ends, *(each.recording_since for each in archive.inventories.values())])


def _images_out_of_scope(
    whole: Archive, chosen: Archive, images: Sequence[str], period: Period, now: datetime
) -> Iterator[str]:
    """Yield a note if ``--pool`` or ``--until`` leaves out nodes that run one of the images now."""
    count = sum(
        claim.name not in chosen.fleet.claims or period.until < min(claim.created, now)
        for claim in whole.fleet.claims.values()
        if claim.revision.image in images
    )
    if count:
        yield f"The image is still on {counted(count, 'node')} outside the chosen NodePools or period."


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
        click.echo(report_html(report).encode())
    elif output == "csv":
        click.echo(report_csv(report).encode(), nl=False)
        gaps = (
            each.message
            for each in distinct(report.unknowns)
            if not each.routine or report.is_serious(each)
        )
        for note in (
            *report.answers,
            *(report.images.summary() if report.images else ()),
            *gaps,
            *report.notes,
        ):
            print_note(printable(note))
    else:
        print_text(
            report_text(report, scope.screen(STANDARD_WIDTH) if report.images else scope.screen())
        )
