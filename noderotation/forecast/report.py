"""Combine a cluster's rotation forecast with the configuration problems that ``noderotation check`` finds."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from typing import Final

from hooks import names
from hooks.rotation.disruption.gap import Gap
from hooks.rotation.model.codes import Code, Finding, ObjectCode
from hooks.rotation.model.durations import NEVER, format_human_duration
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import pdb_selects_pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.move.wording import return_advice
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.policy.zones import load_zone
from hooks.rotation.reports.events import with_period
from hooks.rotation.state.halt import describe_halt
from noderotation.forecast import check_report
from noderotation.forecast.drift_outlook import DriftOutlook
from noderotation.forecast.inputs import Note
from noderotation.forecast.model.comparison.alone import build_alone
from noderotation.forecast.model.comparison.comparison import Comparison, compare
from noderotation.forecast.model.comparison.pod_risks import PodRisk, find_pod_risks
from noderotation.forecast.model.engine.event_queue import ProgressCallback
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.job_ends import SHORTEST_REST
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.engine.starting_pods import with_started_pods
from noderotation.forecast.model.plan.bottleneck import describe_strict_pdb
from noderotation.forecast.model.plan.draining import DrainingNode, draining_nodes
from noderotation.forecast.model.plan.move_status import (
    describe_problem,
    pool_wait_of,
    returned_nodes_of,
)
from noderotation.forecast.model.plan.plan import Plan, PoolPlan, build_plan
from noderotation.forecast.model.plan.policy_changes import SHORT_OF_TIME
from noderotation.forecast.model.status.overdue import overdue_nodes
from noderotation.forecast.model.status.present_status import describe_down
from noderotation.forecast.model.status.safety_status import (
    broken_workloads_of,
    describe_broken,
    drift_loop_of,
)
from noderotation.forecast.new_node_notes import new_node_notes
from noderotation.forecast.protections import no_way_back
from noderotation.forecast.snapshot import Snapshot
from noderotation.forecast.wording import counted, local, named

_THROUGHPUT_CODES: Final = frozenset(
    {Code.THROUGHPUT_BELOW_ARRIVAL, Code.THROUGHPUT_BURST_SHORTFALL}
)
"""The codes of the findings with which ``check`` estimates that the maintenance windows are too short.

