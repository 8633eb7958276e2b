"""Gives the trial's verdict on new nodes that fail without any Pod as a witness.

They never join the cluster, the first one turns NotReady, or a rotation without a successor gets none.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.recovery import moved_pods
from hooks.rotation.health.trial import has_first_node_failed
from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.model.records import Revision, VerificationRecord
from hooks.rotation.model.trial import Failure, Halt, Trial
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.trust.verify.review import Review

_SHARE_OF_TIMEOUT: Final = 0.9
"""A node is judged shortly before its time is over, because it is then deleted."""
_NOTICING_A_RECLAIM: Final = timedelta(minutes=4)
"""Twice the interval at which Karpenter deletes the NodeClaims whose instances are gone."""


def failure_of_nodes(
    view: View,
    policy: Policy,
    review: Review,
    rotations: Sequence[VerificationRecord],
    trial: Trial | None,
    *,
    is_due: bool,
) -> Halt | None:
    """Return how the new nodes have failed, or None. The first node is read only if a survey ``is_due``."""
    now = view.now.replace(microsecond=0)
    if unjoined := _unjoined_nodes(view, policy, trial):
        return unjoined
    for setback in review.setbacks:
        record = setback.record
        pods = (pod for each in record.workloads for pod in moved_pods(view.reader, record, each))
        got_no_node = not record.surge and not all(pod.node_name for pod in pods)
        # Below failureThreshold, new nodes have failed before, and nothing has shown since that they work.
        is_repeated = view.pool.halt is not None and any(each.suspect for each in setback.broken)
        if got_no_node or is_repeated:
            cause = next((each.cause for each in setback.broken if each.cause), "")
            return Halt(
                1, now, _trial_of(record), Failure.PODS, record.workloads, record.claim, cause
            )
    # A move that loses its successor just stops. And any node can fail, so only the first one counts.
    moving = {claim.name for claim, _ in moves_in_progress(view)}
    for record in (e for e in rotations if e.tests_revision and e.claim not in moving):
        is_known_ready = view.shown_node(record.successor).ready and not review.judged
        if not is_known_ready and _is_not_ready(view, record.successor, trial):
            return Halt(
                1, now, _trial_of(record), Failure.NOT_READY, record.workloads, record.claim
            )
    if trial is None or moving or not is_due:
        return None
    has_failed = has_first_node_failed(view.reader, trial, view.now)
    if has_failed and _is_not_ready(view, trial.nodes[0], trial):
        return Halt(1, now, replace(trial, nodes=trial.nodes[:1], versions=""), Failure.NOT_READY)
    return None


def _trial_of(record: VerificationRecord) -> Trial:
    nodes = (record.successor,) if record.successor else ()
    return Trial(
        record.started, record.old, record.new, nodes, outdated=record.outdated, pool=record.pool
    )


def _is_not_ready(view: View, name: str, trial: Trial | None) -> bool:
    """Return whether the Node has turned NotReady, although it is not being removed."""
    node = view.reader.node(name)
    if node is None:
        return False
    claim = view.claim_of(node)
    # Without an interruption queue, Karpenter learns of a reclaimed spot instance only minutes later.
    is_spot = claim is not None and claim.capacity_type == "spot"
    if is_spot and node.has_failed_after(view.now - _NOTICING_A_RECLAIM, claim):
        return False
    return node.has_failed_after(ALWAYS if trial is None else trial.since, claim)


def _unjoined_nodes(view: View, policy: Policy, trial: Trial | None) -> Halt | None:
    """Return a halt if two nodes of a new image or node class have failed to join, and none is Ready."""
    old = [claim for claim in view.obs.drifted_claims if claim.ready]
    if not old:
        return None
    working = {_machine_of(claim.revision) for claim in view.obs.claims if claim.ready}
    unjoined = []
    for claim in view.obs.claims:
        if claim.drifted or not claim.revision.image or _machine_of(claim.revision) in working:
            continue
        timeout = policy.ready_timeout
        # Karpenter gives a node as long to register as the default limit.
        if not claim.registered:
            timeout = min(timeout, DEFAULT_POLICY.ready_timeout)
        if claim.drain_start(view.now) - claim.created >= _SHARE_OF_TIMEOUT * timeout:
            unjoined.append(claim)
    if not unjoined:
        return None
    # Any machine can fail to boot once. Karpenter deletes it, so its failure shows only in what it has left.
    changed = max(claim.drifted_at for claim in old)
    ends = (view.pool.not_registering_since, *(claim.failed_at for claim in old))
    first = min(unjoined, key=lambda claim: (claim.created, claim.name))
    has_failed_before = any(changed < at <= first.created for at in ends)
    if len(unjoined) == 1 and not has_failed_before:
        return None
    # One blocked node can have a much older image, which nobody should be told to pin.
    ((usual, _),) = Counter(claim.revision for claim in old).most_common(1)
    loaded = trial.loaded if trial is not None and first.revision.is_like(trial.new) else None
    names = format_name_list([claim.name for claim in unjoined], 3)
    return Halt(
        count=policy.safety.failure_threshold,
        at=view.now.replace(microsecond=0),
        trial=Trial(first.created, usual, first.revision, loaded=loaded, outdated=True),
        failure=Failure.NOT_JOINED,
        cause=f"Karpenter has launched NodeClaim {names}, but no such node has become Ready",
    )


def _machine_of(revision: Revision) -> tuple[str, str]:
    """Return the parts of a revision that decide whether a node can boot and join."""
    return revision.image, revision.nodeclass_hash
