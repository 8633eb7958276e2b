"""Keeps the NodePool's ``trial`` annotation, surveys the nodes on trial, and gives the verdict.

A trial begins with a drift, or with a rotation that changes the revision or leaves a workload broken. It
lasts until no Drifted node is left, and for at least a day from its first node on.

The new nodes are read in turns, once a minute. So are the old ones, because consolidation or an interruption
can take the Pods away that show what has worked there. :mod:`hooks.rotation.health.trial` has the rules.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from itertools import chain
from typing import Final

from hooks.rotation.checks.may_move.failing_pods import (
    describe_failing_pod,
    describe_read_error,
    evidence_for_a_halt,
)
from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.drift import EARLY_DRIFT, drifted_early
from hooks.rotation.health.node_soak import first_service
from hooks.rotation.health.recovery import quote_pod
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.health.trial import (
    FailingPod,
    Hearing,
    first_and_last,
    recent_rotations,
    steady_pods,
    with_successors,
)
from hooks.rotation.health.verdict import has_worked, judge, time_needed_to_start, time_to_fail
from hooks.rotation.health.versions import versions_and_workloads
from hooks.rotation.health.wider_failures import read_control_group
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY, POLL_DELAY, Decision, Step, Upkeep
from hooks.rotation.model.durations import ALWAYS, NEVER, known
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import (
    UNKNOWN_REVISION,
    Broken,
    Unrecovered,
    VerificationRecord,
)
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.model.verdicts import Sign
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import event_about, event_name, with_period
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.state.evictions import claims_to_heal
from hooks.rotation.successor.pod_requests import reschedulable_pods
from hooks.rotation.trust.failed_nodes import failure_of_nodes
from hooks.rotation.trust.verify.review import Review
from hooks.rotation.trust.verify.successor import with_successor

_SHORTEST_TRIAL: Final = timedelta(days=1)
"""By then, a new node has met a day's load."""
MAX_SURVEYED: Final = 20
"""How many nodes on trial are read in a minute, apart from those that the record lists."""
_MAX_LISTED: Final = 5
"""How many failing Nodes the record lists, how many old nodes are sampled, and how many Pods are reported."""
_MAX_VERSIONS: Final = 4000
"""How many hashes of versions and workloads the record keeps, at seven bytes each."""
_BLOCKED: Final = frozenset({Reason.MOVED_PODS_FAILING, Reason.HEALTH_UNKNOWN})


@dataclass(frozen=True, slots=True)
class TrialReview:
    """What one sync found out about the nodes on trial."""

    trial: Trial | None
    """The record to store."""
    failure: Halt | None = None
    """How the new nodes have failed, if they have."""
    upkeep: Upkeep = field(default_factory=Upkeep)


def review_trial(
    view: View, policy: Policy, decision: Decision, review: Review, broken: Sequence[Broken]
) -> TrialReview:
    """Bring the trial up to date, and survey its nodes if that is due.

    ``broken`` are the workloads that have not recovered from their rotations.
    """
    stored = view.pool.trial
    try:
        recent = recent_rotations(view.pool)
        rotations = [with_successor(view, policy.safety, each) for each in recent]
        stored, claims = _current_trial(view, review, rotations, broken)
        turn = turn_at(view.now, DEFAULT_RESYNC_DELAY)
        key = f"trial/{view.pool.uid}/{turn}"
        is_pressing = (
            decision.reason in _BLOCKED or decision.step is Step.START or bool(review.setbacks)
        )
        is_due = is_pressing or (stored is not None and key not in view.obs.examined)
        if failure := failure_of_nodes(view, policy, review, rotations, stored, is_due=is_due):
            return TrialReview(stored, failure)
        trial = with_successors(stored, rotations)
        if trial is None or not is_due:
            return TrialReview(stored)
        view.examined[key] = NodeCheckResult()
        names = [claim.node_name for claim in claims]
        hearing = Hearing(
            # The check before a start or a delete has read most of the same Pods in this sync.
            view.reader if is_pressing else view.survey_reader,
            replace(view.pool, unrecovered=Unrecovered(tuple(broken))),
            trial,
            policy.safety,
            view.now,
            rotations,
            others=names,
            controls=[claim.node_name for claim in _old_claims(view)[:_MAX_LISTED]],
        )
        return _survey(view, hearing, stored, turn)
    except ReadTimeoutError:
        return TrialReview(stored)
    except ReadError as error:
        return TrialReview(stored, upkeep=Upkeep(events=(_read_error_event(view, error),)))


