"""Answer what happens to one node, and why the node misses its deadline."""

from collections.abc import Iterator

from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reasons import Reason
from hooks.rotation.move.wording import return_advice
from noderotation.forecast import drift_outlook
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode
from noderotation.forecast.model.plan.draining import describe_drains
from noderotation.forecast.model.plan.failed_nodes import FailureKind
from noderotation.forecast.model.plan.obstacles import DRAIN_FORCED
from noderotation.forecast.model.plan.policy_changes import SHORT_OF_TIME
from noderotation.forecast.model.status.overdue import overdue_nodes
from noderotation.forecast.report import Report
from noderotation.forecast.selection import Selection
from noderotation.forecast.wording import counted
from noderotation.output import failed_nodes, words
from noderotation.output.answers import parts
from noderotation.output.harms import pod_harms
from noderotation.output.layout import Block, Items


def one_node(
    report: Report, selection: Selection, claim: Claim, *, complete: bool
) -> Iterator[Block]:
    """Yield the answer to ``--node``."""
    life = next(iter(parts.expected_lives(report)), None)
    if life is None or (claim.deleting and life.rotation is None):
        yield _absence(report, claim)
        return
    yield _headline(report, life)
    if selection.windows is not None:
        window = selection.windows.get(claim.pool)
        is_next = window and life.rotation and life.rotation.start < window.end
        yield f"The node is {'' if is_next else 'not '}rotated in the next maintenance window."
    cause = life.cause or life.later_cause or life.skip_cause
    yield from _overdue_sentences(report, life, explained=None if life.drift else cause)
    if cause is not None and not life.drift:
        yield from _explanation(report, life, cause)
    elif life.rotation is not None:
        reason = words.reason(life, report.zone_of(claim.pool))
        yield f"The node is {reason}. {words.explain_outcome(life)}"
    if life.soak_wait is not None and cause is None:
        soak = Cause(Reason.DRIFT_SOAK)
        yield f"It waits, because {causes.meaning(soak.code)}. {causes.advice_for(soak, claim.pool)}"
    yield from _return_advice(report)
    yield from _drift_sentences(report, life)
    yield parts.fatal_findings(report)
    if (policy := report.policy_of(claim.pool)) is not None:
        yield f"The node belongs to NodePool {claim.pool}. {words.schedule_of(policy)}"
    if life.turn is not None and report.comparison.replicas and not claim.deleting:
        yield parts.outage_sentence(report.comparison.expected.outages)
    yield from describe_drains(report.draining)
    yield from (
        h.message for h in pod_harms(report) if h.code in {Reason.DRAIN_CANNOT_END, DRAIN_FORCED}
    )
    if life.rotation is not None and not life.generation:
        yield from _alone(report)
    yield from parts.remarks(report, complete=complete)


def _overdue_sentences(
    report: Report, life: SimulatedNode, *, explained: Cause | None
) -> Iterator[str]:
    """Yield when the node passes ``maxAge``, and its blocker unless that is ``explained`` elsewhere."""
    pool = life.claim.pool
    for node in overdue_nodes(report.policy_of(pool), [life]):
        since = parts.when(report, node.since, pool)
        if node.since <= report.plan.now:
            text = f"The node is overdue: it passed maxAge on {since}."
        else:
            text = f"The node will be overdue: it passes maxAge on {since}."
        if explained is None or explained.code != node.cause.code:
            text += f" It waits, because {causes.meaning(node.cause.code)}."
        yield text


def _return_advice(report: Report) -> Iterator[str]:
    """Yield what to do about the return with which the answer begins."""
    for node in report.plan.failed[:1]:
        if node.last.kind is FailureKind.MOVE_RETURNED and not node.is_retrying:
            yield f"{return_advice(node.life.claim.pool)}."


def _drift_sentences(report: Report, life: SimulatedNode) -> Iterator[str]:
    pool = life.claim.pool
    if life.drift is not None and (span := life.drift.drain_range):
        yield (
            f"The drain can begin at any time from {parts.when(report, span.earliest, pool)} to"
            f" {parts.when(report, span.latest, pool)}. Other drains wait for the same"
            " PodDisruptionBudget, and Karpenter may start on this node between two of their evictions."
        )
    if life.drift_blocker:
        yield f"The node is Drifted, but Karpenter does not replace it, because {life.drift_blocker}."
    if life.claim.drifted and not life.skip_cause and (offer := drift_outlook.advice(report.drift)):
        yield offer


