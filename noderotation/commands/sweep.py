"""``noderotation sweep`` removes noderotation's annotations, labels and placeholder Pods from a cluster.

An administrator runs the command when uninstalling noderotation. A placeholder Pod is a Pod that
noderotation creates to make Karpenter provision a successor.
"""

import sys
from collections import Counter
from dataclasses import dataclass

import click

from hooks import names
from hooks.cluster.admin import AdminClient
from hooks.cluster.bulk import Change, Failure
from hooks.cluster.sweep import is_controller_installed, sweep_graceful_drain
from noderotation.apply.texts import change_lines
from noderotation.apply.unblock import Unblocked, faulty_drain_warnings, find_blocked, unblock_drift
from noderotation.console import print_note, print_text, print_verbatim, to_json
from noderotation.doctor.report import EXIT_INCOMPLETE
from noderotation.flags.shared import all_flag, cluster_flags, grouped
from noderotation.forecast.wording import counted, named_pools
from noderotation.inputs.access import Access
from noderotation.output.layout import SCREEN_HEIGHT
from noderotation.wrapping import fit_lines, terminal_width


@dataclass(frozen=True, slots=True)
class _Request:
    dry_run: bool
    only_graceful_drain: bool
    unblocks: bool
    yes: bool
    everything: bool


@click.command(name="sweep")
@click.option("--dry-run", is_flag=True, help="Print what would be removed, and change nothing.")
@click.option(
    "--namespace",
    envvar="NODEROTATION_NAMESPACE",
    default=names.NAMESPACE,
    show_default=True,
    help=(
        "The namespace from which to delete noderotation's placeholder Pods, the idle Pods that "
        "make Karpenter provision successors."
    ),
)
@click.option(
    "--only-graceful-drain",
    is_flag=True,
    help=(
        "Remove only the graceful drain's annotations, after you have uninstalled the graceful "
        "drain. The DecoratorController node-rotation can stay, and rotations continue."
    ),
)
@click.option(
    "--unblock-drift",
    "unblocks",
    is_flag=True,
    help=(
        "Also remove the NodePool disruption budgets that block Karpenter's drift and that pause "
        "consolidation around the windows. Karpenter then replaces drifted nodes at any hour."
    ),
)
@click.option(
    "--yes",
    is_flag=True,
    help="Do not ask, even if Karpenter would then drain working nodes onto a faulty image.",
)
@all_flag("Print every change, instead of one screen.")
@grouped("request", _Request)
@cluster_flags
def command(*, request: _Request, namespace: str, access: Access, output: str) -> None:
    """Remove noderotation's annotations, labels and placeholder Pods from the cluster.

    Run this command when you uninstall noderotation. First delete the DecoratorController node-rotation,
    the Metacontroller object that runs noderotation. The command changes nothing while that object exists.

    The command also removes the graceful drain's annotations from Deployments and ReplicaSets, even
    during a rollout. The rollout continues, but the old Pod can then be evicted. Delete the webhook first,
    or the webhook will add the annotations again.

    The command keeps any cordons and annotations that you set yourself, such as noderotation.io/freeze.

    --unblock-drift keeps your other disruption budgets. If a NodePool's manifest lists the budgets, it
    prints the change for that manifest. The exit status is 3 if drift then stays blocked in a NodePool.

    After a return or a halt, the command names the working nodes that Karpenter would replace with faulty
    ones. In a terminal, it asks before it changes anything.
    """
    dry_run = request.dry_run
    unblocks = request.unblocks
    only_graceful_drain = request.only_graceful_drain
    if unblocks and only_graceful_drain:
        raise click.UsageError(
            "Rotations continue after --only-graceful-drain, and need drift to be blocked. Remove"
            " --unblock-drift."
        )
    controller = names.DRAIN_CONTROLLER if only_graceful_drain else names.DECORATOR_CONTROLLER
    with access.connect() as cluster:
        if dry_run and is_controller_installed(cluster.connection, controller):
            print_text(
                f"DecoratorController {controller} still exists. Delete it before "
                "you run sweep without --dry-run.",
                err=True,
            )
        if only_graceful_drain:
            result = sweep_graceful_drain(cluster.connection, dry_run=dry_run)
            drift = Unblocked()
        else:
            _warn_of_faulty_drains(cluster, request)
            result = cluster.sweep(namespace, dry_run=dry_run)
            drift = unblock_drift(cluster, dry_run=dry_run) if unblocks else find_blocked(cluster)
    if output == "json":
        click.echo(to_json(_as_json(result.changes, drift)))
    else:
        _print_changes(result.changes, drift, request)
    for note in drift.notes:
        print_note(note)
    if drift.blocked:
        print_text(_describe_blocked(drift), err=True)
    failures = dict.fromkeys((*result.failures, *drift.failures))
    for failure in failures:
        print_text(f"{_object_name(failure)}: {failure.error}", err=True)
    if failures:
        raise click.exceptions.Exit(1)
    if unblocks and drift.blocked and not dry_run:
        raise click.exceptions.Exit(EXIT_INCOMPLETE)


