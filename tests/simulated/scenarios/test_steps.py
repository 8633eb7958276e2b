"""What a scenario may rely on when it waits for the steps of a rotation."""

from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.manifests import NAMESPACE, Shape
from tests.support.scenarios.world import World


def test_the_turns_go_by_age_before_they_go_by_name() -> None:
    with EmbeddedStage("older") as stage:
        driver = _with_a_younger_node(stage)
        turns = driver.in_turn()
        assert turns == driver.originals[::-1], "the younger one's name comes first"
        driver.govern()
        driver.ask()
        driver.finish()
        assert [one.claim for one in driver.rotations()] == turns


def _with_a_younger_node(stage: EmbeddedStage) -> RotationDriver:
    begin(stage, Shape(stateful=0))
    stage.api.patch("Deployment", stage.name, {"spec": {"replicas": 2}}, NAMESPACE)
    world = World(stage, stage.name, Shape(stateful=0, stateless=2))
    world.await_settled()
    return RotationDriver(stage, world)
