"""Compares a plan with what the same cluster does when it is simulated."""

from datetime import datetime, timedelta
from itertools import zip_longest

from hooks.rotation.checks.may_start.simultaneous_starts import TURN_DELAY
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY
from hooks.rotation.policy.due import fallback_after
from noderotation.forecast.defaults import policy_object
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.plan.plan import Plan
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.foreseen import foresee, happened, planned
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.policies import ALWAYS_OPEN
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World

CONTROLLER_DELAY = TURN_DELAY + SHORT_RESYNC_DELAY
"""What the controller can add to each rotation: the wait for other NodePools, and one repeated sync."""
MINUTE = timedelta(minutes=1)
ASSUMED = Assumptions(75 * MINUTE, timedelta(seconds=64), timedelta(seconds=6))
"""What the machines of these worlds take."""


def share_a_budget(stage: EmbeddedStage, one: World, other: World) -> None:
    stage.api.delete("PodDisruptionBudget", other.name, NAMESPACE)
    everybody = {"spec": {"selector": {"matchLabels": {"pool": None}}}}
    stage.api.patch("PodDisruptionBudget", one.name, everybody, NAMESPACE)


def is_close_call(made: Plan, real: datetime, number: int) -> bool:
    """Return whether the controller's delays explain that the rotation with this number differs.

    The plan must have an attempt within those delays of the real start. Just as near to that attempt, its
    node must become due, or reach the last time for a surge or for a successor before its expiry.
    """
    delay = number * CONTROLLER_DELAY
    for pool in made.pools:
        assert pool.policy is not None
        surge = made.assumed.surge_time(pool.policy)
        for life in pool.lives:
            for start in (each.start for each in life.attempts if abs(each.start - real) <= delay):
                edges = (
                    # Every node that finds a free lane starts at its due time, which is no close call.
                    life.due if life.due != start else None,
                    fallback_after(pool.policy, life.claim),
                    life.deadline - surge if life.deadline else None,
                )
                if any(edge and abs(edge - start) <= delay for edge in edges):
                    return True
    return False


def window(opens: datetime, minutes: int) -> Object:
    return ALWAYS_OPEN | {"start": f"{opens:%H:%M}", "end": f"{opens + minutes * MINUTE:%H:%M}"}


def minimal_for(pool: str, hours: Object, **spec: object) -> Object:
    """Return a policy for one NodePool, with the default of each setting that ``spec`` leaves out."""
    required = {"nodePoolSelector": {"matchLabels": {"pool": pool}}, "maintenanceWindows": [hours]}
    return policy_object(pool, required | spec)


def compare(stage: EmbeddedStage, worlds: list[World], assumed: Assumptions) -> Plan:
    """Make a plan, let the cluster run for as long, assert that the two agree, and return the plan."""
    made, today = foresee(stage, assumed), {c for world in worlds for c in world.claims()}
    stage.pause(assumed.span.total_seconds())
    gone = {c.name for c in stage.changes if c.object["metadata"].get("deletionTimestamp")}
    stage.pause(120)
    # A rotation whose node was gone before the plan was made is not part of the future.
    truth = [
        one
        for one in happened(stage.changes, "w")
        if one.at < made.until and (one.claim in today or one.at >= made.now)
    ]

    plan = planned(made)
    told, real = (
        [(one.claim if one.claim in today else "new", one.mode) for one in each]
        for each in (plan, truth)
    )
    timetables = "\n".join(f"{one.at:%X} {one.claim} {one.mode}" for one in (*plan, *truth))
    same = next((n for n, (a, b) in enumerate(zip_longest(told, real)) if a != b), len(plan))
    assert [
        (a, b) for a, b in zip(plan[:same], truth, strict=False) if abs(a.at - b.at) > MINUTE
    ] == []
    if told != real:
        # Later differences follow from the first one.
        assert same < len(truth), timetables
        assert is_close_call(made, truth[same].at, same + 1), timetables
        return made
    missed = {life.claim.name for life in made.lives if life.missed}
    assert missed & today == (gone & today) - {one.claim for one in truth}
    return made
