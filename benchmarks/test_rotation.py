"""Our share of the time that a rotation takes, on a real control plane that has nothing else to do.

It is what hook and controller take together; the rest is Karpenter's and the Pods'.
"""

from __future__ import annotations

from typing import Final

import pytest

from benchmarks.runs import BUILDING, leeway, median_of_runs
from simulator.verdict.rotations import medians, rotations
from tests.e2e.control_plane import ControlPlane
from tests.e2e.history import Recorder
from tests.e2e.installation import Installation
from tests.e2e.programs import programs
from tests.e2e.story import Story
from tests.e2e.world import World

OUR_SHARE: Final = 0.48
"""Seconds, the median."""


def our_share(nodes: int) -> float:
    """Rotate a pool of so many nodes on a plane of its own."""
    with ControlPlane(programs()) as plane:
        installation = Installation(plane)
        installation.install()
        with installation.controller(), Recorder(plane.api) as history, installation.hooks():
            world = World(plane.api, "measured", stateful=1, stateless=nodes - 1)
            world.create()
            story, originals = Story(world, history), world.claims()
            installation.govern(world.name)
            story.begin()
            found = rotations(story.end(originals), world.name)
    assert len(found) == nodes
    print(f"\n{nodes} nodes; {medians(found).describe()}")
    return medians(found).own


@pytest.mark.timeout(BUILDING)
def test_little_of_a_rotation_is_ours(*, brief: bool) -> None:
    share = median_of_runs(lambda: {"seconds": our_share(2 if brief else 5)})
    assert share["seconds"] < OUR_SHARE * leeway(brief=brief)
