"""What holds a drain up."""

from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage

BLOCKED = 15.0
"""Seconds for which the budget refuses the drain."""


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
        driver.world.hold(claim)
    driver.govern()
    driver.ask()
    first = driver.deleted().name
    (second,) = set(driver.originals) - {first}
    stage.pause(140.0)  # terminationGracePeriod and two minutes
    driver.stays("the gate is held", lambda: not driver.unanchored() and driver.no_placeholder())
    driver.world.release(first)
    driver.world.release(second)
    driver.finish()

    assert driver.complaints() == []
    assert driver.reports()[0] == ("RotationCompleted", first)
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
