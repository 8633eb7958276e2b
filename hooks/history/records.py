"""Builds the RotationRecords of a node from its entry in the NodeInventory."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.history.attempts import MAX_MESSAGE
from hooks.history.endings import NODEPOOL_DELETED, UNUSED_SUCCESSOR
from hooks.history.model import Attempt, NodeFacts, Outcome, RotationRecord, Times, TrackedNode
from hooks.rotation.model.name_lists import format_name_list

_MAX_PODS_NAMED: Final = 3
_MESSAGES: Final[dict[str, str]] = {
    Outcome.ROTATED: "noderotation rotated the node.",
    Outcome.EXPIRED: "Karpenter deleted the node, because its expireAfter had run out.",
    Outcome.CONSOLIDATED: "Karpenter consolidated the node.",
    Outcome.DRIFTED: "Karpenter replaced the node, because it had drifted.",
    Outcome.INTERRUPTED: "Karpenter deleted the node, because its machine was interrupted or unhealthy.",
    Outcome.DELETED: "A user or another controller deleted the node. The cause is not known.",
    Outcome.UNKNOWN: "The node was deleted while noderotation was not observing the NodePool.",
    UNUSED_SUCCESSOR: "noderotation deleted the node, because it was the unused successor of an attempt.",
    NODEPOOL_DELETED: "The node was deleted together with its NodePool.",
}


def records_of(pool: str, policy: str, uid: str, node: TrackedNode) -> Iterator[RotationRecord]:
    """Yield the records that are ready to be written for a node. The record of its end comes last."""
    running = None
    for attempt in node.attempts:
        if attempt.outcome is None or attempt.ended_at is None:
            running = attempt
            continue
        facts, times = _facts(uid, node, attempt.ended_at), Times(attempt.ended_at)
        record = RotationRecord(
            pool, attempt.outcome, facts, times, policy, message=attempt.message
        )
        if attempt.returned_at is not None:
            record = replace(record, outcome=Outcome.FAILED, message=attempt.return_cause)
        yield _with_attempt(record, attempt)
    if node.gone_at is None or node.cause is None:
        return
    end = RotationRecord(
        pool,
        node.cause,
        _facts(uid, node, node.gone_at),
        Times(node.gone_at, drain_started_at=node.deleting_since, last_seen_at=node.last_seen_at),
        policy,
        node.reason,
        _MESSAGES.get(node.reason) or _MESSAGES[node.cause],
        node.blocked_by,
    )
    if running is not None and node.cause is not Outcome.ROTATED:
        detail = f" ({node.reason})" if node.reason else ""
        message = f"{end.message} This{detail} ended an attempt to rotate the node."
        end = replace(end, message=message)
    if running is not None and running.return_cause:
        end = replace(end, message=f"{end.message} {running.return_cause}"[:MAX_MESSAGE])
    if running is not None and running.forced_pods:
        message = f"{end.message} {describe_forced_pods(running.forced_pods)}"
        end = replace(end, message=message[:MAX_MESSAGE])
    yield end if running is None else _with_attempt(end, running)


def describe_forced_pods(pods: Sequence[str]) -> str:
    """Return a sentence that names the first of the Pods that Karpenter deleted without an eviction."""
    noun = "Pod" if len(pods) == 1 else "Pods"
    return f"Karpenter force-deleted {noun} {format_name_list(pods, _MAX_PODS_NAMED)}."


def _facts(uid: str, node: TrackedNode, ended: datetime) -> NodeFacts:
    # A rotation that the Go controller began does not store the UID, so its entry uses the name.
    if uid == node.node_claim:
        uid = ""
    if node.created_at is None:
        return node.facts(uid)
    age = int((ended - node.created_at).total_seconds())
    return node.facts(uid, max(age, 0))


def _with_attempt(record: RotationRecord, attempt: Attempt) -> RotationRecord:
    return replace(
        record,
        times=replace(
            record.times,
            started_at=attempt.started_at,
            successor_ready_at=attempt.successor_ready_at,
            returned_at=attempt.returned_at,
        ),
        reason=attempt.reason,
        mode=attempt.mode,
        attempt=attempt.number,
        in_window=attempt.in_window,
        last_chance=attempt.last_chance,
        canary=attempt.canary,
        successor=attempt.successor,
        workloads=attempt.workloads,
        more_workloads=attempt.more_workloads,
        forced_pods=attempt.forced_pods,
    )
