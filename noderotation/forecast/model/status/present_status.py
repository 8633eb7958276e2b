"""Add what only the forecast knows, such as a node that will expire, to a NodePool's present state."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.present import Action, Condition, NextStep, Present
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import with_period
from hooks.rotation.reports.failed_workloads import EXPIRY_NOTICE
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.stops import Obstacle
from hooks.rotation.reports.present.workloads import affected_workloads
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode
from noderotation.forecast.model.plan.failed_nodes import FailureKind
from noderotation.forecast.model.status.pool_status import PoolStatusReport
from noderotation.forecast.wording import counted, local, named

_MAX_WORKLOADS: Final = 300
_LACK_OF_TIME: Final = frozenset({causes.NO_WINDOW, causes.WINDOWS_FULL, causes.DUE_TOO_LATE})
_ROLLBACKS: Final = frozenset(
    {FailureKind.MOVE_STOPPED, FailureKind.NO_NEW_NODE, FailureKind.ROTATION_FAILED}
)
_STANDSTILLS: Final = {
    Reason.FATAL_FINDING: "Correct the setting that the details below name.",
    Reason.MOVED_PODS_FAILING: "Find out why the Pods fail that the details below name.",
}


def present_status_of(
    fleet: Fleet, status: PoolStatusReport, lives: Sequence[SimulatedNode], now: datetime
) -> Present:
    """Return what ``noderotation status`` begins with. ``lives`` are the NodePool's simulated nodes."""
    present = _present_in(fleet, fleet.node_pools[status.pool], now)
    if status.policy is None:
        return present
    obstacles = [
        *_stuck_drains(status, now),
        *_standstills(status, now),
        *_late_nodes(status, lives, now),
    ]
    step = present.step
    # While noderotation attends to a failure, the forecast assumes that it lasts.
    is_attended = step.action is Action.WAIT and bool(step.command)
    if obstacles and not step.needs_a_person and not is_attended:
        step = obstacles[0].step
    stops = (*present.stops, *(each.description for each in obstacles))
    return replace(present, stops=stops, step=step)


def expires_soon(life: SimulatedNode, now: datetime) -> bool:
    """Return whether the present depends on this node's forecast, even if the node is not due yet."""
    return not life.generation and (life.deadline or NEVER) - now <= EXPIRY_NOTICE


def describe_down(fleet: Fleet, pool: Pool, now: datetime) -> str:
    """Return a sentence that names what the NodePool's rotations have left down, or "" if nothing is."""
    present = _present_in(fleet, pool, now)
    return next(present.describe_workloads()) if present.titles(Condition.DOWN) else ""


def _present_in(fleet: Fleet, pool: Pool, now: datetime) -> Present:
    view = View(fleet.observation(pool, now), fleet)
    workloads = affected_workloads(view)
    present = present_of(view, workloads, _MAX_WORKLOADS)
    # In an input without Pods, every workload would look down. The call above has asked for the Pods.
    if not any(fleet.pods.values()):
        return present_of(view, workloads, most=0)
    return present


def _stuck_drains(status: PoolStatusReport, now: datetime) -> Iterator[Obstacle]:
    claims = status.stuck_claims(now)
    if blocked := [claim.name for claim in claims if claim.drained_at is None]:
        advice = "Remove what blocks the drain, which the details below name."
        yield Obstacle(
            f"The drain of {named('NodeClaim', blocked)} is stuck.",
            NextStep(Action.UNBLOCK, advice),
        )
    elif claims:
        name = claims[0].name
        advice = "Check Karpenter's log, and the Events:"
        step = NextStep(Action.UNBLOCK, advice, f"kubectl describe nodeclaim {name}")
        yield Obstacle(f"NodeClaim {name} is drained, but its instance does not stop.", step)


