"""Predict what becomes of a move in progress whose new Pods are not healthy."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from hooks.rotation.checks.may_start.successor_pools import OpenPools
from hooks.rotation.health.recovery import quote_cause
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.moves import MoveState, Return, Returns
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy, Safety
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.verdicts import Verdict
from hooks.rotation.move.progress import Progress, read_progress
from noderotation.forecast.model.engine.fleet import Fleet


def progress_of_move(fleet: Fleet, safety: Safety, claim: Claim, now: datetime) -> list[Progress]:
    """Return how far the node's move has come with each workload, or nothing if that is not known."""
    if not isinstance(claim.move, MoveState):
        return []
    try:
        return read_progress(fleet, claim.move, claim.node_name, safety.recovery_timeout, now)
    except ReadError:
        # The hook server cannot continue such a move either, and reports that itself.
        return []


def expected_return(fleet: Fleet, policy: Policy, claim: Claim, now: datetime) -> Return | None:
    """Return the return that ends the node's move in progress if no failing Pod recovers, or None."""
    move = claim.move
    if not isinstance(move, MoveState) or not claim.is_moving or claim.deleting:
        return None
    if move.returned is not None:
        keys = tuple(each.key for each in move.workloads if each.has_failed)
        return Return(claim.name, claim.node_name, move.returned, keys, move.cause)
    if move.ended:
        return None
    returns = []
    for progress in progress_of_move(fleet, policy.safety, claim, now):
        failing = [each for each in progress.returnable if each.is_failing and not each.pod.ready]
        if not failing or not progress.outstanding:
            continue
        record = progress.record
        late = _late_at(progress, failing, policy, now)
        cause = quote_cause(fleet, record.workload, [each.pod for each in failing])
        if not cause:
            cause = f"Pod {failing[0].pod.key} is not Ready"
        returns.append(Return(claim.name, claim.node_name, late, (record.key,), cause))
    return min(returns, key=lambda each: each.at, default=None)


def patience_ends(fleet: Fleet, policy: Policy, claim: Claim, now: datetime) -> datetime | None:
    """Return when the first Pod that the node's move awaits goes back unless it is Ready, or None."""
    workloads = progress_of_move(fleet, policy.safety, claim, now)
    awaited = (each for each in workloads if each.outstanding and each.returnable)
    return min((_late_at(each, each.returnable, policy, now) for each in awaited), default=None)


def _late_at(
    progress: Progress, awaited: Sequence[Verdict], policy: Policy, now: datetime
) -> datetime:
    timeout = add_clamped(progress.record.since or now, policy.safety.recovery_timeout)
    return max(now, timeout, min(each.deadline for each in awaited))


def with_expected_stop(fleet: Fleet, policy: Policy, claim: Claim, now: datetime) -> Claim:
    """Return the NodeClaim with its move stopped, if the successor can take no more Pods."""
    move = claim.move
    if not isinstance(move, MoveState) or not move.is_advancing:
        return claim
    if not claim.is_moving or claim.deleting:
        return claim
    successor = fleet.claim(claim.surge_claim or "")
    # The input may be incomplete, so only the hook server can tell that a successor is gone.
    if successor is None or successor.node_name != move.successor:
        return claim
    if successor.deleting:
        reason = Reason.HOST_LEAVING
        cause = f"its successor, NodeClaim {successor.name}, is being deleted"
    elif successor.pool not in OpenPools(fleet, claim.pool, policy, fleet.policies, now):
        reason = Reason.HOST_OF_ANOTHER_POOL
        cause = reason.traits.meaning
    else:
        return claim
    return replace(claim, move=replace(move, stopped=now, stop_reason=reason, cause=cause))


def with_expected_returns(fleet: Fleet, policy: Policy, obs: Observation) -> Observation:
    """Return the observation with the records that the hook server writes when moves stop or go back."""
    claims = []
    returns = list(obs.pool.returns.moves)
    for claim in obs.claims:
        entry = expected_return(fleet, policy, claim, obs.now)
        if entry is None or not isinstance(claim.move, MoveState):
            claims.append(with_expected_stop(fleet, policy, claim, obs.now))
            continue
        claims.append(replace(claim, move=replace(claim.move, returned=entry.at)))
        if all(each.at != entry.at for each in obs.pool.returns.of_claim(claim.name)):
            returns.append(entry)
    pool = replace(obs.pool, returns=Returns(tuple(returns)))
    return replace(obs, pool=pool, claims=tuple(claims))


def workloads_down(fleet: Fleet, policy: Policy, claim: Claim, now: datetime) -> list[str]:
    """Return the titles of the workloads that the node's move in progress has left without a Ready Pod."""
    workloads = progress_of_move(fleet, policy.safety, claim, now)
    # In an input without Pods, every workload would look down.
    known = (each for each in workloads if each.replacements or each.on_old_node)
    return [each.record.workload.title for each in known if not each.ready]


def awaited_pods(fleet: Fleet, policy: Policy, claim: Claim, now: datetime) -> set[str]:
    """Return the new Pods that must be Ready before a move takes their workloads' other Pods off the node."""
    keys: set[str] = set()
    for progress in progress_of_move(fleet, policy.safety, claim, now):
        if progress.is_given_up or not progress.ready or not progress.missing:
            continue
        keys.update(each.pod.key for each in progress.returnable if not each.pod.ready)
        # A Pod that was sent back starts on the old node.
        if progress.record.has_failed:
            keys.update(pod.key for pod in progress.on_old_node if not pod.ready)
    return keys
