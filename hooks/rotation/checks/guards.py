"""The guards: checks that run on fresh data from the API server just before a dangerous write.

Metacontroller's request can be stale, repeated or forged, so the request alone never justifies a write.
Each guard returns None if the write may proceed, and otherwise the :class:`Reason` for refusing it.

- :func:`delete_guard` runs before the NodeClaim being rotated is deleted.
- :func:`claim_guard` runs before a NodeClaim is patched.
- :func:`create_guard` runs before a placeholder Pod is created.

Most new checks before the delete belong in :func:`hooks.rotation.checks.pre_delete.find_delete_objection`,
which :func:`delete_guard` calls; that module's docstring lists the steps. Add a check here only if it is
about the state of the rotation itself (``_anchor_refusal``, ``_claim_refusal``, ``_readiness_refusal``), or
about whether the successor node is up (:func:`surge_ready`). In either case, add the new reason to
:data:`STEP_BACK_REASONS` if the rotation should return to waiting. Any other reason only stops the sync.
"""

from __future__ import annotations

from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.pre_delete import find_delete_objection, read_claim_of_node
from hooks.rotation.checks.start import Situation, pool_blocker
from hooks.rotation.model.objects import Claim, ClaimState, Malformed, Mode, Node, Pool
from hooks.rotation.model.reader import CachingReader, Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import ClaimGuard, DeleteRotatedClaim
from hooks.rotation.policy.due import fallback_applies
from hooks.rotation.state.lanes import is_rotating_claim, lane_of
from hooks.rotation.successor import placeholder

