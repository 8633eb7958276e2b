"""Format the output of ``noderotation status`` for a terminal."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from hooks.rotation.model.codes import ObjectCode
from noderotation.forecast import drift_outlook
from noderotation.forecast.drift_outlook import DriftOutlook
from noderotation.forecast.model.plan.failed_nodes import affecting
from noderotation.forecast.model.requests.outcomes import unblocked
from noderotation.forecast.model.status.pool_status import PoolStatusReport
from noderotation.forecast.new_node_notes import NEW_NODES
from noderotation.forecast.set_up_notes import PROTECTIONS, UNUSED_POLICY
from noderotation.forecast.status_report import StatusReport
from noderotation.forecast.wording import all_named, counted, local, named
from noderotation.output import failed_nodes
from noderotation.output.layout import Screen
from noderotation.output.one_screen import SEE_ALL, Part, one_screen, paragraph
from noderotation.output.present import present_parts
from noderotation.output.protection import gap_parts
from noderotation.output.rollout import finish_sentence, karpenter_sentence
from noderotation.output.status_details import background_of, news_of
from noderotation.output.status_table import attention_order, table_in_words, table_with_reasons
from noderotation.wrapping import fit_lines, terminal_width

_STATUS_WIDTH: Final = 80
_LEGEND: Final = "LEFT counts the nodes to rotate. DONE estimates when the last rotation ends."
_TABLE, _REQUESTS, _FIRST_DETAIL, _DRIFT, _DETAILS, _NOTES = range(2, 8)
"""The ranks of the parts that follow the opening."""


def status_text(report: StatusReport, *, everything: bool = False) -> str:
    """Return the text that ``noderotation status`` prints, on one screen unless ``everything`` is true.

    The text is a table with one row for each NodePool, followed by the rotations in progress and by
    whatever blocks rotations. If anything is wrong, the present state and the next step come first.
    """
    screen = Screen(min(terminal_width(), _STATUS_WIDTH), unlimited=everything)
    pools = report.pools
    now = report.now
    rows = table_with_reasons(pools, now) if everything else table_in_words(pools, now)
    table = [
        Part(_TABLE, [row], is_required=not n, noun="more NodePool")
        for n, row in enumerate(rows or [["There are no NodePools."]])
    ]
    table += (paragraph(_REQUESTS, text, screen) for text in _doubts(pools, now))
    if everything and any(each.policy for each in pools):
        table.append(paragraph(_NOTES, _LEGEND, screen))
    unused = [note.text for note in report.notes if note.topic == UNUSED_POLICY]
    unready = [note.text for note in report.notes if note.topic == NEW_NODES]
    off = [note for note in report.notes if note.topic == PROTECTIONS]
    notes = [n for n in report.notes if n.topic not in {UNUSED_POLICY, NEW_NODES, PROTECTIONS}]
    topics = [
        [] if report.standstill is None else [paragraph(0, report.standstill.message, screen)],
        present_parts({each.pool: each.present for each in pools}, now, screen),
        [paragraph(_REQUESTS, text, screen) for text in unready],
        [*gap_parts(report.gaps, screen), *(paragraph(_REQUESTS, text, screen) for text in unused)],
        [
            *(paragraph(_REQUESTS, text, screen) for text in _progress_sentences(pools) if text),
            *(paragraph(_DRIFT, text, screen) for text in _drift_sentences(report) if text),
        ],
        table,
        _detail_parts(pools, now, screen),
        [paragraph(_NOTES, f"note: {note}", screen) for note in notes],
    ]
    hint = SEE_ALL if len(pools) <= 1 else "Add a NodePool's name, or --all, to see {}."
    lines = one_screen(topics, screen, hint)
    # What is turned off is no news, so it must not push a problem off the screen.
    topics[-1] += (paragraph(_NOTES, f"note: {note}", screen, least=2) for note in off)
    longer = one_screen(topics, screen, hint)
    return "\n".join(fit_lines(longer if set(lines) <= set(longer) else lines, terminal_width()))


def _doubts(pools: Sequence[PoolStatusReport], now: datetime) -> Iterator[str]:
    """Yield what the column DONE leaves out."""
    failed = [node for status in pools for node in status.failed if not node.last.is_abort]
    # DONE counts only the due nodes. After a pin, for example, the failed node is no longer Drifted.
    due = [node.life for node in failed if node.life.is_due(now)]
    if due:
        claims = named("NodeClaim", (life.claim.name for life in due), 2)
        yield f"DONE assumes that the next attempt on {claims} succeeds."
    rotations = (each.rotation for status in pools if status.done for each in status.rotations)
    if blocked := [each.claim.name for each in rotations if each.lane.is_waiting]:
        yield f"DONE assumes that nothing blocks the drain of {named('NodeClaim', blocked, 2)} any longer."
    # The forecast cannot know when a halt ends, so it lets every node expire.
    running = (status for status in pools if status.safety.halt is None)
    if missing := {status.pool: status.missing for status in running if status.missing}:
        yield (
            f"In {named('NodePool', missing)}, {counted(sum(missing.values()), 'node')} will expire"
            " before being rotated. Run `noderotation plan` for advice."
        )


def _progress_sentences(pools: Sequence[PoolStatusReport]) -> Iterator[str]:
    requests = {status.pool: status.request for status in pools if status.request}
    if complete := [pool for pool, request in requests.items() if not request.left]:
        yield f"The rotation request for {all_named('NodePool', complete)} is complete."
    left = [outcome for request in requests.values() for outcome in request.left]
    if not left:
        return
    started = sum(len(request.in_progress) for request in requests.values())
    blocked, free = sum(bool(each.blocker) for each in left), unblocked(left)
    nodes = counted(len(left), "node")
    yield f"Requested rotations: {nodes} left ({started} in progress, {blocked} blocked)."
    urgent = {pool: request.now_until for pool, request in requests.items() if request.now_until}
    if urgent:
        yield (
            f"In {all_named('NodePool', list(urgent))}, the nodes of `rotate --now` need no maintenance"
            f" window until {local(max(urgent.values()), UTC)}."
        )
    if stalled := [pool for pool, request in requests.items() if request.is_stalled]:
        yield f"The end is unknown, because no rotation can start in {all_named('NodePool', stalled)}."
        return
    promised = {each.claim.name for each in free}
    failed = (node for status in pools for node in status.failed)
    doubts = affecting(failed, lambda claim: claim.name in promised)
    yield failed_nodes.conditional(finish_sentence(free, len(left), UTC), doubts)
    yield karpenter_sentence(free)
    if later := len(left) - blocked - len(free):
        yield f"The forecast is too short for {counted(later, 'node')}. Add --for 365d to extend it."


def _drift_sentences(report: StatusReport) -> Iterator[str]:
    drift = _unexplained_drift(report.pools, report.drift)
    yield drift_outlook.headline(drift)
    yield drift_outlook.advice(drift)
    for each in drift:
        for finding in each.findings():
            if finding.code is ObjectCode.DISRUPTION_BUDGET_INVALID:
                yield f"NodePool {each.pool.name}: {finding.message}"


def _unexplained_drift(
    pools: Sequence[PoolStatusReport], drift: Sequence[DriftOutlook]
) -> list[DriftOutlook]:
    requested = {each.claim.name: each for s in pools if s.request for each in s.request.left}
    drifted = {claim.name for each in drift for claim in each.claims if claim.drifted}
    # The progress of a request already says what happens to its nodes.
    if unblocked(requested.values()) and drifted <= requested.keys():
        drift = [each for each in drift if each.budgets.problem]
    # So do the lines about healing, which replaces dead Pods in spite of the halt.
    healing = {each.pool for each in pools if each.safety.halt and each.safety.healing}
    return [each for each in drift if each.pool.name not in healing or each.budgets.problem]


def _detail_parts(pools: Sequence[PoolStatusReport], now: datetime, screen: Screen) -> list[Part]:
    """Return the details below the table. NodePools with the same details share them."""
    by_details = defaultdict(list)
    for status in sorted(pools, key=attention_order):
        details = tuple(news_of(status, now))
        if screen.unlimited:
            details += tuple(background_of(status, now))
        if details:
            by_details[details].append(status.pool)
    parts: list[Part] = []
    for (first, *others), names in by_details.items():
        heading: list[str] = []
        indent = ""
        if len(pools) > 1:
            subject = all_named("NodePool", names) if screen.unlimited else named("NodePool", names)
            heading = screen.wrap(f"{subject}:", "", "  ")
            indent = "  "
        forms = paragraph(_DETAILS, first, screen, indent, least=3).forms
        parts.append(Part(_DETAILS if parts else _FIRST_DETAIL, [[*heading, *f] for f in forms]))
        parts += (paragraph(_DETAILS, text, screen, indent, least=3) for text in others)
    return parts
