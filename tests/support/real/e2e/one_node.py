"""A real cluster with one node, for the tests that add admission policies to it."""

from collections.abc import Iterator

import pytest

from hooks import names
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import Shape

POOL = "admitted"
LIMIT_RANGE = {
    "apiVersion": "v1",
    "kind": "LimitRange",
    "metadata": {"name": POOL, "namespace": names.NAMESPACE},
    "spec": {"limits": [{"type": "Container", "default": {"cpu": "500m", "memory": "500Mi"}}]},
}


@pytest.fixture
def stage(
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    request: pytest.FixtureRequest,
) -> Iterator[RealStage]:
    """A stage with its own hook server, and a NodePool name that no other test uses."""
    name = f"{POOL}-{request.session.items.index(request.node)}x"
    with HookServer(plane, installation, name) as server:
        made = RealStage(name, plane, history, server, crowded=True)
        yield made
        made.clear()


def one_node(stage: RealStage) -> tuple[RotationDriver, str, str]:
    """Return a driver for a NodePool with one node, and the names of its NodeClaim and Node."""
    driver = begin(stage, Shape(stateful=0))
    (claim,) = driver.originals
    stage.wait_until(
        "the NodeClaim names its Node", lambda: "nodeName" in driver.world.claim(claim)["status"]
    )
    return driver, claim, driver.world.node_of(claim)["metadata"]["name"]
