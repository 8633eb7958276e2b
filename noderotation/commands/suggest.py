"""Implement ``noderotation suggest``, which writes RotationPolicies for a cluster and tests them."""

import sys
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

import click
from click.core import ParameterSource

from hooks.protocol.manifests.suggestions import closest_names
from hooks.rotation.disruption.unrenewed import block_end
from hooks.rotation.model.name_lists import format_name_list
from noderotation.apply.procedure import Dialogue, apply_suggestion
from noderotation.console import printable, to_json
from noderotation.flags.allowed_hours import hours_flags
from noderotation.flags.forecast import limited_forecast
from noderotation.flags.shared import all_flag, grouped, output_flag, source_flags
from noderotation.flags.values import SECOND, duration_flag, parse_zone
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.set_up_notes import unused_policies
from noderotation.forecast.suggest.needs import Request, lacks_windows
from noderotation.forecast.suggest.suggestion import Suggestion, suggest
from noderotation.inputs.forecast_source import DUMP_COMMAND, read_snapshot
from noderotation.inputs.source import Source
from noderotation.output.layout import SCREEN_HEIGHT
from noderotation.output.suggest.render import (
    brief_text,
    details_text,
    policies_yaml,
    suggestion_json,
    verdict_text,
)
from noderotation.progress import progress_reporter


