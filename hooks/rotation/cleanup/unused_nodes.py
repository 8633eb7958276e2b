"""Decides which new nodes to delete when the rotation attempt that provisioned them is rolled back.

A node is deleted only if no workload runs on it. When in doubt, the node is kept.
"""

from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.checks.may_write.pre_delete import created_during_attempt
from hooks.rotation.checks.may_write.pre_pull import fatal_pull
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, has_uid, remains
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import FINISHED_PHASES, Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, node_or_blank
from hooks.rotation.model.writes import DeleteUnusedClaim
from hooks.rotation.policy.schedule import is_overdue
from hooks.rotation.state.lanes import belongs_to_other_lane
from hooks.rotation.successor import placeholder
from hooks.rotation.successor.pre_pull_pod import pre_pull_name_for

_MAX_EXTRA_NODES: Final = 5


def unused_node_deletions(
    obs: Observation, claim: Claim, policy: Policy | None
) -> tuple[DeleteUnusedClaim, ...]:
    """Return requests to delete the new nodes that a failed rotation of ``claim`` may have left unused.

    The requests are only proposals: each node is checked again before it is deleted.
    """
    starting = tuple(c.name for c in obs.claims if _is_starting(c) and c != claim)
    for_successor = DeleteUnusedClaim(
        obs.pool.name, claim.name, claim.uid, policy, starting, obs.now
    )
    new_claims = (
        c
        for c in obs.all_claims
        if created_during_attempt(c, claim) and c.registered and not c.deleting
    )
    others = sorted((c.created, c.name) for c in new_claims if c.name != claim.surge_claim)
    # The first request is for the intended successor node. The others are for up to five more nodes that
    # registered during the attempt, oldest first.
    return (
        for_successor,
        *(replace(for_successor, suspect=name) for _, name in others[:_MAX_EXTRA_NODES]),
    )


def is_new_node_ambiguous(obs: Observation, claim: Claim) -> bool:
    """Return whether a node is starting up that may or may not be the replacement for ``claim``.

    While the rotation of ``claim`` has not recorded its new node, Karpenter could have provisioned the
    starting node for another rotation.
    """
    # An unscheduled placeholder Pod makes Karpenter provision a node.
    unscheduled = any(not pod.node_name and not pod.deleting for pod in obs.placeholders)
    successor_unknown = unscheduled and claim.surge_claim is None
    return successor_unknown and any(
        _is_starting(c) and created_during_attempt(c, claim) for c in obs.claims
    )


def _is_starting(claim: Claim) -> bool:
    return not claim.registered or not claim.initialized


def find_claim_to_delete(reader: Reader, write: DeleteUnusedClaim) -> Claim | None:
    """Return the new NodeClaim that a failed rotation left unused, if it is safe to delete, or else None."""
    pool = reader.pool(write.pool)
    if pool is None:
        return None
    lane = pool.lane_of(write.claim)
    if lane.delete_decided or not lane.is_rotating(write.claim, write.uid):
        return None
    # The new node must not be deleted while the placeholder Pod exists. An expired timeout does not prove
    # that the rotation failed, because the timeout comes from the hook request, which could be forged.
    # Until the delete is decided, the Pod is deleted only when Metacontroller applies a hook response, so
    # its absence shows that the rotation is really being rolled back.
    if remains(reader.placeholder(placeholder.placeholder_name_for(write.claim))):
        return None
    candidate = reader.claim(write.claim)
    if not has_uid(candidate, write.uid) or not _is_over(write, lane, candidate):
        return None
    unused = _find_unused_claim(reader, write, pool, candidate)
    if not remains(unused) or not _is_ours(reader, write, unused):
        return None
    pods = reader.pods_on(unused.node_name)
    return unused if all(_is_disposable(pod, candidate) for pod in pods) else None


def _is_ours(reader: Reader, write: DeleteUnusedClaim, unused: Claim) -> bool:
    """Return whether the node is in the rotation's NodePool, or has had its placeholder Pod in another."""
    if unused.pool == write.pool:
        return True
    # Any other node there may have been launched for a workload.
    node = node_or_blank(reader, unused.node_name)
    return node.surge_for == write.claim and node.pool == unused.pool


def _is_over(write: DeleteUnusedClaim, lane: Lane, candidate: Claim) -> bool:
    """Return whether the attempt to rotate ``candidate`` no longer needs a new node."""
    if candidate.state is ClaimState.MOVING:
        return bool(candidate.progress.ended)
    if candidate.state is not ClaimState.PENDING or candidate.move is not None:
        return False
    # The attempt must have timed out, failed its pre-pull or been aborted, or the NodePool must have lost
    # its RotationPolicy.
    return (
        write.policy is None
        or is_overdue(write.policy, candidate.started_at, write.now)
        or fatal_pull(write.policy, candidate) is not None
        or lane.abort == candidate.name
    )


