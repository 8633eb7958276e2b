"""Rank everything that a forecast has found by the harm that it does."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from hooks.rotation.model.codes import ObjectCode
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from hooks.rotation.policy.template_advice import with_template_warning
from hooks.rotation.reports.events import with_period
from noderotation.forecast.check_report import Row
from noderotation.forecast.model.comparison import pod_risks
from noderotation.forecast.model.comparison.drain_effects import kills_job
from noderotation.forecast.model.comparison.moves import Outage, PodMove
from noderotation.forecast.model.engine.protected_pods import with_advice_on_protection
from noderotation.forecast.model.plan.draining import UNBLOCK_ADVICE
from noderotation.forecast.model.plan.obstacles import DRAIN_FORCED, SINGLE_REPLICA, drain_hint
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted, roughly
from noderotation.output.answers.parts import late_troubles, when, with_names
from noderotation.output.pod_risks import describe_risk

_OUTAGE_CAUSES: Final = frozenset(
    {
        Reason.NO_SUCCESSOR_POSSIBLE,
        pod_risks.REPLICAS_ON_ONE_NODE,
        pod_risks.REPLICAS_TIED_TO_NODE,
        pod_risks.GRACEFUL_DRAIN_TOO_SHORT,
        pod_risks.GRACE_PERIOD_TOO_LONG,
        pod_risks.SINGLE_STATEFUL_POD,
    }
)
_BLOCKING_CODES: Final = frozenset(
    {
        DRAIN_FORCED,
        Reason.DRAIN_CANNOT_END,
        Reason.DISRUPTION_NOT_ALLOWED,
        Reason.POD_PROTECTED,
        pod_risks.PDB_EXHAUSTED,
    }
)
_MAX_NAMED: Final = 3


class Harm(NamedTuple):
    """One kind of problem, described by its first case."""

    code: str
    message: str
    # Further sentences, which say what to do.
    advice: str = ""


def harms_of(report: Report) -> Iterator[Harm]:
    """Yield one entry for each kind of problem, the most harmful first."""
    # The outputs have a headline of their own for drift.
    seen: set[str] = {ObjectCode.KARPENTER_REPLACES_DRIFTED, ObjectCode.DRIFTED_NODES_STAY}
    sources = (
        _fatal,
        _stuck_now,
        pod_harms,
        _late_nodes,
        _no_way_back,
        _single_replicas,
        _warnings,
    )
    for source in sources:
        for harm in source(report):
            # Each NodePool with late nodes needs its own change.
            if harm.code not in seen or source is _late_nodes:
                seen.add(harm.code)
                yield harm


def harms_of_workload(report: Report, workload: Workload) -> list[Harm]:
    """Return what drains do to one workload, and what keeps its nodes from being rotated."""
    pods = {each.pod.key for each in report.comparison.replicas[workload]}
    harms = [*pod_harms(report, workload), *_single_replicas(report, workload)]
    # A Pod that blocks a drain also makes noderotation skip its node, and one change fixes both.
    is_blocking = any(harm.code in {Reason.DRAIN_CANNOT_END, DRAIN_FORCED} for harm in harms)
    # The outages above are the single replicas that really go down.
    covered = {SINGLE_REPLICA, *(_BLOCKING_CODES if is_blocking else ())}
    harms += (harm for harm in _pod_warnings(report, pods) if harm.code not in covered)
    # The next image drains even a node that never expires.
    if not report.comparison.expected.moves[workload]:
        for risk in pod_risks.dormant_risks(report.fleet, workload, report.comparison):
            case = describe_risk(risk, report.zone_of(risk.claim.pool))
            harms.append(_harm(risk.code, case, _risk_advice(report, risk)))
    first_by_code = {harm.code: harm for harm in reversed(harms)}
    return sorted(first_by_code.values(), key=seriousness)


def seriousness(harm: Harm) -> int:
    """Return a sort key that puts the most serious harms to Pods first."""
    codes = list(pod_risks.EXPLANATIONS)
    return codes.index(harm.code) if harm.code in codes else codes.index(pod_risks.PDB_EXHAUSTED)


def _fatal(report: Report) -> Iterator[Harm]:
    rows = [row for row in report.findings if row.finding.severity == "fatal"]
    for row in rows:
        code = row.finding.code
        pools = sorted({each.pool for each in rows if each.pool and each.finding.code == code})
        place = f"in NodePool {format_name_list(pools, _MAX_NAMED)}"
        place = place if pools else f"under RotationPolicy {row.policy}"
        yield Harm(code, f"A fatal problem stops all rotations {place}.", row.finding.message)


def _stuck_now(report: Report) -> Iterator[Harm]:
    stuck = [node for node in report.draining if node.is_stuck]
    if stuck:
        names = [
            f"{node.claim.name} for {roughly(node.duration)}"
            + (f" (blocked by {format_name_list(node.guards, 1)})" if node.guards else "")
            for node in stuck
        ]
        subject = f"{counted(len(stuck), 'node')} {'are' if stuck[1:] else 'is'}"
        message = f"{subject} stuck draining now: {format_name_list(names, _MAX_NAMED)}."
        yield _harm(Reason.DRAIN_STUCK, message, stuck[0].advice)


def pod_harms(report: Report, only: Workload | None = None) -> Iterator[Harm]:
    """Yield the serious harms that the moves of all Pods or of one workload show, the worst first."""
    side = report.comparison.expected
    moves = side.moves if only is None else {only: side.moves[only]}
    lasting = [move for key, own in moves.items() if not key.finite for move in own]
    if stranded := [move for move in lasting if move.left and move.replica.stranded]:
        why = f"and does not come back. It {_first(stranded).replica.stranded}"
        message = _describe_stops(report, stranded, "stopped", why)
        advice = pod_risks.EXPLANATIONS[Reason.NO_SUCCESSOR_POSSIBLE][1]
        yield _harm(Reason.NO_SUCCESSOR_POSSIBLE, message, advice)
    if stuck := [move for move in lasting if move.how == "stuck"]:
        first = _first(stuck)
        claim, count = first.drain.life.claim, len({move.drain.life for move in stuck})
        yield _harm(
            Reason.DRAIN_CANNOT_END,
            f"The drain of {claim.name} on"
            f" {when(report, first.drain.start, claim.pool)} never ends, because"
            f" {first.replica.blocker} blocks Pod {first.replica.pod.key}.{_more(count, 'node')}",
            _unblock_advice(first),
        )
    outages = [each for each in side.outages if each.replicas > 1 and each.workload in moves]
    yield from _outage_harms(report, outages)
    if forced := [move for move in lasting if move.how == "forced"]:
        first = _first(forced)
        why = "when its node's terminationGracePeriod runs out"
        pool = report.fleet.node_pools[first.drain.life.claim.pool]
        advice = with_template_warning(
            "Raise terminationGracePeriod in the NodePool's template.", pool
        )
        is_used_up = first.replica.stranded and first.replica.budgets
        if first.replica.lasting_blocker or first.replica.exhausted_budget or is_used_up:
            why, advice = (
                f"because {first.replica.blocker} blocks its eviction",
                _unblock_advice(first),
            )
        yield _harm(DRAIN_FORCED, _describe_stops(report, forced, "force-deleted", why), advice)
    jobs = (move for key, own in moves.items() if key.finite for move in own)
    if killed := [move for move in jobs if kills_job(move, report.comparison.job_ends)]:
        message = _describe_stops(report, killed, "killed", "before its Job is expected to finish")
        yield _harm(
            pod_risks.JOB_INTERRUPTED, message, pod_risks.EXPLANATIONS[pod_risks.JOB_INTERRUPTED][1]
        )
    if bare := [move for move in lasting if move.left and not move.replica.pod.controller_kind]:
        code = pod_risks.POD_WITHOUT_OWNER
        message = _describe_stops(report, bare, "deleted", "and has no owner to create it again")
        yield _harm(code, message, pod_risks.EXPLANATIONS[code][1])


def _unblock_advice(move: PodMove) -> str:
    """Return what the user can do about a Pod that cannot be evicted."""
    replica = move.replica
    # An eviction would take the workload down for good.
    if replica.stranded:
        return pod_risks.EXPLANATIONS[Reason.NO_SUCCESSOR_POSSIBLE][1]
    if replica.pod.do_not_disrupt and not replica.is_kept_from_moving_by_pdb:
        advice = "Remove the do-not-disrupt annotation from the Pod."
        return with_advice_on_protection(advice, move.drain.life.load, (replica.pod.key,))
    if len(replica.budgets) > 1:
        return "Change the PDBs' selectors so that only one matches the Pod."
    if replica.exhausted_budget:
        return "Fix the workload's Pods that are not Ready."
    if not replica.budgets:
        return UNBLOCK_ADVICE
    advice = "Change the PDB or the replicas to allow one eviction."
    return with_advice_on_protection(advice, move.drain.life.load, (replica.pod.key,))


def _late_nodes(report: Report) -> Iterator[Harm]:
    for name, trouble in late_troubles(report):
        life = trouble.nodes[0][0]
        message = f"In NodePool {name}, {trouble.title}, because {trouble.meaning.clause}."
        yield _harm(
            trouble.code,
            f"{message} Add `--node {life.claim.name}` for details.",
            with_names(trouble.advice, trouble.code, life),
        )


def _no_way_back(report: Report) -> Iterator[Harm]:
    """Yield the Pods that would stay down after a failed move, which is worse than their planned restart."""
    if risks := [risk for risk in report.risks if risk.code == pod_risks.PDB_BLOCKS_RETURN]:
        message = f"Pod {risks[0].pod.key} {risks[0].detail}."
        yield Harm(risks[0].code, message + _more(len(risks), "Pod"))


def _single_replicas(report: Report, only: Workload | None = None) -> Iterator[Harm]:
    outages = [o for o in report.comparison.expected.outages if o.replicas == 1 and o.end]
    return _outage_harms(report, [o for o in outages if only in {None, o.workload}])


def _pod_warnings(report: Report, pods: Collection[str] | None = None) -> Iterator[Harm]:
    """Yield the warnings about all Pods, or about those with the given ``namespace/name``."""
    for risk in report.risks:
        if pods is None or risk.pod.key in pods:
            meaning = pod_risks.EXPLANATIONS[risk.code][0]
            case = describe_risk(risk, report.zone_of(risk.claim.pool))
            advice = _risk_advice(report, risk)
            yield _harm(risk.code, f"{case} {meaning.sentence}" if pods is None else case, advice)
    for pool in report.plan.pools:
        for each in pool.obstacles:
            if pods is None or any(key in pods for key in each.pods):
                message = f"On NodeClaim {each.life.claim.name}, {each.meaning.clause}."
                if pods is not None and each.detail:
                    message += f" {with_period(each.detail)}"
                yield _harm(each.code, message, with_template_warning(each.advice, pool.pool))


def _risk_advice(report: Report, risk: pod_risks.PodRisk) -> str:
    pool = report.fleet.node_pools.get(risk.claim.pool)
    return risk.advice if pool is None else with_template_warning(risk.advice, pool)


def _warnings(report: Report) -> Iterator[Harm]:
    # A node that exceeds the user's limit matters more than the warnings that explain its blocker.
    overdue = [row for row in report.findings if row.finding.code == ObjectCode.MAX_AGE_EXCEEDED]
    yield from _harms_of_rows(overdue)
    yield from _pod_warnings(report)
    yield from _harms_of_rows(report.findings)


def _harms_of_rows(rows: Sequence[Row]) -> Iterator[Harm]:
    for row in rows:
        first, _, rest = row.finding.message.partition(". ")
        yield Harm(row.finding.code, f"{row.subject}: {with_period(first)}", rest)


def _harm(code: str, message: str, advice: str) -> Harm:
    return Harm(code, message, f"What to do: {advice}")


def _first(moves: Sequence[PodMove]) -> PodMove:
    return min(moves, key=lambda move: move.left or move.drain.start)


def _describe_stops(report: Report, moves: Sequence[PodMove], verb: str, why: str) -> str:
    first, count = _first(moves), len({move.replica.pod.key for move in moves})
    time = when(report, first.left, first.drain.life.claim.pool)
    return f"Pod {first.replica.pod.key} is {verb} on {time}, {why}.{_more(count, 'Pod')}"


def _outage_harms(report: Report, outages: Sequence[Outage]) -> Iterator[Harm]:
    """Yield one entry for each cause of the outages. The cause of the most workloads comes first."""
    if not outages:
        return
    risks = {r.pod.key: r for r in reversed(report.risks) if r.code in _OUTAGE_CAUSES}
    by_cause = defaultdict(list)
    for first in {each.workload: each for each in reversed(outages)}.values():
        by_cause[_outage_cause(report, first, risks)].append(first)
    for (code, advice), firsts in sorted(by_cause.items(), key=lambda item: -len(item[1])):
        first = min(firsts, key=lambda outage: (outage.start, outage.workload.identity))
        message = _describe_outage(report, first) + _more(len(firsts), "workload")
        pool = report.fleet.node_pools[first.pool]
        yield _harm(code, message, with_template_warning(advice, pool))


def _outage_cause(
    report: Report, outage: Outage, risks: Mapping[str, pod_risks.PodRisk]
) -> tuple[str, str]:
    """Return the code and the advice for an outage. ``risks`` has the most serious risk of each Pod."""
    pods = [each.pod for each in report.comparison.replicas[outage.workload]]
    is_single = outage.replicas == 1
    code = SINGLE_REPLICA if is_single else pod_risks.ALL_REPLICAS_DOWN
    advice = pod_risks.EXPLANATIONS[code][1]
    known = next((risks[pod.key] for pod in pods if pod.key in risks), None)
    if known is not None:
        code = known.code
        advice = known.advice
    if code in {SINGLE_REPLICA, pod_risks.REPLICAS_ON_ONE_NODE}:
        best = report.fleet.possible_protection(pods[0], is_single=is_single)
        advice = f"{advice.removesuffix('.')}{drain_hint(report.fleet, best, is_single=is_single)}."
    if outage.life.missed and not is_single:
        advice = with_advice_on_protection(advice, outage.life.load, (pod.key for pod in pods))
    return code, advice


def _describe_outage(report: Report, first: Outage) -> str:
    is_single = first.replicas == 1
    state = (
        "only one replica, and is down"
        if is_single
        else f"{first.replicas} replicas, and all are down"
    )
    length = f" for about {roughly(first.end - first.start)}" if first.end else ""
    time = when(report, first.start, first.pool)
    return f"{first.workload.title} has {state}{length} on {time}."


def _more(count: int, noun: str) -> str:
    return f" The same happens to {counted(count - 1, f'more {noun}')}." if count > 1 else ""
