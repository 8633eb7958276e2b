"""Creates and updates the entry of one node in the NodeInventory.

An entry only gains knowledge. A stale request or another replica's copy can therefore be merged into it at
any time, and in any order.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from itertools import zip_longest

from hooks.history import attempts
from hooks.history.endings import Cause, cause_of
from hooks.history.model import Attempt, Outcome, TrackedNode
from hooks.rotation.model.durations import ALWAYS, NEVER, known
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.schedule import deadline


def entry_of(claim: Claim) -> TrackedNode:
    """Return what the NodeClaim itself says about its node."""
    cause, reason = cause_of(claim)
    expiry = known(deadline(claim))
    return TrackedNode(
        claim.name,
        claim.node_name,
        claim.revision.image,
        claim.instance_type,
        claim.zone,
        claim.capacity_type,
        claim.created,
        expiry and expiry.replace(microsecond=0),
        claim.deleting_since,
        cause,
        reason,
    )


def merge_entries(old: TrackedNode, new: TrackedNode) -> TrackedNode:
    """Return two views of one node as one. Where they differ in nothing but detail, ``old`` wins."""
    facts = old if old.created_at else new
    # A disruption that has not deleted the NodeClaim yet can be called off, so the newer view wins a tie.
    ending = old if _certainty(old) >= max(_certainty(new), 1) else new
    gone = old if old.gone_at else new
    return replace(
        facts,
        name=old.name or new.name,
        image_id=old.image_id or new.image_id,
        deleting_since=old.deleting_since or new.deleting_since,
        cause=ending.cause,
        reason=ending.reason,
        blocked_by=new.blocked_by or old.blocked_by,
        attempts=attempts.merge_attempts(old.attempts, new.attempts),
        last_seen_at=gone.last_seen_at,
        gone_at=gone.gone_at,
    )


def _certainty(node: TrackedNode) -> int:
    if node.cause is None or not (node.deleting_since or node.gone_at):
        return 0
    return 1 if is_vague(node) else 2


def is_vague(node: TrackedNode) -> bool:
    """Return whether the entry does not say why the node is deleted."""
    return node.cause in {None, Outcome.DELETED, Outcome.UNKNOWN} and not node.reason


def essence(node: TrackedNode) -> tuple[object, ...]:
    """Return the part of an entry whose change is worth a write. Other changes wait for the next write."""
    ends = tuple(
        (each.started_at, each.ended_at, each.outcome, each.forced_pods, each.returned_at)
        for each in node.attempts
    )
    return node.cause, node.reason, node.deleting_since, node.gone_at, ends


def ended_attempts(node: TrackedNode, claim: Claim, pool: Pool | None) -> list[Attempt]:
    """Return the attempts that have no outcome yet, although these objects show that they are over."""
    return [
        attempt
        for attempt in node.attempts
        if attempt.outcome is None
        and not attempts.is_running(attempt, claim, pool, is_last=attempt is node.attempts[-1])
    ]


def with_returns(node: TrackedNode, returns: Sequence[Return], claim: Claim | None) -> TrackedNode:
    """Add each return to the attempt during which it happened, unless that attempt already has one."""
    latest = claim.started_at if claim else NEVER
    known = (
        attempt
        if attempt.returned_at
        else attempts.with_return(attempt, returns, following.started_at if following else latest)
        for attempt, following in zip_longest(node.attempts, node.attempts[1:])
    )
    return replace(node, attempts=tuple(known))


def conclude_attempts(
    node: TrackedNode, claim: Claim, pool: Pool | None, now: datetime
) -> TrackedNode:
    """Give an outcome to each attempt that is over. ``claim`` and ``pool`` must come from the API server."""
    over = ended_attempts(node, claim, pool)
    count = claim.retry_count if isinstance(claim.retry_count, int) else 0
    result = []
    for attempt, following in zip_longest(node.attempts, node.attempts[1:]):
        failed = _has_failed(attempt, following, count)
        is_latest = failed and count == attempt.number
        at = claim.failed_at if is_latest and claim.failed_at > ALWAYS else now
        result.append(
            attempts.concluded(attempt, failed=failed, at=at) if attempt in over else attempt
        )
    return replace(node, attempts=tuple(result))


def _has_failed(attempt: Attempt, following: Attempt | None, failures: int) -> bool:
    if following is not None and following.number is not None:
        failures = following.number - 1
    return attempt.number is not None and failures >= attempt.number


def conclude_node(node: TrackedNode, completed: Attempt | None, other: Cause) -> TrackedNode:
    """Return the entry of a node that is gone, with its final cause and the outcomes of its attempts.

    ``completed`` is the attempt that the NodePool's annotations show as successful, if any. ``other`` is the
    cause that was found elsewhere, for example in Events.
    """
    assert node.gone_at is not None  # noqa: S101 - the caller has confirmed the end
    cause, reason = _final_cause(node, node.gone_at, other, completed=completed is not None)
    earlier, last = list(node.attempts), None
    if earlier and not earlier[-1].outcome:
        last = earlier.pop() if cause is Outcome.ROTATED or not earlier[-1].ended_at else None
    if completed is not None:
        last = completed if last is None else attempts.combine(last, completed)
    result = [
        attempt
        if attempt.outcome
        else attempts.concluded(
            attempt,
            failed=_has_failed(attempt, following, 0),
            at=following.started_at if following else node.gone_at,
        )
        for attempt, following in zip(earlier, [*earlier[1:], last], strict=False)
    ]
    return replace(node, cause=cause, reason=reason, attempts=(*result, *filter(None, [last])))


def _final_cause(node: TrackedNode, gone: datetime, other: Cause, *, completed: bool) -> Cause:
    if not is_vague(node):
        return node.cause, node.reason
    if other[0] is not None:
        return other
    if node.deleting_since is not None:
        return Outcome.DELETED, ""
    # The NodePool shows only that noderotation had decided to delete the node. If the node has expired
    # since then, Karpenter may have been first.
    expired = node.expires_at is not None and node.expires_at <= gone
    if completed and not expired:
        return Outcome.ROTATED, ""
    if node.last_seen_at is not None:
        return Outcome.UNKNOWN, ""
    return Outcome.EXPIRED if expired else Outcome.DELETED, ""