@click.command(
    name="suggest",
    epilog=f"\b\nTo use a file, save the output of this command and pass it as FILE:\n{DUMP_COMMAND}",
)
@hours_flags
@click.option(
    "--pool",
    "pools",
    multiple=True,
    metavar="POOL",
    help="Write policies only for this NodePool. You can repeat the flag.",
)
@click.option(
    "--skip-pool",
    "skipped_pools",
    multiple=True,
    metavar="POOL",
    help="Leave this NodePool as it is, with its current policy or without one. You can repeat the flag.",
)
@click.option(
    "--recreate",
    multiple=True,
    metavar="POOL",
    help="A NodePool that cannot get an extra node, for example because its instance types are scarce."
    " Its Pods then wait for each new node (strategy: Recreate).",
)
@duration_flag(
    "--max-age",
    least=SECOND,
    help="The age by which nodes should be rotated, such as 23d. A blocked node can exceed it until its"
    " expireAfter. Without the flag, a node is due about a week before it expires.",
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
@click.option(
    "--apply",
    is_flag=True,
    help="Make the changes in the cluster, after showing them and asking. Then wait for the"
    " policies, and run doctor.",
)
@click.option(
    "--yes",
    is_flag=True,
    help="With --apply, ask nothing. A new policy then needs --timezone.",
)
@all_flag(
    "Print the whole summary in a terminal too. With --apply, also print the manifests and each check."
)
@source_flags
@grouped("request", Request)
@limited_forecast
@output_flag("yaml", "json", "cost")
def command(*, source: Source, request: Request, yes: bool, everything: bool, output: str) -> None:
    """Print RotationPolicies that rotate your nodes in the hours that you allow.

    The command reads the given files, or else your cluster. It starts from a policy with only a selector and
    windows, and adds a setting only if the forecast of `noderotation plan` needs it. The default hours
    are every day from 02:00 to 06:00 UTC. If you have policies, the command starts from them: a flag that you
    leave out keeps their value. It never proposes a change under which more nodes expire. A Drifted
    node that Karpenter replaces outside the windows counts as an expired one.

    Standard output has only the policies, so save it as policies.yaml. Standard error has their benefit and
    cost, the steps to follow in their order, and what remains unsolved. The exit status
    is 1 if a node will still expire. `--output cost` prints only the benefit and the cost.

    The command changes nothing unless you add --apply. Even then it does not edit a policy or a NodePool's
    field that a manifest sets, and prints that change for the manifest instead. With --apply, the exit
    status is 1 if a step fails, and 3 if something is left for you to do.
    """
    if request.apply:
        _check_apply_flags(source, yes=yes)
    elif yes:
        raise click.UsageError(
            "--yes confirms the changes of --apply. Add --apply, or remove --yes."
        )
    cluster, now = read_snapshot(source)
    _check_pools(request, sorted(cluster.fleet.node_pools))
    if request.apply:
        _require_no_lost_policy(cluster.fleet, request, now)
        if not request.has_zone and lacks_windows(cluster.fleet, request):
            request = replace(request, zone=_ask_for_zone(yes=yes))
    # A redirected summary must stay a YAML comment.
    with progress_reporter(only_on_terminal=True) as progress:
        result = suggest(cluster, now, request, progress)
    if request.apply:
        raise click.exceptions.Exit(apply_suggestion(result, source, Dialogue(not yes, everything)))
    if output == "json":
        click.echo(to_json(suggestion_json(result)))
    elif output == "cost":
        click.echo(verdict_text(result))
        click.echo("# Omit `--output cost` to see the policies and the steps.")
    else:
        _print_policies(result, everything=everything)
    if result.is_bad:
        raise click.exceptions.Exit(1)


def _ask_for_zone(*, yes: bool) -> str:
    """Return the time zone of the new windows. The night in UTC is the working day of much of the world."""
    if yes:
        raise click.UsageError(
            "Nothing was changed, because a new policy needs the time zone of its maintenance windows. Add"
            " --timezone, for example --timezone Europe/Berlin or --timezone UTC."
        )
    while True:
        answer = click.prompt("Time zone of the maintenance windows, such as Europe/Berlin or UTC")
        try:
            return parse_zone(answer.strip())
        except ValueError as error:
            click.echo(printable(str(error)), err=True)


def _require_no_lost_policy(fleet: Fleet, request: Request, now: datetime) -> None:
    """Raise ClickException if a typo in a selector would get NodePools a second policy, with other hours."""
    managed = [
        e for e in fleet.pools() if request.includes(e.name) and block_end(e, now) is not None
    ]
    for problem in unused_policies(fleet, managed):
        raise click.ClickException(
            f"Nothing was changed, because a NodePool has lost its policy. {problem} Correct or delete"
            " that policy, and run this command again."
        )


def _check_apply_flags(source: Source, *, yes: bool) -> None:
    """Raise UsageError unless the changes come from the cluster as it is now, and can be confirmed."""
    if source.files:
        raise click.UsageError(
            f"--apply reads the cluster that it changes, so it cannot use {source.files[0]!r}. Remove"
            " the files, or --apply."
        )
    if source.at is not None:
        raise click.UsageError(f"--apply changes the cluster now. Remove --at {source.at}.")
    context = click.get_current_context()
    if context.get_parameter_source("output") is not ParameterSource.DEFAULT:
        raise click.UsageError(
            f"--apply prints only text. Remove --output {context.params['output']}, or --apply."
        )
    # With redirected output, the user would confirm changes without seeing them.
    if not yes and not (sys.stdin is not None and sys.stdin.isatty() and sys.stdout.isatty()):
        raise click.UsageError(
            "--apply asks for confirmation, but its input or output is not a terminal. Remove --apply to"
            " see the changes, or add --yes to make them."
        )


def _print_policies(result: Suggestion, *, everything: bool) -> None:
    """Print the policies and their summary, which is shortened if it would overflow the terminal."""
    policies = (policies_yaml(result), False)
    summary = [(verdict_text(result), True), (details_text(result), True)]
    is_long = sum(len(text.splitlines()) for text, _ in summary) > SCREEN_HEIGHT
    if is_long and not everything and sys.stdout.isatty() and sys.stderr.isatty():
        summary = [(brief_text(result), True)]
    parts = [*summary, policies]
    # In a terminal, the rest would push the verdict off the screen.
    for text, is_summary in reversed(parts) if sys.stderr.isatty() else parts:
        click.echo(text, err=is_summary, nl=bool(text))


def _check_pools(request: Request, pools: Sequence[str]) -> None:
    """Raise ClickException unless the flags name existing NodePools, agree, and leave a NodePool."""
    if not pools:
        raise click.ClickException("The cluster has no NodePool, so there is no policy to suggest.")
    wanted = {"--pool": request.pools, "--recreate": request.recreate}
    for flag, names in {"--skip-pool": request.skipped_pools, **wanted}.items():
        for name in names:
            if name not in pools:
                known = format_name_list(
                    list(dict.fromkeys([*closest_names(name, pools), *pools])), 20
                )
                message = f"There is no NodePool {name!r}. The NodePools are: {known}."
                raise click.BadParameter(message, param_hint=flag)
            if flag in wanted and not request.includes(name):
                other = "--skip-pool" if name in request.skipped_pools else "--pool"
                raise click.UsageError(
                    f"{flag} names NodePool {name}, but {other} leaves it out. Remove one of the flags."
                )
    if not any(map(request.includes, pools)):
        raise click.UsageError("--skip-pool leaves out every NodePool. Keep at least one.")
