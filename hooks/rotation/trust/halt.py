"""Keeps a NodePool halted until there is evidence that its new nodes work.

A changed image or template is no such evidence. It only lets :mod:`hooks.rotation.trust.repair` heal the
Pods on the failed nodes.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from hooks import names
from hooks.rotation.checks.may_write.guards import is_out_of_service
from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.drift import next_node_differs
from hooks.rotation.health.evidence import successor_claim
from hooks.rotation.health.recovery import (
    judge_moved_pods,
    missing_pods,
    moved_pods,
)
from hooks.rotation.health.revisions import expected_revision, proven_at
from hooks.rotation.health.soak import soak_end
from hooks.rotation.model.decision import POLL_DELAY, LogLine, Upkeep
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.records import FailedRotations, VerificationRecord, Workload
from hooks.rotation.policy.schedule import storable_deadline
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.reports.safety_events import halted_event, resumed_event
from hooks.rotation.state.records import to_annotation
from hooks.rotation.trust.faulty_nodes import find_faulty_nodes
from hooks.rotation.trust.halt_handover import call_attention, copy_in, own_share

_LONGEST_TIME_TO_FAIL: Final = timedelta(hours=1)
"""The longest run before a failure that the soak after a fix allows for. Otherwise a halt could last days."""
_MAX_NODES_TO_READ: Final = 5
_TIME_BETWEEN_TESTS: Final = timedelta(hours=12)
"""How long a halt over nodes that have never joined lasts at least, so that each window tests them once."""


class Evidence(StrEnum):
    """Why a halt may end. The value is a clause that follows "because" in the Event."""

    NODE_STAYS_READY = "a new node has stayed Ready"
    WORKLOADS_RECOVERED = "the workloads have recovered"
    NEW_REVISION_WORKS = "workloads run on a node with the changed image or template"
    NEXT_WINDOW = "the next rotation can test whether new nodes join by now"
    HANDED_OVER = "the NodePool of the failed node has halted instead, and gets no further Pods"


def review_halt(view: View, policy: Policy, failures: FailedRotations) -> Upkeep:
    """Return the changes that end the NodePool's halt, or that keep its record up to date."""
    elsewhere = view.obs.of_pool(failures.move.pool)
    try:
        if elsewhere is not view.obs:
            return _review_halt_elsewhere(view, View(elsewhere, view.reader), policy, failures)
        evidence = _evidence_of_recovery(view, policy, failures)
        if evidence is not None:
            return _resume(view, failures, evidence)
        current = replace(failures, faulty=find_faulty_nodes(view, policy, failures))
    except ReadError:
        # If the health cannot be read, the NodePool stays halted.
        current = failures
    return _keep_halted(view, failures, current)


def _review_halt_elsewhere(
    view: View, other: View, policy: Policy, failures: FailedRotations
) -> Upkeep:
    """Review a halt whose failed successor is in the NodePool of ``other``."""
    if copy := copy_in(other, failures):
        if kept := own_share(view, policy, copy):
            return _keep_halted(view, failures, kept)
        return _resume(view, failures, Evidence.HANDED_OVER)
    # A NodePool without a policy or without nodes never takes the halt over.
    evidence = _evidence_of_recovery(other, policy, failures)
    has_same_nodes = expected_revision(other.obs) == failures.move.new
    if not has_same_nodes or other.pool.name not in view.open_pools:
        evidence = evidence or _evidence_of_recovery(view, policy, failures)
    if evidence is not None:
        return _resume(view, failures, evidence)
    return _keep_halted(view, failures, failures) + Upkeep(writes=call_attention(other, failures))


def _keep_halted(view: View, failures: FailedRotations, current: FailedRotations) -> Upkeep:
    current = replace(current, deadline=first_deadline(view), trial="")
    changes = {} if current == failures else {names.VERIFICATION_FAILED: to_annotation(current)}
    event = halted_event(view, current)
    # Changes to Pods cause no sync, so a halt looks at them as often as the watch does.
    return Upkeep(changes, events=(event,), resync_after=POLL_DELAY * 3)


def _resume(view: View, failures: FailedRotations, evidence: Evidence) -> Upkeep:
    why = str(evidence)
    event = resumed_event(view.pool, failures, why, view.now)
    line = LogLine("rotations resumed", (("why", why),), once=event.name)
    return Upkeep({names.VERIFICATION_FAILED: None}, writes=(event,), reports=(line,))


def first_deadline(view: View) -> datetime | None:
    """Return when the NodePool's next node expires, or None if none does."""
    ends = (storable_deadline(claim, view.now) for claim in view.obs.claims if not claim.deleting)
    return min((end for end in ends if end is not None), default=None)


def is_still_broken(reader: Reader, workload: Workload, since: datetime) -> bool:
    """Return whether the workload exists, and has not recovered from the rotation that began at ``since``."""
    # An operator may delete a crashing Pod in order to recreate it, so fewer Pods are no recovery.
    if not missing_pods(reader, workload, since):
        return False
    # A workload without any Pod has been deleted.
    return read_health(reader, workload).size > 0


# --- The end of the halt. ---


