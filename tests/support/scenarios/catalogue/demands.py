"""What is asked of a successor, in pools whose nodes aren't all alike."""

from noderotation.simulator.verdict.capacity import parse_amount
from noderotation.simulator.verdict.lifecycle import all_replaced, one_new_node_each
from tests.support.scenarios.catalogue.surges import ONE_NODE
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, ZONES, Shape, lodgers
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.usable import successor_usable
from tests.support.scenarios.wishes import (
    CAPACITY,
    CPU,
    FAMILY,
    LICENCE,
    ZONE,
    apart_from,
    mounting,
    on_any_of,
    rule,
    spread,
    zonal_volume,
)

LITTLE = {"cpu": "100m"}


@scenario(takes=40)
def pods_have_wishes_of_their_own(stage: Stage) -> None:
    """The successor has what selectors, affinities and volumes ask for, though others cost less."""
    stage.api.apply_objects(*zonal_volume(stage.name, ZONES[1]))
    dear = {FAMILY: ["m"], LICENCE: ["paid"]}
    driver = begin(stage, Shape(stateful=0, zones=ZONES[1:2], allowed=dear))
    world = driver.world
    world.lodge("licensed", "100m", nodeSelector={"pool": driver.pool, LICENCE: "paid"})
    either = on_any_of(rule(CPU, "Gt", "64"), rule(FAMILY, "NotIn", "c", "s"))
    world.lodge("choosy", "100m", **either, **mounting(stage.name))
    world.allow(FAMILY, "c", "s", "m")
    world.allow(LICENCE, "free", "paid")
    world.allow(ZONE, *ZONES)
    driver.govern(surge={"matchNodeRequirements": {"required": [CAPACITY]}})
    driver.ask()
    driver.finish()

    assert [driver.successor_label(key) for key in (*dear, ZONE)] == ["m", "paid", ZONES[1]]
    assert driver.complaints() == []


@scenario(takes=40, long=True)
def many_small_pods(stage: Stage) -> None:
    """A node with 16 Pod slots has room for the requests of 25 small Pods, and is no successor."""
    driver = begin(stage, Shape(stateful=0, cpu="2", extra=LITTLE))
    driver.world.lodge("small", "10m", 24)
    driver.world.allow(CPU, "1", "2")
    driver.renew()

    assert driver.successor_label(CPU) == "2"
    assert driver.complaints() == []


@scenario(takes=40)
def pods_shun_each_other(stage: Stage) -> None:
    """A node with room is no successor where it runs a Pod that the moving one may not join."""
    _needs_a_new_node(stage, apart_from({"pool": stage.name, "budgeted": "yes"}))


@scenario(takes=40, long=True)
def pods_are_spread_by_host(stage: Stage) -> None:
    """A node with room is no successor where one more Pod would break a spread constraint."""
    _needs_a_new_node(stage, spread({"pool": stage.name, "budgeted": "yes"}, minDomains=2))


def _needs_a_new_node(stage: Stage, wishes: Object) -> None:
    shape = Shape(stateful=0, stateless=2, zones=ZONES[:1], extra=LITTLE, wishes=wishes)
    driver = begin(stage, shape)
    driver.renew(driver.originals[0])

    assert driver.complaints(without=[all_replaced]) == []
    assert [one.host for one in driver.rotations()] == driver.brought()[:1]


@scenario(takes=40)
def a_reservation_is_used_up(stage: Stage) -> None:
    """A node on the last slot of a reservation gets a successor on demand, at the first attempt."""
    driver = _last_of_its_kind(stage, "reserved")
    driver.renew()

    assert driver.successor_label(CAPACITY) == "on-demand"
    assert driver.reports() == [("RotationCompleted", *driver.originals)]
    assert driver.complaints() == []


@scenario(takes=55)
def spot_is_sold_out(stage: Stage) -> None:
    """After an attempt that got no spot node the next takes one on demand, in the same zone."""
    driver = _last_of_its_kind(stage, "spot")
    (claim,) = driver.originals
    zone = driver.world.node_of(claim)["metadata"]["labels"][ZONE]
    driver.govern(surge={"readyTimeout": "15s", "retryBackoff": "1h"})
    driver.ask()
    driver.failed(claim)
    driver.amend(surge={"readyTimeout": "5m", "retryBackoff": "1s"})
    driver.finish()

    assert [driver.successor_label(key) for key in (CAPACITY, ZONE)] == ["on-demand", zone]
    assert driver.reports() == [("RotationFailed", claim), ("RotationCompleted", claim)]
    assert driver.complaints() == []


def _last_of_its_kind(stage: Stage, capacity: str) -> RotationDriver:
    """KWOK never runs out. So the node is labelled as what its instance type isn't offered as."""
    driver = begin(stage, Shape(stateful=0, cpu="7", allowed={CAPACITY: [capacity, "on-demand"]}))
    (claim,) = driver.originals
    stage.wait_until("Karpenter is done with it", lambda: bool(driver.world.initialized_nodes()))
    labelled = {"metadata": {"labels": {CAPACITY: capacity}}}
    stage.api.patch("NodeClaim", claim, labelled)
    stage.api.patch("Node", driver.world.node_of(claim)["metadata"]["name"], labelled)
    return driver


