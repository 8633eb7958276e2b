"""Bounds the work that noderotation adds to a rotation, and prints how long that work takes.

The bounds are counts, because the seconds depend mostly on the machine. The seconds are measured on a real
control plane, and include Metacontroller's time.
"""

from collections import Counter
from datetime import timedelta
from itertools import pairwise
from typing import Final

import pytest

from benchmarks import whole_rotation
from benchmarks.critical_path import Count, count_critical_path
from benchmarks.installed import installed_plane
from benchmarks.runs import BUILDING, median_of_runs
from noderotation.simulator.verdict.rotations import medians, rotations
from tests.support.real.e2e import audit
from tests.support.real.e2e.stages import READY_AFTER
from tests.support.real.e2e.story import Story
from tests.support.real.e2e.world import World

BOUNDS: Final = {
    "anchor to cordon": [Count(syncs=1, calls=7), Count(1, 11), Count(1, 11)],
    "ready to delete": [Count(syncs=2, calls=36), Count(2, 36), Count(2, 36)],
    "gone to next anchor": [Count(syncs=2, calls=15), Count(2, 15)],
}
"""The most work in each interval, for each of three rotations: the measured count and a quarter more."""

MOST_CALLS: Final = {"reads": 170, "writes": 19}
"""The most API calls of the hook server for a whole rotation on the embedded cluster, on average."""


def test_the_syncs_and_api_calls_of_the_critical_path_stay_within_their_bounds() -> None:
    counted = count_critical_path()
    print("\nsyncs and API calls in each rotation:")
    for name, counts in counted.items():
        print(f"{name:20}", "   ".join(f"{each.syncs} and {each.calls:2}" for each in counts))
    assert counted.keys() == BOUNDS.keys()
    for name, bounds in BOUNDS.items():
        for count, bound in zip(counted[name], bounds, strict=True):
            assert 0 < count.syncs <= bound.syncs, name
            assert 0 < count.calls <= bound.calls, name


def test_the_api_calls_of_a_whole_rotation_stay_within_their_bounds() -> None:
    counted, heartbeats = whole_rotation.count_on_embedded_cluster()
    for name, bound in MOST_CALLS.items():
        assert 0 < counted[name] <= bound, name
    assert min(later - earlier for earlier, later in pairwise(heartbeats)) >= timedelta(minutes=1)


def our_share(nodes: int, *, slow_pods: bool = False) -> dict[str, float]:
    """Rotate a pool of so many nodes on a plane of its own. Return the figures of one rotation."""
    with installed_plane() as (plane, installation, history), installation.hooks():
        world = World(plane.api, "measured", stateful=1, stateless=nodes - 1)
        world.create()
        if slow_pods:
            whole_rotation.add_slow_workloads(world, READY_AFTER)
        story, originals = Story(world, history), world.claims()
        installation.govern(world.name)
        earlier = len(audit.calls(plane.audit_log))
        story.begin()
        found = rotations(story.end(originals), world.name)
        calls = audit.calls(plane.audit_log)[earlier:]
    assert len(found) == nodes
    print(f"\n{nodes} nodes; {medians(found).describe()}")
    counted = Counter((call.verb, call.resource) for call in calls)
    return {"seconds": medians(found).own, **whole_rotation.report(counted, nodes)}


@pytest.mark.timeout(BUILDING)
def test_all_nodes_are_rotated_on_a_real_control_plane(*, brief: bool) -> None:
    """Prints the seconds and the API calls, which have no bound here."""
    if brief:
        our_share(2)
    else:
        median_of_runs(lambda: our_share(5))
        print("\nWith Pods that take time to start, which the seconds include:")
        our_share(3, slow_pods=True)