def _standstills(status: PoolStatusReport, now: datetime) -> Iterator[Obstacle]:
    if advice := _STANDSTILLS.get(status.reason):
        description = causes.as_sentence(causes.meaning(status.reason))
        yield Obstacle(description, NextStep(Action.UNBLOCK, advice))
    if (loop := status.safety.drift_loop) is not None:
        command = f"kubectl describe nodeclaim {loop.probe.looping}"
        # Two changes within minutes look the same as a loop, and are common in a test cluster.
        text = (
            f"If you changed the image during the rotation, run `noderotation resume {status.pool}`."
            " Otherwise, find out why new nodes are Drifted:"
        )
        step = NextStep(Action.INVESTIGATE, text, command)
        yield Obstacle("New nodes drift within minutes of their creation (a drift loop).", step)
    failed = (e for e in status.failed if e.last.kind in _ROLLBACKS and not e.is_retrying)
    # After a pin, the node whose successor has never joined needs no rotation.
    failed = (e for e in failed if e.life.is_due(now) or e.life.trigger != "Due")
    if node := next((each for each in failed if not each.last.is_abort), None):
        name = node.life.claim.name
        text = "Fix that cause, and noderotation tries again by itself. For the Events:"
        step = NextStep(Action.INVESTIGATE, text, f"kubectl describe nodeclaim {name}")
        yield Obstacle(f"NodeClaim {name} was not rotated. {node.last.cause}", step)


def _late_nodes(
    status: PoolStatusReport, lives: Sequence[SimulatedNode], now: datetime
) -> Iterator[Obstacle]:
    """Yield the first node that will expire soon, and the first node that is past ``maxAge``."""
    rotating = {each.rotation.claim.name for each in status.rotations}
    waiting = {
        life.claim.name: life
        for life in lives
        if not life.generation and not life.claim.deleting and life.claim.name not in rotating
    }
    expiring = [
        (life, life.cause)
        for life in waiting.values()
        if life.missed and life.cause and expires_soon(life, now)
    ]
    if expiring:
        life, cause = min(expiring, key=lambda each: each[0].deadline or NEVER)
        what = f"expires on {local(life.deadline, UTC)} without a rotation"
        yield _late_node(life, what, cause, len(expiring))
    if overdue := [each for each in status.overdue if each.claim in waiting]:
        first = overdue[0]
        what = f"has been past maxAge since {local(first.since, UTC)}"
        late = _late_node(waiting[first.claim], what, first.cause, len(overdue))
        limit = _end_of_reserve(status, waiting[first.claim])
        yield late._replace(description=f"{late.description} {limit}".rstrip())


def _end_of_reserve(status: PoolStatusReport, life: SimulatedNode) -> str:
    """Return a sentence on how long the user has to unblock the node, or "" if there is no limit."""
    for each in status.safety.skipped:
        if each.claim == life.claim.name and each.last_chance is not None:
            return f"From {local(each.last_chance, UTC)}, noderotation drains it anyway."
    return "" if life.deadline is None else f"It expires on {local(life.deadline, UTC)}."


def _late_node(life: SimulatedNode, what: str, cause: Cause, count: int) -> Obstacle:
    claim = life.claim
    description = f"NodeClaim {claim.name} {what}, because {causes.meaning(cause.code)}."
    if count > 1:
        description += f" It is the first of {counted(count, 'such node')}."
    if cause.code in _LACK_OF_TIME:
        text = "If the node cannot wait for a window, rotate it now:"
        if life.missed:
            text = "Rotate the node before it expires:"
        command = f"noderotation rotate --claim {claim.name} --now"
        return Obstacle(description, NextStep(Action.UNBLOCK, text, command))
    advice = causes.advice_for(cause, claim.pool).replace("node NAME", f"node {claim.node_name}")
    if cause.code == Reason.DISRUPTION_NOT_ALLOWED:
        advice = (
            "Ask the team of the PodDisruptionBudget to allow one eviction: fix"
            " unready Pods, add a replica, or relax the budget."
        )
        if first_pod := cause.detail.partition("; ")[0]:
            advice += f" {with_period(first_pod)}"
    return Obstacle(description, NextStep(Action.UNBLOCK, advice))
