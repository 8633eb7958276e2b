"""Build the sentences and JSON fields about the moves and returns of the MoveFirst strategy.

A NodePool with another strategy gets neither.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import with_period
from noderotation.forecast.model.engine.active_rotations import ActiveRotation
from noderotation.forecast.model.plan.move_status import PoolWait, describe_expiry, describe_problem
from noderotation.forecast.model.status.pool_status import PoolStatusReport, RotationProgress
from noderotation.forecast.wording import counted, roughly

_DESCRIBED_REASONS: Final = frozenset(
    {Reason.MOVING_PODS, Reason.RETURNING, Reason.REPEATED_RETURNS, Reason.MOVE_NOT_PERMITTED}
)
_PASSING_STOPS: Final[Mapping[str, str]] = {
    Reason.FROZEN: "a pause",
    Reason.ON_HOLD: "a hold",
    Reason.HALTED: "a halt",
    Reason.SUSPENDED: "a suspension",
    Reason.EXCLUDED: "an exclusion",
}


def describe_move(progress: RotationProgress) -> str:
    """Describe a rotation that moves the old node's Pods, or sends them back."""
    rotation = progress.rotation
    claim = rotation.claim
    move = rotation.move
    subject = f"The move of NodeClaim {claim.name}"
    if rotation.is_stopping:
        return f"{subject} is being stopped. noderotation keeps Node {claim.node_name}."
    if move is None:
        return f"{subject} is about to begin."
    if move.has_turned_back:
        sentences = (
            f"{subject} is going back: noderotation sends the failed Pods back to the old node.",
            move.cause,
            describe_expiry(claim),
        )
        return " ".join(filter(None, sentences))
    if move.stopped is not None:
        # A stop is final, but these causes can end. The stored sentence would then no longer be true.
        if passing := _PASSING_STOPS.get(move.stop_reason):
            stop = f"was stopped by {passing}"
        elif move.cause:
            stop = f"has stopped, because {move.cause}"
        else:
            stop = "has stopped"
        text = with_period(f"{subject} {stop}") + (
            f" Node {claim.node_name} is not deleted, and stays protected until each moved Pod is healthy"
            " or back."
        )
    else:
        text = (
            f"NodeClaim {claim.name} has been moving its Pods for {roughly(progress.elapsed)}:"
            f" {move.moved_pods} of {counted(move.total_pods, 'Pod')} evicted or detached."
        )
    if move.has_next_round and move.is_advancing:
        text += " The other Pods follow in a later round, onto another new node."
    if move.awaited:
        text += f" noderotation is waiting for {move.awaited}."
    return text


def status_lines(status: PoolStatusReport) -> Iterator[str]:
    """Yield what keeps the NodePool from moving Pods, and a line for each node whose move went back."""
    if status.safety.move_problem:
        yield describe_problem(status.safety.move_problem)
    # The description of a rotation has its own return.
    rotations = (each.rotation for each in status.rotations)
    returning = {each.claim.name for each in rotations if each.move and each.move.returned}
    returned = [each for each in status.safety.returned if each.claim.name not in returning]
    returned.sort(key=lambda each: each.last.at, reverse=True)
    # The earlier returns come last, because they usually have the same cause.
    if returned:
        yield f"After your fix, `noderotation resume {status.pool}` skips the wait."
    yield from (each.description for each in returned[:1])
    if status.safety.pool_wait is not None:
        yield status.safety.pool_wait.description
    yield from (each.description for each in returned[1:])


def repeats_detail(status: PoolStatusReport) -> bool:
    """Return whether the lines about the NodePool's moves already say what its reason's detail says."""
    if status.reason is Reason.WAITING_AFTER_RETURN:
        wait = status.safety.pool_wait
        if wait is not None and wait.blamed is not None:
            return True
        # A node can also wait because one of its workloads has failed on another node.
        returned = (f"NodeClaim {each.claim.name}:" for each in status.safety.returned)
        return status.detail.startswith(tuple(returned))
    return status.reason in _DESCRIBED_REASONS


def status_fields(status: PoolStatusReport) -> dict[str, object]:
    """Return the members of a NodePool's status that list its returns, and say why no Pod may be moved."""
    if status.policy is None or not status.policy.move_first:
        return {}
    returns = [
        {
            "nodeClaim": each.claim.name,
            "node": each.claim.node_name,
            "returnedAt": each.last.at,
            "count": each.count,
            "cause": each.last.cause or None,
            "expiresAt": each.expires,
            "nextAttemptAt": each.next_attempt,
        }
        for each in status.safety.returned
    ]
    return {
        # With `MoveFirst`, the nodes whose move went back.
        "returns": returns,
        # Why no Pod may be moved, or null.
        "moveProblem": status.safety.move_problem or None,
        # Why returns make all nodes wait, or null.
        "waitAfterReturns": _wait_fields(status.safety.pool_wait),
    }


def _wait_fields(wait: PoolWait | None) -> dict[str, object] | None:
    if wait is None:
        return None
    return {
        # `revision`, `surroundings` or `unknown`.
        "pointsTo": wait.points_to.value,
        "until": wait.until,
        "awaitsNewRevision": wait.blamed is not None,
        "message": wait.description,
    }


def rotation_fields(rotation: ActiveRotation) -> dict[str, object]:
    """Return the member of a rotation in progress that describes its move, if one has begun."""
    move = rotation.move
    if move is None:
        return {}
    fields = {
        "start": move.started,
        "movedPods": move.moved_pods,
        "totalPods": move.total_pods,
        # The Pod that the move waits for, with the verdict on it.
        "awaited": move.awaited or None,
        "stoppedAt": move.stopped,
        "stopReason": move.stop_reason or None,
        "returnedAt": move.returned,
        "cause": move.cause or None,
    }
    return {"move": fields}
