"""Keeps a NodePool halted until there is evidence that its new nodes work.

A changed image or template is no such evidence. It only lets the failed node be rotated as a *trial*. That
node's Pods are broken already, so the trial costs no healthy node.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.drift import drifted_early
from hooks.rotation.checks.guards import is_out_of_service
from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.evidence import new_claims, successor_claim
from hooks.rotation.health.recovery import may_be_crash_looping, missing_pods, moved_pods
from hooks.rotation.health.revisions import expected_revision, proven_at
from hooks.rotation.model.decision import LogLine, Upkeep
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.records import Failures, Move, Workload
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.safety_events import halted_event, resumed_event
from hooks.rotation.state.records import to_annotation

_POLL_DELAY: Final = timedelta(seconds=20)
"""How often a halted NodePool checks whether its workloads have recovered."""
_MAX_NODES_TO_READ: Final = 5


def review_halt(view: View, policy: Policy, failures: Failures) -> Upkeep:
    """Return the changes that end the NodePool's halt, or that keep its record up to date."""
    why, trial = "", failures.trial
    # If the health cannot be read, the NodePool stays halted.
    with suppress(ReadError):
        why = _evidence_of_recovery(view, policy, failures)
        trial = "" if why else _choose_trial(view, failures)
    if why:
        event = resumed_event(view.pool, failures, why, view.now)
        line = LogLine("rotations resumed", (("why", why),), once=event.name)
        return Upkeep({names.VERIFICATION_FAILED: None}, writes=(event,), reports=(line,))
    current = replace(failures, deadline=first_deadline(view), trial=trial)
    return Upkeep(
        {} if current == failures else {names.VERIFICATION_FAILED: to_annotation(current)},
        events=(halted_event(view.pool, current, view.now),),
        resync_after=_POLL_DELAY,
    )


def first_deadline(view: View) -> datetime | None:
    """Return when the NodePool's next node expires, or None if none does."""
    ends = (deadline(claim) for claim in view.obs.claims if not claim.deleting)
    first = min((end for end in ends if end is not None), default=None)
    # A deadline that is centuries away is no concern, and cannot be stored.
    far = first is None or first.year > view.now.year + 100
    return None if first is None or far else first.replace(microsecond=0)


def is_still_broken(reader: Reader, workload: Workload, since: datetime) -> bool:
    """Return whether the workload exists, and has not recovered from the rotation that began at ``since``."""
    # An operator may delete a crashing Pod in order to recreate it, so fewer Pods are no recovery. A
    # workload without any Pod has been deleted.
    return bool(missing_pods(reader, workload, since) and read_health(reader, workload).size)


def _choose_trial(view: View, failures: Failures) -> str:
    """Return the name of an outdated new NodeClaim that runs a broken Pod, or "" if there is none."""
    move = failures.move
    if any(
        lane.anchor == failures.trial and lane.delete_decided for lane in view.pool.active_lanes
    ):
        return failures.trial
    drifted = {c.node_name: c for c in new_claims(view.obs.claims, move) if c.drifted}
    pods = (p for each in move.workloads if drifted for p in moved_pods(view.reader, move, each))
    hosts = (drifted[p.node_name] for p in pods if not p.ready and p.node_name in drifted)
    current_first = sorted(hosts, key=lambda claim: claim.name != failures.trial)
    usable = (c.name for c in current_first if not c.deleting and _is_outdated(view, move, c))
    return next(usable, "")


def _is_outdated(view: View, move: Move, claim: Claim) -> bool:
    """Return whether the NodePool's next node would differ from this new node."""
    # Karpenter's condition is the judge, because it compares hashes only within one hash version. But a node
    # that was Drifted from its creation would be replaced by another one, again and again.
    if not claim.drifted or claim.revision.nodepool_hash != view.pool.template_hash:
        return claim.drifted
    if claim.node_name == move.successor:
        return not move.drifted
    return not drifted_early(view.reader, claim)


def _evidence_of_recovery(view: View, policy: Policy, failures: Failures) -> str:
    """Return why the halt may end, as a clause that follows "because", or ""."""
    reader, move, soak = view.reader, failures.move, policy.safety.canary_soak
    if any(
        is_still_broken(reader, each, move.started)
        or may_be_crash_looping(reader, move, each, view.now - soak)
        for each in move.workloads
    ):
        return ""
    if failures.node_failed:
        if _new_nodes_stay_ready(view, policy, failures):
            return "a new node has stayed Ready"
    elif _run_on_current_nodes(view, move):
        return "the workloads have recovered"
    # The workloads were deleted or scaled down, or have moved to old nodes. None of that proves anything.
    successor, revision = successor_claim(view.obs.claims, move), expected_revision(view.obs)
    changed = revision != move.new if successor is None else _is_outdated(view, move, successor)
    proof = proven_at(reader, view.obs.claims, revision, soak, view.now) if changed else None
    proven = proof is not None and proof <= view.now
    return "workloads run on a node with the changed image or template" * proven


def _run_on_current_nodes(view: View, move: Move) -> bool:
    """Return whether a moved Pod is Ready on a node that is like the nodes that Karpenter launches now."""
    current = {c.node_name for c in view.obs.claims if not c.drifted or c.created >= move.started}
    pods = (pod for each in move.workloads for pod in moved_pods(view.reader, move, each))
    return any(pod.ready and pod.node_name in {move.successor, *current} for pod in pods)


def _new_nodes_stay_ready(view: View, policy: Policy, failures: Failures) -> bool:
    """Return whether the failed successor, or a node created since, has stayed Ready for long enough.

    If every new node fails after a few minutes, the workloads recover for a while on each of them. Another
    node must therefore last for ``canarySoak``, and for longer than the successor did.
    """
    move, soak = failures.move, policy.safety.canary_soak
    successor = successor_claim(view.obs.claims, move)
    witnesses = sorted(
        (c for c in view.obs.claims if c is successor or c.created >= move.started),
        key=lambda claim: (claim is not successor, claim.created),
    )
    longer = max(soak, failures.at - move.started)
    return any(
        _has_been_ready(view, claim, soak if claim is successor else longer)
        for claim in witnesses[:_MAX_NODES_TO_READ]
    )


def _has_been_ready(view: View, claim: Claim, span: timedelta) -> bool:
    node = view.reader.node(claim.node_name) if claim.node_name else None
    if node is None or not node.ready or is_out_of_service(node, claim):
        return False
    return not isinstance(node.ready_since, datetime) or view.now - node.ready_since >= span
