"""Counts the Jobs that the rotation of a NodePool kills, with and without the wait for Jobs.

Two NodePools with the same steady stream of Jobs are rotated, one after the other, on one real control plane.
"""

import time
from typing import Final

import pytest

from benchmarks.installed import installed_plane
from benchmarks.runs import BUILDING
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.scenarios.job_stream import Outcome, outcome_of, stream
from tests.support.scenarios.manifests import NAMESPACE, Shape, node_class, node_pool
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.world import World

NODES: Final = 3
RUN_TIMES: Final = ("7s", "11s", "13s")
CLOSE_BEFORE: Final = "20s"


def rotate(stage: RealStage, **spec: object) -> Outcome:
    """Rotate all nodes of a NodePool that runs nine Job Pods at all times."""
    name = stage.name
    world = World(stage, name)
    jobs = [stream(name, each, each, "1200m", NODES) for each in RUN_TIMES]
    stage.api.apply_objects(node_class(name), node_pool(name, Shape()), *jobs)
    stage.wait_until("the nodes are up", lambda: len(world.initialized_nodes()) >= NODES)
    stage.pause(5)
    originals, begun = set(world.claims()), time.monotonic()
    world.annotate_pool(due_before=stamp(stage.now()))
    stage.api.apply_objects(policy(name, surge=None, name="", **spec))
    while originals & set(world.claims()):
        assert time.monotonic() - begun < 300
        stage.pause(2)
    outcome = outcome_of(stage.changes)
    print(f"\n{spec}: {len(originals)} nodes in {time.monotonic() - begun:.0f} s, {outcome}")
    for job in jobs:
        stage.api.patch("Job", job["metadata"]["name"], {"spec": {"parallelism": 0}}, NAMESPACE)
    return outcome


@pytest.mark.timeout(BUILDING)
def test_no_job_that_is_shorter_than_close_before_is_killed() -> None:
    with (
        installed_plane() as (plane, installation, history),
        HookServer(plane, installation) as others,
    ):
        outcomes = []
        for name, spec in (
            ("waits", {"jobs": {"closeBefore": CLOSE_BEFORE}}),
            ("kills", {"jobs": {"enabled": False}}),
        ):
            with installation.hooks(pools=name):
                stage = RealStage(name, plane, history, others, crowded=True)
                outcomes.append(rotate(stage, **spec))
    with_jobs, without = outcomes
    assert (with_jobs.killed, with_jobs.most_closed) == (0, 1)
    assert with_jobs.succeeded > 0
    assert without.killed > 0
