"""What must hold, read live, at the moment before each dangerous step.

Every function returns None when the step may go ahead, and otherwise the :class:`Reason` why not.
A request body alone, stale or forged, can never pass them.
"""

from __future__ import annotations

from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.pre_delete import claim_of, objection
from hooks.rotation.checks.start import Situation, pool_blocker
from hooks.rotation.model.objects import Claim, ClaimState, Malformed, Mode, Node, Pool
from hooks.rotation.model.reader import Once, Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import ClaimGuard, DeleteCandidate
from hooks.rotation.policy.due import fallback_applies
from hooks.rotation.state.lanes import lane_of, names_claim
from hooks.rotation.successor import placeholder

ROLLBACK: Final = frozenset(
    {
        Reason.FROZEN,
        Reason.ABORTED,
        Reason.FALLBACK_NOT_OK,
        Reason.PLACEHOLDER_MISSING,
        Reason.PLACEHOLDER_NOT_RUNNING,
        Reason.PLACEHOLDER_ON_CANDIDATE,
        Reason.HOST_NOT_READY,
        Reason.HOST_LEAVING,
        Reason.HOST_NOT_INITIALIZED,
        Reason.HOST_DUE,
        Reason.HOST_TAKEN,
        Reason.POD_DOES_NOT_FIT,
        Reason.OPTED_OUT,
        Reason.DRAIN_CANNOT_END,
        Reason.WORKLOAD_BUSY,
        Reason.HOST_UNSCHEDULABLE,
        Reason.HOST_OF_ANOTHER_POOL,
    }
)
"""Refusals of the delete guard after which the rotation steps back (``step-back``); others stop."""


def is_frozen(pool: Pool, now: datetime) -> bool:
    """Whether a freeze holds; an unreadable one does."""
    if pool.freeze is None:
        return False
    return isinstance(pool.freeze, Malformed) or now < pool.freeze


def is_leaving(host: Node, claim: Claim | None) -> bool:
    """Whether a host is on its way out: deleting, marked by Karpenter, or its NodeClaim is."""
    disrupted = any(taint.key == names.DISRUPTED_TAINT for taint in host.taints)
    return host.deleting or disrupted or (claim is not None and claim.deleting)


def surge_ready(
    reader: Reader, pool: str, claim: Claim, successor: str | None = None
) -> Reason | None:
    """Whether the successor is up: the placeholder runs on a fit host that is not the candidate.

    Always on live objects.
    ``successor`` is the NodeClaim that the request shows for the host, whose Node may not name it.
    """
    pod = reader.placeholder(placeholder.name_of(claim.name))
    if pod is None:
        return Reason.PLACEHOLDER_MISSING
    if pod.deleting or pod.phase != "Running" or not pod.node_name:
        return Reason.PLACEHOLDER_NOT_RUNNING
    if pod.node_name == claim.node_name:
        return Reason.PLACEHOLDER_ON_CANDIDATE
    host = reader.node(pod.node_name)
    if host is None:
        return Reason.HOST_LEAVING
    return _host_fit(reader, pool, claim, host, successor)


def _host_fit(
    reader: Reader, pool: str, claim: Claim, host: Node, successor: str | None
) -> Reason | None:
    if host.labels.get(names.NODEPOOL_LABEL) != pool:
        return Reason.HOST_OF_ANOTHER_POOL
    if host.owner_claim == claim.name:
        return Reason.PLACEHOLDER_ON_CANDIDATE
    owner = claim_of(reader, host, successor)
    if owner is None or is_leaving(host, owner):
        return Reason.HOST_LEAVING
    if host.unschedulable:
        return Reason.HOST_UNSCHEDULABLE
    return None if host.ready else Reason.HOST_NOT_READY


def may_fall_back(seen: Situation, claim: Claim) -> bool:
    """Whether a delete without a successor may go ahead: it is wanted, and every gate is open."""
    wanted = seen.policy.recreate or fallback_applies(seen.policy, claim, seen.now)
    return wanted and pool_blocker(seen) is None


def delete_guard(reader: Reader, write: DeleteCandidate) -> tuple[Reason | None, Claim | None]:
    """Whether the candidate may be deleted now; with the claim as read, for its preconditions.

    Refusals that end the pass come first, then those that roll back (ROLLBACK), and last the
    lost word that the delete is decided, which ``resume-delete`` mends.
    """
    reader = Once(reader)
    pool = lane_of(reader.pool(write.pool), write.claim)
    refusal = _anchor_refusal(pool, write)
    if refusal is not None or pool is None:
        return refusal, None
    claim = reader.claim(write.claim)
    refusal = _claim_refusal(claim, write.uid)
    if refusal is not None or claim is None:
        return refusal, None
    return _step_back(reader, write, pool, claim), claim


def _anchor_refusal(pool: Pool | None, write: DeleteCandidate) -> Reason | None:
    if pool is None:
        return Reason.POOL_GONE
    if pool.deleting:
        return Reason.POOL_DELETING
    if not names_claim(pool, write.claim, write.uid):
        return Reason.ANCHOR_ELSEWHERE
    return None if pool.mode is write.mode else Reason.MODE_CHANGED


def _claim_refusal(claim: Claim | None, uid: str) -> Reason | None:
    if claim is None or claim.uid != uid:
        return Reason.CLAIM_GONE
    if claim.deleting:
        return Reason.CLAIM_DELETING
    return None if claim.state is ClaimState.DRAINING else Reason.STATE_CHANGED


def _step_back(reader: Reader, write: DeleteCandidate, pool: Pool, claim: Claim) -> Reason | None:
    if is_frozen(pool, write.now):
        return Reason.FROZEN
    if pool.abort == claim.name:
        return Reason.ABORTED
    if write.mode is not Mode.SURGE:
        seen = Situation(write.now, pool, write.policy, write.suspended, write.still_drains)
        refusal = None if may_fall_back(seen, claim) else Reason.FALLBACK_NOT_OK
    else:
        refusal = surge_ready(reader, pool.name, claim, write.successor)
    if refusal is not None:
        return refusal
    against = objection(reader, write, pool, claim)
    if against is not None:
        return against.reason
    return None if pool.delete_decided else Reason.DECISION_MISSING


def claim_guard(
    guard: ClaimGuard, name: str, uid: str, pool: Pool | None, claim: Claim | None
) -> Reason | None:
    """Whether a patch of the claim still rests on what is so, judged on live objects."""
    pool = lane_of(pool, name)
    if pool is None:
        return Reason.POOL_GONE
    if names_claim(pool, name, uid) is not guard.anchored:
        return Reason.ANCHOR_ELSEWHERE
    if claim is None or claim.uid != uid:
        return Reason.CLAIM_GONE
    if claim.deleting is not guard.deleting:
        return Reason.CLAIM_DELETING
    if (claim.state, claim.started_at) != (guard.state, guard.started_at):
        return Reason.STATE_CHANGED
    return None


def create_guard(pool: Pool | None, claim: Claim | None, name: str, uid: str) -> Reason | None:
    """Whether a placeholder may be listed that isn't there yet."""
    pool = lane_of(pool, name)
    if pool is None or pool.deleting:
        return Reason.POOL_GONE
    if not names_claim(pool, name, uid):
        return Reason.ANCHOR_ELSEWHERE
    if claim is None or claim.uid != uid:
        return Reason.CLAIM_GONE
    return Reason.CLAIM_DELETING if claim.deleting else None
