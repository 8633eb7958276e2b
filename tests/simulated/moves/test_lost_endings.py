"""A Pod that a stopped move has evicted gets back, whichever response of the move's end is lost."""

from collections.abc import Callable
from typing import override

import pytest

from hooks import names
from noderotation.simulator.cluster.errors import HookCallError
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.verdict.queries import is_ready
from tests.support.scenarios.apps import begin_together
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.faults import set_image
from tests.support.scenarios.manifests import Shape, lodgers
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long


class LostResponse(DirectStage):
    """Loses the first response that removes the annotation ``key`` from the NodePool."""

    key = ""
    is_lost = False

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        reply = super().call_hook(path, body)
        if not self.is_lost and f'"{self.key}":null'.encode() in reply.body:
            self.is_lost = True
            raise HookCallError("connection reset by peer")
        return reply


def change_the_strategy(driver: RotationDriver) -> None:
    driver.amend(strategy="Surge", suspend=True)


def freeze_briefly(driver: RotationDriver) -> None:
    driver.freeze()
    driver.stage.pause(10)
    driver.thaw()


def abort(driver: RotationDriver) -> None:
    (claim,) = driver.originals
    driver.world.annotate_pool(abort=claim)


@pytest.mark.parametrize("key", [names.MOVES_FIRST, names.ACTIVE_ROTATION])
@pytest.mark.parametrize("stop", [change_the_strategy, freeze_briefly, abort])
def test_the_pod_gets_back_and_no_further_attempt_begins(
    stop: Callable[[RotationDriver], None], key: str
) -> None:
    with LostResponse("lost") as stage:
        driver = begin_together(stage, lodgers(stage.name, "pair", "500m", 2), Shape())
        (claim,) = driver.originals
        set_image(driver.world, "never")
        driver.govern(strategy="MoveFirst")
        driver.ask()
        driver.state("moving", claim)
        stage.pause(5)
        stage.key = key
        stop(driver)
        stage.pause(20 * 60)
    assert stage.is_lost
    assert driver.states(claim).count("pending") == 1
    assert driver.unanchored()
    assert sum(map(is_ready, driver.world.pods())) == 2
