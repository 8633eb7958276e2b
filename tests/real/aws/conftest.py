"""One mock of AWS and one control plane for the whole run, with the default installation."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.support.real.aws.control_plane import AwsControlPlane
from tests.support.real.aws.isolation import NotIsolated, require_only_loopback
from tests.support.real.aws.manifests import daemon_sets
from tests.support.real.aws.mock.cloud import Cloud
from tests.support.real.aws.mock.server import serving
from tests.support.real.aws.night import AwsNight
from tests.support.real.aws.nodes import registering_nodes
from tests.support.real.aws.purchases import SITUATIONS
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.fixtures import (
    LONGEST,
    history,
    installation,
    pytest_runtest_makereport,
    say,
)
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.nights import default_drain
from tests.support.real.e2e.progress import Say
from tests.support.real.e2e.stage import HookServer, RealStage

__all__ = ["history", "installation", "pytest_runtest_makereport", "say"]

PRIVATE_NETWORKS_FOR_ROTATIONS = 3
"""Each further zone slows the provider down, so not every scenario gets a private network."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.is_relative_to(Path(__file__).parent):
            item.add_marker(pytest.mark.timeout(LONGEST))


@pytest.fixture(scope="session", autouse=True)
def _isolated() -> None:
    try:
        require_only_loopback()
    except NotIsolated as error:
        pytest.exit(str(error), 2)


@pytest.fixture(scope="session")
def cloud() -> Cloud:
    shortages = sum(situation.shortage is not None for situation in SITUATIONS.values())
    return Cloud(private_networks=2 * shortages + PRIVATE_NETWORKS_FOR_ROTATIONS)


@pytest.fixture(scope="session")
def plane(cloud: Cloud, say: Say) -> Iterator[ControlPlane]:
    with (
        serving(cloud) as port,
        AwsControlPlane(port, say) as running,
        registering_nodes(cloud, running.api),
    ):
        running.api.apply_objects(*daemon_sets())
        yield running


@pytest.fixture(scope="session")
def new_night(
    cloud: Cloud, plane: ControlPlane, installation: Installation, history: Recorder
) -> Iterator[Callable[[str], AwsNight]]:
    """Run noderotation, and yield a function that begins a scenario with a given name."""
    installation.allow_evictions()
    installation.allow_patches()
    installation.allow_detaching()
    with HookServer(plane, installation) as server, default_drain(plane, installation):
        yield lambda name: AwsNight(RealStage(name, plane, history, server, crowded=True), cloud)


@pytest.fixture(scope="module")
def selected(request: pytest.FixtureRequest) -> list[str]:
    """Return the parameter ``name`` of each of the module's tests that this run includes."""
    tests = [item for item in request.session.items if item.path == request.path]
    return [test.callspec.params["name"] for test in tests if hasattr(test, "callspec")]
