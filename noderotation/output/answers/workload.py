"""Answer what happens to one workload: when each Pod moves, and whether the workload is down."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.records import Workload
from noderotation.forecast import drift_outlook
from noderotation.forecast.model.comparison.comparison import Side, downtime_of
from noderotation.forecast.model.comparison.moves import PodMove, most_pods_away
from noderotation.forecast.model.comparison.pod_risks import JOB_INTERRUPTED, is_let_finish
from noderotation.forecast.model.comparison.replicas import Replica
from noderotation.forecast.model.plan.draining import describe_drains
from noderotation.forecast.model.plan.obstacles import DRAIN_FORCED
from noderotation.forecast.report import Report
from noderotation.forecast.selection import Selection, pods_of
from noderotation.forecast.wording import counted, roughly
from noderotation.output import failed_nodes, words
from noderotation.output.answers import parts
from noderotation.output.answers.window import window_sentences
from noderotation.output.comparison import hours_sentence
from noderotation.output.harms import pod_harms
from noderotation.output.layout import Block, Items, Table
from noderotation.output.members import node_fields


def one_workload(
    report: Report, selection: Selection, workload: Workload, *, complete: bool
) -> Iterator[Block]:
    """Yield the answer to ``--workload``."""
    comparison = report.comparison
    replicas = comparison.replicas.get(workload, ())
    if not any(replica.claim for replica in replicas):
        yield _without_moves(report, workload, replicas)
        return
    scope, pools = _scope(report, selection), report.fleet.node_pools
    unplanned = sum(
        claim.deleting or claim.pool not in pools or pools[claim.pool].deleting
        for claim in (replica.claim for replica in replicas)
        if claim is not None
    )
    if unplanned:
        yield (
            f"{workload.title} has {counted(unplanned, 'Pod')} on a node that is being drained"
            " now, or whose NodePool is not in the plan. The rest of this answer ignores that node."
        )
        yield Items("drain", list(describe_drains(report.draining)), wanted=3, is_urgent=True)
    if workload.finite:
        yield _job_headline(report, workload, scope)
        stops = [move.left for move in comparison.alone.moves[workload] if move.left]
        if report.has_policy and stops:
            yield (
                "If no rotation comes first, Karpenter drains the node and stops a Pod that is still"
                f" running on {parts.when(report, min(stops))}."
            )
    else:
        fate = _fate(report, comparison.expected, workload, scope)
        yield f"{_subject(report, workload)} {fate}"
        if report.has_policy:
            alone = _fate(report, comparison.alone, workload, scope)
            outcome = "result is the same." if alone == fate else f"{workload.kind} {alone}"
            yield f"With Karpenter alone, the {outcome}"
        yield _protection(replicas)
    yield from _drift_sentences(report)
    if selection.windows is not None:
        yield Items("window", list(window_sentences(report, selection)))
    protection = comparison.protections[workload]
    if protection.why_not and comparison.expected.outages and workload not in comparison.ties:
        yield f"The plan does not count on the graceful drain, because {protection.why_not}."
    yield parts.fatal_findings(report)
    forced = (each for each in pod_harms(report, workload) if each.code == DRAIN_FORCED)
    yield from (f"Finding ({each.code}): {each.message}" for each in forced)
    yield _move_table(report, selection, workload)
    yield parts.late_nodes(report)._replace(wanted=1)
    yield from parts.remarks(report, complete=complete, pods={each.pod.key for each in replicas})
    if not workload.finite:
        advice = dict.fromkeys(risk.advice for risk in report.risks if not complete)
        yield Items("suggestion", [f"What to do: {each}" for each in advice])
        future = any(move.drain.life.generation for move in comparison.expected.moves[workload])
        yield (
            f"A new Pod is assumed to be Ready {roughly(replicas[0].start_time)} after it has a node."
            + (" NAME+1 is the replacement of NAME." if future else "")
        )
        yield hours_sentence(comparison)
    if not report.has_policy:
        yield parts.SUGGEST


def _subject(report: Report, workload: Workload) -> str:
    """Return the workload's title, after the condition on which a forecast about it rests."""
    is_up = any(replica.pod.ready for replica in report.comparison.replicas[workload])
    if report.plan.failed and is_up:
        return f"{failed_nodes.condition(report.plan.failed)}, {workload.title}"
    return workload.title


