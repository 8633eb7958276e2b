"""Keeps a revision under watch while it is rolled out, and halts the NodePool if its Pods fail there.

The NodePool's ``watched`` annotation names a few earlier rotations with their new Nodes and the versions of
their workloads. :mod:`hooks.rotation.checks.may_move.failing_pods` examines those Pods before each start and
delete. During ``drift.soak``, an idle NodePool examines them too, because the load comes between the windows.
:mod:`hooks.rotation.trust.launched_nodes` adds what fails on the nodes that no rotation has launched.
"""

from collections import Counter
from collections.abc import Container, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.may_move.failing_pods import (
    describe_moved_pod,
    describe_read_error,
    evidence_for_a_halt,
    failures_under,
)
from hooks.rotation.checks.may_start.drift_soak import (
    LOAD_CYCLE,
    SoakStarts,
    read_soak_starts,
    soak_of,
)
from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health, ready_pods_to_move, workload_of
from hooks.rotation.health.evidence import new_claims, successor_claim
from hooks.rotation.health.moved_pods import FailingPod, first_and_last, steady_pods
from hooks.rotation.health.recovery import quote_pod
from hooks.rotation.health.verdict import has_worked, time_to_fail
from hooks.rotation.health.versions import joined_versions, version_hashes
from hooks.rotation.health.wider_failures import read_control_group
from hooks.rotation.model.decision import POLL_DELAY, Decision, Step, Upkeep
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import (
    NOTHING_WATCHED,
    Broken,
    FailedRotations,
    VerificationRecord,
    Watch,
    Workload,
)
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import event_about, event_name, with_period
from hooks.rotation.trust.halt import first_deadline
from hooks.rotation.trust.launched_nodes import failures_on_launched_nodes, halt_for_unjoined_nodes
from hooks.rotation.trust.verify.review import Review

_MAX_AGE: Final = timedelta(days=8)
"""How long a rotation is watched at most. That reaches the next window of a weekly schedule."""
_MAX_HOSTS: Final = 3
_MAX_FAILING: Final = 5
"""How many rotations stay under watch because their Pods fail, unless ``failureThreshold`` is higher."""
_MAX_EVENTS: Final = 5
_BLOCKED: Final = frozenset({Reason.MOVED_PODS_FAILING, Reason.HEALTH_UNKNOWN})
_DEGRADED: Final = frozenset({Reason.DISRUPTION_NOT_ALLOWED, Reason.WORKLOAD_DEGRADED})


@dataclass(frozen=True, slots=True)
class WatchReview:
    """What one sync found out about the watched rotations."""

    watch: Watch
    """The record to store."""
    halt: FailedRotations | None = None
    """The failed rotations, if the moved Pods show that the new nodes are faulty."""
    upkeep: Upkeep = field(default_factory=Upkeep)


def review_watch(
    view: View, policy: Policy, decision: Decision, review: Review, broken: Sequence[Broken]
) -> WatchReview:
    """Add the rotations that this sync has judged to the watch, and examine the Pods if a drain is next.

    ``broken`` are the workloads that have not recovered from their rotations.
    """
    soaking = _soaking_nodes(view, policy)
    watch = _updated(view, policy, review, [each for each in broken if each.suspect], soaking)
    is_soaking = decision.step is Step.IDLE and any(
        soaking.intersection(e.hosts) for e in watch.rotations
    )
    is_drain_next = decision.reason in _BLOCKED or decision.step is Step.START
    # A workload that fails on the new nodes can make all remaining nodes wait, which must not hide it.
    is_degraded = decision.reason in _DEGRADED and bool(watch.rotations)
    if unjoined := halt_for_unjoined_nodes(view, policy):
        return WatchReview(NOTHING_WATCHED, halt=unjoined)
    launched: list[FailingPod] = []
    with suppress(ReadError):
        launched = failures_on_launched_nodes(view, soaking | _young_nodes(view))
    if not (review.setbacks or is_drain_next or is_degraded or is_soaking or launched):
        return WatchReview(watch)
    pool = replace(view.pool, watch=watch)
    try:
        # The check before the start or the delete has usually read the same Pods in this sync.
        failures = failures_under(policy, view.reader, pool, view.now)
        known = {each.pod.key for each in failures}
        failures += (each for each in launched if each.pod.key not in known)
        if halt := _halt_over(view, policy, pool, failures, soaking):
            return WatchReview(NOTHING_WATCHED, halt=halt)
    except ReadTimeoutError:
        return WatchReview(watch)
    except ReadError as error:
        return WatchReview(watch, upkeep=Upkeep(events=(_read_error_event(view, error),)))
    failing = {failure.rotation.claim for failure in failures}
    watch = replace(watch, failing=tuple(e.claim for e in watch.rotations if e.claim in failing))
    # A broken workload has had its own Warning.
    reported = {each.workload.identity for each in broken}
    news = [each for each in failures if each.workload.identity not in reported][:_MAX_EVENTS]
    upkeep = Upkeep(events=tuple(_failure_event(view, each) for each in news))
    if decision.reason is Reason.MOVED_PODS_FAILING:
        # Changes to Pods cause no sync.
        upkeep += Upkeep(resync_after=POLL_DELAY * 3)
    return WatchReview(watch, upkeep=upkeep)


