"""Prints the demo's closing report: the table of rotations, and then the summary.

The summary of a pass contains the verdict and the comparison, and fits on a screen of 80 by 24.
"""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from rich.console import Console
from rich.table import Table
from rich.text import Text

from hooks.rotation.model.durations import format_human_duration
from noderotation.simulator.demo.baseline import DEFAULT_BUDGET
from noderotation.simulator.demo.columns import fit
from noderotation.simulator.demo.comparison import Comparison, Figures
from noderotation.simulator.demo.report import Report
from noderotation.simulator.demo.wrapping import text_width, wrapped

MOST_OF_A_KIND: Final = 3
"""How many violations of one check are printed. The JSON output has all of them."""
_NEEDS: Final = frozendict({"window": 76, "provisioning": 64, "drain": 64, "started": 48})
"""The terminal width from which each optional column is shown."""

PASSED: Final = (
    "PASS: noderotation replaced {} before they expired, inside the maintenance windows, and each "
    "only after {}. On the bad image, one Pod at a time failed and returned "
    "to its old node. No service went down, and no PodDisruptionBudget was violated."
)
HOW_COMPARED: Final = (
    "Both runs simulate the same NodePool, without consolidation. Karpenter alone expired the nodes, "
    f"and rolled out the bad image with its default disruption budget of {DEFAULT_BUDGET}."
)
NO_FAULTS_COMPARED: Final = "For Karpenter alone, the bad image was the only injected fault."
WHAT_NEXT: Final = (
    "The way back is explained in docs/how-it-works.md. To see more go wrong, run "
    "`noderotation demo --scenario faults`."
)


def show_report(console: Console, end: Report) -> None:
    """Print the rotations, the verdict, and the comparison if there is one."""
    width = text_width(console)
    _print_table(console, _rotations(end, width))
    if end.failed_syncs:
        often = "once" if end.failed_syncs == 1 else f"{end.failed_syncs} times"
        failed = f"Calls to noderotation failed {often}. The first error was: {end.first_failure}"
        console.out("\n".join(wrapped(failed, width)))
    console.out("\n".join(_verdict(end, width)), style="green" if end.verdict.is_pass else "red")
    if end.comparison is not None:
        _print_table(console, _comparison(end.comparison))
        notes = (HOW_COMPARED, NO_FAULTS_COMPARED if end.has_faults else WHAT_NEXT)
        console.out("\n\n".join("\n".join(wrapped(note, width)) for note in notes))


def _print_table(console: Console, table: Table) -> None:
    """Print a table between two empty lines, without spaces at the ends of its lines."""
    console.out("")
    for segments in console.render_lines(table, console.options.update_width(text_width(console))):
        line = Text.assemble(*((one.text, one.style or "") for one in segments))
        line.rstrip()
        console.print(line, soft_wrap=True)
    console.out("")


def _comparison(comparison: Comparison) -> Table:
    table = Table(box=None, padding=(0, 0, 0, 2), pad_edge=False)
    table.add_column("Comparison")
    table.add_column("noderotation", justify="right", no_wrap=True)
    table.add_column("Karpenter alone", justify="right", no_wrap=True)
    alone = _figures(comparison.karpenter_alone)
    for title, figure in _figures(comparison.noderotation).items():
        table.add_row(title, figure, alone[title])
    return table


def _figures(run: Figures) -> dict[str, str]:
    minutes = timedelta(minutes=round(run.replacement_seconds / 60))
    return {
        "Nodes drained inside a maintenance window": str(run.drained_in_window),
        "Nodes drained before a replacement was Ready": str(run.drained_without_replacement),
        "Seconds that Pods waited for a node, in total": str(round(run.unscheduled_pod_seconds)),
        "Seconds the single-replica Deployment was down": str(
            round(run.single_replica_down_seconds)
        ),
        "New nodes launched": str(run.nodes_created),
        "Time to replace all nodes": format_human_duration(minutes),
        "Bad image: nodes drained before the rollback": str(run.bad_image_drains),
        "Bad image: most Pods unavailable at once": str(run.bad_image_unavailable_pods),
    }


def _rotations(end: Report, width: int) -> Table:
    table = Table(box=None, padding=(0, 0, 0, 1), pad_edge=False)
    table.add_column("old node", no_wrap=True, overflow="ellipsis")
    table.add_column("successor", no_wrap=True, overflow="ellipsis")
    for title in ("provisioning", "drain", "total"):
        table.add_column(title, no_wrap=True, justify="right")
    table.add_column("started", no_wrap=True)
    table.add_column("window", no_wrap=True)
    for rotation in end.rotations:
        table.add_row(
            Text(rotation.claim),
            Text(rotation.successor or "none"),
            *(Text(_span(span)) for span in (rotation.surge, rotation.drain, rotation.total)),
            Text(f"{rotation.start:%a %H:%M}"),
            Text("none" if rotation.window is None else rotation.window.hours),
        )
    return fit(table, width, _NEEDS)


def _span(span: timedelta | None) -> str:
    return "-" if span is None else format_human_duration(span)


def _verdict(end: Report, width: int) -> list[str]:
    if end.verdict.is_pass:
        nodes = "1 node" if end.replaced == 1 else f"{end.replaced} nodes"
        awaited = "its successor was Ready" if end.has_faults else "its Pods were Ready elsewhere"
        return wrapped(PASSED.format(nodes, awaited), width)
    count = len(end.verdict.violations)
    found = "1 violation" if count == 1 else f"{count} violations"
    lines = wrapped(f"FAIL: The demo found {found} of noderotation's guarantees.", width)
    return lines + [line for one in _violations(end) for line in wrapped(one, width, "- ")]


def _violations(end: Report) -> Iterator[str]:
    """Yield the first violations of each check, and the number of the others."""
    flags = "--output json" if end.has_faults else "--scenario defaults --output json"
    kinds: dict[str, list[str]] = {}
    for one in end.verdict.violations:
        kinds.setdefault(one.check, []).append(str(one))
    for check, found in kinds.items():
        yield from found[:MOST_OF_A_KIND]
        if len(found) > MOST_OF_A_KIND:
            yield f"{check}: {len(found) - MOST_OF_A_KIND} more. Use {flags} to list them all."