def _drift_sentences(report: Report) -> Iterator[str]:
    lives = [life for each in report.drift for life in each.lives]
    if drains := [life.drift.earliest_drain for life in lives if life.drift]:
        yield (
            f"The workload runs on {counted(len(drains), 'Drifted node')} that Karpenter drains without"
            f" waiting for a maintenance window, from {parts.when(report, min(drains))}."
        )
    elif lives and lives[0].drift_blocker:
        yield (
            f"The workload runs on {counted(len(lives), 'Drifted node')}. Karpenter does not replace"
            f" NodeClaim {lives[0].claim.name}, because {lives[0].drift_blocker}."
        )
    if lives and (offer := drift_outlook.advice(report.drift)):
        yield offer


def _without_moves(report: Report, workload: Workload, replicas: Sequence[Replica]) -> str:
    if replicas:
        return (
            f"{workload.title} is not affected, because none of its Pods is on a node of Karpenter."
        )
    if any(pod.is_daemon or pod.mirror for pod in pods_of(report, workload)):
        return (
            f"{workload.title} has its own Pod on each node, so its Pods do not move. Each Pod stops"
            " with its node, and a new node gets a new Pod."
        )
    return f"{workload.title} is not affected, because the input contains no running Pod of it."


def _scope(report: Report, selection: Selection) -> str:
    if selection.claim is not None:
        return f"during the drain of NodeClaim {selection.claim.name}"
    place = "" if selection.pool is None else f" in NodePool {selection.pool}"
    if selection.until is not None:
        return f"until {parts.when(report, selection.until)}{place}"
    return f"{parts.period(report)}{place}"


def _fate(report: Report, side: Side, workload: Workload, scope: str) -> str:
    """Return the rest of a sentence that says whether the workload is down, and how often its Pods move."""
    moves, outages = side.moves[workload], side.outages
    moved = [move for move in moves if move.left]
    by_day = sum(report.comparison.hours.include(move.left) for move in moved if move.left)
    count = (
        f" Drains stop {counted(len(moved), 'Pod')} in all, {by_day or 'none'} in working hours."
    )
    count = count if moved else " No drain stops a Pod."
    replicas = report.comparison.replicas[workload]
    ready = sum(replica.pod.ready for replica in replicas)
    stuck = next((move for move in moves if move.how == "stuck"), None)
    if stuck and not outages and workload not in report.comparison.ties:
        claim = stuck.drain.life.claim
        return (
            f"blocks the drain of NodeClaim {claim.name} from"
            f" {parts.when(report, stuck.drain.start, claim.pool)}. The drain is stuck for as long as"
            f" {stuck.replica.blocker} prevents the eviction.{count}"
        )
    if not ready:
        return f"has no Ready Pod now.{count}"
    if side is report.comparison.planned:
        ready += sum(replica.pod.key in report.comparison.awaited for replica in replicas)
    if not outages:
        return _availability(report, workload, ready - most_pods_away(moves), scope) + count
    first = parts.when(report, outages[0].start, outages[0].pool)
    if outages[-1].end is None:
        first = parts.when(report, outages[-1].start, outages[-1].pool)
        if lost := next((replica for replica in replicas if replica.stranded), None):
            return f"goes down on {first}, and does not come back. Pod {lost.pod.name} {lost.stranded}."
        return f"is deleted on {first}, and nothing creates the Pod again."
    times = "once" if len(outages) == 1 else f"{len(outages)} times"
    return (
        f"is down {times} {scope}, for about {roughly(downtime_of(outages))} in total,"
        f" {'on' if len(outages) == 1 else 'first on'} {first}.{count}"
    )


def _availability(report: Report, workload: Workload, fewest: int, scope: str) -> str:
    """Return the rest of a sentence about a workload that keeps at least ``fewest`` Ready Pods."""
    replicas = report.comparison.replicas[workload]
    if fewest < sum(replica.pod.ready for replica in replicas):
        drop = f"drops to {fewest} of {len(replicas)} Ready Pods {scope}"
        if any(replica.stranded for replica in replicas):
            return f"{drop}, and does not recover."
        if workload in report.comparison.ties:
            return f"{drop}, and blocks the drain."
        if workload.kind not in {"Deployment", "ReplicaSet"} and 2 * fewest <= len(replicas):
            return f"{drop}, and is then down if it needs a quorum."
    if lost := next((replica for replica in replicas if replica.stranded), None):
        return f"depends on its present nodes. Pod {lost.pod.name} {lost.stranded}."
    return f"stays available {scope}."