def _survey(view: View, hearing: Hearing, stored: Trial | None, turn: int) -> TrialReview:
    nodes = [*hearing.trial.nodes, *share_of(hearing.others, MAX_SURVEYED, turn)]
    failures = _left_to_the_trial(view, hearing.failing_pods(nodes))
    trial = hearing.trial
    if stored is not None:
        pods = (pod for node in nodes for pod in hearing.reader.pods_on(node))
        failing = list(dict.fromkeys(each.pod.node_name for each in failures))[:_MAX_LISTED]
        listed = {*failing, *first_and_last(hearing.others)}
        stored = replace(
            stored,
            nodes=tuple(node for node in hearing.others if node in listed),
            versions=_versions_on_old_nodes(view, stored, turn),
            loaded=stored.loaded or first_service(pods),
        )
        trial = replace(trial, loaded=stored.loaded)
    if failure := _failure_of_pods(view, trial, failures):
        return TrialReview(stored, failure)
    # A broken workload has had its own Warning.
    reported = {each.workload.identity for each in hearing.pool.unrecovered.broken}
    news = {e.workload.title: e for e in failures if e.workload.identity not in reported}
    events = tuple(_failure_event(view, each) for each in list(news.values())[:_MAX_LISTED])
    # Changes to Pods cause no sync.
    delay = (
        POLL_DELAY * 3
        if any(view.now < e.verdict.deadline for e in failures)
        else DEFAULT_RESYNC_DELAY
    )
    return TrialReview(stored, upkeep=Upkeep(events=events, resync_after=delay))


def _versions_on_old_nodes(view: View, trial: Trial, turn: int) -> str:
    """Return the trial's versions without those that fail on this turn's old nodes, and with theirs."""
    # Healing reads the same nodes in this sync.
    claims = share_of(claims_to_heal(view.pool, view.obs.claims), MAX_SURVEYED, turn)
    on_nodes = (view.survey_reader.pods_on(claim.node_name) for claim in claims)
    pods = reschedulable_pods(chain.from_iterable(on_nodes))
    # Any other Drifted node may have had a bad image.
    good = {claim.node_name for claim in claims if claim.revision.is_like(trial.old)}
    # Karpenter may consolidate a failing Pod away long before it is dead. A lost one is its node's doing.
    verdicts = (judge(pod, view.now, view.terms) for pod in pods if pod.node_name in good)
    failing = [each.pod for each in verdicts if each.is_failing and each.sign is not Sign.LOST]
    # The trial does not remember who needs longer to start.
    timeout = view.terms.timeout
    plain = (pod for pod in pods if 2 * time_needed_to_start(pod) <= timeout)
    steady = versions_and_workloads(steady_pods(plain, view.now, timeout))
    forgotten = {"", *versions_and_workloads(failing)} - steady
    versions = dict.fromkeys((*trial.versions.split(","), *sorted(steady)))
    return ",".join([each for each in versions if each not in forgotten][-_MAX_VERSIONS:])


# --- The nodes on trial. ---


def _old_claims(view: View) -> list[Claim]:
    old = (claim for claim in view.obs.drifted_claims if claim.node_name)
    return sorted(old, key=lambda claim: (claim.created, claim.name))


def _current_trial(
    view: View, review: Review, recent: Sequence[VerificationRecord], broken: Sequence[Broken]
) -> tuple[Trial | None, list[Claim]]:
    """Return the trial to store, if there is one, and all its nodes, oldest first."""
    stored = view.pool.trial
    so_far = stored or Trial(since=NEVER)
    old = _old_claims(view)
    ready = (c for c in view.obs.all_claims if c.initialized and c.node_name and not c.deleting)
    claims = sorted(ready, key=lambda claim: (claim.created, claim.name))
    rotations = [*review.judged, *recent]
    tests = [each for each in rotations if each.changes_revision]
    starts = [_start_of_rollout(view, old), *(each.started for each in tests)]
    starts += (each.started for each in broken if each.suspect)
    since = min((*starts, so_far.since))
    successors = {each.successor for each in tests}
    named = successors.union(so_far.nodes)
    own = {claim.name for claim in view.obs.claims}
    new = []
    for claim in claims:
        # A successor is on trial even if it has been Drifted from its launch.
        if claim.node_name in successors and drifted_early(claim):
            new.append(claim)
            continue
        # Any other Drifted node is left to healing.
        if claim.drifted:
            continue
        if claim.node_name in named or (claim.name in own and claim.created >= since):
            new.append(claim)
    latest = max((*(claim.created for claim in new[:1]), *starts[1:]), default=ALWAYS)
    # The last Drifted node can be lost before its replacement has started.
    has_current = any(claim.name in own and not claim.drifted for claim in claims)
    if not old and has_current and view.now - latest > _SHORTEST_TRIAL:
        return None, []
    # A trial outlasts its nodes, which the morning may bring back. Another revision begins it again.
    if stored is None or (new and not any(claim.revision.is_like(stored.new) for claim in new)):
        if min(starts) < NEVER:
            stored = _new_trial(min(starts), old, new, tests, versions=so_far.versions)
        elif stored is not None and not new[-1].revision.is_like(stored.old):
            # Only the record still knows what has worked on the old nodes.
            stored = replace(stored, new=new[-1].revision, loaded=None)
        else:
            return None, []
    nodes = tuple(claim.node_name for claim in new if claim.node_name in named)
    pool = next((claim.pool for claim in reversed(new) if claim.name not in own), "")
    return replace(stored, nodes=nodes, pool=pool), new


