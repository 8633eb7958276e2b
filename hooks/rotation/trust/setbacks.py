"""Stores what the verifications and the trial have found, and begins a halt.

A broken workload only blocks its own nodes. :mod:`hooks.rotation.trust.trial` decides whether the new nodes
have failed, and :mod:`hooks.rotation.trust.halt` when a halt ends.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision, LogLine, Step, Upkeep
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import Broken, Unrecovered
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.reports.events import event_name
from hooks.rotation.reports.safety_events import failed_trial_event, not_recovered_event
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import annotation_or_removal, to_annotation
from hooks.rotation.trust.halt import first_deadline, is_still_broken, review_halt
from hooks.rotation.trust.halt_handover import halt_to_take_over
from hooks.rotation.trust.trial import review_trial
from hooks.rotation.trust.verify.review import Review

_MAX_BROKEN: Final = 50
"""The number of broken workloads that a NodePool records. The oldest are forgotten first."""
_MAX_WORKLOADS: Final = 250
"""The number of workloads that a halt names, however many lanes fail."""


def record_setbacks(view: View, decision: Decision, review: Review) -> Upkeep:
    """Return the changes that record this sync's setbacks and successes, and that begin or end a halt."""
    policy = view.governance.policy
    halt = view.pool.halt
    trial = view.pool.trial
    broken = _still_broken(view, decision, review)
    in_force = halt_of(view.pool, view.policy)
    if review.succeeded and policy is not None and in_force is None:
        # Only a success resets the count. A changed template may have fixed nothing.
        halt = None
        broken = _cleared(broken)
    upkeep = Upkeep()
    for setback in review.setbacks:
        identities = {each.workload.identity for each in setback.broken}
        broken = [*(e for e in broken if e.workload.identity not in identities), *setback.broken]
        event = not_recovered_event(view.pool, setback.record, setback.broken, view.now)
        # Each verdict on the rotation's workloads gets its own Warning.
        name = event_name(event.name, setback.broken[0].workload.title)
        upkeep += Upkeep(writes=(replace(event, name=name),))
    # The records outlast a policy that is missing or invalid for a while.
    if policy is None:
        return upkeep + _store(view, halt, broken, trial)
    if handed_over := halt_to_take_over(view, policy):
        halt = _with_failure(halt, handed_over)
    elif in_force is not None:
        # The halt's own Warning says what is down.
        upkeep = review_halt(view, policy, in_force)
    else:
        found = review_trial(view, policy, decision, review, broken)
        trial = found.trial
        if found.failure is not None and _is_news(halt, found.failure):
            failure = replace(found.failure, deadline=first_deadline(view))
            halt = _with_failure(halt, failure)
            # This Warning names the broken workloads too.
            event = failed_trial_event(view.pool, failure, view.now)
            fields = (("nodeclaim", failure.claim), ("detail", event.note))
            line = LogLine("verification failed", fields, once=event.name, warning=True)
            upkeep = Upkeep(writes=(event,), reports=(line,))
        upkeep += found.upkeep
    if halt is not None and policy.safety.halts_after(halt.count):
        # The halt has used up the evidence, which must not halt the NodePool again after a resume.
        trial = replace(trial or halt.trial, since=halt.at)
        broken = _cleared(broken)
    return upkeep + _store(view, halt, broken, trial)


def _store(view: View, halt: Halt | None, broken: Sequence[Broken], trial: Trial | None) -> Upkeep:
    pool = view.pool
    changes: dict[str, str | None] = dict.fromkeys(pool.former_keys)
    unrecovered = Unrecovered(tuple(broken[-_MAX_BROKEN:]))
    if halt != pool.halt:
        changes[names.VERIFICATION_FAILED] = annotation_or_removal(halt)
    if unrecovered != pool.unrecovered:
        changes[names.UNRECOVERED] = to_annotation(unrecovered) if unrecovered.broken else None
    # A damaged record may have named faulty nodes, so only `resume` removes it.
    if (trial != pool.trial or pool.former_keys) and names.TRIAL not in dict(pool.invalid_records):
        changes[names.TRIAL] = annotation_or_removal(trial)
    return Upkeep(changes)


def _still_broken(view: View, decision: Decision, review: Review) -> list[Broken]:
    """Return the recorded workloads, without those that this sync finds to have recovered."""
    recorded = view.pool.unrecovered.broken
    # A rotation needs the time of the sync. An outdated entry skips no node, because the check reads again.
    if decision.step is not Step.IDLE and not review.setbacks:
        return list(recorded)
    kept = []
    for each in recorded:
        with suppress(ReadError):
            if not is_still_broken(view.failures_reader, each.workload, each.started):
                continue
        kept.append(each)
    return kept


def _cleared(broken: Sequence[Broken]) -> list[Broken]:
    return [replace(each, suspect=False) for each in broken]


def _is_news(earlier: Halt | None, latest: Halt) -> bool:
    """Return whether a further node has failed. Below ``failureThreshold``, the trial goes on."""
    if earlier is None or not latest.trial.nodes:
        return True
    return not set(latest.trial.nodes) <= set(earlier.trial.nodes)


def _with_failure(earlier: Halt | None, latest: Halt) -> Halt:
    if earlier is None:
        return latest
    workloads = {each.identity: each for each in (*latest.workloads, *earlier.workloads)}
    known = earlier.trial.nodes
    further = tuple(node for node in latest.trial.nodes if node not in known)
    trial = replace(
        latest.trial,
        since=min(latest.trial.since, earlier.trial.since),
        # The old node of a later failure may already have had the bad image.
        old=earlier.trial.old,
        nodes=known + further,
    )
    return replace(
        latest,
        count=earlier.count + latest.count - (len(latest.trial.nodes) - len(further)),
        trial=trial,
        workloads=tuple(workloads.values())[:_MAX_WORKLOADS],
        worked_for=max(earlier.worked_for, latest.worked_for),
        closed=earlier.closed,
    )
