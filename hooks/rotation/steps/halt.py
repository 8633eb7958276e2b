"""Counts the rotations that fail verification, halts the NodePool, and ends the halt again."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.guards import is_being_removed
from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.recovery import may_be_crash_looping, missing_pods
from hooks.rotation.model.decision import LogLine, Upkeep
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import Failures, Move
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.safety_events import (
    failed_verification_event,
    halted_event,
    resumed_event,
)
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import to_annotation
from hooks.rotation.steps.verify import Review

_POLL_DELAY: Final = timedelta(seconds=20)
"""How often a halted NodePool checks whether its workloads have recovered."""
_MAX_NODES_TO_READ: Final = 5
_MAX_WORKLOADS: Final = 250
"""The number of workloads that the record keeps, however many lanes fail."""
_FORGET: Final = Upkeep({names.VERIFICATION_FAILED: None})


def update_halt(view: View, review: Review) -> Upkeep:
    """Return the changes that count this sync's failed verifications, and that begin or end a halt."""
    policy, stored = view.governance.policy, view.pool.failures
    enforced = policy is None or policy.safety.enforce
    upkeep, failures = Upkeep(), stored
    for move, node_failed in review.failed:
        alone = _failure_of(view, move, node_failed=node_failed)
        event = failed_verification_event(view.pool, alone, view.now)
        fields = (("nodeclaim", move.claim), ("detail", event.note))
        line = LogLine("verification failed", fields, once=event.name, warning=True)
        upkeep += Upkeep(writes=(event,), reports=(line,))
        failures = alone if failures is None else _add_failure(failures, alone)
    if not enforced:
        return upkeep if stored is None else upkeep + _FORGET
    if failures is not None and review.failed:
        return upkeep + Upkeep({names.VERIFICATION_FAILED: to_annotation(failures)})
    # A halt outlasts a policy that is missing or invalid for a while.
    if stored is None or policy is None:
        return Upkeep()
    if halt_of(view.pool, policy) is None:
        # A changed template does not reset the count, because the change may have fixed nothing.
        return _FORGET if review.succeeded else Upkeep()
    return _stay_halted_or_resume(view, policy, stored)


def _failure_of(view: View, move: Move, *, node_failed: bool) -> Failures:
    successor = _successor_claim(view, move)
    return Failures(
        count=1,
        at=view.now.replace(microsecond=0),
        move=move,
        node_failed=node_failed,
        instance_type="" if successor is None else successor.instance_type,
        deadline=_first_deadline(view),
    )


def _add_failure(earlier: Failures, latest: Failures) -> Failures:
    workloads = {each.identity: each for each in (*latest.move.workloads, *earlier.move.workloads)}
    move = replace(latest.move, workloads=tuple(workloads.values())[:_MAX_WORKLOADS])
    # The old node of a later failure may already have had the bad image.
    return replace(latest, count=earlier.count + 1, move=replace(move, old=earlier.move.old))


def _successor_claim(view: View, move: Move) -> Claim | None:
    return next(
        (c for c in view.obs.claims if move.successor and c.node_name == move.successor), None
    )


def _first_deadline(view: View) -> datetime | None:
    ends = (deadline(claim) for claim in view.obs.claims if not claim.deleting)
    first = min((end for end in ends if end is not None), default=None)
    # A deadline that is centuries away is no concern, and cannot be stored.
    far = first is None or first.year > view.now.year + 100
    return None if first is None or far else first.replace(microsecond=0)


def _stay_halted_or_resume(view: View, policy: Policy, failures: Failures) -> Upkeep:
    why = ""
    if _has_revision_changed(view, failures):
        why = "the node image or the NodePool's template has changed"
    # If the health cannot be read, the NodePool stays halted.
    with suppress(ReadError):
        if not why and _has_recovered(view, policy, failures):
            why = "the workloads have recovered"
    if why:
        event = resumed_event(view.pool, failures, why, view.now)
        line = LogLine("rotations resumed", (("why", why),), once=event.name)
        return _FORGET + Upkeep(writes=(event,), reports=(line,))
    current = replace(failures, deadline=_first_deadline(view))
    return Upkeep(
        {} if current == failures else {names.VERIFICATION_FAILED: to_annotation(current)},
        events=(halted_event(view.pool, current, view.now),),
        resync_after=_POLL_DELAY,
    )


def _has_revision_changed(view: View, failures: Failures) -> bool:
    """Return whether the NodePool's next node would have another image or template than the failed one."""
    move, successor = failures.move, _successor_claim(view, failures.move)
    if move.template != view.pool.template_hash:
        return True
    # Karpenter marks the failed node as Drifted when the node class gets another image.
    if successor is not None and successor.drifted and not move.drifted:
        return True
    newer = (c for c in view.obs.claims if c.registered and c.created > failures.at)
    # A NodePool can use several images at once, such as one for each architecture. Another image therefore
    # shows a change only on the same instance type.
    return move.new is not None and any(
        claim.revision.nodeclass_hash != move.new.nodeclass_hash
        or (
            claim.instance_type == failures.instance_type and claim.revision.image != move.new.image
        )
        for claim in newer
    )


def _has_recovered(view: View, policy: Policy, failures: Failures) -> bool:
    reader, move = view.reader, failures.move
    if failures.node_failed and not _new_nodes_stay_ready(view, policy, failures):
        return False
    stable_since = view.now - policy.safety.canary_soak
    if any(may_be_crash_looping(reader, move, each, stable_since) for each in move.workloads):
        return False
    # An operator may delete a crashing Pod in order to recreate it, so fewer Pods do not end a halt. A
    # workload without any Pod has been deleted.
    return not any(
        missing_pods(reader, workload, move.started) and read_health(reader, workload).size
        for workload in move.workloads
    )


def _new_nodes_stay_ready(view: View, policy: Policy, failures: Failures) -> bool:
    """Return whether the failed successor, or a node created since, has stayed Ready for long enough.

    If every new node fails after a few minutes, the workloads recover for a while on each of them. Another
    node must therefore last for ``canarySoak``, and for longer than the successor did.
    """
    move, soak = failures.move, policy.safety.canary_soak
    successor = _successor_claim(view, move)
    witnesses = sorted(
        (c for c in view.obs.claims if c is successor or c.created >= move.started),
        key=lambda claim: (claim is not successor, claim.created),
    )
    longer = max(soak, failures.at - move.started)
    return not witnesses or any(
        _has_been_ready(view, claim, soak if claim is successor else longer)
        for claim in witnesses[:_MAX_NODES_TO_READ]
    )


def _has_been_ready(view: View, claim: Claim, span: timedelta) -> bool:
    node = view.reader.node(claim.node_name) if claim.node_name else None
    if node is None or not node.ready or is_being_removed(node, claim):
        return False
    return not isinstance(node.ready_since, datetime) or view.now - node.ready_since >= span