@scenario(takes=50, long=True)
def a_daemon_set_has_come_since(stage: Stage) -> None:
    """A DaemonSet for which the old node had no room counts: the placeholder is cut, with a Warning."""
    driver = begin(stage, ONE_NODE)
    driver.world.lodge("filling", "1200m")
    stage.api.apply_objects(lodgers(driver.pool, "agent", "500m", None))
    driver.renew()
    driver.world.await_lodgers("filling")

    assert _millicores(driver) == 3900 - 100 - 500
    assert (
        driver.reported("SurgeClampBandExceeded", driver.originals[0]).object["type"] == "Warning"
    )
    assert driver.reports() == [("RotationCompleted", *driver.originals)]
    assert driver.complaints(without=[successor_usable, one_new_node_each, all_replaced]) == []


@scenario(takes=40, long=True)
def pods_are_resized_in_place(stage: Stage) -> None:
    """A Pod that shrinks counts with what it still has, one that can never grow without its wish."""
    driver = begin(stage, ONE_NODE)
    (shrinking,), (stuck,) = driver.world.pods(), driver.world.lodge("stuck", "1")
    _has(stage, shrinking, "2700m")
    _has(
        stage, stuck, "300m", {"type": "PodResizePending", "status": "True", "reason": "Infeasible"}
    )
    driver.renew()

    assert _millicores(driver) == 2700 + 300
    assert driver.complaints() == []


def _has(stage: Stage, pod: Object, cpu: str, *conditions: Object) -> None:
    """Say as its kubelet would what a Pod really has."""
    granted = {"allocatedResources": {"cpu": cpu}, "resources": {"requests": {"cpu": cpu}}}
    status = {
        "containerStatuses": [one | granted for one in pod["status"]["containerStatuses"]],
        "conditions": [*pod["status"]["conditions"], *conditions],
    }
    stage.api.patch("Pod", pod["metadata"]["name"], {"status": status}, NAMESPACE, "status")


def _millicores(driver: RotationDriver) -> int:
    (container,) = driver.placeholder().object["spec"]["containers"]
    return int(parse_amount(container["resources"]["requests"]["cpu"]) * 1000)


@scenario(takes=50, long=True)
def the_pool_has_smaller_nodes_now(stage: Stage) -> None:
    """After a host was ruled out the placeholder asks for no more than the pool can still bring."""
    world = begin(stage, Shape(stateful=0, zones=ZONES[:1], extra=LITTLE)).world
    (first,) = world.claims()
    world.allow(CPU, "8")
    world.lodge("large", "5")
    stage.wait_until("both take Pods", lambda: len(world.initialized_nodes()) == 2)
    driver = RotationDriver(stage, world)
    world.allow(CPU, "1")
    (other,) = set(driver.originals) - {first}
    world.annotate_node(world.node_of(other)["metadata"]["name"], {DO_NOT_DISRUPT: "true"})
    driver.ask_for(other)
    driver.renew(first)

    assert driver.successor_label(CPU) == "1"
    assert driver.reports() == [("RotationCompleted", first)]


@scenario(takes=50, long=True)
def a_daemon_set_takes_the_last_slot(stage: Stage) -> None:
    """A node whose Pod slots were all taken before a DaemonSet came is renewed, with a Warning."""
    driver = begin(stage, Shape(stateful=0, cpu="1", extra=LITTLE))
    driver.world.lodge("small", "10m", 14)
    stage.api.apply_objects(lodgers(driver.pool, "agent", "10m", None))
    driver.renew()
    driver.world.await_lodgers("small", 14)

    warning = driver.reported("SurgeClampBandExceeded", driver.originals[0])
    assert "(pods: 15 requested, 14 available)" in warning.object["message"]
    assert "Any of these Pods may have to wait" in warning.object["message"]
    assert driver.reports() == [("RotationCompleted", *driver.originals)]


@scenario(takes=45, long=True)
def a_spread_by_zone_is_out_of_balance(stage: Stage) -> None:
    """A Pod that may not come back to its zone is named in a Warning before its node goes."""
    world = begin(stage, Shape(stateful=0, zones=ZONES[:1])).world
    (first,) = world.claims()
    world.lodge("web", "100m", 2, **spread({"app": f"{world.name}-web"}, ZONE))
    world.allow(ZONE, *ZONES[:2])
    world.lodge("far", "2", nodeSelector={"pool": world.name, ZONE: ZONES[1]})
    driver = RotationDriver(stage, world)
    driver.renew(first)

    warning = driver.reported("PodsMayWait", first)
    assert warning.revision < driver.deleted(first).revision
    assert f"the skew in {ZONES[0]} is already 2" in warning.object["message"]
    assert len({pod["spec"]["nodeName"] for pod in world.await_lodgers("web", 2)}) == 2
