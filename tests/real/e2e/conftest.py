"""One control plane for the whole run, with our software installed on it.

Each test brings a world with a pool of its own name, and runs its own hook server.
"""

from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest

from tests.support.real.e2e import replay
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.fixtures import (
    LONGEST,
    ON_A_CLUSTER,
    history,
    installation,
    pytest_runtest_makereport,
    say,
)
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.listening import listening
from tests.support.real.e2e.playing import OnStage, is_crowded
from tests.support.real.e2e.programs import programs
from tests.support.real.e2e.progress import Say
from tests.support.real.e2e.retelling import Retold, retelling
from tests.support.real.e2e.stage import HookServer, RealStage, is_long_run
from tests.support.scenarios.registry import Scenario
from tests.support.scenarios.signals.checking import check_and_repeat

__all__ = ["history", "installation", "pytest_runtest_makereport", "say"]

collect_ignore = [] if is_long_run() else ["test_storm.py"]

PLOTS = "plots"


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "e2e: needs a real control plane (Go, or ready programs)")
    config.addinivalue_line("markers", "mutants: shows that the checks find faults")
    config.addinivalue_line("markers", f"{PLOTS}: compares what was played before")
    replay.register(config, ON_A_CLUSTER)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if ON_A_CLUSTER in getattr(item, "fixturenames", ()):
            item.add_marker(pytest.mark.e2e)
            item.add_marker(pytest.mark.timeout(LONGEST))
    # What mutants leave behind is not for the others to clean up; plots come after the plays.
    late = ("mutants", PLOTS)
    items.sort(key=lambda item: [item.get_closest_marker(one) is not None for one in late])


@pytest.fixture(scope="session")
def plane(say: Say) -> Iterator[ControlPlane]:
    """A running control plane."""
    with ControlPlane(programs(say), say) as running:
        yield running


@pytest.fixture(scope="session")
def signals(
    plane: ControlPlane, installation: Installation, history: Recorder
) -> Iterator[Future[None]]:
    """The story of signals, which goes on from the first time that somebody asks for it."""

    def tell() -> None:
        with listening("signals", plane, installation, history) as stage:
            check_and_repeat(stage)

    with ThreadPoolExecutor(1) as teller:
        yield teller.submit(tell)


@pytest.fixture(scope="module")
def server(plane: ControlPlane, installation: Installation) -> Iterator[HookServer]:
    """The hook server of all scenarios that leave it alone."""
    installation.allow_evictions()
    installation.allow_patches()
    installation.allow_detaching()
    with HookServer(plane, installation) as running:
        yield running


@pytest.fixture(scope="module")
def on_stage(
    plane: ControlPlane, history: Recorder, installation: Installation, server: HookServer
) -> OnStage:
    """Make a stage for a scenario; one that wants a hook server of its own gets it."""

    @contextmanager
    def make(scenario: Scenario, name: str) -> Iterator[RealStage]:
        with ExitStack() as held:
            its = server
            if scenario.own_server:
                its = HookServer(plane, installation, name, server.ending)
                held.enter_context(its)
            yield RealStage(name, plane, history, its, is_crowded(scenario))

    return make


@pytest.fixture(scope="session")
def retold(request: pytest.FixtureRequest) -> Iterator[Retold]:
    """Each scenario whose plot is wanted, once more, from the first time that somebody asks for it."""
    late = [item for item in request.session.items if item.get_closest_marker(PLOTS)]
    given = [getattr(item, "callspec", None) for item in late]
    names = [one.params["scenario"].name for one in given if one is not None]
    with retelling(names) as begun:
        yield begun
