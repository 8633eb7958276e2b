"""Choose the short answer that fits the user's question, and format it as text, Markdown or JSON."""

from dataclasses import replace

from noderotation.console import to_json
from noderotation.forecast.new_node_notes import NEW_NODES
from noderotation.forecast.report import Report
from noderotation.forecast.selection import Selection
from noderotation.output import failed_nodes
from noderotation.output.answers import namespace, node, overview, parts, window, workload
from noderotation.output.json_output import plan_json
from noderotation.output.layout import GAP, SCREEN, SCREEN_HEIGHT, Block, Screen, screen_lines
from noderotation.output.markdown import markdown_text
from noderotation.output.one_screen import fit_to_screen
from noderotation.output.what_if import Summary, what_if_fields


def render_answer(
    whole: Report,
    report: Report,
    selection: Selection,
    output: str,
    *,
    complete: bool,
    what_if: Summary | None = None,
) -> str:
    """Return the answer about ``report``, which is the selected part of ``whole``.

    Unless ``complete`` is true, lists are cut so that text and Markdown fit on one screen.
    """
    blocks = _blocks(whole, report, selection, complete=complete, is_what_if=what_if is not None)
    if hint := parts.next_image_hint(report):
        blocks.insert(1, hint)
    failed = report.plan.failed
    zone = report.zone_of(failed[0].life.claim.pool if failed else "")
    opening = failed_nodes.opening_blocks(failed, zone, complete=complete)
    if output == "json":
        answer = f"{opening[0]} {blocks[0]}" if opening else blocks[0]
        fields = {
            # With a filter such as `--node`, the first paragraph of the text, after any failed attempt.
            "answer": answer,
            # What the filters have selected.
            "selection": _selection_fields(report, selection),
        }
        if what_if is not None and what_if.doubts:
            fields["answer"] = what_if.headline
        return to_json(what_if_fields(what_if) | fields | plan_json(report))
    if what_if is not None:
        # The comparison takes the place of the table of failed nodes.
        blocks = what_if.around(
            [blocks[0], *(opening if complete else opening[:1]), *blocks[1:]], complete=complete
        )
    elif opening:
        blocks = [*opening, GAP, *blocks]
    # Nothing of the plan happens while noderotation is not running, or if the new image turns out bad.
    stopped = [note.text for note in report.notes if note.topic == "not running"]
    unready = [note.text for note in report.notes if note.topic == NEW_NODES]
    blocks = [*stopped, *(unready if complete else unready[:1]), *blocks]
    screen = SCREEN if output == "markdown" else Screen(unlimited=complete)
    blocks = blocks if complete else fit_to_screen(blocks, screen)
    if output == "markdown":
        return markdown_text(blocks)
    lines = screen_lines(blocks, screen)
    # If the rows that must be shown fill the screen, the empty lines make room.
    return "\n".join(lines if complete or len(lines) <= SCREEN_HEIGHT else filter(None, lines))


def first_paragraph(whole: Report, report: Report, selection: Selection) -> str:
    """Return the paragraph that sums up the answer."""
    return str(_blocks(whole, report, selection, complete=False)[0])


def _blocks(
    whole: Report, report: Report, selection: Selection, *, complete: bool, is_what_if: bool = False
) -> list[Block]:
    if is_what_if:
        # The summary of the what-if repeats these notes.
        report = replace(report, notes=[note for note in report.notes if note.topic != "overlay"])
    if selection.workload is not None:
        return list(workload.one_workload(report, selection, selection.workload, complete=complete))
    if selection.claim is not None:
        return list(node.one_node(report, selection, selection.claim, complete=complete))
    if selection.windows is not None:
        return list(window.next_window(whole, report, selection, complete=complete))
    if selection.namespace is not None:
        return list(namespace.one_namespace(report, selection.namespace))
    if is_what_if and not complete:
        return list(overview.after_change(report, selection.pool))
    summary = overview.planned if report.plan.pools else overview.karpenter_alone
    return list(summary(report, selection.pool, complete=complete))


def _selection_fields(report: Report, selection: Selection) -> dict[str, object]:
    claim = selection.claim
    is_existing = claim is not None and claim.name in report.fleet.claims
    return {
        "nodePool": selection.pool,
        "nodeClaim": claim and claim.name,
        "node": (claim and is_existing and claim.node_name) or None,
        "workload": selection.workload and workload.workload_fields(report, selection.workload),
        "nextWindowEnd": selection.until,
        "namespace": selection.namespace,
        # What the workloads of the namespace must change.
        "changes": selection.namespace and namespace.change_fields(report, selection.namespace),
    }