STEP_BACK_REASONS: Final = frozenset(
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
"""The refusals of :func:`delete_guard` that make noderotation cancel its decision to delete the NodeClaim.

A surge then returns to waiting (the ``step-back`` step), and a rotation without a successor node is
withdrawn.
"""


def is_frozen(pool: Pool, now: datetime) -> bool:
    """Return whether the NodePool's ``freeze`` annotation pauses rotations at ``now``.

    An annotation that cannot be parsed counts as a freeze.
    """
    if pool.freeze is None:
        return False
    return isinstance(pool.freeze, Malformed) or now < pool.freeze


def is_being_removed(host: Node, claim: Claim | None) -> bool:
    """Return whether the Node is being removed from the cluster.

    That is the case if the Node or its NodeClaim (``claim``) is being deleted, or if the Node has
    Karpenter's disruption taint.
    """
    disrupted = any(taint.key == names.DISRUPTED_TAINT for taint in host.taints)
    return host.deleting or disrupted or (claim is not None and claim.deleting)


def surge_ready(
    reader: Reader, pool: str, claim: Claim, successor: str | None = None
) -> Reason | None:
    """Return why the new node that replaces ``claim`` is not up yet, or None if it is up.

    The new node is the Node on which the placeholder Pod runs. It is up if it belongs to the NodePool, is
    Ready and schedulable, is not being removed, and is not the old node. The Pod and the Node are read from
    the API server.

    ``successor`` is the name of the new node's NodeClaim according to the sync request. It is used if the
    Node has no owner reference to its NodeClaim.
    """
    pod = reader.placeholder(placeholder.placeholder_name_for(claim.name))
    if pod is None:
        return Reason.PLACEHOLDER_MISSING
    if pod.deleting or pod.phase != "Running" or not pod.node_name:
        return Reason.PLACEHOLDER_NOT_RUNNING
    if pod.node_name == claim.node_name:
        return Reason.PLACEHOLDER_ON_CANDIDATE
    host = reader.node(pod.node_name)
    if host is None:
        return Reason.HOST_LEAVING
    return _successor_node_refusal(reader, pool, claim, host, successor)


def _successor_node_refusal(
    reader: Reader, pool: str, claim: Claim, host: Node, successor: str | None
) -> Reason | None:
    if host.labels.get(names.NODEPOOL_LABEL) != pool:
        return Reason.HOST_OF_ANOTHER_POOL
    if host.owner_claim == claim.name:
        return Reason.PLACEHOLDER_ON_CANDIDATE
    owner = read_claim_of_node(reader, host, successor)
    if owner is None or is_being_removed(host, owner):
        return Reason.HOST_LEAVING
    if host.unschedulable:
        return Reason.HOST_UNSCHEDULABLE
    return None if host.ready else Reason.HOST_NOT_READY


def may_delete_without_successor(situation: Situation, claim: Claim) -> bool:
    """Return whether the NodeClaim may be deleted without first provisioning a successor node.

    The policy must ask for that, through the Recreate strategy or through a forceful fallback for a node
    that is about to expire. All start checks of the NodePool must pass as well.
    """
    wanted = situation.policy.recreate or fallback_applies(situation.policy, claim, situation.now)
    return wanted and pool_blocker(situation) is None


def delete_guard(reader: Reader, write: DeleteRotatedClaim) -> tuple[Reason | None, Claim | None]:
    """Check against the API server whether the NodeClaim being rotated may be deleted now.

    Return the reason for refusing (None if the delete may proceed), together with the NodeClaim as it was
    read. The caller uses the NodeClaim's UID and resourceVersion as preconditions of the delete.

    Only the first refusal is returned, so the order of the checks matters:

    1. Refusals that only stop this sync, such as a NodeClaim that is already gone.
    2. Refusals that cancel the decision to delete (:data:`STEP_BACK_REASONS`).
    3. A NodePool that lacks the ``active-rotation-state: draining`` annotation. If only that is missing,
       the ``resume-delete`` step restores the annotation.
    """
    reader = CachingReader(reader)
    pool = lane_of(reader.pool(write.pool), write.claim)
    refusal = _anchor_refusal(pool, write)
    if refusal is not None or pool is None:
        return refusal, None
    claim = reader.claim(write.claim)
    refusal = _claim_refusal(claim, write.uid)
    if refusal is not None or claim is None:
        return refusal, None
    return _readiness_refusal(reader, write, pool, claim), claim


def _anchor_refusal(pool: Pool | None, write: DeleteRotatedClaim) -> Reason | None:
    if pool is None:
        return Reason.POOL_GONE
    if pool.deleting:
        return Reason.POOL_DELETING
    if not is_rotating_claim(pool, write.claim, write.uid):
        return Reason.ANCHOR_ELSEWHERE
    return None if pool.mode is write.mode else Reason.MODE_CHANGED


def _claim_refusal(claim: Claim | None, uid: str) -> Reason | None:
    if claim is None or claim.uid != uid:
        return Reason.CLAIM_GONE
    if claim.deleting:
        return Reason.CLAIM_DELETING
    return None if claim.state is ClaimState.DRAINING else Reason.STATE_CHANGED


def _readiness_refusal(
    reader: Reader, write: DeleteRotatedClaim, pool: Pool, claim: Claim
) -> Reason | None:
    if is_frozen(pool, write.now):
        return Reason.FROZEN
    if pool.abort == claim.name:
        return Reason.ABORTED
    if write.mode is not Mode.SURGE:
        situation = Situation(write.now, pool, write.policy, write.suspended, write.still_drains)
        refusal = None if may_delete_without_successor(situation, claim) else Reason.FALLBACK_NOT_OK
    else:
        refusal = surge_ready(reader, pool.name, claim, write.successor)
    if refusal is not None:
        return refusal
    found = find_delete_objection(reader, write, pool, claim)
    if found is not None:
        return found.reason
    return None if pool.delete_decided else Reason.DECISION_MISSING


def claim_guard(
    guard: ClaimGuard, name: str, uid: str, pool: Pool | None, claim: Claim | None
) -> Reason | None:
    """Return why a patch of the NodeClaim must not be sent, or None if it may be sent.

    ``guard`` is the state from which the patch was computed. ``pool`` and ``claim`` were just read from
    the API server (None if not found), and must still match that state.
    """
    pool = lane_of(pool, name)
    if pool is None:
        return Reason.POOL_GONE
    if is_rotating_claim(pool, name, uid) is not guard.anchored:
        return Reason.ANCHOR_ELSEWHERE
    if claim is None or claim.uid != uid:
        return Reason.CLAIM_GONE
    if claim.deleting is not guard.deleting:
        return Reason.CLAIM_DELETING
    if (claim.state, claim.started_at) != (guard.state, guard.started_at):
        return Reason.STATE_CHANGED
    return None


def create_guard(pool: Pool | None, claim: Claim | None, name: str, uid: str) -> Reason | None:
    """Return why a placeholder Pod must not be created for the NodeClaim ``name``, or None if it may be.

    ``pool`` and ``claim`` were just read from the API server (None if not found). The NodePool's
    ``active-rotation`` annotation must name the NodeClaim, and neither object may be terminating.
    """
    pool = lane_of(pool, name)
    if pool is None or pool.deleting:
        return Reason.POOL_GONE
    if not is_rotating_claim(pool, name, uid):
        return Reason.ANCHOR_ELSEWHERE
    if claim is None or claim.uid != uid:
        return Reason.CLAIM_GONE
    return Reason.CLAIM_DELETING if claim.deleting else None
