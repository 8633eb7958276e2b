"""Measures how soon a rotation continues after an outage of the hook server, on a real control plane."""

import time
from typing import Final

import pytest

from benchmarks.installed import installed_plane
from benchmarks.runs import BUILDING, median_of_runs
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import Shape

OUTAGE: Final = 25.0
"""The seconds without a hook server. They are enough for Metacontroller's back-off to exceed the bound."""
BOUND: Final = 10.0
FIGURE: Final = "seconds from the launch of the hook server to the delete"


@pytest.mark.timeout(BUILDING)
def test_a_rotation_continues_soon_after_a_restart() -> None:
    with (
        installed_plane() as (plane, installation, history),
        HookServer(plane, installation) as server,
    ):
        stage = RealStage("restart", plane, history, server, crowded=False)
        driver = begin(stage, Shape(stateful=0, stateless=3))
        driver.world.register_after("5s")
        driver.govern()
        claims = iter(driver.originals)

        def measure() -> dict[str, float]:
            claim, before = next(claims), driver.latest()
            driver.ask_for(claim)
            driver.placeholder(after=before)
            server.kill()
            stage.pause(OUTAGE)
            driver.placeholder("Running", after=before)
            assert driver.kept(claim)()
            launched = time.monotonic()
            server.start()
            driver.deleted(claim)
            seconds = time.monotonic() - launched
            driver.finish([claim])
            return {FIGURE: seconds}

        assert median_of_runs(measure)[FIGURE] < BOUND
