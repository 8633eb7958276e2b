"""The start checks of whether the NodePool can get a new node now."""

from dataclasses import replace
from typing import Final

from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.checks.may_start.replacements import replacement_blocker
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import is_overdue
from hooks.rotation.state.records import to_annotation
from hooks.rotation.successor.nodepool_limits import with_successors_of

MAX_ANNOTATION_BYTES: Final = 192 * 1024
"""The size of a NodePool's annotations beyond which no further lane starts.

Kubernetes allows 256 KiB. The rest is left for Pods that arrive on a node after its rotation has started.
"""
STATIC_POOL_MESSAGE: Final = (
    "The NodePool has a fixed number of nodes (spec.replicas), so Karpenter cannot add a "
    "successor before the drain. To rotate its nodes, give the NodePool a separate "
    "RotationPolicy with strategy: Recreate"
)
"""The explanation of the reason ``StaticNodePool``."""


def pool_can_surge(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the rotation needs an extra node but the NodePool has a fixed size, else None."""
    # A static NodePool has `spec.replicas`, so a pending placeholder Pod cannot make Karpenter add a node.
    if candidate.mode is not Mode.SURGE or not candidate.situation.pool.static:
        return None
    return StartBlocker(Reason.STATIC_NODE_POOL, detail=STATIC_POOL_MESSAGE)


def no_rollback_in_progress(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker while a timed-out rotation of the same NodePool is being rolled back, else None."""
    # The rollback has to identify the unused node that Karpenter provisioned for the failed rotation. A
    # second new node would make that ambiguous. So only rotations that provision the new node first are
    # blocked.
    others = candidate.situation.running if candidate.mode is Mode.SURGE else ()
    policy = candidate.situation.policy
    now = candidate.situation.now
    if not any(o.awaits_successor and is_overdue(policy, o.claim.started_at, now) for o in others):
        return None
    return StartBlocker(
        Reason.OTHER_SURGES_FIRST,
        detail="The next rotation waits, because another rotation in this NodePool has exceeded "
        "surge.readyTimeout. noderotation rolls that rotation back first",
    )


def last_replacement_is_ready(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker until the last rotation's new node is Ready, else None.

    Only a rotation that deletes the old node before a new node exists is blocked.
    """
    if candidate.mode is Mode.SURGE:
        return None
    return replacement_blocker(candidate.situation.obs, candidate.situation.policy)


def annotations_have_room(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the records of one more lane would not fit into the NodePool's annotations."""
    pool = candidate.situation.pool
    if not any(lane.is_in_use for lane in candidate.situation.other_lanes):
        return None
    record = "" if candidate.to_verify is None else to_annotation(candidate.to_verify)
    needed = len(record) + len(",".join(candidate.workloads))
    if pool.annotation_bytes + needed <= MAX_ANNOTATION_BYTES:
        return None
    detail = (
        "The next rotation waits until a running rotation ends. The NodePool's annotations are "
        "near their size limit, so noderotation has no room to record another rotation"
    )
    return StartBlocker(Reason.OTHER_SURGES_FIRST, detail=detail)


def limits_allow_a_new_node(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the new node would exceed the NodePool's ``spec.limits``, else None."""
    obs = candidate.situation.obs
    # A forceful fallback is never blocked. It deletes a node that is about to expire anyway, without
    # waiting for a new node.
    if candidate.mode is Mode.FALLBACK or not obs.pool.limits:
        return None
    surge = candidate.mode is Mode.SURGE
    exceeded = candidate.exceeded_limits(_with_pending_successors(candidate) if surge else obs)
    if not exceeded:
        return None
    if surge and candidate.situation.claims_of_other_lanes:
        detail = (
            "The next rotation waits, because the rotations in progress need all the "
            "capacity that the NodePool's spec.limits still allow"
        )
        return StartBlocker(Reason.OTHER_SURGES_FIRST, detail=detail, limits=exceeded)
    detail = (
        "The rotation cannot start, because a successor would exceed the NodePool's "
        f"spec.limits for {', '.join(exceeded)}. Raise the limits"
    )
    if candidate.situation.policy.successor_pools is not None:
        detail += (
            f", or let another NodePool take the Pods of Node {candidate.claim.node_name}: each is halted,"
            " paused, full, left out by surge.successorNodePools, or unable to run them"
        )
    return StartBlocker(Reason.NO_HEADROOM, detail=detail, limits=exceeded)


def _with_pending_successors(candidate: Candidate) -> Observation:
    """Return the sync's objects, with the nodes that are about to be added counted in the NodePool's usage.

    Each other rotation that is waiting for a new node adds one node of the same size as its old node, so
    that concurrent rotations do not count on the same free capacity.
    """
    obs = candidate.situation.obs
    waiting = (other.claim for other in candidate.situation.running if other.awaits_successor)
    successors = [claim for each in waiting if (claim := candidate.reader.claim(each.name))]
    return replace(obs, pool=with_successors_of(obs.pool, successors)) if successors else obs