def _describe_blocked(drift: Unblocked) -> str:
    pools = named_pools(drift.blocked, len(drift.blocked))
    text = f"Drift is still blocked in {pools}, so Karpenter replaces no drifted node there."
    if not drift.removable:
        return text
    where = "" if drift.removable == drift.blocked else f" in {named_pools(drift.removable)}"
    return f"{text} To end that{where} now, run `noderotation sweep --unblock-drift`."


def _warn_of_faulty_drains(cluster: AdminClient, request: _Request) -> None:
    """Print the warnings, and ask at a terminal. The sweep then removes the records that they come from."""
    warnings = faulty_drain_warnings(cluster)
    for warning in warnings:
        print_text(f"Warning: {warning}", err=True)
    if not warnings or request.yes or request.dry_run:
        return
    if sys.stdin is None or not (sys.stdin.isatty() and sys.stderr.isatty()):
        return
    if not click.confirm("Continue anyway?", default=False, err=True):
        raise click.ClickException("Nothing was changed.")


def _print_changes(changes: tuple[Change, ...], drift: Unblocked, request: _Request) -> None:
    dry_run = request.dry_run
    if not (changes or drift.edits or drift.for_git):
        print_text("There is nothing to remove.")
    texts = [_format_change(change, dry_run=dry_run) for change in changes]
    height = len(list(fit_lines(texts, terminal_width())))
    height += sum(len(edit.diff()) + 1 for edit in drift.edits)
    if height > SCREEN_HEIGHT // 2 and not request.everything:
        _print_summary(changes, drift, dry_run=dry_run)
    else:
        for text in texts:
            print_text(text)
        for edit in drift.edits:
            print_text(f"{edit.title}: disruption budgets {'would be ' if dry_run else ''}removed")
            print_verbatim(edit.diff())
    print_verbatim(change_lines(drift.for_git))


def _print_summary(changes: tuple[Change, ...], drift: Unblocked, *, dry_run: bool) -> None:
    remove, delete = ("Would remove", "Would delete") if dry_run else ("Removed", "Deleted")
    cleaned = Counter(change.kind for change in changes if change.keys)
    if cleaned:
        objects = ", ".join(counted(count, kind) for kind, count in cleaned.items())
        print_text(f"{remove} noderotation's annotations and labels from {objects}.")
    if deleted := sum(not change.keys for change in changes):
        print_text(f"{delete} {counted(deleted, 'placeholder Pod')}.")
    if drift.edits:
        pools = named_pools(edit.name for edit in drift.edits)
        print_text(f"{remove} noderotation's disruption budgets from {pools}.")
    if dry_run:
        print_text("Add --all to see every change.")


def _as_json(changes: tuple[Change, ...], drift: Unblocked) -> dict[str, object]:
    removed = [
        {"kind": each.kind, "namespace": each.namespace, "name": each.name, "keys": list(each.keys)}
        for each in changes
    ]
    edits = [
        {"nodePool": edit.name, "patch": edit.patch, "managedBy": edit.manager or None}
        for edit in (*drift.edits, *drift.for_git)
    ]
    return {
        "removed": removed,
        # The edits of NodePool disruption budgets.
        **({"budgetChanges": edits} if edits else {}),
        # The NodePools in which drift stays blocked.
        **({"driftBlocked": drift.blocked} if drift.blocked else {}),
    }


def _format_change(change: Change, *, dry_run: bool) -> str:
    if names.POD_TEMPLATE_HASH_LABEL in change.keys:
        return f"{_object_name(change)}: {'would be ' * dry_run}given back to its ReplicaSet"
    removed = "would be removed" if dry_run else "removed"
    keys = ", ".join(change.keys) + " " if change.keys else ""
    return f"{_object_name(change)}: {keys}{removed}"


def _object_name(item: Change | Failure) -> str:
    prefix = "" if item.namespace is None else f"{item.namespace}/"
    return f"{item.kind} {prefix}{item.name}"
