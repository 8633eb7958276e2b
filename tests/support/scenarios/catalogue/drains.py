"""What holds a drain up."""

from __future__ import annotations

from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage

BLOCKED = 15.0
"""Seconds for which the budget refuses the drain."""
HELD = "noderotation-e2e/held"


@scenario(long=True)
def a_budget_blocks(stage: Stage) -> None:
    """A PodDisruptionBudget holds the drain up, and nothing else is deleted meanwhile."""
    driver = begin(stage)
    world = driver.world
    world.block_drains()
    driver.govern()
    driver.ask()
    first = driver.deleted().name
    driver.stays("the drain is held up", lambda: world.is_deleting(first), BLOCKED)
    assert [one for one in world.claims() if world.is_deleting(one)] == [first]
    world.require_available(world.size - 1)
    driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario(takes=200)
def a_drain_gets_stuck(stage: Stage) -> None:
    """A drain that takes longer than its bound keeps the gate shut, and ends well all the same."""
    driver = begin(stage, Shape(grace="10s"))
    for claim in driver.originals:
        finalizers = driver.world.claim(claim)["metadata"]["finalizers"]
        driver.stage.api.patch(
            "NodeClaim", claim, {"metadata": {"finalizers": [*finalizers, HELD]}}
        )
    driver.govern()
    driver.ask()
    first = driver.deleted().name
    stage.pause(140.0)  # terminationGracePeriod and two minutes
    driver.stays("the gate is held", lambda: not driver.unanchored() and driver.no_placeholder())
    for claim in driver.originals:
        kept = driver.world.claim(claim)["metadata"]["finalizers"]
        without = {"metadata": {"finalizers": [one for one in kept if one != HELD]}}
        driver.stage.api.patch("NodeClaim", claim, without)
    driver.finish()

    assert driver.complaints() == []
    assert driver.reports()[0] == ("RotationCompleted", first)
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
