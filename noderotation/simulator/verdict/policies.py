"""Reads what the RotationPolicies that select a NodePool allow at one moment.

This module does not know which of several policies wins, so it uses the most lenient one.
"""

from datetime import timedelta

from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.queries import (
    MODE,
    World,
    anchors,
    annotation,
    lane_key,
    of_pool,
    policies_of,
)
from noderotation.simulator.verdict.times import parse_duration

_DEFAULTS = {
    "surge.readyTimeout": "15m",
    "prePull.timeout": "10m",
    "surge.cooldownAfter": "10m",
    "safety.recoveryTimeout": "15m",
    "safety.canarySoak": "5m",
}


def specs_over(world: World, pool: str) -> list[Object]:
    """Return the specs of the policies that select the NodePool."""
    found = world["NodePool"].get(("", pool))
    return [] if found is None else [policy["spec"] for policy in policies_of(world, found)]


def parallelism(world: World, pool: str) -> int:
    """Return how many rotations may be in progress at the same time."""
    surging = (spec for spec in specs_over(world, pool) if spec.get("strategy") != "Recreate")
    asked = [spec.get("surge", {}).get("parallelism", 1) for spec in surging]
    nodes = len(list(of_pool(world, "NodeClaim", pool)))
    lanes = (nodes * int(each[:-1]) // 100 if isinstance(each, str) else each for each in asked)
    return max((1, *lanes))


def unavailable_percent(world: World, pool: str) -> int:
    """Return the percentage of a Deployment that may be on nodes in rotation, or 0 for a single node."""
    asked = (spec.get("surge", {}).get("maxUnavailable") for spec in specs_over(world, pool))
    return max((int(each[:-1]) for each in asked if isinstance(each, str)), default=0)


def cooldown(world: World, pool: str) -> timedelta:
    """Return the pause after a successful rotation. If a policy sets none, no default is assumed."""
    asked = (spec.get("surge", {}).get("cooldownAfter", "0s") for spec in specs_over(world, pool))
    return min((parse_duration(text) or timedelta() for text in asked), default=timedelta())


def seconds_of(spec: Object, field: str) -> float:
    """Return a duration of a policy's spec in seconds, such as ``safety.canarySoak``, or its default."""
    section, _, name = field.partition(".")
    text = spec.get(section, {}).get(name, _DEFAULTS[field])
    return (parse_duration(text) or timedelta()).total_seconds()


def is_enforced(spec: Object) -> bool:
    """Return whether the policy waits for workloads and halts, instead of only warning."""
    return bool(spec.get("safety", {}).get("workloadChecks") != "Warn")


def is_recreated(world: World, pool: str, claim: str) -> bool:
    """Return whether both the lane and a policy specify that the NodeClaim is rotated without a successor."""
    found = world["NodePool"].get(("", pool))
    return any(
        anchor == claim and annotation(found, lane_key(lane, MODE)) == "recreate"
        for lane, anchor in anchors(found).items()
    ) and any(spec.get("strategy") == "Recreate" for spec in specs_over(world, pool))