def _absence(report: Report, claim: Claim) -> str:
    name = words.claim_and_node(claim.name, claim.node_name)
    if description := " ".join(describe_drains(report.draining)):
        return description
    if claim.name not in report.fleet.claims:
        return f"{name} does not exist yet, and is neither rotated nor expired within the plan."
    if claim.pool not in report.fleet.node_pools:
        return f"{name} is not in the plan, because the input lacks its NodePool {claim.pool}."
    return f"{name} is not in the plan, because the node or its NodePool is already being removed."


def _headline(report: Report, life: SimulatedNode) -> str:
    name, pool = words.claim_and_node(life.claim.name, life.node_name), life.claim.pool
    deadline = parts.when(report, life.deadline, pool)
    if life.rotation is not None:
        start = parts.when(report, life.rotation.start, pool)
        verb = (
            "has been rotating since" if life.rotation.start < report.plan.now else "is rotated on"
        )
        if report.plan.failed and life.rotation.start >= report.plan.now:
            name = f"{failed_nodes.condition(report.plan.failed)}, {name}"
        return f"{name} {verb} {start}." + (
            f" It would expire on {deadline}." if life.deadline else ""
        )
    if life.deleted_at is not None:
        is_by_day = report.comparison.hours.include(max(life.deleted_at, report.plan.now))
        return f"{name} {_end(report, life)}{', in working hours' if is_by_day else ''}."
    if life.deadline is None:
        return f"{name} never expires, and is not rotated {parts.period(report)}."
    if life.later_cause is not None or report.policy_of(pool) is None:
        return f"{name} will expire on {deadline}, after the plan ends."
    return (
        f"{name} is not rotated {parts.period(report)}. It expires on {deadline}. Use a longer"
        " --for to see that far."
    )


def _end(report: Report, life: SimulatedNode) -> str:
    verb = "is Drifted, so Karpenter drains it" if life.drift else "expires"
    return f"{verb} on {parts.when(report, life.deleted_at, life.claim.pool)}"


def _explanation(report: Report, life: SimulatedNode, cause: Cause) -> Iterator[Block]:
    yield f"Why: {causes.describe_cause(cause)}"
    if cause.code in SHORT_OF_TIME and life.cause is not None:
        yield from _windows_of(report, life)
    tested = [
        remedy
        for pool in report.plan.pools
        for remedy in pool.remedies
        if life.cause is not None and cause.code in remedy.codes
    ]
    saving = [remedy for remedy in tested if remedy.saves(life)]
    if saving:
        subject = "each of these RotationPolicy changes" if saving[1:] else "this change"
        yield f"What to do: In the forecast, {subject} saves the node."
        changes = [
            f"{remedy.change[0].upper()}{remedy.change[1:]}"
            f" (late nodes in the NodePool: {remedy.after} instead of {remedy.before})."
            for remedy in saving
        ]
        yield Items("tested change", changes, wanted=3, is_urgent=True)
        return
    own = report.fleet.node_pools[life.claim.pool]
    advice = words.advice_in_pool(cause, own, report.policy_of(own.name))
    advice = parts.with_names(advice, cause.code, life)
    preface = "The tested policy changes save other nodes, but not this one. " if tested else ""
    yield f"What to do: {preface}{advice}"


def _windows_of(report: Report, life: SimulatedNode) -> Iterator[str]:
    """Yield a sentence about the windows in which the node waits for its rotation."""
    if life.due is None or life.turn is None:
        return
    windows = [
        window
        for pool in report.plan.pools
        for window in pool.windows
        if window.end > life.due and window.start < life.turn
    ]
    if windows:
        yield (
            f"The node waits through {counted(len(windows), 'window')}, in which"
            f" {counted(sum(window.started for window in windows), 'rotation')} start. Up to"
            f" {counted(max(window.due for window in windows), 'node')} wait for the same window."
        )


def _alone(report: Report) -> Iterator[str]:
    side = report.comparison.alone
    if side.drains:
        hours = "in" if side.in_working_hours else "outside"
        end = _end(report, side.drains[0].life)
        down = f" {parts.outage_sentence(side.outages)}" if report.comparison.replicas else ""
        yield (
            f"With Karpenter alone, the node {end}, and its Pods stop {hours} working hours.{down}"
        )
