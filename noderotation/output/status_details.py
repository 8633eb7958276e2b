"""Build the sentences about one NodePool that ``noderotation status`` prints below its table."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from hooks.rotation.model.reason_traits import Detail
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import with_period
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.closing import ClosedNode
from noderotation.forecast.model.engine.simulated_node import Cause
from noderotation.forecast.model.status.pool_status import PoolStatusReport
from noderotation.forecast.wording import counted, named
from noderotation.output import closing, move_first, words

_NOTES: Final = {
    Reason.NO_POLICY: "No RotationPolicy applies. Run `noderotation suggest` to get one.",
    Reason.ON_HOLD: "The forecast assumes that the hold lasts.",
}
_MAX_LISTED: Final = 10


def news_of(pool: PoolStatusReport, now: datetime) -> Iterator[str]:
    """Yield what the NodePool is doing, and what keeps its nodes from being rotated."""
    for each in pool.rotations:
        yield words.underway(each)
        if each.pre_pull is not None:
            yield words.pre_pull(each.rotation.claim.name, each.pre_pull, now)
        if each.deregistering_until is not None:
            yield words.deregistration(each.rotation.claim.node_name, each.deregistering_until, now)
    if pool.reason in _NOTES:
        yield _NOTES[pool.reason]
    yield from words.safety_lines(pool, now)
    yield from _describe_reason(pool)
    skips = [words.skipped(node, now, UTC) for node in pool.safety.skipped]
    yield from _shortened(skips, "skipped node")
    yield from _shortened([node.describe(now) for node in pool.overdue], "overdue node")
    yield from _shortened(pool.obstacles, "blocker")
    closed = (each for each in pool.closed if not _is_reserved(each))
    yield from _shortened(closing.status_lines(closed, now), "such node")
    # Nodes that wait for the same cause share a line, unless the detail has given that cause already.
    claims_by_cause = defaultdict(list)
    for claim, why in pool.waits.items():
        claims_by_cause[why].append(claim)
    waits = [
        f"{named('NodeClaim', claims, _MAX_LISTED)}: {why}"
        for why, claims in claims_by_cause.items()
        if not _is_in_detail(pool, why)
    ]
    yield from _shortened(waits, "waiting node")


def background_of(pool: PoolStatusReport, now: datetime) -> Iterator[str]:
    """Yield what is normal for a healthy NodePool, and what is only planned."""
    if pool.policy is not None:
        state = "A window is open now." if pool.window_open else "No window is open now."
        yield f"{words.schedule_of(pool.policy)} {state}"
    if pool.reason.traits.note:
        yield pool.reason.traits.note
    yield from words.ahead_lines(pool)
    reserved = filter(_is_reserved, pool.closed)
    yield from _shortened(closing.status_lines(reserved, now), "such node")
    yield from closing.planned_lines(pool, now)


def _is_reserved(node: ClosedNode) -> bool:
    """Return whether the Node is closed for a move or for healing, which have their own sentences."""
    return not node.is_suspect and (node.move is not None or (node.for_healing and not node.faulty))


def _describe_reason(pool: PoolStatusReport) -> Iterator[str]:
    """Yield the details of the NodePool's reason, unless another sentence has them."""
    traits = pool.reason.traits
    is_repeated = pool.reason in {Reason.HALTED, Reason.ON_HOLD} or (
        pool.safety.skipped and traits.harm and pool.reason is not Reason.HEALTH_UNKNOWN
    )
    # The sentence about a canary says that the other rotations wait.
    if pool.reason is Reason.AWAITING_CANARY and pool.rotations:
        return
    # The opening has the pause, of which a rollback's detail only repeats the reason's name.
    if pool.detail == Reason.FROZEN:
        return
    if pool.detail and traits.detail is Detail.NAME:
        cause = causes.as_sentence(f"{traits.meaning}: {pool.detail}")
        yield f"{cause} {causes.advice(pool.reason)}"
    elif pool.detail and not is_repeated and not move_first.repeats_detail(pool):
        yield with_period(pool.detail)
        if alike := [claim for claim, why in pool.waits.items() if _is_in_detail(pool, why)]:
            yield f"The same applies to {named('NodeClaim', alike, _MAX_LISTED)}."
    if pool.reason is Reason.MOVED_PODS_FAILING:
        yield causes.advice_for(Cause(pool.reason), pool.pool)


def _is_in_detail(pool: PoolStatusReport, why: str) -> bool:
    """Return whether the details of the NodePool's reason give the same cause for the first waiting node."""
    return with_period(pool.detail).endswith(why)


def _shortened(lines: Sequence[str], noun: str) -> Iterator[str]:
    yield from lines[:_MAX_LISTED]
    if len(lines) > _MAX_LISTED:
        omitted = counted(len(lines) - _MAX_LISTED, noun)
        yield f"This list omits {omitted}. Use --output json to see the full list."
