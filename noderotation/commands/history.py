"""Implement ``noderotation history``, which lists past rotations and the nodes that ended without one."""

from datetime import datetime, timedelta
from typing import Final

import click

from hooks.history.model import Outcome
from noderotation.console import print_note, print_text, printable, to_json
from noderotation.flags.history import EPILOG, Scope, history_flags, require_name
from noderotation.flags.shared import output_flag
from noderotation.forecast.history.node_ages import known_nodes
from noderotation.forecast.history.selection import (
    Filters,
    node_names,
    select_history,
    similar_workloads,
)
from noderotation.forecast.history.unknowns import distinct
from noderotation.inputs.history_source import read_archive
from noderotation.inputs.source import Source
from noderotation.output.history.history_data import history_csv, history_json
from noderotation.output.history.history_text import history_text
from noderotation.output.history.node_text import node_text

_DEFAULT_PERIOD: Final = timedelta(hours=24)


@click.command(name="history", epilog=EPILOG)
@click.option(
    "--node", metavar="NAME", default="", help="Show all details of this Node or NodeClaim."
)
@click.option(
    "--workload",
    metavar="NAMESPACE/NAME",
    default="",
    help="Only the attempts and nodes that involved this workload, or the workload of this Pod.",
)
@click.option(
    "--outcome",
    "outcomes",
    type=click.Choice([outcome.value for outcome in Outcome], case_sensitive=False),
    multiple=True,
    help="Only the records with this outcome. Repeatable.",
)
@history_flags("24 hours before the end, or the whole history with --node or --workload")
@output_flag("text", "json", "csv")
def command(
    *,
    source: Source,
    scope: Scope,
    node: str,
    workload: str,
    outcomes: tuple[str, ...],
    output: str,
) -> None:
    """Show which nodes were rotated, which attempts failed, and which nodes were deleted otherwise.

    The command reads the RotationRecords in the given files. If you give no file, it reads your cluster.
    It does not change anything.
    """
    notes: list[str] = []
    archive, now = read_archive(source, notes)
    archive = scope.narrow(archive)
    if node:
        known = (name for age in known_nodes(archive, now) for name in node_names(age.node))
        require_name("--node", "Node or NodeClaim", node, known)
    if workload and "/" not in workload:
        raise click.BadParameter(
            f"{workload[:253]!r} has no namespace. Write NAMESPACE/NAME."
            f" {similar_workloads(archive, workload)}".strip(),
            param_hint="--workload",
        )

    def default_since(until: datetime) -> datetime:
        first = [record.times.ended_at for record in archive.records[:1] if node or workload]
        return min([*first, until]) if first else until - _DEFAULT_PERIOD

    filters = Filters(scope.pools, node, workload, outcomes)
    history = select_history(archive, scope.period(now, default_since), filters, notes)
    if output == "json":
        click.echo(to_json(history_json(history)))
    elif output == "csv":
        click.echo(history_csv(history).encode(), nl=False)
        gaps = (each.message for each in distinct(history.unknowns) if not each.routine)
        incidents = (each.describe(history.period) for each in history.incidents)
        for note in (*incidents, *gaps, *history.notes):
            print_note(printable(note))
    else:
        print_text((node_text if node else history_text)(history, scope.screen()))
