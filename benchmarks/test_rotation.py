"""Bounds the work that noderotation adds to a rotation, and prints how long that work takes.

The bounds are counts, because the seconds depend mostly on the machine. The seconds are measured on a real
control plane, and include Metacontroller's time.
"""

from __future__ import annotations

from typing import Final

import pytest

from benchmarks.critical_path import Count, count_critical_path
from benchmarks.runs import BUILDING, median_of_runs
from simulator.verdict.rotations import medians, rotations
from tests.e2e.control_plane import ControlPlane
from tests.e2e.history import Recorder
from tests.e2e.installation import Installation
from tests.e2e.programs import programs
from tests.e2e.story import Story
from tests.e2e.world import World

BOUNDS: Final = {
    "anchor to cordon": [Count(syncs=1, calls=6), Count(1, 9), Count(1, 9)],
    "ready to delete": [Count(syncs=2, calls=29), Count(2, 30), Count(2, 30)],
    "gone to next anchor": [Count(syncs=2, calls=12), Count(2, 13)],
}
"""The most work in each interval, for each of three rotations. Lower a bound when you save some work."""


def test_no_sync_and_no_api_call_is_added_to_the_critical_path() -> None:
    counted = count_critical_path()
    print("\nsyncs and API calls in each rotation:")
    for name, counts in counted.items():
        print(f"{name:20}", "   ".join(f"{each.syncs} and {each.calls:2}" for each in counts))
    assert counted.keys() == BOUNDS.keys()
    for name, bounds in BOUNDS.items():
        for count, bound in zip(counted[name], bounds, strict=True):
            assert 0 < count.syncs <= bound.syncs, name
            assert 0 < count.calls <= bound.calls, name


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
def test_all_nodes_are_rotated_on_a_real_control_plane(*, brief: bool) -> None:
    """Prints the seconds, which have no bound."""
    if brief:
        our_share(2)
    else:
        median_of_runs(lambda: {"seconds": our_share(5)})
