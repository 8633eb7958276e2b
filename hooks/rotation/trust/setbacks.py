"""Records the workloads that rotations have broken, and counts the rotations that the new nodes have failed.

A broken workload only blocks its own nodes. :mod:`hooks.rotation.trust.verify.judge` decides whether a
rotation counts as failed, and :mod:`hooks.rotation.trust.watch` does so for several rotations together.
:mod:`hooks.rotation.trust.halt` acts on the count.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.evidence import successor_claim
from hooks.rotation.model.decision import Decision, LogLine, Step, Upkeep
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import (
    NOTHING_WATCHED,
    Broken,
    FailedRotations,
    Unrecovered,
    Watch,
)
from hooks.rotation.reports.events import event_name
from hooks.rotation.reports.safety_events import failed_verification_event, not_recovered_event
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import to_annotation
from hooks.rotation.trust.halt import first_deadline, is_still_broken, review_halt
from hooks.rotation.trust.halt_handover import halt_to_take_over
from hooks.rotation.trust.verify.judge import counts_as_failure
from hooks.rotation.trust.verify.review import Review, Setback
from hooks.rotation.trust.watch import review_watch

_MAX_BROKEN: Final = 50
"""The number of broken workloads that a NodePool records. The oldest are forgotten first."""
_MAX_WORKLOADS: Final = 250
"""The number of workloads that the record of failures keeps, however many lanes fail."""


def record_setbacks(view: View, decision: Decision, review: Review) -> Upkeep:
    """Return the changes that record this sync's setbacks and successes, and that begin or end a halt."""
    policy = view.governance.policy
    failures = view.pool.failures
    upkeep = Upkeep()
    broken = _still_broken(view, decision, review)
    if review.succeeded and policy is not None and halt_of(view.pool, policy) is None:
        # Only a success resets the count. A changed template may have fixed nothing.
        failures = None
        broken = _cleared(broken)
    warnings = Upkeep()
    for setback in review.setbacks:
        identities = {each.workload.identity for each in setback.broken}
        broken = [*(e for e in broken if e.workload.identity not in identities), *setback.broken]
        if counts_as_failure(setback, failures):
            latest = _failure_of(view, setback)
            upkeep += _report_failure(view, latest)
            failures = latest if failures is None else _add_failure(failures, latest)
        else:
            event = not_recovered_event(view.pool, setback.record, setback.broken, view.now)
            # Each verdict on the rotation's workloads gets its own Warning.
            name = event_name(event.name, setback.broken[0].workload.title)
            warnings += Upkeep(writes=(replace(event, name=name),))
    # The records outlast a policy that is missing or invalid for a while.
    if policy is None:
        return upkeep + warnings + _store(view, failures, broken, view.pool.watch)
    halt = halt_of(replace(view.pool, failures=failures), policy)
    if handed_over := halt_to_take_over(view, policy):
        halt = handed_over if halt is None else _add_failure(halt, handed_over)
    if halt is None:
        watched = review_watch(view, policy, decision, review, broken)
        upkeep += watched.upkeep
        if watched.halt is None:
            return upkeep + warnings + _store(view, failures, broken, watched.watch)
        halt = watched.halt
        # This Warning names the broken workloads too.
        warnings = _report_failure(view, halt)
    if halt is view.pool.failures:
        upkeep += review_halt(view, policy, halt)
    # The halt has used up the evidence, which must not halt the NodePool again after a resume.
    return upkeep + warnings + _store(view, halt, _cleared(broken), NOTHING_WATCHED)


def _store(
    view: View, failures: FailedRotations | None, broken: Sequence[Broken], watch: Watch
) -> Upkeep:
    changes: dict[str, str | None] = {}
    unrecovered = Unrecovered(tuple(broken[-_MAX_BROKEN:]))
    if failures != view.pool.failures:
        changes[names.VERIFICATION_FAILED] = None if failures is None else to_annotation(failures)
    if unrecovered != view.pool.unrecovered:
        changes[names.UNRECOVERED] = to_annotation(unrecovered) if unrecovered.broken else None
    if watch != view.pool.watch:
        changes[names.WATCHED] = to_annotation(watch) if watch.rotations else None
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


def _failure_of(view: View, setback: Setback) -> FailedRotations:
    """Return the record of one failed rotation."""
    successor = successor_claim(view.obs.all_claims, setback.record)
    return FailedRotations(
        count=1,
        at=view.now.replace(microsecond=0),
        move=replace(setback.record, versions=""),
        node_failed=not setback.broken,
        instance_type="" if successor is None else successor.instance_type,
        deadline=first_deadline(view),
        cause=next((each.cause for each in setback.broken if each.cause), ""),
    )


def _add_failure(earlier: FailedRotations, latest: FailedRotations) -> FailedRotations:
    workloads = {each.identity: each for each in (*latest.move.workloads, *earlier.move.workloads)}
    # After a node's failure, the start measures that node's life, so an earlier start would be wrong.
    started = latest.move.started
    if not latest.node_failed:
        started = min(started, earlier.move.started)
    record = replace(
        latest.move,
        workloads=tuple(workloads.values())[:_MAX_WORKLOADS],
        # The old node of a later failure may already have had the bad image.
        old=earlier.move.old,
        started=started,
    )
    count = earlier.count + latest.count
    # The workloads of one rotation can be judged at different times, but the rotation fails only once.
    if latest.move.claim == earlier.move.claim:
        count -= 1
    return replace(
        latest,
        count=count,
        move=record,
        faulty=earlier.faulty,
        time_to_fail=earlier.time_to_fail,
        during_soak=earlier.during_soak,
    )


def _report_failure(view: View, failure: FailedRotations) -> Upkeep:
    event = failed_verification_event(view.pool, failure, view.now)
    fields = (("nodeclaim", failure.move.claim), ("detail", event.note))
    line = LogLine("verification failed", fields, once=event.name, warning=True)
    return Upkeep(writes=(event,), reports=(line,))
