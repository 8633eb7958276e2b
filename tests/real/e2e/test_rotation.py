"""A pool of five real Karpenter nodes is rotated node by node, judged by the whole history."""

import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from noderotation.simulator.verdict.checks import complaints
from noderotation.simulator.verdict.rotations import medians, rotations
from tests.support.real.e2e.audit import asked, calls, excesses, granted
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import SERVICE_ACCOUNT, Installation
from tests.support.real.e2e.stage import is_long_run
from tests.support.real.e2e.story import Story
from tests.support.real.e2e.world import World

BLOCKED = 12.0
"""Seconds for which the budget refuses each drain: longer than any batch of Karpenter's, which brings
nodes, and until shortly before its eighth attempt, as the ninth comes ten seconds later."""
REPLICAS = {} if is_long_run() else {"a-budget-blocks-each-drain": (1, 1)}
"""Of StatefulSet and Deployment, in the pools where more of them only show the same again."""


@pytest.fixture(scope="module")
def worlds(plane: ControlPlane, request: pytest.FixtureRequest) -> dict[str, World]:
    """A settled world for each test of this run; they are made at the same time."""
    tests = [one for one in request.session.items if one.path == request.path]
    made = {name: World(plane.api, name, *REPLICAS.get(name, ())) for name in map(pool_name, tests)}
    with ThreadPoolExecutor(len(made)) as makers:
        list(makers.map(World.create, made.values()))
    return made


@pytest.fixture
def world(worlds: dict[str, World], request: pytest.FixtureRequest) -> Iterator[World]:
    """The one whose pool is called after the test."""
    made = worlds[pool_name(request.node)]
    yield made
    made.remove()


def pool_name(test: pytest.Item) -> str:
    return test.name.removeprefix("test_").replace("_", "-")


def test_each_node_after_the_other(
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    world: World,
    say: Callable[[str], None],
) -> None:
    story, originals = Story(world, history), world.claims()
    with installation.hooks():
        installation.govern(world.name)
        story.begin()
        changes = story.end(originals)
        before = [one for one in calls(plane.audit_log) if one.writes]
        time.sleep(3)
        after = [one for one in calls(plane.audit_log) if one.writes]

    assert complaints(changes, world.name) == []
    assert len(rotations(changes, world.name)) == 5
    assert (
        excesses(asked(plane.audit_log), granted(installation.manifests(), SERVICE_ACCOUNT)) == []
    )
    assert after == before, "a steady state writes nothing"
    measured = medians(rotations(changes, world.name))
    say(f"five nodes, drains unhindered; {measured.describe()}")


def test_a_budget_blocks_each_drain(
    installation: Installation,
    history: Recorder,
    world: World,
    say: Callable[[str], None],
) -> None:
    story, originals = Story(world, history), world.claims()
    with installation.hooks():
        installation.govern(world.name)
        story.begin()
        story.block_each_drain(BLOCKED)
        changes = story.end(originals)

    assert complaints(changes, world.name) == []
    found = rotations(changes, world.name)
    drains = [one.gone.at - one.deleted.at for one in found if one.gone and one.deleted]
    assert len(drains) == world.size
    assert min(drains) >= BLOCKED, "each drain was really blocked"
    say(f"{world.size} nodes, each drain blocked for {BLOCKED:.0f} s; {medians(found).describe()}")
