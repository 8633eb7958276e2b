"""Whole NodePools: two at once, one that goes, one that has nothing to do."""

import sys

from noderotation.simulator.verdict.deadlines import before_the_deadline
from noderotation.simulator.verdict.lifecycle import (
    all_replaced,
    cordoned_first,
    one_at_a_time,
    successor_first,
)
from noderotation.simulator.verdict.protection import protected_meanwhile
from noderotation.simulator.verdict.queries import POOL_LABEL, PREFIX
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.interposer import Rule
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage

ALL_GO_AT_ONCE = (
    successor_first,
    cordoned_first,
    one_at_a_time,
    protected_meanwhile,
    before_the_deadline,
    all_replaced,
)
"""What nobody promises when a NodePool is deleted: Karpenter takes all its nodes with it."""


@scenario(takes=80, long=True)
def two_pools_at_once(stage: Stage) -> None:
    """Two NodePools are rotated at the same time, each one node after the other."""
    drivers = [begin(stage, suffix=suffix) for suffix in ("-one", "-two")]
    for driver in drivers:
        driver.govern()
    for driver in drivers:
        driver.ask()
    for driver in drivers:
        driver.finish()

    one, two = ([r for r in driver.rotations() if r.cleared] for driver in drivers)
    assert any(
        a.anchored.revision < b.cleared.revision and b.anchored.revision < a.cleared.revision
        for a in one
        for b in two
        if a.cleared and b.cleared
    ), "some of their rotations overlap"
    for driver in drivers:
        assert driver.complaints() == []
        assert sorted(driver.reports()) == [("RotationCompleted", c) for c in driver.originals]


@scenario(takes=80)
def a_pool_is_deleted(stage: Stage) -> None:
    """A NodePool that is being deleted loses all our marks; its placeholder goes with it."""
    driver = begin(stage)
    world, api = driver.world, stage.api
    world.register_after("20s")
    world.block_drains()
    driver.govern()
    driver.ask()
    driver.placeholder()
    api.delete("NodePool", driver.pool, foreground=True)
    stage.wait_until("no Node is marked", lambda: _marked(driver) == [])
    world.require_available(0)
    stage.wait_until("the NodePool is gone", lambda: not api.find_one("NodePool", driver.pool))
    stage.wait_until("the placeholder is gone", driver.no_placeholder)
    stage.wait_until("its nodes are gone", lambda: world.claims() == world.ready_nodes() == [])
    driver.stage.catch_up(driver.pool)

    assert driver.complaints(without=ALL_GO_AT_ONCE) == []
    assert driver.reports() == []


@scenario(own_server=True, takes=150)
def an_idle_pool(stage: Stage) -> None:
    """After a rotation, minutes go by without a single write, a status or an Event."""
    driver = begin(stage)
    driver.govern()
    driver.ask_for(driver.originals[0])
    driver.finish(driver.originals[:1])
    policy = stage.api.get("RotationPolicy", driver.pool)
    assert policy["status"]["conditions"], "somebody keeps the status"
    idles(driver, stage.idle)

    assert driver.complaints(without=[all_replaced]) == []  # only one of them was to be rotated
    assert driver.reports() == [("RotationCompleted", driver.originals[0])]


def idles(driver: RotationDriver, seconds: float) -> None:
    """Let time go by, and see that the hook server writes only its heartbeat, and the pool stays as it is.

    Whatever it writes counts, so it has no other pools: an Event's name doesn't tell whom it is about.
    """
    before = _state(driver)
    writes = [Rule(method, ".*", times=sys.maxsize) for method in ("POST", "PATCH", "DELETE")]
    with driver.stage.intercept(*writes):
        driver.stage.pause(seconds)
    hits = [hit for one in writes for hit in one.hits]
    assert [hit for hit in hits if "/status/lastSyncAt" not in hit.body] == []
    assert len(hits) <= seconds / 60 + 1
    assert _state(driver) == before


def _marked(driver: RotationDriver) -> list[str]:
    nodes = driver.stage.api.find("Node", labelSelector=f"karpenter.sh/nodepool={driver.pool}")
    return [
        f"{key} on {node['metadata']['name']}"
        for node in nodes
        for key in {**node["metadata"]["annotations"], **node["metadata"]["labels"]}
        if key.startswith(PREFIX)
    ]


def _state(driver: RotationDriver) -> list[Object]:
    """Each object that we ever write: as they are, but of Nodes what we may write.

    Their own status is written again and again by whoever keeps them alive. The policy's is ours.
    """
    api, selector = driver.stage.api, f"{POOL_LABEL}={driver.pool}"
    policies = [
        {"spec": one["spec"], "status": one["status"] | {"lastSyncAt": None}}
        for one in api.find("RotationPolicy")
        if one["metadata"]["name"] == driver.pool
    ]
    things = [driver.world.pool(), *api.find("NodeClaim", labelSelector=selector)]
    nodes = api.find("Node", labelSelector=selector)
    return [
        *policies,
        *({"kept": one["metadata"]["name"], "as": _version(one)} for one in things),
        *(
            {
                "spec": one["spec"],
                **{key: one["metadata"].get(key) for key in ("name", "labels", "annotations")},
            }
            for one in nodes
        ),
    ]


def _version(thing: Object) -> str:
    version: str = thing["metadata"]["resourceVersion"]
    return version