These findings are omitted for a NodePool whose forecast already shows individual nodes running out of
time. For other NodePools they are kept, because they may warn of a shortage after the forecast ends.
"""
JOB_NOTE: Final = Note(
    "The plan assumes that a Job runs until its activeDeadlineSeconds, or else for as long"
    f" again as it has already run (at least {format_human_duration(SHORTEST_REST)}). Use --job-time"
    " to assume another remaining time."
)


@dataclass(frozen=True, slots=True)
class Report:
    """A rotation forecast together with configuration problems (``findings``) and notes for the user.

    The text, JSON and HTML outputs are all rendered from a report.
    """

    fleet: Fleet
    plan: Plan
    findings: Sequence[check_report.Row]
    notes: Sequence[Note]
    alone: Plan
    """What Karpenter does without noderotation, in all NodePools."""
    comparison: Comparison
    risks: Sequence[PodRisk]
    """The Pods that a drain harms, in all NodePools."""
    draining: Sequence[DrainingNode]
    drift: Sequence[DriftOutlook]
    gaps: Mapping[str, Gap]
    """Why NodePools are not protected, by name."""

    @property
    def has_policy(self) -> bool:
        """Whether the input has a RotationPolicy. Without one, the report is about Karpenter alone."""
        return bool(self.fleet.policies)

    def policy_of(self, pool: str) -> Policy | None:
        """Return the valid RotationPolicy that applies to the NodePool, or None."""
        return next((each.policy for each in self.plan.pools if each.pool.name == pool), None)

    def zone_of(self, pool: str = "") -> tzinfo:
        """Return the time zone for the NodePool: that of its first window, or of the working hours."""
        policy = self.policy_of(pool)
        windows = () if policy is None else policy.windows
        return load_zone(windows[0].timezone if windows else self.comparison.hours.timezone)

    @property
    def is_bad(self) -> bool:
        """Whether a node will expire before it is rotated, or a finding, such as a halt, is fatal."""
        fatal = any(row.finding.severity == "fatal" for row in self.findings)
        return fatal or any(life.missed for life in self.plan.lives)


def build_report(
    cluster: Snapshot, now: datetime, assumed: Assumptions, progress: ProgressCallback | None = None
) -> Report:
    """Forecast the rotations in a cluster snapshot, validate its RotationPolicies, and return both results.

    Raise :class:`noderotation.forecast.model.engine.event_queue.ForecastTooLarge` if the forecast has too
    many rotations and expiries to simulate.
    """
    unready = list(new_node_notes(cluster.fleet, cluster.fleet.pools(), now))
    fleet = with_started_pods(cluster.fleet, now)
    forecast = build_plan(fleet, now, assumed, progress)
    alone = build_alone(fleet, now, assumed)
    lives = {each.pool.name: each.lives for each in (*alone.pools, *forecast.pools)}
    check_result = check_report.build_check_report(cluster.inputs, now, lives)
    overloaded_pools = {
        node.claim.pool
        for node in forecast.lives
        if node.cause and node.cause.code in SHORT_OF_TIME
    }
    # Without tested remedies, only the finding about a burst says whether rotateAhead would help.
    untested = {
        (Code.THROUGHPUT_BURST_SHORTFALL, each.pool.name)
        for each in forecast.pools
        if not each.remedies_tested
    }
    findings = [
        row
        for row in check_result.rows
        if row.finding.code not in _THROUGHPUT_CODES
        or row.pool not in overloaded_pools
        or (row.finding.code, row.pool) in untested
    ]
    findings += _pool_findings(fleet, forecast)
    draining = draining_nodes(fleet, fleet.claims.values(), now)
    findings += _stuck_findings(draining, forecast)
    comparison = compare(fleet, forecast, alone)
    # Without any policy, a note for each NodePool that no policy selects would say nothing.
    notes = [n for n in check_result.notes if fleet.policies or n.topic != "no policy"]
    notes += _removal_notes(fleet, lives)
    notes += map(Note, no_way_back(fleet.pools(), fleet.policies))
    notes += (
        Note(f"NodePool {each.pool} has ageThreshold: auto. {change.sentences}", each.pool)
        for each in check_result.figures
        if each.life and (change := each.life.by_calendar)
    )
    notes += _assumption_notes(fleet, forecast, alone)
    notes[:0] = _endless_pod_notes(fleet, forecast)
    notes[:0] = unready
    notes += _volume_notes(fleet, comparison)
    notes += _dead_pod_notes(fleet, forecast)
    if fleet.drain_rules.is_preview:
        # Short outputs show only the first notes.
        setting = "on" if fleet.drain_rules.terms.protect_last_replica else "off"
        text = f"This forecast previews the graceful drain, with protectLastReplica {setting}."
        notes.insert(0, Note(text))
    if fleet.graceful_drain:
        notes += map(Note, _graceful_drain_notes(fleet, comparison))
    if untested:
        text = (
            "The plan has too many nodes to test policy changes for these NodePools: "
            f"{', '.join(sorted(pool for _, pool in untested))}. Use a shorter --for."
        )
        notes.append(Note(text))
    risks = find_pod_risks(fleet, forecast, comparison)
    return Report(
        fleet,
        forecast,
        findings,
        notes,
        alone,
        comparison,
        risks,
        draining,
        check_result.drift,
        check_result.gaps,
    )


def _stuck_findings(draining: Sequence[DrainingNode], plan: Plan) -> Iterator[check_report.Row]:
    policies = {each.pool.name: each.policy.name for each in plan.pools if each.policy}
    for node in (each for each in draining if each.is_stuck):
        finding = Finding("warning", Reason.DRAIN_STUCK, f"{node.description} {node.advice}")
        yield check_report.Row(finding, policies.get(node.claim.pool), node.claim.pool)


def _removal_notes(fleet: Fleet, lives: Mapping[str, Sequence[SimulatedNode]]) -> Iterator[Note]:
    for pool, own in lives.items():
        simulated = {life.origin for life in own}
        if omitted := [each.name for each in fleet.claims_of(pool) if each.name not in simulated]:
            text = "The forecast leaves out the NodeClaims that are already being removed"
            yield Note(f"{text}: {format_name_list(omitted, 5)}.", pool)


def _successor_note(fleet: Fleet, plan: PoolPlan) -> Note:
    """Return which other NodePools take the Pods, and when a retired NodePool has no node left."""
    own = plan.pool.name
    others = {name for life in plan.lives for name in life.load.pools_elsewhere}
    by_weight = sorted(others, key=lambda name: (-fleet.node_pools[name].weight, name))
    text = (
        f"Successors of NodePool {own} may be in other NodePools (by weight:"
        f" {format_name_list(by_weight, 5)}). The forecast assumes that those have room for all of them,"
        f" and shows them as nodes of {own}."
    )
    last_drain = max(life.deleted_at or NEVER for life in plan.lives if not life.generation)
    if is_retired(plan.pool) and last_drain < NEVER:
        text = (
            f"NodePool {own} (limit of 0) is empty after the drain on {local(last_drain, UTC)}. Any later"
            f" rotations are those of its successors. {text}"
        )
    return Note(text, own)


def _closing_notes(plan: PoolPlan) -> Iterator[Note]:
    """Yield a note if the plan counts on the Jobs of more nodes than can be closed to new ones."""
    jobs = None if plan.policy is None else plan.policy.jobs
    existing = [life for life in plan.lives if not life.generation]
    busy = sum(life.waits_for_jobs for life in existing)
    if jobs and busy > (limit := max_closed_nodes(jobs, len(existing))):
        yield Note(
            f"{busy} nodes of NodePool {plan.pool.name} run Jobs, and jobs.maxClosedNodes keeps new Jobs"
            f" off only {limit} at a time. If Jobs wait for work, as CI runners do, each node can"
            " take a day. Then raise that limit.",
            plan.pool.name,
            "pace",
        )


def _dead_pod_notes(fleet: Fleet, plan: Plan) -> Iterator[Note]:
    """Yield a note about the PDBs that keep dead Pods if the permission to delete Pods is declined."""
    keeping = set()
    for each in plan.pools:
        # One ClusterRole lets noderotation detach and delete Pods, and a policy that detaches needs it.
        if each.policy is None or not each.policy.repairs_by_day or each.policy.safety.detaches:
            continue
        nodes = (claim.node_name for claim in fleet.claims_of(each.pool.name))
        for pod in (pod for node in nodes for pod in fleet.pods_on(node)):
            near = (pdb for pdb in fleet.pdbs_near((pod,)) if not pdb.always_evicts_unhealthy)
            keeping |= {pdb.key for pdb in near if pdb_selects_pod(pdb, pod)}
    if keeping:
        yield Note(
            f"Set unhealthyPodEvictionPolicy: AlwaysAllow in {named('PodDisruptionBudget', keeping)}."
            " Otherwise, noderotation can replace the Pods that are dead on a bad image only if it may"
            " delete Pods (Helm value detachPods.enabled)."
        )


def _assumption_notes(fleet: Fleet, plan: Plan, alone: Plan) -> Iterator[Note]:
    if plan.assumed.job_time is None and plan.awaits_jobs:
        yield JOB_NOTE
    for each in plan.pools:
        if any(life.load.room_elsewhere_from for life in each.lives):
            yield _successor_note(fleet, each)
        yield from _closing_notes(each)
        name = each.pool.name
        if each.policy and (text := describe_strict_pdb(fleet, name, each.policy, each.lives)):
            yield Note(text, name, "pace")
    if alone.until < plan.until:
        yield Note(
            "Too many nodes expire to simulate them all, so the figures for Karpenter alone and the"
            f" comparison cover only {format_human_duration(alone.assumed.span)}."
        )


def _endless_pod_notes(fleet: Fleet, plan: Plan) -> Iterator[Note]:
    every_pod = (pod for own in fleet.pods.values() for pod in own)
    without_job = {pod.key for pod in every_pod if pod.controller_kind not in {"", "Job"}}
    for each in plan.pools:
        waits = [wait for life in each.lives for wait in life.load.hazards if wait.is_estimate]
        finishing = {wait.hazard.pod for wait in waits if wait.until != NEVER}
        if plan.assumed.job_time is None and (young := sorted(finishing & without_job)):
            yield Note(
                f"The plan assumes that Pod {format_name_list(young, 1)} finishes, although it belongs to no"
                f" Job. If it never does, label it {names.AWAIT_LABEL}=false.",
                each.pool.name,
            )
        if pods := sorted({wait.hazard.pod for wait in waits if wait.until == NEVER}):
            yield Note(
                f"The plan assumes that Pod {format_name_list(pods, 1)} will never finish, so rotations"
                f" wait as long as they may. Label such Pods {names.AWAIT_LABEL}=false, or use --job-time.",
                each.pool.name,
            )


def _volume_notes(fleet: Fleet, comparison: Comparison) -> Iterator[Note]:
    missing = {
        f"{each.pod.namespace}/{volume.claim}"
        for replicas in comparison.replicas.values()
        for each in replicas
        for volume in each.pod.volumes
        if each.claim and volume.claim and (each.pod.namespace, volume) not in fleet.volumes
    }
    if missing:
        yield Note(
            f"The input lacks the volume of {counted(len(missing), 'PersistentVolumeClaim')}, such as"
            f" {min(missing)}, so the forecast may move Pods that cannot move. Add pvc,pv to the kubectl"
            " command that makes your dump."
        )


def _graceful_drain_notes(fleet: Fleet, comparison: Comparison) -> Iterator[str]:
    rules = fleet.drain_rules
    if not (rules.is_preview or rules.has_settings):
        yield (
            f"The ConfigMap {names.NAMESPACE}/{names.DRAIN_CONFIG_MAP} was not found, so the"
            " forecast assumes the graceful drain's default settings."
        )
    lacking = [
        kind
        for workload, pods in comparison.replicas.items()
        if len(pods) == 1 or rules.terms.protect_last_replica
        if (kind := comparison.protections[workload].lacks)
    ]
    if lacking:
        yield (
            f"For {counted(len(lacking), 'Deployment')}, the forecast cannot tell whether the graceful"
            f" drain applies, and assumes that it does not. Add {','.join(sorted(set(lacking)))} to"
            " the kubectl command that makes your dump."
        )


def _pool_findings(fleet: Fleet, plan: Plan) -> Iterator[check_report.Row]:
    """Yield the findings about the NodePools that have a valid policy, one kind after the other."""
    governed = [(each, each.policy) for each in plan.pools if each.policy]
    for each, policy in governed:
        for finding in _safety_findings(fleet, each, policy, plan.now):
            yield check_report.Row(finding, policy.name, each.pool.name)
    for each, policy in governed:
        for finding in _move_findings(fleet, each.pool, policy, plan.now):
            yield check_report.Row(finding, policy.name, each.pool.name)
    for each, policy in governed:
        for finding in _overdue_findings(each, plan.now):
            yield check_report.Row(finding, policy.name, each.pool.name)


def _safety_findings(
    fleet: Fleet, plan: PoolPlan, policy: Policy, now: datetime
) -> Iterator[Finding]:
    """Yield a fatal finding for a halt, and a warning for each broken workload or drift loop."""
    if plan.halt is not None:
        message = describe_halt(plan.pool.name, plan.halt)
        # The plan itself counts only the outages that have yet to begin.
        if down := describe_down(fleet, plan.pool, now):
            message = f"{down} {message}"
        yield Finding("fatal", Reason.HALTED, message)
    for broken in broken_workloads_of(fleet, plan.pool):
        yield Finding("warning", names.WORKLOAD_NOT_RECOVERED, describe_broken(broken))
    if (loop := drift_loop_of(plan.pool, policy, now)) is not None:
        yield Finding("warning", Reason.DRIFT_LOOP, loop.message)


def _move_findings(fleet: Fleet, pool: Pool, policy: Policy, now: datetime) -> Iterator[Finding]:
    """Yield a warning if the NodePool may not move Pods, and for each node whose move went back."""
    if not policy.move_first:
        return
    if pool.move_problem:
        yield Finding("warning", Reason.MOVE_NOT_PERMITTED, describe_problem(pool.move_problem))
    advice = return_advice(pool.name)
    if wait := pool_wait_of(pool, policy, now):
        yield Finding("warning", Reason.REPEATED_RETURNS, f"{wait.description} {advice}.")
    for node in returned_nodes_of(fleet, pool, policy, now):
        message = f"{node.description} {advice}. The plan assumes that the next move succeeds."
        yield Finding("warning", Reason.MOVE_RETURNED, message)


def _overdue_findings(plan: PoolPlan, now: datetime) -> Iterator[Finding]:
    """Yield a warning for each cause for which the NodePool's nodes become older than ``maxAge``."""
    by_cause = defaultdict(list)
    for node in overdue_nodes(plan.policy, plan.lives):
        by_cause[node.cause.code].append(node)
    for first, *others in by_cause.values():
        sentences = [first.describe(now)]
        if first.cause.detail:
            sentences.append(with_period(first.cause.detail))
        if others:
            sentences.append(f"The same cause delays {counted(len(others), 'more node')}.")
        yield Finding("warning", ObjectCode.MAX_AGE_EXCEEDED, " ".join(sentences))
