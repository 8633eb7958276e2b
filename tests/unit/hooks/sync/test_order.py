"""Tests the order in which parallel rotations take drifted nodes."""

from string import ascii_lowercase
from typing import Any

import pytest

from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.selection.order import MAX_QUEUE
from hooks.rotation.trust.trial import MAX_SURVEYED
from tests.support.api.live import CLAIM
from tests.support.journeys.mishaps import Journey, Run
from tests.support.journeys.surroundings import later
from tests.support.objects.workloads import replica, set_drifted, with_replicas
from tests.support.objects.world import DUE, NOW, YOUNG, World, node, nodeclaim, policy

NEARLY_DUE = "2026-11-17T20:30:00Z"
"""A node that was created then is due in 21 minutes."""


def drifted_pool(*apps: str, first_created: str = YOUNG, **spec: Any) -> Run:
    """Return a NodePool with one drifted node for each of ``apps``, in which each letter is a workload."""
    usual = {"rotateDrifted": True, "parallelism": 2, "safety": {"canarySoak": "0s"}}
    world, pods = World(policies=[policy("api", labels=None, **usual | spec)]), []
    for number, letters in enumerate(apps):
        name = f"n{number:02}"
        world.claims.append(nodeclaim(name, created=YOUNG if number else first_created))
        set_drifted(world.claims[-1], "2026-11-29T18:00:00Z")
        world.nodes.append(node(name))
        pods += [replica(letter, name) for letter in letters]
    # Without a node that proves the revision, the canary would keep a second rotation from starting.
    world.claims.append(nodeclaim("proven", created=YOUNG))
    world.nodes.append(node("proven"))
    pods.append(replica("z", "proven"))
    return Run(Journey("order", lambda: with_replicas(world, *pods)))


def mark_drifted(run: Run, **since: str | None) -> None:
    for name, at in since.items():
        claim = run.cluster.objects[CLAIM][name]
        set_drifted(claim, at)
        claim["metadata"]["resourceVersion"] += "0"


def sync(run: Run) -> list[str | None]:
    """Run one sync, and return the NodeClaims that are being rotated afterwards."""
    request = run.cluster.request()
    assert request is not None
    run.call(request)
    return [lane.anchor for lane in parse_nodepool(run.cluster.pool).active_lanes]


@pytest.mark.parametrize(
    ("apps", "first"),
    [
        pytest.param(("a", "a", "b", "b", "b"), "n02", id="the workload with the most nodes"),
        pytest.param(("b", "a", "a", "ab"), "n03", id="a second workload breaks the tie"),
        pytest.param(("a", "a", "bc", "bc"), "n00", id="workloads on the same nodes count once"),
        pytest.param(("a", "bc", "d"), "n00", id="nothing is shared"),
        pytest.param(("a", *"b" * (MAX_QUEUE - 1)), "n01", id="the longest queue"),
        pytest.param(("a", *"b" * MAX_QUEUE), "n00", id="too long a queue"),
    ],
)
def test_the_first_node_is_the_one_that_most_others_wait_for(
    apps: tuple[str, ...], first: str
) -> None:
    assert sync(drifted_pool(*apps)) == [first]


@pytest.mark.parametrize(
    "settings",
    [
        {"first_created": DUE},
        {"first_created": NEARLY_DUE},
        {"cooldownAfter": "20h"},
        {"parallelism": 1},
        {"jobs": {"closeBefore": "1h"}},
    ],
    ids=str,
)
def test_the_order_of_expiry_stays_where_it_matters(settings: dict[str, Any]) -> None:
    assert sync(drifted_pool("a", "b", "b", **settings)) == ["n00"]


@pytest.mark.parametrize(("cooldown", "rotated"), [("10m", ["n00", "n03"]), ("20h", ["n00"])])
def test_a_lane_is_kept_idle_for_a_waiting_node_only_if_time_is_short(
    cooldown: str, rotated: list[str]
) -> None:
    run = drifted_pool("abx", "ac", "ab", "c", cooldownAfter=cooldown)
    sync(run)
    assert sync(run) == rotated


def test_the_first_rotation_waits_until_karpenter_has_marked_the_other_nodes() -> None:
    run = drifted_pool("a", "b", "b")
    mark_drifted(run, n00=NOW, n01=None, n02=None)
    assert sync(run) == []
    mark_drifted(run, n01=NOW, n02=NOW)
    run.cluster.now = later(NOW, 2)
    assert sync(run) == ["n01"]


def test_a_drift_that_is_dated_in_the_future_delays_nothing() -> None:
    run = drifted_pool("a")
    mark_drifted(run, n00=later(NOW, 3600))
    assert sync(run) == ["n00"]


def test_a_node_is_read_once_for_the_order() -> None:
    run = drifted_pool(*ascii_lowercase[:25])
    waiting = {f"list pods node-n{number:02}" for number in range(2, 25)}
    sync(run)
    assert waiting <= set(run.cluster.reads)
    run.cluster.reads.clear()
    assert sync(run) == ["n00", "n01"]
    # Before each start, the trial reads its share of the old nodes.
    assert len(waiting.intersection(run.cluster.reads)) <= MAX_SURVEYED < len(waiting)
