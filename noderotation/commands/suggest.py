"""Implement ``noderotation suggest``, which writes RotationPolicies for a cluster and tests them."""

from __future__ import annotations

import json
from datetime import timedelta
from difflib import get_close_matches

import click

from forecast.model.event_queue import ForecastTooLarge
from forecast.suggest.needs import Request
from forecast.suggest.suggestion import suggest
from noderotation.flags.allowed_hours import hours_flags, window_of
from noderotation.flags.forecast import parse_duration_flag
from noderotation.flags.shared import connection_flags, file_flags, output_flag
from noderotation.inputs.source import DUMP_COMMAND, Source
from noderotation.output.suggest.render import policies_yaml, suggestion_json, summary_text


@click.command(
    name="suggest",
    epilog=f"\b\nTo use a file, save the output of this command and pass it as FILE:\n{DUMP_COMMAND}",
)
@hours_flags
@click.option(
    "--recreate",
    multiple=True,
    metavar="POOL",
    help="A NodePool that cannot get an extra node, for example because its instance types are scarce."
    " Static NodePools and NodePools at their limits are recognized without this flag.",
)
@click.option(
    "--provisioning",
    metavar="DURATION",
    callback=parse_duration_flag,
    help="How long a new node usually takes to become Ready. The default is 5m.",
)
@click.option(
    "--drain",
    metavar="DURATION",
    callback=parse_duration_flag,
    help="How long a drain usually takes. The default is 10m.",
)
@click.option(
    "--for",
    "span",
    metavar="DURATION",
    callback=parse_duration_flag,
    help="How far into the future to test. The default is one node lifetime, and at least 31d.",
)
@file_flags
@click.argument("more", nargs=-1, metavar="[FILE]...")
@connection_flags
@output_flag("yaml", "json")
def command(  # noqa: PLR0913 - click passes one argument for each flag
    *,
    days: frozenset[int] | None,
    start: int | None,
    end: int | None,
    timezone: str | None,
    recreate: tuple[str, ...],
    provisioning: timedelta | None,
    drain: timedelta | None,
    span: timedelta | None,
    files: tuple[str, ...],
    more: tuple[str, ...],
    recursive: bool,
    at: str | None,
    kubeconfig: str | None,
    context: str | None,
    output: str,
) -> None:
    """Print RotationPolicies that rotate your nodes in the hours that you allow.

    The command reads the given files, or else your cluster, and changes nothing. It tests the policies
    with the forecast of `noderotation plan`, and chooses the mildest settings that work. The default hours
    are every day from 02:00 to 06:00 UTC. Without a flag for the hours, a NodePool that has a policy keeps
    that policy's hours.

    Standard output has only the policies, so you can pipe it to `kubectl apply -f -`. Standard error has
    the result of the test, the changes that your NodePools need, and what remains unsolved. The exit status
    is 1 if a node will still expire.
    """
    window = window_of(days, start, end, timezone)
    cluster, now = Source((*files, *more), recursive, at, kubeconfig, context).read()
    pools = sorted(cluster.fleet.node_pools)
    if not pools:
        raise click.ClickException("The cluster has no NodePool, so there is no policy to suggest.")
    for name in (name for name in recreate if name not in pools):
        closest = ", ".join(get_close_matches(name, pools, cutoff=0))
        message = f"There is no NodePool {name!r}. The closest names are: {closest}."
        raise click.BadParameter(message, param_hint="--recreate")
    try:
        result = suggest(
            cluster, now, Request(window, frozenset(recreate), provisioning, drain, span)
        )
    except ForecastTooLarge as error:
        raise click.UsageError(f"{error} Choose a shorter period with --for.") from None
    if output == "json":
        click.echo(json.dumps(suggestion_json(result), indent=2))
    else:
        click.echo(policies_yaml(result), nl=bool(result.drafts))
        click.echo(summary_text(result), err=True)
    if result.is_bad:
        raise click.exceptions.Exit(1)
