"""Hosts that aren't fit to be the successor, and what becomes of them."""

from noderotation.simulator.verdict.queries import is_leaving
from tests.support.scenarios.catalogue.surges import NEVER, ONE_NODE
from tests.support.scenarios.driver import COUNTING, RotationDriver, begin
from tests.support.scenarios.manifests import NAMESPACE, ZONES, Shape
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage
from tests.support.scenarios.usable import is_work
from tests.support.scenarios.wishes import CPU

AGENT = "example.com/agent-not-ready"


@scenario(takes=45)
def a_host_is_not_initialized(stage: Stage) -> None:
    """The placeholder runs, and the old node stays until Karpenter calls the new one Initialized."""
    driver = begin(stage, ONE_NODE)
    driver.world.amend_template(startupTaints=[{"key": AGENT, "effect": "PreferNoSchedule"}])
    driver.govern()
    driver.ask()
    _stays_while_tainted(driver, driver.placeholder("Running").object["spec"]["nodeName"])


@scenario(takes=45)
def a_taint_comes_late(stage: Stage) -> None:
    """The old node stays while a taint that came after the placeholder keeps its Pods off the new one."""
    driver = begin(stage, ONE_NODE)
    host = driver.hold_with_a_successor()
    driver.up()
    stage.api.patch("Node", host, {"spec": {"taints": [{"key": AGENT, "effect": "NoSchedule"}]}})
    driver.thaw()
    _stays_while_tainted(driver, host)


def _stays_while_tainted(driver: RotationDriver, host: str) -> None:
    (claim,) = driver.originals
    driver.stays("the candidate is kept", driver.kept(claim))
    driver.stage.api.patch("Node", host, {"spec": {"taints": None}})
    driver.finish()

    assert driver.complaints() == []
    assert driver.reports() == [("RotationCompleted", claim)]


@scenario(takes=70, long=True)
def a_taint_never_goes(stage: Stage) -> None:
    """A node that registers and never takes Pods goes with the attempt that brought it."""
    driver = begin(stage, ONE_NODE)
    driver.world.amend_template(startupTaints=[{"key": AGENT, "effect": "NoSchedule"}])
    driver.govern(surge={"readyTimeout": "40s", "retryBackoff": "1h"})
    driver.ask()
    driver.failed(driver.originals[0])
    _is_as_before(driver)


@scenario(takes=35)
def a_successor_outlives_its_policy(stage: Stage) -> None:
    """The node that came for a surge goes when the policy does, though the pool's budget is 0."""
    driver = begin(stage, ONE_NODE)
    driver.hold_with_a_successor()
    driver.up()
    stage.api.delete("RotationPolicy", driver.pool)
    _is_as_before(driver)


def _is_as_before(driver: RotationDriver) -> None:
    (claim,), (brought,) = driver.originals, driver.brought()
    driver.gone(brought)
    driver.rest()

    assert driver.world.claims() == [claim]
    assert driver.kept(claim)()
    assert not driver.world.node_of(claim)["spec"].get("unschedulable")


@scenario(takes=70, long=True)
def the_cordon_waits_for_the_successor(stage: Stage) -> None:
    """With cordon WhenReady a failed attempt cordons nothing, and the next one only at its end."""
    driver = begin(stage, Shape(stateful=0, extra={"cpu": "1"}))
    (claim,) = driver.originals
    driver.world.register_after(NEVER)
    driver.govern(surge={"cordon": "WhenReady", "readyTimeout": "30s", "retryBackoff": "1h"})
    driver.ask()
    driver.failed(claim)
    (reaped,) = driver.brought()
    driver.gone(reaped)
    driver.world.register_after("0s")
    driver.amend(surge={"readyTimeout": "5m", "retryBackoff": "1s"})
    driver.finish()

    failed, done = driver.rotations()
    assert failed.cordoned is None
    assert done.cordoned is not None
    assert driver.placeholder("Running").revision < done.cordoned.revision
    assert (
        driver.complaints(excused=[f"{reaped} was deleted", "before the node was cordoned"]) == []
    )


@scenario(takes=55, long=True)
def a_pod_lands_before_the_cordon(stage: Stage) -> None:
    """With cordon WhenReady what came to the old node meanwhile counts: a larger successor comes."""
    driver = begin(stage, Shape(stateful=0, extra={"cpu": "500m"}))
    driver.world.allow(CPU, "1", "4")
    driver.govern(surge={"cordon": "WhenReady"})
    driver.ask()
    driver.placeholder()
    driver.freeze()
    driver.marked(driver.placeholder("Running").object["spec"]["nodeName"])
    driver.up()
    (late,) = driver.world.lodge("late", "2")
    driver.thaw()
    driver.finish()

    assert late["spec"]["nodeName"] == driver.rotations()[0].node
    assert driver.successor_label(CPU) == "4"
    assert driver.complaints(without=COUNTING, excused=["before the node was cordoned"]) == []


@scenario(takes=70, long=True)
def half_full_nodes_are_all_due(stage: Stage) -> None:
    """A node that is due itself is no successor, so no Pod moves twice."""
    world = begin(stage, Shape(stateful=0, zones=ZONES[:1], extra={"cpu": "1500m"})).world
    world.lodge("ballast", "2")
    world.lodge("second", "1500m")
    stage.api.delete("Deployment", f"{world.name}-ballast", NAMESPACE)
    ballast = f"app={world.name}-ballast"
    stage.wait_until("there is room", lambda: not stage.api.find("Pod", labelSelector=ballast))
    driver = RotationDriver(stage, world)
    stage.wait_until("both can be rotated", lambda: len(world.initialized_nodes()) == 2)
    driver.govern()
    driver.ask()
    driver.finish()

    assert not {one.host for one in driver.rotations()} & set(driver.originals)
    work = (one for one in driver.changes if one.kind == "Pod" and is_work(one.object))
    assert (
        len({one.name for one in work if is_leaving(one.object) and "ballast" not in one.name}) == 2
    )
    assert driver.complaints() == []
