"""A change after the delete guard's last read cannot stop the delete. The rotation must still end cleanly."""

from collections.abc import Callable
from functools import partial
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.verdict.budgets import budgets_kept
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import violations
from noderotation.simulator.verdict.lifecycle import nothing_left
from noderotation.simulator.verdict.queries import has_condition, is_ready
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.usable import is_work
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long


class LateChange(DirectStage):
    """Calls ``change`` while the hook server's first delete is on its way."""

    change: Callable[[], object]
    has_changed = False

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if request.method == "DELETE" and not self.has_changed:
            assert "/nodeclaims/" in request.url
            self.change()
            self.has_changed = True
        return super().call_api(request)


class LateChangeOfAMove(DirectStage):
    """Calls ``change`` while the patch that begins the first move is on its way."""

    change: Callable[[], object]
    has_changed = False

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if b'"moving"' in (request.payload or b"") and not self.has_changed:
            self.change()
            self.has_changed = True
        return super().call_api(request)


def freeze(driver: RotationDriver, _: str) -> None:
    driver.freeze()


def delete_the_placeholder(driver: RotationDriver, claim: str) -> None:
    driver.stage.api.delete("Pod", names.PLACEHOLDER_PREFIX + claim, names.NAMESPACE)


def delete_the_successor(driver: RotationDriver, _: str) -> None:
    (successor,) = set(driver.world.claims()) - set(driver.originals)
    driver.stage.api.delete("NodeClaim", successor)


@pytest.mark.parametrize(
    ("change", "new_nodes"), [(freeze, 1), (delete_the_placeholder, 1), (delete_the_successor, 2)]
)
def test_the_pods_move_and_nothing_is_left(
    change: Callable[[RotationDriver, str], None], new_nodes: int
) -> None:
    with LateChange("late") as stage:
        driver = begin(stage, Shape(stateful=0, stateless=2))
        claim, other = driver.originals
        stage.change = partial(change, driver, claim)
        driver.govern()
        driver.ask_for(claim)
        driver.finish([claim])
    seen = {each.name for each in driver.changes if each.kind == "NodeClaim"}
    assert stage.has_changed
    assert len(seen - {claim, other}) == new_nodes
    assert other in driver.world.claims()
    assert [is_ready(pod) for pod in driver.world.pods()] == [True, True]
    assert not violations(Case(driver.changes, driver.pool), (budgets_kept, nothing_left))


@pytest.mark.parametrize(
    ("change", "attempts"), [(delete_the_placeholder, 1), (delete_the_successor, 2)]
)
def test_a_move_evicts_only_while_it_has_a_successor(
    change: Callable[[RotationDriver, str], None], attempts: int
) -> None:
    with LateChangeOfAMove("late") as stage:
        driver = begin(stage, Shape(stateful=0, stateless=2))
        claim, _ = driver.originals
        stage.change = partial(change, driver, claim)
        driver.govern({"retryBackoff": "10s"}, strategy="MoveFirst")
        driver.ask_for(claim)
        driver.finish([claim])
    last_move = driver.rotations()[-1].moved
    evictions = [
        each
        for each in driver.changes
        if has_condition(each.object, "DisruptionTarget") and is_work(each.object)
    ]
    assert stage.has_changed
    assert driver.states(claim).count("moving") == attempts
    assert last_move is not None
    assert evictions[0].revision > last_move.revision
    assert [is_ready(pod) for pod in driver.world.pods()] == [True, True]
    assert not violations(Case(driver.changes, driver.pool), (budgets_kept, nothing_left))
