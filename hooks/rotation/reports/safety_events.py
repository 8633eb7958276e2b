"""Builds the Events of workload safety: harmful drains, failed verifications, halts and drift loops."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime

from hooks import names
from hooks.rotation.checks.may_move.hazards import Hazard
from hooks.rotation.context import View
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Broken, DriftProbe, VerificationRecord
from hooks.rotation.model.trial import Halt
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.policy.schedule import drift_deadline
from hooks.rotation.reports.events import (
    EVENT_REPEAT_PERIOD,
    MAX_MESSAGE,
    event_about,
    event_name,
    join_into_parts,
)
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import recorded_failures
from hooks.rotation.state.halt import (
    describe_failure,
    describe_halt,
    name_workloads,
    status_advice,
)


def forced_drain_events(
    policy: Policy, pool: Pool, claim: Claim, hazards: Sequence[Hazard], now: datetime
) -> Iterator[EmitEvent]:
    """Yield the Warnings that name every Pod that the last chance of ``claim`` is expected to harm."""
    cause = "waiting any longer could let a node expire"
    if drift_deadline(policy, claim) <= now:
        cause = "the node has been Drifted for longer than drift.deadline"
    lead = (
        f"noderotation is draining Node {claim.node_name[:64]} despite a risk to its Pods, "
        f"because {cause}."
    )
    advice = "Check that the affected workloads recover after the drain."
    reason = names.LAST_CHANCE_TAKEN
    details = [hazard.detail for hazard in hazards]
    for text in join_into_parts(details, ". ", MAX_MESSAGE - len(lead) - len(advice)):
        note = f"{lead} {text}. {advice}"
        yield event_about(claim, event_name(pool.uid, claim.uid, reason, text), reason, note, now)


def verification_event(
    pool: Pool, record: VerificationRecord, reason: str, note: str, now: datetime
) -> EmitEvent:
    """Return an Event about a finished rotation. Each rotation gets one Event for each reason."""
    name = event_name(pool.uid, record.claim, format_timestamp(record.started), reason)
    return event_about(pool, name, reason, note, now)


def _halt_event(pool: Pool, halt: Halt, reason: str, note: str, now: datetime) -> EmitEvent:
    name = event_name(pool.uid, halt.claim, format_timestamp(halt.trial.since), reason)
    return event_about(pool, name, reason, note, now)


def failed_trial_event(pool: Pool, halt: Halt, now: datetime) -> EmitEvent:
    """Return the Warning that new nodes have failed their trial."""
    advice = "Check whether Karpenter has launched a node, and why it has not joined the cluster."
    if halt.trial.nodes:
        advice = f"Run `noderotation status {pool.name}` for the next step."
    note = f"{describe_failure(halt)} {advice}"
    return _halt_event(pool, halt, names.VERIFICATION_HAS_FAILED, note, now)


def not_recovered_event(
    pool: Pool, record: VerificationRecord, broken: Sequence[Broken], now: datetime
) -> EmitEvent:
    """Return the Warning about workloads that have not recovered, without evidence against the new nodes."""
    causes = " ".join(f"{each.cause}." for each in [e for e in broken if e.cause][:2])
    note = (
        f"{name_workloads([each.workload for each in broken])} did not recover after the rotation of"
        f" NodeClaim {record.claim}. {causes or 'Kubernetes reports no cause.'} noderotation skips the"
        " other nodes of a workload until the workload has recovered, and rotates the remaining nodes."
    )
    return verification_event(pool, record, names.WORKLOAD_NOT_RECOVERED, note, now)


def halted_event(view: View, failures: Halt) -> EmitEvent:
    """Return the Warning that the NodePool is halted, which begins with the present state."""
    pool = replace(view.pool, halt=failures)
    note = describe_halt(pool.name, failures)
    event = _repeated_event(pool, names.ROTATION_HALTED, failures.at, note, view.now)
    if event.name in view.obs.emitted_events:
        return event
    current = View(replace(view.obs, pool=pool), view.reader)
    present = present_of(current, recorded_failures(current))
    # A long message loses its middle, so the workloads and the step are at its ends.
    step = f"Next step: {present.step.message}"
    if view.now - failures.at >= EVENT_REPEAT_PERIOD:
        parts = (*present.describe_workloads(), present.cause, *present.stops, step)
        return replace(event, note=" ".join(filter(None, parts)))
    # The record is still news, and has the evidence for the halt, which the Pods alone do not show.
    origin = f"Rotations are halted. {describe_failure(failures)}"
    if failures.deadline is not None:
        origin += f" The next node expires at {format_timestamp(failures.deadline)}."
    event = replace(event, note=" ".join((*present.describe_workloads(), origin, step)))
    title = f"NodePool {pool.name} is halted"
    notice = Notice(title, status_advice(pool.name), details=describe_failure(failures))
    return replace(event, notice=notice)


def resumed_event(pool: Pool, failures: Halt, why: str, now: datetime) -> EmitEvent:
    """Return the Event that reports that a halt has ended, because of ``why``."""
    note = f"The NodePool is no longer halted, because {why}. Rotations resume."
    event = _halt_event(pool, failures, names.ROTATION_RESUMED, note, now)
    advice = f"Run `noderotation plan --pool {pool.name}` to see whether all nodes are still rotated in time."
    return replace(event, notice=Notice(f"NodePool {pool.name} is no longer halted", advice))


def drift_loop_event(pool: Pool, probe: DriftProbe, now: datetime) -> EmitEvent:
    """Return the Warning that the NodePool's new nodes are Drifted from their creation."""
    effect = (
        "noderotation rotates no more drifted nodes for a week, unless the NodePool's template changes, or "
        f"you run `noderotation resume {pool.name}`."
    )
    note = (
        f"Karpenter marks new nodes as Drifted right after creating them, most recently NodeClaim"
        f" {probe.looping}, which replaced NodeClaim {probe.claim}. {effect} To find the cause,"
        " look at the reason of the new NodeClaim's Drifted condition."
    )
    return _repeated_event(pool, Reason.DRIFT_LOOP, probe.started, note, now)


def _repeated_event(
    pool: Pool, reason: str, since: datetime, note: str, now: datetime
) -> EmitEvent:
    # Events expire after an hour. A new name every half hour keeps one visible while the problem lasts.
    period = str((now - since) // EVENT_REPEAT_PERIOD)
    name = event_name(pool.uid, reason, format_timestamp(since), period)
    return event_about(pool, name, reason, note, now)