def _new_trial(
    since: datetime,
    old: Sequence[Claim],
    new: Sequence[Claim],
    rotations: Sequence[VerificationRecord],
    versions: str,
) -> Trial:
    revision = new[-1].revision if new else None
    # One blocked node can have a much older image, which nobody should be told to pin.
    revisions = [claim.revision for claim in old] or [each.old for each in rotations]
    ((usual, _),) = Counter(revisions or [revision or UNKNOWN_REVISION]).most_common(1)
    outdated = usual.is_like(revision) and bool(old or rotations)
    return Trial(since, usual, revision, versions=versions, outdated=outdated)


def _start_of_rollout(view: View, old: Sequence[Claim]) -> datetime:
    """Return when the nodes became Drifted, or NEVER if the next node will be like one from before then."""
    if not old:
        return NEVER
    # Karpenter takes minutes to notice a new image, which the nodes that it launches meanwhile have.
    start = min(known(claim.drifted_at) or claim.created for claim in old) - EARLY_DRIFT
    current = [claim for claim in view.obs.claims if claim.shows_next_revision]
    before = {claim.revision for claim in current if claim.created < start}
    return NEVER if before and before.issuperset(claim.revision for claim in current) else start


# --- The verdict. ---


def _left_to_the_trial(view: View, failures: Sequence[FailingPod]) -> list[FailingPod]:
    """Return the failures without those that a move judges, or has judged."""
    # The NodePool says whether a move has begun. A stale NodeClaim may still lack the record of the move.
    draining = {claim.name for claim in view.obs.claims if claim.deleting}
    lanes = (e for e in view.pool.active_lanes if e.moves_first and e.anchor not in draining)
    moving = {each.identity for lane in lanes for each in lane.record.workloads}
    moving |= {e.workload.identity for _, move in moves_in_progress(view) for e in move.workloads}
    returned = {
        (entry.successor, each.identity)
        for entry in view.pool.returns.standing
        for each in entry.failed_workloads
    }
    left = (each for each in failures if each.workload.identity not in moving)
    return [each for each in left if (each.pod.node_name, each.workload.identity) not in returned]


def _failure_of_pods(view: View, trial: Trial, failures: Sequence[FailingPod]) -> Halt | None:
    """Return the verdict that the failures justify. The old nodes are read only if they would."""
    if not evidence_for_a_halt(failures, trial, view.now):
        return None
    hosts = {each.pod.node_name for each in failures}
    others = [claim for claim in _old_claims(view) if claim.node_name not in hosts]
    old = read_control_group(view.reader, view.obs, others, view.terms)
    unexplained = [
        e for e in failures if not old.explains(e.verdict, works_on_old_node=e.works_on_old_node)
    ]
    witnesses = evidence_for_a_halt(unexplained, trial, view.now)
    if not witnesses:
        return None
    nodes = tuple(dict.fromkeys(each.pod.node_name for each in witnesses))
    claims = [claim for claim in view.obs.all_claims if claim.node_name in nodes]
    rotations = [each.rotation for each in witnesses if each.rotation is not None]
    # The Pods for which Karpenter has launched the nodes are older than those.
    created = [each.pod.created for each in witnesses] + [claim.created for claim in claims]
    since = known(min(created)) or trial.since
    since = min((since, *(each.started for each in rotations)))
    failed = replace(trial, since=since, nodes=nodes, versions="")
    for claim in claims[:1]:
        pool = "" if claim in view.obs.claims else claim.pool
        failed = replace(failed, new=claim.revision, pool=pool)
    # A recovery proves nothing if the load may have gone, unless the old nodes have had the same trouble.
    worked = (e for e in witnesses if has_worked(e.verdict) and not old.fails_too(e.verdict))
    workloads = {each.workload.identity: each.workload for each in witnesses}
    # Each workload gets the number of Ready Pods at which it has recovered.
    with_targets = []
    for workload in workloads.values():
        health = read_health(view.reader, workload)
        # An unready Pod that is older than the failure must not prolong the halt.
        hung = sum(not pod.ready and not pod.is_newer(since) for pod in health.pods)
        with_targets.append(workload._replace(ready=max(health.size - hung, 1)))
    return Halt(
        count=len(nodes),
        at=view.now.replace(microsecond=0),
        trial=failed,
        workloads=tuple(with_targets),
        claim=next((each.claim for each in rotations), ""),
        cause=next(filter(None, (quote_pod(each.pod) for each in witnesses)), ""),
        worked_for=max((int(time_to_fail(e.pod).total_seconds()) or 1 for e in worked), default=0),
    )


def _failure_event(view: View, failure: FailingPod) -> EmitEvent:
    reason = Reason.MOVED_PODS_FAILING
    # A later report of the same Pod can quote more, such as the second crash.
    is_lasting = str(failure.verdict.deadline <= view.now)
    name = event_name(
        view.pool.uid, reason, failure.pod.node_name, failure.workload.title, is_lasting
    )
    note = f"{describe_failing_pod(failure)}. Check whether the Pod fails only on new nodes."
    return event_about(view.pool, name, reason, note, view.now)


def _read_error_event(view: View, error: ReadError) -> EmitEvent:
    reason = Reason.HEALTH_UNKNOWN
    name = event_name(view.pool.uid, reason, view.now.date().isoformat())
    return event_about(view.pool, name, reason, with_period(describe_read_error(error)), view.now)
