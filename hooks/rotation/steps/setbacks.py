"""Records the workloads that rotations have broken, and counts the rotations that the new nodes have failed.

A broken workload only blocks its own nodes. :mod:`hooks.rotation.steps.verify.judge` decides whether a
rotation counts as failed, and :mod:`hooks.rotation.steps.halt` acts on the count.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.evidence import successor_claim
from hooks.rotation.model.decision import Decision, LogLine, Step, Upkeep
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import Broken, Failures, Unrecovered
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.reports.events import event_name
from hooks.rotation.reports.safety_events import failed_verification_event, not_recovered_event
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import to_annotation
from hooks.rotation.steps.halt import first_deadline, is_still_broken, review_halt
from hooks.rotation.steps.verify.judge import counts_as_failure
from hooks.rotation.steps.verify.review import Review, Setback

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
    for setback in review.setbacks:
        identities = {each.workload.identity for each in setback.broken}
        broken = [*(e for e in broken if e.workload.identity not in identities), *setback.broken]
        suspects = [each for each in broken if each.suspect]
        if counts_as_failure(setback, failures, suspects):
            latest = _failure_of(view, setback, suspects)
            upkeep += _report_failure(view, latest)
            failures = latest if failures is None else _add_failure(failures, latest)
            broken = _cleared(broken)
        else:
            event = not_recovered_event(view.pool, setback.move, setback.broken, view.now)
            # Each verdict on the rotation's workloads gets its own Warning.
            name = event_name(event.name, setback.broken[0].workload.title)
            upkeep += Upkeep(writes=(replace(event, name=name),))
    if policy is not None and not policy.safety.enforce:
        failures = None
        broken = []
    # A halt outlasts a policy that is missing or invalid for a while.
    halt = None if policy is None else halt_of(view.pool, policy)
    if policy is not None and halt is not None and failures is halt:
        upkeep += review_halt(view, policy, halt)
    return upkeep + _store(view, failures, Unrecovered(tuple(broken[-_MAX_BROKEN:])))


def _store(view: View, failures: Failures | None, unrecovered: Unrecovered) -> Upkeep:
    changes: dict[str, str | None] = {}
    if failures != view.pool.failures:
        changes[names.VERIFICATION_FAILED] = None if failures is None else to_annotation(failures)
    if unrecovered != view.pool.unrecovered:
        changes[names.UNRECOVERED] = to_annotation(unrecovered) if unrecovered.broken else None
    return Upkeep(changes)


def _still_broken(view: View, decision: Decision, review: Review) -> list[Broken]:
    """Return the recorded workloads, without those that this sync finds to have recovered."""
    recorded = list(view.pool.unrecovered.broken)
    policy = view.governance.policy
    if not recorded:
        return recorded
    # An outdated entry skips no node, because the check reads the workload. So nothing is read between
    # the windows, or while a rotation needs the time of the sync.
    is_open = policy is not None and open_occurrence(policy.windows, view.now) is not None
    is_idle = is_open and decision.step is Step.IDLE
    reader = view.reader.briefly()
    for each in tuple(recorded) if is_idle or review.setbacks else ():
        with suppress(ReadError):
            if not is_still_broken(reader, each.workload, each.started):
                recorded.remove(each)
    return recorded


def _cleared(broken: Sequence[Broken]) -> list[Broken]:
    return [replace(each, suspect=False) for each in broken]


def _failure_of(view: View, setback: Setback, suspects: Sequence[Broken]) -> Failures:
    """Return the record of a failed rotation, together with the earlier ones that it now counts as failed."""
    move = setback.move
    successor = successor_claim(view.obs.claims, setback.move)
    workloads = {each.identity: each for each in (*move.workloads, *(e.workload for e in suspects))}
    # Pods that were created since then count as moved. After a node's failure, the time measures its life.
    starts = [move.started]
    if setback.broken:
        starts += [each.started for each in suspects]
    return Failures(
        count=len({move.claim, *(each.claim for each in suspects)}),
        at=view.now.replace(microsecond=0),
        move=replace(
            move,
            workloads=tuple(workloads.values()),
            started=min(starts),
        ),
        node_failed=not setback.broken,
        instance_type="" if successor is None else successor.instance_type,
        deadline=first_deadline(view),
        cause=next((each.cause for each in setback.broken if each.cause), ""),
    )


def _add_failure(earlier: Failures, latest: Failures) -> Failures:
    workloads = {each.identity: each for each in (*latest.move.workloads, *earlier.move.workloads)}
    # After a node's failure, the start measures that node's life, so an earlier start would be wrong.
    started = latest.move.started
    if not latest.node_failed:
        started = min(started, earlier.move.started)
    move = replace(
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
    return replace(latest, count=count, move=move)


def _report_failure(view: View, failure: Failures) -> Upkeep:
    event = failed_verification_event(view.pool, failure, view.now)
    fields = (("nodeclaim", failure.move.claim), ("detail", event.note))
    line = LogLine("verification failed", fields, once=event.name, warning=True)
    return Upkeep(writes=(event,), reports=(line,))