def _halt_over(
    view: View, policy: Policy, pool: Pool, failures: Sequence[FailingPod], soaking: Container[str]
) -> FailedRotations | None:
    """Return the halt that the failures justify. The old nodes are read only if they would."""
    evidence = evidence_for_a_halt(failures, pool, policy.safety, view.now)
    if not evidence:
        return None
    old = read_control_group(view.reader, view.obs, evidence, view.terms)
    unexplained = [each for each in evidence if not old.explains(each.verdict)]
    evidence = evidence_for_a_halt(unexplained, pool, policy.safety, view.now)
    if not evidence:
        return None
    # A recovery proves nothing if the load may have gone. That does not help a Pod that has never worked.
    under_load = [e for e in evidence if e.pod.node_name in soaking and has_worked(e.verdict)]
    during_soak = not all(old.fails_too(each.verdict) for each in under_load)
    return _failures_of(view, evidence, during_soak=during_soak)


def _young_nodes(view: View) -> frozenset[str]:
    """Return the Nodes whose revision has not yet met a day's load, whatever the policy's soak."""
    return frozenset(claim.node_name for claim in soak_of(view.obs, LOAD_CYCLE).nodes)


def _soaking_nodes(view: View, policy: Policy) -> frozenset[str]:
    if policy.drift_soak is None:
        return frozenset()
    starts: SoakStarts = {}
    # Pods that fail every day prolong the soak. The watch goes on, because they recover before each window.
    if view.pool.watch.rotations:
        with suppress(ReadTimeoutError):
            starts = read_soak_starts(view.reader, view.obs, policy)
    return frozenset(
        claim.node_name for claim in soak_of(view.obs, policy.drift_soak, starts).nodes
    )


# --- The record. ---


def _updated(
    view: View, policy: Policy, review: Review, suspected: Sequence[Broken], soaking: frozenset[str]
) -> Watch:
    suspects = {each.claim for each in suspected}
    stored = view.pool.watch
    by_claim = {each.claim: each for each in stored.rotations}
    for record in review.judged:
        if record.changes_revision or record.claim in suspects:
            by_claim[record.claim] = _to_watch(view, record, by_claim.get(record.claim))
    # A release without the watch has recorded only the broken workloads, which must not be forgotten.
    unwatched = [each for each in suspected if each.claim not in by_claim]
    if review.setbacks:
        failed = review.setbacks[0].record
        revision = failed.new or failed.old
        for each in unwatched[-_MAX_FAILING:]:
            record = VerificationRecord(
                each.claim, each.started, (each.workload,), old=revision, new=revision
            )
            by_claim[each.claim] = _to_watch(view, record, by_claim.get(each.claim))
    rotations = [
        each for each in by_claim.values() if _is_worth_watching(view, each, suspects, soaking)
    ]
    rotations.sort(key=lambda each: (each.started, each.claim))
    failing = [e for e in rotations if e.claim in stored.failing or e.claim in suspects]
    failing = failing[-max(_MAX_FAILING, policy.safety.failure_threshold) :]
    kept = {each.claim for each in (*failing, *first_and_last(rotations))}
    return Watch(
        tuple(each for each in rotations if each.claim in kept),
        tuple(each.claim for each in failing),
    )


def _to_watch(
    view: View, record: VerificationRecord, earlier: VerificationRecord | None
) -> VerificationRecord:
    """Return what the watch stores about a rotation. ``earlier`` is from its previous verdict, if any."""
    try:
        moved = _moved_to_new_nodes(view, record)
        others = _other_arrivals(view, record)
    except ReadError:
        # What the rotation has recorded is less exact, but keeps the successor under watch.
        hosts = [record.successor]
        versions = record.versions
    else:
        # The node of a Pod that is not Ready goes first, so that it is watched even among many nodes.
        counts = Counter(pod.node_name for pod in (*moved, *others))
        unready = {pod.node_name for pod in moved if not pod.ready}
        hosts = sorted(counts, key=lambda node: (node not in unready, -counts[node], node))
        versions = version_hashes((*steady_pods(record, moved), *others))
    if earlier is not None:
        hosts = list(dict.fromkeys((*earlier.hosts, *hosts)))
        versions = joined_versions((*earlier.versions.split(","), *versions.split(",")))
    return replace(
        record.without_progress(),
        startups=record.startups,
        versions=versions,
        hosts=tuple(hosts[:_MAX_HOSTS]),
    )


