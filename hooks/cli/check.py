"""``noderotation check`` validates RotationPolicies against NodePools, from files or from a cluster."""

from __future__ import annotations

import sys
from typing import Final

import click

from hooks.cli.access import print_result
from hooks.cli.check_output import as_json, as_text
from hooks.cli.check_report import build_check_report
from hooks.cli.consolidation_advice import consolidation_advice
from hooks.cli.inputs import input_flags, parse_at_flag, read_inputs

SYMBOL_LEGEND: Final = (
    "P: the longest time from one window's opening to the next; t_rot: the most that a rotation takes; "
    "A: the age at which a node is due; C: starts in one window; G: windows that a node is sure of."
)


@click.command(name="check", epilog=SYMBOL_LEGEND)
@input_flags
@click.option("--strict", is_flag=True, help="Exit status 1 also for warnings and notes.")
def command(
    *,
    files: tuple[str, ...],
    more: tuple[str, ...],
    recursive: bool,
    strict: bool,
    at: str | None,
    kubeconfig: str | None,
    context: str | None,
    output: str,
) -> None:
    """Check RotationPolicies against the NodePools (and NodeClaims) that they govern.

    Also print the NodePool disruption budgets that pause consolidation during the maintenance windows.
    """
    now = parse_at_flag(at)
    inputs = read_inputs((*files, *more), kubeconfig, context, recursive=recursive)
    check_report = build_check_report(inputs, now)
    advice = consolidation_advice(inputs, now)
    print_result(output, as_json(check_report, advice), as_text(check_report, advice))
    # Print the legend only on a terminal, so that scripts that parse the output get no extra lines.
    if check_report.figures and output != "json" and sys.stdout.isatty():
        click.echo(f"\n{click.wrap_text(SYMBOL_LEGEND)}")
    if check_report.is_fatal or (strict and not check_report.is_clean):
        raise click.exceptions.Exit(1)