def _job_headline(report: Report, workload: Workload, scope: str) -> str:
    risks = [risk for risk in report.risks if risk.code == JOB_INTERRUPTED]
    if not risks:
        return f"{workload.title} is not interrupted {scope}."
    first = parts.when(report, risks[0].at, risks[0].claim.pool)
    return f"{workload.title} is interrupted if it is still running on {first}."


def _protection(replicas: Sequence[Replica]) -> str:
    ready, nodes = sum(r.pod.ready for r in replicas), {r.pod.node_name for r in replicas} - {""}
    budgets = sorted({budget.name for replica in replicas for budget in replica.budgets})
    if budgets:
        guard = f"PodDisruptionBudget {format_name_list(budgets, 3)} limits the evictions."
    else:
        guard = "No PodDisruptionBudget delays an eviction."
    return (
        f"The workload has {counted(len(replicas), 'Pod')} ({ready} Ready) on"
        f" {counted(len(nodes), 'node')}. {guard}"
    )


def _move_table(report: Report, selection: Selection, workload: Workload) -> Table:
    """Return a row for each move, beside the same move under Karpenter alone. Existing Pods come first."""
    comparison = report.comparison
    alone = {
        (move.replica.pod.name, move.drain.life.generation): move
        for move in comparison.alone.moves[workload]
    }
    moves = sorted(comparison.expected.moves[workload], key=lambda m: m.drain.life.generation > 0)
    rows = []
    for move in moves:
        life, name = move.drain.life, move.replica.pod.name
        other = alone.get((name, life.generation))
        rows.append(
            (
                f"{name}+{life.generation}" if life.generation else name,
                life.node_name or life.claim.name,
                parts.when(report, _stop(report, move) or move.drain.start, life.claim.pool),
                _how(report, move),
                "stuck"
                if other and not (other.left or workload.finite)
                else parts.when(report, other and other.left, life.claim.pool).rsplit(" ", 1)[0],
            )
        )
    if selection == Selection(workload=workload):
        moved = {move.replica.pod.name for move in moves}
        resting = (each.pod for each in comparison.replicas[workload] if each.pod.name not in moved)
        rows += [(pod.name, pod.node_name or "-", "-", "stays", "-") for pod in resting]
    header = ("POD", "NODE", "MOVES", "HOW", "KARPENTER ALONE")
    columns = len(header) - (not report.has_policy)
    cells = [row[:columns] for row in rows]
    return Table("Pod move", header[:columns], cells, wanted=8, spare=("NODE", "KARPENTER ALONE"))


def _how(report: Report, move: PodMove) -> str:
    policy = report.policy_of(move.drain.life.claim.pool)
    if move.replica.pod.runs_to_completion and is_let_finish(policy, move, report.plan.now):
        return "finishes"
    return words.fate(move.drain.life) if move.how == "evicted" else move.how


def _stop(report: Report, move: PodMove) -> datetime | None:
    """Return when the drain stops the Pod, or None if the Pod finishes first or blocks the drain."""
    return None if _how(report, move) == "finishes" else move.left


def workload_fields(report: Report, workload: Workload) -> dict[str, object]:
    """Return the JSON object that describes the workload and the moves of its Pods."""

    def moves(side: Side) -> list[dict[str, object]]:
        return [
            {
                "pod": move.replica.pod.name,
                **node_fields(move.drain.life),
                "how": _how(report, move),
                "stops": (stop := _stop(report, move)),
                "readyAgain": stop and move.back,
            }
            for move in side.moves.get(workload, ())
        ]

    return {
        "namespace": workload.namespace,
        "kind": workload.kind,
        "name": workload.name,
        # The evictions of the workload's Pods with noderotation.
        "moves": moves(report.comparison.expected),
        "movesWithKarpenterAlone": moves(report.comparison.alone),
    }