def _evidence_of_recovery(view: View, policy: Policy, failures: FailedRotations) -> Evidence | None:
    """Return why the halt may end, or None if it must continue."""
    record = failures.move
    for workload in record.workloads:
        if is_still_broken(view.reader, workload, record.started):
            return None
        if _may_fail_again(view, policy, failures, workload):
            return None
    # What has failed must be seen to work: a node if a node failed, and otherwise the workloads.
    if failures.node_failed and _new_nodes_stay_ready(view, policy, failures):
        return Evidence.NODE_STAYS_READY
    if not failures.node_failed and _run_on_current_nodes(view, record):
        return Evidence.WORKLOADS_RECOVERED
    # The workloads were deleted or scaled down, or have moved to old nodes. None of that proves anything,
    # so only another revision can end the halt.
    if _changed_revision_is_proven(view, policy, record):
        return Evidence.NEW_REVISION_WORKS
    return Evidence.NEXT_WINDOW if _may_launch_again(view, policy, failures) else None


def _may_launch_again(view: View, policy: Policy, failures: FailedRotations) -> bool:
    """Return whether nodes that have never joined may be tested again, because a later window is open."""
    # Otherwise a cluster that launches no node by itself could never show a fix.
    if not failures.has_unjoined_nodes or view.now - failures.at < _TIME_BETWEEN_TESTS:
        return False
    is_launching = any(not claim.ready and not claim.deleting for claim in view.obs.claims)
    return not is_launching and open_occurrence(policy.windows, view.now) is not None


def _may_fail_again(
    view: View, policy: Policy, failures: FailedRotations, workload: Workload
) -> bool:
    """Return whether a moved Pod is Ready, but has not soaked for long enough to show a fix."""
    record = failures.move
    verdicts = judge_moved_pods(view.reader, record, policy.safety, workload, view.now)
    ready = [each for each in verdicts if each.pod.ready and not workload.finite]
    new = {c.node_name: c for c in view.obs.claims if c.revision == record.new}
    if failures.during_soak:
        # The Pods that a rollback has moved on need not prove the old revision.
        ready = [each for each in ready if each.pod.node_name in new]
    # A Pod that a user has deleted is replaced by one that has never crashed.
    seconds_to_fail = min(max(failures.time_to_fail, 0), _LONGEST_TIME_TO_FAIL.total_seconds())
    soak = 2 * timedelta(seconds=seconds_to_fail)
    if record.relapsed or any(each.pod.restarts for each in ready):
        soak = max(soak, policy.safety.canary_soak)
    if view.now < soak_end(ready, soak):
        return True
    if not failures.during_soak or policy.drift_soak is None:
        return False
    # Pods that fail under load recover every night. That must not end the halt while Karpenter still
    # launches the same revision.
    suspects = [each for each in ready if not new[each.pod.node_name].drifted]
    return view.now < soak_end(suspects, policy.drift_soak)


def _changed_revision_is_proven(view: View, policy: Policy, record: VerificationRecord) -> bool:
    """Return whether the NodePool's next node will differ from the failed one, and is known to work."""
    if not next_node_differs(view.obs, record):
        return False
    revision = expected_revision(view.obs)
    proof = proven_at(view.reader, view.obs.claims, revision, policy.safety, view.now)
    return proof is not None and proof <= view.now


def _run_on_current_nodes(view: View, record: VerificationRecord) -> bool:
    """Return whether a moved Pod is Ready on a node that is like the nodes that Karpenter launches now."""
    current = {c.node_name for c in view.obs.claims if not c.drifted or c.created >= record.started}
    # The successor is the node that was blamed, so a recovery there counts even if the node is Drifted.
    current.add(record.successor)
    for workload in record.workloads:
        for pod in moved_pods(view.reader, record, workload):
            if pod.ready and pod.node_name in current:
                return True
    return False


def _new_nodes_stay_ready(view: View, policy: Policy, failures: FailedRotations) -> bool:
    """Return whether the failed successor, or a node created since, has stayed Ready for long enough."""
    record = failures.move
    soak = policy.safety.canary_soak
    successor = successor_claim(view.obs.claims, record)
    witnesses = [c for c in view.obs.claims if c is successor or c.created >= record.started]
    # The oldest nodes have had the most time to be Ready.
    witnesses.sort(key=lambda claim: (claim is not successor, claim.created))
    # If every new node fails after a few minutes, the workloads recover for a while on each of them. Another
    # node must therefore last for `canarySoak`, and for as long as the successor did.
    time_to_failure = failures.at - record.started
    for claim in witnesses[:_MAX_NODES_TO_READ]:
        span = soak if claim is successor else max(soak, time_to_failure)
        if _has_been_ready(view, claim, span):
            return True
    return False


def _has_been_ready(view: View, claim: Claim, span: timedelta) -> bool:
    node = view.reader.node(claim.node_name) if claim.node_name else None
    if node is None or not node.ready or is_out_of_service(node, claim):
        return False
    # Without a valid time, the node could never end the halt.
    if not isinstance(node.ready_since, datetime):
        return True
    return view.now - node.ready_since >= span
