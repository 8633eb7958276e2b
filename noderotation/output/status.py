"""Format the output of ``noderotation status`` for a terminal."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

from hooks.rotation.model.codes import ObjectCode
from hooks.rotation.model.reason_traits import Detail
from hooks.rotation.model.reasons import Reason
from noderotation.forecast import drift_outlook
from noderotation.forecast.drift_outlook import DriftOutlook
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.causes import with_period
from noderotation.forecast.model.engine.simulated_node import Cause
from noderotation.forecast.model.plan.failed_nodes import affecting
from noderotation.forecast.model.requests.outcomes import last_end, unblocked
from noderotation.forecast.model.status.pool_status import PoolStatusReport
from noderotation.forecast.status_report import StatusReport
from noderotation.forecast.wording import all_named, counted, local, roughly
from noderotation.output import closing, failed_nodes, move_first, words
from noderotation.output.layout import SCREEN_HEIGHT, Screen, printable, table_lines
from noderotation.output.present import present_lines
from noderotation.output.protection import gap_lines
from noderotation.output.rollout import finish_sentence, karpenter_sentence
from noderotation.wrapping import fit_lines, terminal_width

_STATUS_WIDTH: Final = 80
_UNKNOWN: Final = "unknown"
_LEGEND: Final = (
    "NEXT shows when the wait named in REASON ends, for example when a window opens.",
    "LEFT counts the nodes to rotate. DONE estimates when the last rotation ends.",
)
_NOTES: Final = {
    Reason.NO_POLICY: "No RotationPolicy applies. Run `noderotation suggest` to get one.",
    Reason.ON_HOLD: "The forecast assumes that the hold lasts.",
}
_MAX_LISTED: Final = 10
_MAX_SKIPPED_AMONG_POOLS: Final = 2
"""How many skipped nodes of each NodePool ``status`` lists if it shows several NodePools."""


def status_text(report: StatusReport) -> str:
    """Return the text that ``noderotation status`` prints.

    The text is a table with one row for each NodePool, followed by the rotations in progress and by
    whatever blocks rotations. If anything is wrong, the present state and the next step come first.
    """
    pools = report.pools
    drift = report.drift
    now = report.now
    header = ("POOL", "PHASE", "REASON", "NEXT", "LEFT", "DONE (UTC)")
    rows = [
        (
            printable(status.pool),
            status.phase.value,
            status.reason.value,
            _format_next_time(status, now),
            str(status.left),
            _format_done(status, now),
        )
        for status in pools
    ]
    lines = table_lines(header, rows) or ["There are no NodePools."]
    summary = [*_failure_sentences(pools), *_progress_sentences(pools)]
    requested = {each.claim.name: each for s in pools if s.request for each in s.request.left}
    drifted = {claim.name for each in drift for claim in each.claims if claim.drifted}
    # The progress of a request already says what happens to its nodes.
    if unblocked(requested.values()) and drifted <= requested.keys():
        drift = [each for each in drift if each.budgets.problem]
    # So do the lines about a repair, which replaces a Drifted node in spite of the halt.
    repairing = {each.pool for each in pools if each.safety.halt and each.safety.repairs}
    drift = [each for each in drift if each.pool.name not in repairing or each.budgets.problem]
    head = [line for text in summary for line in _wrap_text(text, "")] + _drift_lines(drift)
    opening = present_lines({each.pool: each.present for each in pools}, now, _screen())
    standstill = [] if report.standstill is None else _wrap_text(report.standstill.message, "")
    blocks = (
        standstill,
        opening,
        gap_lines(report.gaps, _screen()),
        head,
        lines,
        list(_detail_lines(pools, now)),
    )
    lines = [line for block in blocks if block for line in (*block, "")]
    foot = [line for note in report.notes for line in _wrap_text(f"note: {note}", "")]
    if any(s.policy for s in pools) and len(lines) + len(_LEGEND) + len(foot) <= SCREEN_HEIGHT:
        lines += _LEGEND
    return "\n".join(fit_lines([*lines, *foot], terminal_width())).rstrip()


def _failure_sentences(pools: Sequence[PoolStatusReport]) -> Iterator[str]:
    failed = [node for status in pools for node in status.failed]
    if failed:
        yield f"{failed_nodes.headline(failed)} DONE assumes that a retry succeeds."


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


def _detail_lines(pools: Sequence[PoolStatusReport], now: datetime) -> Iterator[str]:
    """Yield the details below the table. NodePools with the same details share them."""
    by_details = defaultdict(list)
    for status in pools:
        if details := tuple(_details(status, now, is_only_pool=len(pools) == 1)):
            by_details[details].append(f'"{status.pool}"')
    for details, names in by_details.items():
        yield from _wrap_text(f"{all_named('NodePool', names)}:", "")
        yield from (line for text in details for line in _wrap_text(text, "  "))
    if missing := {status.pool: status.missing for status in pools if status.missing}:
        yield from _wrap_text(
            f"In {all_named('NodePool', list(missing))}, {counted(sum(missing.values()), 'node')} will expire"
            " before being rotated. Run `noderotation plan` for advice.",
            "",
        )


def _drift_lines(drift: Sequence[DriftOutlook]) -> list[str]:
    texts = [drift_outlook.headline(drift), drift_outlook.advice(drift)]
    texts += (
        f"NodePool {each.pool.name}: {finding.message}"
        for each in drift
        for finding in each.findings()
        if finding.code is ObjectCode.DISRUPTION_BUDGET_INVALID
    )
    return [line for text in texts if text for line in _wrap_text(text, "")]


def _details(pool: PoolStatusReport, now: datetime, *, is_only_pool: bool) -> Iterator[str]:
    if is_only_pool and pool.policy is not None:
        state = "A window is open now." if pool.window_open else "No window is open now."
        yield f"{words.schedule_of(pool.policy)} {state}"
    for each in pool.rotations:
        yield words.underway(each)
        if each.pre_pull is not None:
            yield words.pre_pull(each.rotation.claim.name, each.pre_pull, now)
        if each.deregistering_until is not None:
            yield words.deregistration(each.rotation.claim.node_name, each.deregistering_until, now)
    traits = pool.reason.traits
    yield from filter(None, [traits.note or _NOTES.get(pool.reason)])
    yield from words.ahead_lines(pool)
    yield from words.safety_lines(pool, now)
    skipped = pool.safety.skipped
    is_repeated = pool.reason in {Reason.HALTED, Reason.ON_HOLD} or (
        skipped and traits.harm and pool.reason is not Reason.HEALTH_UNKNOWN
    )
    if pool.detail and traits.detail is Detail.NAME:
        cause = causes.as_sentence(f"{traits.meaning}: {pool.detail}")
        yield f"{cause} {causes.advice(pool.reason)}"
    elif pool.detail and not is_repeated and not move_first.repeats_detail(pool):
        yield with_period(pool.detail)
    if pool.reason is Reason.MOVED_PODS_FAILING:
        yield causes.advice_for(Cause(pool.reason), pool.pool)
    skips = [words.skipped(node, now, UTC) for node in skipped]
    if is_only_pool or len(skips) <= _MAX_SKIPPED_AMONG_POOLS + 1:
        yield from _shortened(skips, "skipped node")
    else:
        yield from skips[:_MAX_SKIPPED_AMONG_POOLS]
        rest = len(skips) - _MAX_SKIPPED_AMONG_POOLS
        yield f"{rest} more nodes are blocked. Add --pool {pool.pool} to see them."
    yield from _shortened([node.describe(now) for node in pool.overdue], "overdue node")
    yield from _shortened(closing.status_lines(pool, now), "closed node")
    yield from closing.planned_lines(pool, now)
    yield from _shortened(pool.blockers, "blocker")


def _shortened(lines: Sequence[str], noun: str) -> Iterator[str]:
    yield from lines[:_MAX_LISTED]
    if len(lines) > _MAX_LISTED:
        omitted = counted(len(lines) - _MAX_LISTED, noun)
        yield f"This list omits {omitted}. Use --output json to see the full list."


def _format_next_time(status: PoolStatusReport, now: datetime) -> str:
    if status.reason in {Reason.ROTATION_STARTED, Reason.FORCEFUL_FALLBACK}:
        return "now"
    if status.next_edge is not None:
        return f"in {roughly(status.next_edge - now)}"
    return _UNKNOWN if status.left else "-"


def _format_done(status: PoolStatusReport, now: datetime) -> str:
    at, requested, remark = status.done, status.request.left if status.request else (), ""
    if at is None:
        return _UNKNOWN if status.left else "-"
    if blocked := sum(bool(each.blocker) for each in requested):
        remark = f" ({blocked} blocked)"
        if len(requested) >= status.left:
            at = last_end(unblocked(requested)) or at
    elif status.missing:
        remark = f" ({status.missing} will expire)"
    return local(at, UTC, "%a %H:%M" if at - now < timedelta(days=6) else "%b %d %H:%M") + remark


def _wrap_text(text: str, indent: str) -> list[str]:
    return _screen().wrap(text, indent, indent + "  ")


def _screen() -> Screen:
    return Screen(min(terminal_width(), _STATUS_WIDTH))
