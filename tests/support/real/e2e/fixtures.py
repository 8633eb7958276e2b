"""The fixtures of a run on a real control plane, and the hook that keeps the logs of a failure."""

from collections.abc import Generator, Iterator

import pytest

from tests.support.real.e2e.audit import refused_by_own_policies
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.progress import Say

ON_A_CLUSTER = "plane"
"""The fixture by which a test shows that it needs the control plane."""
LONGEST = 3600
"""Seconds for one test, the first build of all programs included; each wait has its own bound."""


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    fixtures = getattr(item, "funcargs", {})
    plane = fixtures.get(ON_A_CLUSTER)
    # After the last test's teardown it is gone already.
    if report.failed and isinstance(plane, ControlPlane) and plane.logs.exists():
        plane.keep_logs()
        history = fixtures.get("history")
        if isinstance(history, Recorder):
            history.write(plane.logs / "history.jsonl")
    return report


@pytest.fixture(scope="session")
def say(pytestconfig: pytest.Config) -> Say:
    """Print for the person who waits, whatever pytest captures."""
    capture = pytestconfig.pluginmanager.getplugin("capturemanager")

    def write(text: str) -> None:
        if capture is None:
            print(text, flush=True)
            return
        with capture.global_and_fixture_disabled():
            print(f"\n{text}", flush=True)

    return write


@pytest.fixture(scope="session")
def history(plane: ControlPlane, installation: Installation) -> Iterator[Recorder]:
    """Everything that has happened on it since the first test, our own kind included."""
    assert installation is not None
    with Recorder(plane.api) as recorder:
        yield recorder


@pytest.fixture(scope="session")
def installation(plane: ControlPlane) -> Iterator[Installation]:
    """Our manifests applied, and what calls the hooks running."""
    installed = Installation(plane)
    installed.install()
    with installed.controller():
        yield installed
    assert refused_by_own_policies(plane.audit_log) == []
