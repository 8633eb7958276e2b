"""What six lanes gain and cost: two pools of 24 nodes on one real control plane.

They take turns, since Karpenter plans for all pools together and each would hold up the other.
Each has a hook server of its own, whose CPU time is counted from the first rotation to the last.
"""

import time
from typing import Final

import pytest

from benchmarks.installed import installed_plane
from benchmarks.plane import processor_seconds_of
from benchmarks.runs import BUILDING, median_of_runs
from noderotation.simulator.verdict.rotations import most_at_once
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.scenarios.apps import RACES, begin_apps

NODES: Final = 24
LANES: Final = 6
OF_THE_TIME: Final = 1 / 3
OF_THE_CPU: Final = 1.5


def renew(
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    others: HookServer,
    lanes: int,
) -> tuple[float, float]:
    """Seconds on the clock, and of the hook server's CPU, for a pool of Deployments with two replicas."""
    stage = RealStage(f"lanes{lanes}", plane, history, others, crowded=True)
    with installation.hooks(pools=stage.name) as server:
        driver = begin_apps(stage, [2] * (NODES // 2))
        driver.govern({"parallelism": lanes})
        stage.pause(2)
        begun, used = time.monotonic(), processor_seconds_of(server)
        driver.ask()
        driver.cleared(after=max(driver.gone(claim).revision for claim in driver.originals))
        took, cpu = time.monotonic() - begun, processor_seconds_of(server) - used
        driver.finish()
    print(
        f"\nparallelism {lanes}: {took:.0f} s, {cpu / NODES * 1000:.0f} ms of CPU a rotation, "
        f"{len(driver.world.claims())} nodes afterwards"
    )
    assert (len(driver.rotations()), most_at_once(driver.rotations())) == (NODES, lanes)
    assert driver.complaints(without=RACES) == []
    return took, cpu


def measure() -> dict[str, float]:
    """Measure both on a plane of their own."""
    with (
        installed_plane() as (plane, installation, history),
        HookServer(plane, installation) as others,
    ):
        serial, parallel = (renew(plane, installation, history, others, n) for n in (1, LANES))
    took, cpu = (one / other for one, other in zip(parallel, serial, strict=True))
    print(f"{LANES} lanes take {took:.2f} of the time and {cpu:.2f} of the CPU")
    return {"time": took, "cpu": cpu}


@pytest.mark.timeout(BUILDING)
def test_six_lanes_take_less_than_a_third_of_the_time() -> None:
    ratios = median_of_runs(measure)
    assert ratios["time"] < OF_THE_TIME
    assert ratios["cpu"] <= OF_THE_CPU