def _moved_to_new_nodes(view: View, record: VerificationRecord) -> list[Pod]:
    """Return the Pods that were created since the rotation started, and that are on new nodes."""
    new_nodes = {claim.node_name for claim in new_claims(view.obs, record)} - {""}
    pods: dict[str, Pod] = {}
    for workload in record.workloads:
        health = read_health(view.reader, workload)
        # The Pods of a large workload are not listed, so those on the successor stand for all.
        is_large = health.size > 0 and not health.pods and record.successor
        for pod in view.reader.pods_on(record.successor) if is_large else health.pods:
            pods[pod.key] = pod
    return [p for p in pods.values() if p.node_name in new_nodes and p.is_newer(record.started)]


def _other_arrivals(view: View, record: VerificationRecord) -> list[Pod]:
    """Return the Pods of other workloads that have started on the successor without any trouble."""
    # The scheduler can exchange the Pods of two NodePools' simultaneous rotations. Neither NodePool would
    # then know enough of the Pods on its successor.
    own = {each.identity for each in record.workloads}
    pods = view.reader.pods_on(record.successor) if record.successor else ()
    return [
        pod
        for pod in ready_pods_to_move(pods)
        if (workload := workload_of(pod)) is not None
        and workload.identity not in own
        and not workload.finite
        and pod.is_newer(record.started)
        and not pod.restarts
    ]


def _is_worth_watching(
    view: View, rotation: VerificationRecord, suspects: Container[str], soaking: frozenset[str]
) -> bool:
    claims = [claim for claim in view.obs.claims if not claim.deleting]
    if view.now - rotation.started > _MAX_AGE:
        return False
    if not _has_hosts(view, rotation):
        return False
    if rotation.claim in suspects:
        return True
    if not rotation.changes_revision:
        return False
    if soaking.intersection(rotation.hosts):
        return True
    # The rollout is over when no node is left to replace.
    return any(c.drifted or c.revision == rotation.old != rotation.new for c in claims)


def _has_hosts(view: View, rotation: VerificationRecord) -> bool:
    # Between the windows, another NodePool's nodes are not read.
    if rotation.pool and view.obs.other_pools is None:
        return True
    return any(c.node_name in rotation.hosts and not c.deleting for c in view.obs.all_claims)


# --- The reports. ---


def _failures_of(
    view: View, evidence: Sequence[FailingPod], *, during_soak: bool
) -> FailedRotations:
    """Return the record of the halt for the failures that together show that the new nodes are faulty."""
    first = min((each.rotation for each in evidence), key=lambda rotation: rotation.started)
    last = max(evidence, key=lambda each: each.rotation.started)
    workloads = {each.workload.identity: each.workload for each in evidence}
    wanted = (_with_ready_target(view, each, first.started) for each in workloads.values())
    record = replace(
        last.rotation.without_progress(),
        workloads=tuple(wanted),
        successor=last.pod.node_name,
        # Pods that were created since then count as moved.
        started=first.started,
        # The old node of a later rotation may already have had the bad image.
        old=first.old,
    )
    claim = successor_claim(view.obs.all_claims, record)
    return FailedRotations(
        count=len({each.origin for each in evidence}),
        at=view.now.replace(microsecond=0),
        move=record,
        instance_type="" if claim is None else claim.instance_type,
        deadline=first_deadline(view),
        cause=quote_pod(last.pod),
        during_soak=during_soak,
        time_to_fail=int(max(time_to_fail(each.pod) for each in evidence).total_seconds()),
    )


def _with_ready_target(view: View, workload: Workload, started: datetime) -> Workload:
    """Return the workload with the number of Ready Pods at which it has recovered."""
    # The watch stores no counts. An unready Pod that no watched rotation has moved must not prolong the halt.
    health = read_health(view.reader, workload)
    hung = sum(not pod.ready and not pod.is_newer(started) for pod in health.pods)
    return workload._replace(ready=max(health.size - hung, 1))


def _failure_event(view: View, failure: FailingPod) -> EmitEvent:
    reason = Reason.MOVED_PODS_FAILING
    # A later report of the same Pod can quote more, such as the second crash.
    is_lasting = str(failure.verdict.deadline <= view.now)
    name = event_name(view.pool.uid, reason, failure.origin, failure.workload.title, is_lasting)
    note = f"{describe_moved_pod(failure)}. Check whether the Pod fails only on new nodes."
    return event_about(view.pool, name, reason, note, view.now)


def _read_error_event(view: View, error: ReadError) -> EmitEvent:
    reason = Reason.HEALTH_UNKNOWN
    name = event_name(view.pool.uid, reason, view.now.date().isoformat())
    return event_about(view.pool, name, reason, with_period(describe_read_error(error)), view.now)
