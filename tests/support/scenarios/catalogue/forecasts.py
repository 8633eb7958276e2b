"""A plan, and then what really happens."""

from datetime import timedelta

from noderotation.forecast.model.engine.simulated_node import Assumptions
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.foreseen import COMPARED, foresee, grow, happened, planned
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage
from tests.support.scenarios.world import World

SURGE, DRAIN = timedelta(seconds=5), timedelta(seconds=15)


@scenario(takes=130)
def a_plan_comes_true(stage: Stage) -> None:
    """Nodes go in the order, the modes and the minutes that a plan has told from a dump."""
    world = World(stage, stage.name, Shape(stateful=0, lifetime="700h"))
    world.create()
    grow(world, "40m")
    grow(world, "600h")
    stage.pause(1)
    driver = RotationDriver(stage, world)
    world.annotate_pool(freeze=stamp(stage.now() + timedelta(seconds=20)))
    driver.ask()
    driver.govern({"cooldownAfter": "10s", "forcefulFallback": {"enabled": True}})
    plan = planned(foresee(stage, Assumptions(timedelta(hours=1), SURGE, DRAIN)))
    driver.finish()

    truth = happened(stage.changes, stage.name)
    assert [one.mode for one in plan] == ["forceful-fallback", "surge", "surge"]
    assert [(one.claim, one.mode) for one in truth] == [(one.claim, one.mode) for one in plan]
    # What a busy machine adds to the rotations before it is no fault of the plan.
    slow = 0.0
    for told, real, rotation in zip(plan, truth, driver.rotations(), strict=True):
        off = (real.at - told.at).total_seconds()
        COMPARED.setdefault(stage.name, []).append(
            f"{told.claim} {told.mode}: planned {told.at:%X}, began {real.at:%X} ({off:+.0f} s)"
        )
        assert -60 <= off <= 60 + slow
        assert rotation.cleared is not None
        slow += max(rotation.cleared.at - rotation.anchored.at - (SURGE + DRAIN).total_seconds(), 0)
