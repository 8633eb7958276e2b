"""A Pod that a stopped move has evicted is verified, whichever response of the move's end is lost."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from typing_extensions import override

from hooks import names
from simulator.cluster.errors import HookCallError
from simulator.cluster.metacontroller.webhook import Reply
from simulator.verdict.queries import is_ready, verified_claims
from tests.scenarios.apps import begin_together
from tests.scenarios.driver import RotationDriver
from tests.scenarios.faults import set_image
from tests.scenarios.manifests import Shape, lodgers
from tests.soak.lanes.direct import DirectStage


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
    driver.amend(strategy="Surge")


def freeze_briefly(driver: RotationDriver) -> None:
    driver.freeze()
    driver.stage.pause(10)
    driver.thaw()


def abort(driver: RotationDriver) -> None:
    (claim,) = driver.originals
    driver.world.annotate_pool(abort=claim)


@pytest.mark.parametrize("key", [names.MOVES_FIRST, names.ACTIVE_ROTATION])
@pytest.mark.parametrize("stop", [change_the_strategy, freeze_briefly, abort])
def test_no_attempt_begins_while_the_moved_pod_is_unready(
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
        stage.pause(30)
    assert stage.is_lost
    assert driver.states(claim).count("pending") == 1
    assert driver.unanchored()
    assert verified_claims(driver.world.pool()) == {claim}
    assert sum(map(is_ready, driver.world.pods())) == 1
