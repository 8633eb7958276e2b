"""Implement ``noderotation suggest``, which writes RotationPolicies for a cluster and tests them."""

from __future__ import annotations

import click

from forecast.suggest.needs import Request
from forecast.suggest.suggestion import suggest
from hooks.protocol.suggestions import closest_names
from noderotation.console import print_text, to_json
from noderotation.flags.allowed_hours import hours_flags
from noderotation.flags.forecast import limited_forecast
from noderotation.flags.shared import grouped, output_flag, source_flags
from noderotation.flags.values import SECOND, duration_flag
from noderotation.inputs.forecast_source import DUMP_COMMAND, read_snapshot
from noderotation.inputs.source import Source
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
@duration_flag(
    "--provisioning",
    help="How long a new node usually takes to become Ready. The default is 5m.",
)
@duration_flag(
    "--drain",
    help="How long a drain usually takes. The default is 10m.",
)
@duration_flag(
    "--for",
    "span",
    least=SECOND,
    help="How far into the future to test. The default is one node lifetime, and at least 31d.",
)
@source_flags
@grouped("request", Request)
@limited_forecast
@output_flag("yaml", "json")
def command(*, source: Source, request: Request, output: str) -> None:
    """Print RotationPolicies that rotate your nodes in the hours that you allow.

    The command reads the given files, or else your cluster, and changes nothing. It tests the policies
    with the forecast of `noderotation plan`, and chooses the mildest settings that work. The default hours
    are every day from 02:00 to 06:00 UTC. Without a flag for the hours, a NodePool that has a policy keeps
    that policy's hours.

    Standard output has only the policies, so you can pipe it to `kubectl apply -f -`. Standard error has
    the result of the test, the changes that your NodePools need, and what remains unsolved. The exit status
    is 1 if a node will still expire.
    """
    cluster, now = read_snapshot(source)
    pools = sorted(cluster.fleet.node_pools)
    if not pools:
        raise click.ClickException("The cluster has no NodePool, so there is no policy to suggest.")
    for name in (name for name in request.recreate if name not in pools):
        closest = ", ".join(closest_names(name, pools))
        message = f"There is no NodePool {name!r}. The closest names are: {closest}."
        raise click.BadParameter(message, param_hint="--recreate")
    result = suggest(cluster, now, request)
    if output == "json":
        click.echo(to_json(suggestion_json(result)))
    else:
        click.echo(policies_yaml(result), nl=bool(result.drafts))
        print_text(summary_text(result), err=True)
    if result.is_bad:
        raise click.exceptions.Exit(1)
