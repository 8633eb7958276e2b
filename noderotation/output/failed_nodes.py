"""Describe the nodes whose last attempt has failed. Every answer about such a node begins with this."""

from collections.abc import Sequence
from datetime import tzinfo
from typing import Final

from hooks.rotation.model.durations import NEVER
from hooks.rotation.policy.schedule import deadline
from noderotation.forecast.model.plan.failed_nodes import FailedNode, FailureKind
from noderotation.forecast.wording import local, named
from noderotation.output.layout import Block, Items, Table

_MAX_REQUIRED_ROWS: Final = 8
_TABLE_TIME: Final = "%d %b %H:%M %Z"
_HOW: Final = {
    FailureKind.MOVE_FAILING: "Pod failing",
    FailureKind.RETURNING: "going back",
    FailureKind.MOVE_RETURNED: "went back",
    FailureKind.MOVE_STOPPED: "move stopped",
    FailureKind.NO_NEW_NODE: "no new node",
    FailureKind.ROTATION_FAILED: "rolled back",
}


def conditional(sentence: str, nodes: Sequence[FailedNode]) -> str:
    """Return a sentence that begins with a word or a number, under the condition that the retries succeed."""
    if not nodes or not sentence:
        return sentence
    return f"{condition(nodes)}, {sentence[0].lower()}{sentence[1:]}"


def condition(nodes: Sequence[FailedNode]) -> str:
    """Return the clause with which a promise about the failed nodes begins."""
    if len(nodes) > 1:
        return "If the retries succeed"
    # A failing move has not gone back yet, and needs no retry if its Pod recovers.
    if nodes[0].last.kind is FailureKind.MOVE_FAILING:
        return "If the failing move or its retry succeeds"
    return "If the retry succeeds"


def headline(nodes: Sequence[FailedNode]) -> str:
    """Return a sentence that names the failed nodes."""
    failing = sum(node.last.kind is FailureKind.MOVE_FAILING for node in nodes)
    if failing == len(nodes):
        verb = "is failing"
    elif all(node.last.is_abort for node in nodes):
        verb = "was aborted"
    elif failing:
        verb = "has failed or is failing"
    else:
        verb = "has failed"
    claims = named("NodeClaim", (node.life.claim.name for node in nodes), 2)
    return f"The last attempt to rotate {claims} {verb}."


def describe(node: FailedNode, zone: tzinfo) -> str:
    """Return which node has failed, how often and why, when it is tried again, and what is at stake."""
    sentences = [_what_happened(node, zone), node.last.cause]
    if node.is_retrying:
        sentences.append("A retry is in progress.")
    elif node.next_attempt is None:
        sentences.append("The forecast contains no further attempt.")
    else:
        sentences.append(f"The next attempt can start on {local(node.next_attempt, zone)}.")
    sentences.append(_stake(node, zone))
    if any(claim.name == node.life.claim.name for claim in node.affected):
        sentences.append(_other_nodes("The cause also affects", node, zone))
    else:
        # The user has asked about other nodes, and must first learn why this one matters.
        sentences.insert(0, _other_nodes("The failure of another node affects", node, zone))
    return " ".join(filter(None, sentences))


def _what_happened(node: FailedNode, zone: tzinfo) -> str:
    claim = f"NodeClaim {node.life.claim.name}"
    when = "" if node.last.at is None else f" on {local(node.last.at, zone)}"
    count = "first failure" if node.count == 1 else f"{node.count:,} failed attempts"
    if node.last.kind is FailureKind.MOVE_FAILING:
        return f"The move of {claim} is failing, and goes back{when} unless the new Pod recovers ({count})."
    if node.last.kind is FailureKind.RETURNING:
        return f"The move of {claim} has failed, and is going back ({count})."
    if node.last.kind is FailureKind.MOVE_RETURNED:
        return f"The move of {claim} went back{when} ({count})."
    if node.last.is_abort:
        return f"The rotation of {claim} was rolled back{when}."
    return f"The rotation of {claim} failed{when} ({count})."


def _stake(node: FailedNode, zone: tzinfo) -> str:
    life = node.life
    if life.drift is not None:
        return f"Karpenter itself tries to replace the Drifted node on {local(life.drift.start, zone)}."
    if life.deadline is None:
        return "If no attempt succeeds, the node stays, because it never expires."
    expiry = local(life.deadline, zone)
    if node.policy.fallback:
        return (
            f"If no attempt succeeds, the node expires on {expiry}, unless the forceful fallback drains it"
            " first."
        )
    return f"If no attempt succeeds, Karpenter expires the node on {expiry}."


def _other_nodes(opening: str, node: FailedNode, zone: tzinfo) -> str:
    others = [claim for claim in node.affected if claim.name != node.life.claim.name]
    if not others:
        return ""
    text = f"{opening} {named('NodeClaim', (claim.name for claim in others), 2)}"
    expiry = min(deadline(claim) for claim in others)
    if expiry < (node.life.deadline or NEVER):
        return f"{text}, with an expiry on {local(expiry, zone)}."
    return f"{text}."


def opening_blocks(nodes: Sequence[FailedNode], zone: tzinfo, *, complete: bool) -> list[Block]:
    """Return the beginning of an answer: a paragraph for one failed node, or a table for several."""
    if complete or len(nodes) <= 1:
        return [describe(node, zone) for node in nodes]
    rows = [
        (
            node.life.claim.name,
            str(node.count),
            _HOW[node.last.kind],
            "in progress" if node.is_retrying else local(node.next_attempt, zone, _TABLE_TIME),
            local(node.life.deadline, zone, _TABLE_TIME),
        )
        for node in nodes
    ]
    header = ("NODECLAIM", "FAILED", "HOW", "NEXT ATTEMPT", "ELSE EXPIRES")
    causes = [f"{node.life.claim.name}: {node.last.cause}" for node in nodes if node.last.cause]
    required = min(len(rows), _MAX_REQUIRED_ROWS)
    return [
        headline(nodes),
        Table("failed node", header, rows, wanted=len(rows), required=required),
        Items("cause", causes, wanted=len(causes)),
    ]


def failed_fields(nodes: Sequence[FailedNode]) -> dict[str, object]:
    """Return the JSON member that lists the failed nodes, if there are any."""
    entries = [
        {
            "nodePool": node.life.claim.pool,
            "nodeClaim": node.life.claim.name,
            "node": node.life.node_name or None,
            # `MoveFailing`, `Returning`, `MoveReturned`, `MoveStopped`, `NoNewNode` or `RotationFailed`.
            "how": node.last.kind.value,
            "failedAt": node.last.at,
            "count": node.count,
            "cause": node.last.cause or None,
            "nextAttemptAt": node.next_attempt,
            "expiresAt": node.life.deadline,
            # The NodeClaims that wait for the same cause.
            "affects": [claim.name for claim in node.affected],
        }
        for node in nodes
    ]
    # The nodes whose last attempt failed. All other members assume that their retries succeed.
    return {"failedNodes": entries} if entries else {}