def _find_unused_claim(
    reader: Reader, write: DeleteUnusedClaim, pool: Pool, candidate: Claim
) -> Claim | None:
    named = write.suspect or candidate.surge_claim
    current = (reader.claim(name) for name in ((named,) if named else write.starting_claims))
    new_claims = [
        c
        for c in current
        if c and c.name != candidate.name and created_during_attempt(c, candidate)
    ]
    if not new_claims:
        return None
    # If the rotation did not record the node as its successor, the unused node has to be inferred.
    if write.suspect or not named:
        return _infer_unused_claim(reader, write, pool, new_claims)
    node = reader.node(new_claims[0].node_name) if len(pool.lanes) > 1 else None
    if node is not None and belongs_to_other_lane(pool, pool.lane_of(write.claim), node):
        return None
    return new_claims[0]


def _infer_unused_claim(
    reader: Reader, write: DeleteUnusedClaim, pool: Pool, new_claims: list[Claim]
) -> Claim | None:
    """Guess which of ``new_claims`` Karpenter provisioned for the failed rotation, and return that NodeClaim.

    The guess is the oldest NodeClaim whose node is still starting or is unusable. Return None if there is
    none, if there are too many, or if another rotation may need one of the nodes.
    """
    others = pool.other_lanes(pool.lane_of(write.claim))
    waiting = (lane.anchor for lane in others if lane.anchor and not lane.delete_decided)
    pods = [reader.placeholder(placeholder.placeholder_name_for(name)) for name in waiting]
    # A concurrent rotation whose placeholder Pod is still unscheduled may need one of these nodes.
    if any(pod is not None and not pod.node_name for pod in pods):
        return None
    new_claims = [
        c
        for c in new_claims
        if not c.deleting and c.node_name not in {pod.node_name for pod in pods if pod}
    ]
    if write.suspect:
        new_claims = [c for c in new_claims if _is_unusable(reader, write, pool, c)]
    else:
        new_claims = [
            c for c in new_claims if _is_starting(c) and not _is_opted_out_or_cordoned(reader, c)
        ]
    # Each rotation is assumed to leave at most one unused node. If there are more unused nodes, something
    # else may have provisioned them.
    accounted_for = len(new_claims) <= 1 + pods.count(None)
    return (
        min(new_claims, key=lambda c: (c.created, c.name), default=None) if accounted_for else None
    )


def _is_opted_out_or_cordoned(reader: Reader, claim: Claim) -> bool:
    """Return whether the NodeClaim's Node is cordoned or has a user's ``karpenter.sh/do-not-disrupt``."""
    node = node_or_blank(reader, claim.node_name)
    return node.opted_out or node.unschedulable


def _is_unusable(reader: Reader, write: DeleteUnusedClaim, pool: Pool, claim: Claim) -> bool:
    """Return whether the new NodeClaim ``claim`` is useless as a replacement for the old node.

    A new node is useless if the failed rotation rejected it. It is also useless if, after half of
    ``readyTimeout``, it is uninitialized or has a taint that the NodePool's template lacks.
    """
    node = reader.node(claim.node_name)
    if node is None or _is_opted_out_or_cordoned(reader, claim):
        return False
    # A node that noderotation has annotated is unusable only if this rotation rejected the node.
    if node.marked:
        return node.avoided is not None and node.surge_for == write.claim
    foreign = (t for t in node.taints if t not in pool.taints and t.key != names.CLOSED)
    tainted = any(taint.effect != "PreferNoSchedule" for taint in foreign)
    waited = write.policy is not None and write.now - claim.created > write.policy.ready_timeout / 2
    # Karpenter never consolidates an uninitialized node, so such a node would otherwise remain.
    return waited and (tainted or not claim.initialized)


def _is_disposable(pod: Pod, candidate: Claim) -> bool:
    finished = pod.phase in FINISHED_PHASES
    own_names = (
        placeholder.placeholder_name_for(candidate.name),
        pre_pull_name_for(candidate.name),
    )
    is_own = pod.name in own_names and pod.surge_for == candidate.name
    # A Pod that has been sent back may still be stopping.
    is_sent_back = pod.deleting and candidate.move is not None
    return finished or is_sent_back or pod.belongs_to_its_node or is_own
