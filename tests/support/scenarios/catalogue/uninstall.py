"""The software is taken off the cluster."""

from noderotation.simulator.verdict.lifecycle import all_replaced, marks_go_with_the_anchor
from noderotation.simulator.verdict.queries import PREFIX
from tests.support.scenarios.driver import begin
from tests.support.scenarios.registry import Beside, scenario
from tests.support.scenarios.stage import Object, Stage

CONTROLLER = "node-rotation"
A_SWEEP = (marks_go_with_the_anchor,)
"""What doesn't hold while one goes on: it clears the anchors first."""


@scenario(beside=Beside.NOTHING, takes=80)
def uninstalled_in_flight(stage: Stage) -> None:
    """With a rotation in flight the controller is removed and the cluster swept: nothing is left."""
    driver = begin(stage)
    world, api = driver.world, stage.api
    world.register_after("20s")
    driver.govern()
    driver.ask()
    driver.launched()
    refused = stage.command("sweep")
    assert (refused.status, "still exists" in refused.output) == (1, True)
    controller = api.get("DecoratorController", CONTROLLER)
    api.delete("DecoratorController", CONTROLLER)
    try:
        swept = stage.command("sweep")
        assert swept.status == 0, swept.output
        driver.rest()
        assert driver.complaints(without=[*A_SWEEP, all_replaced]) == []
        assert [driver.kept(one)() for one in driver.originals] == [True, True]
        assert driver.reports() == []
        assert [key for key in world.pool()["metadata"]["annotations"] if PREFIX in key] == []
    finally:
        api.apply_objects(_as_written(controller))
    driver.up()
    world.register_after("0s")
    # First the one whose successor is there already: the other one's may have to be of another zone.
    begun = driver.rotations()[0].claim
    (other,) = set(driver.originals) - {begun}
    reinstalled = driver.latest()
    driver.ask_for(begun)
    driver.anchored(begun, after=reinstalled)
    driver.ask_for(other)
    driver.finish()

    assert driver.complaints(without=A_SWEEP) == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


def _as_written(stored: Object) -> Object:
    """What a user would apply to get this object."""
    metadata = {
        key: stored["metadata"][key]
        for key in ("name", "labels", "annotations")
        if key in stored["metadata"]
    }
    return {
        "apiVersion": stored["apiVersion"],
        "kind": stored["kind"],
        "metadata": metadata,
        "spec": stored["spec"],
    }
