"""Build the sentences and JSON fields about nodes that are closed to new Pods for their Jobs.

A NodePool without ``jobs.closeBefore`` and without closed nodes gets neither.
"""

from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta

from hooks.rotation.checks.may_move.drain_blockers import join_first
from hooks.rotation.model.durations import format_human_duration
from noderotation.forecast.model.engine.closing import ClosedNode
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.plan import Plan, PoolPlan
from noderotation.forecast.model.status.pool_status import PoolStatusReport
from noderotation.forecast.wording import counted, roughly


def closed_hours(lives: Iterable[SimulatedNode], plan: Plan) -> float:
    """Return the hours within the plan for which the nodes are closed, summed over all nodes."""
    spans = (
        min(attempt.end or plan.until, plan.until) - max(attempt.closed, plan.now)
        for life in lives
        for attempt in life.attempts
        if attempt.closed is not None
    )
    return round(sum(spans, timedelta()) / timedelta(hours=1), 1)


def plan_lines(pool: PoolPlan, plan: Plan) -> Iterator[str]:
    """Yield what closing nodes costs in a NodePool, and what the plan assumes about its Jobs."""
    if pool.policy is None or pool.policy.jobs is None or not pool.policy.closes_ahead:
        return
    count = sum(any(attempt.closed for attempt in life.attempts) for life in pool.lives)
    if not count:
        yield "The plan closes no node to new Pods."
        return
    yield (
        f"The plan closes {counted(count, 'node')} to new Pods, for"
        f" {closed_hours(pool.lives, plan):,.1f} hours in total. It assumes that nodes that run Jobs"
        " now keep getting new Jobs, and that the last new Job finishes"
        f" {format_human_duration(pool.policy.jobs.close_before)} (jobs.closeBefore) after a node"
        " is closed."
    )


def status_lines(nodes: Iterable[ClosedNode], now: datetime) -> list[str]:
    """Return a line for each of the closed Nodes, which says why it is closed."""
    lines = []
    for each in nodes:
        state = "takes no new Pods"
        if each.since is not None:
            state = f"has taken no new Pods for {roughly(max(now - each.since, timedelta()))}"
        lines.append(f"Node {each.node} (NodeClaim {each.claim}) {state}. {_why_closed(each)}")
    return lines


def _why_closed(node: ClosedNode) -> str:
    if node.faulty:
        return "It appears to be faulty, and stays closed at least until the halt ends."
    if node.is_suspect:
        return f"Pods of NodeClaim {node.move} have failed there."
    if node.move is not None:
        return f"It is reserved for the move of NodeClaim {node.move}."
    if node.for_healing:
        return "It is Drifted, and must not get the replacement of a dead Pod."
    if node.is_deleting:
        return "It is being deleted."
    pods = join_first([f"Pod {pod}" for pod in node.pods])
    return f"Its rotation waits for {pods}." if pods else "Its Jobs have finished."


def planned_lines(status: PoolStatusReport, now: datetime) -> Iterator[str]:
    """Yield a line about the next Node of a NodePool that will be closed, if any will."""
    if not status.planned_closings:
        return
    first, *later = status.planned_closings
    when = f"in {roughly(first.at - now)}" if first.at > now else "now"
    others = (
        f" The same is planned for {counted(len(later), 'other node')}, which"
        " `noderotation plan --all` lists."
    )
    yield (
        f"Node {first.node} (NodeClaim {first.claim}) stops taking new Pods {when}, so that its"
        f" Jobs can finish.{others if later else ''}"
    )


def status_fields(status: PoolStatusReport) -> dict[str, object]:
    """Return the members of a NodePool's status that list the Nodes that are closed or will be."""
    closed = [
        {
            "node": each.node,
            "nodeClaim": each.claim,
            "since": each.since,
            "awaitedPods": list(each.pods),
            **({} if each.move is None else {"closedFor": each.move}),
        }
        for each in status.closed
    ]
    planned = [
        {"node": each.node, "nodeClaim": each.claim, "at": each.at}
        for each in status.planned_closings
    ]
    has_jobs = status.policy is not None and status.policy.closes_ahead
    # Present, like `plannedClosings`, with `jobs.closeBefore` or while a node is closed to new Pods.
    return {"closed": closed, "plannedClosings": planned} if closed or has_jobs else {}
