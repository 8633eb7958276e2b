"""``noderotation check`` validates RotationPolicies against NodePools, from files or from a cluster."""

import click

from hooks.rotation.model.name_lists import format_name_list
from noderotation.console import print_caveat, print_result, print_text
from noderotation.flags.shared import all_flag, input_flags
from noderotation.forecast.check_report import build_check_report
from noderotation.forecast.inputs import pools_lacking_claims
from noderotation.inputs.check_inputs import read_inputs
from noderotation.inputs.heartbeat import read_standstill
from noderotation.inputs.source import Source
from noderotation.inputs.times import parse_at_flag
from noderotation.output.check import as_json, as_short_text, as_text
from noderotation.output.consolidation_advice import consolidation_advice
from noderotation.output.layout import Screen


@click.command(name="check")
@input_flags
@click.option(
    "--strict",
    is_flag=True,
    help="Exit with status 1 also for warnings and notes, not just for problems that block rotations.",
)
@all_flag("Print everything, instead of one screen.")
def command(*, source: Source, strict: bool, everything: bool, output: str) -> None:
    """Check whether the maintenance windows leave enough time to rotate every node before it expires.

    The command reads RotationPolicies, NodePools and NodeClaims from the given files, or from the cluster
    if you give no file. The output shows when nodes are rotated, how many rotations fit in a
    window, how long nodes live, and any problems.

    The command also suggests NodePool disruption budgets that pause consolidation during the windows.
    """
    now = parse_at_flag(source.at)
    inputs = read_inputs(source)
    if not source.files:
        with source.connect() as cluster:
            standstill = read_standstill(cluster.connection, source.named_time())
        if standstill is not None:
            print_text(standstill.warning, err=output == "json")
    lacking = pools_lacking_claims(inputs.pools, inputs.claims, inputs.node_pool_labels)
    if source.files and lacking:
        print_caveat(
            "Cannot tell whether the existing nodes are rotated in time, because the files lack"
            f" NodeClaims of these NodePools: {format_name_list(lacking)}. Also pass a file with the"
            " output of `kubectl get nodeclaims -o json`."
        )
    check_report = build_check_report(inputs, now)
    advice = consolidation_advice(inputs, now)
    text = as_text(check_report, advice, has_nodes=bool(inputs.claims))
    if not everything and not Screen().holds(text):
        text = as_short_text(check_report, advice, has_nodes=bool(inputs.claims))
    print_result(output, as_json(check_report, advice), text)
    if check_report.is_fatal or (strict and not check_report.is_clean):
        raise click.exceptions.Exit(1)
