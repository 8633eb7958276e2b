"""Reads what the RotationPolicies that select a NodePool allow at one moment.

This module does not know which of several policies wins, so it uses the most lenient one.
"""

from datetime import timedelta

from noderotation.simulator.verdict.defaults import with_defaults
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.queries import (
    MODE,
    World,
    anchors,
    annotation,
    lane_key,
    of_pool,
    specs_over,
)
from noderotation.simulator.verdict.times import parse_duration


def parallelism(world: World, pool: str) -> int:
    """Return how many rotations may be in progress at the same time."""
    asked = [spec["surge"]["parallelism"] for spec in specs_over(world, pool)]
    nodes = len(list(of_pool(world, "NodeClaim", pool)))
    lanes = (nodes * int(each[:-1]) // 100 if isinstance(each, str) else each for each in asked)
    return max((1, *lanes))


def unavailable_percent(world: World, pool: str) -> int:
    """Return the percentage of a Deployment that may be on nodes in rotation, or 0 for a single node."""
    asked = (spec["surge"]["maxUnavailable"] for spec in specs_over(world, pool))
    return max((int(each[:-1]) for each in asked if isinstance(each, str)), default=0)


def cooldown(world: World, pool: str) -> timedelta:
    """Return the pause after a successful rotation."""
    asked = (spec["surge"]["cooldownAfter"] for spec in specs_over(world, pool))
    return min((parse_duration(text) or timedelta() for text in asked), default=timedelta())


def seconds_of(spec: Object, field: str) -> float:
    """Return a duration of a policy's spec in seconds, such as ``safety.canarySoak``, or its default."""
    section, _, name = field.partition(".")
    text = with_defaults(spec)[section][name]
    return (parse_duration(text) or timedelta()).total_seconds()


def is_recreated(world: World, pool: str, claim: str) -> bool:
    """Return whether both the lane and a policy specify that the NodeClaim is rotated without a successor."""
    found = world["NodePool"].get(("", pool))
    return any(
        anchor == claim and annotation(found, lane_key(lane, MODE)) == "recreate"
        for lane, anchor in anchors(found).items()
    ) and any(spec["strategy"] == "Recreate" for spec in specs_over(world, pool))
