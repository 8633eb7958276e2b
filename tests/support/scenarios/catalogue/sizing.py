"""What a successor must be like, and when there is no room for one."""

from tests.support.scenarios.catalogue.endings import WITHOUT_A_SURGE
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage

ZONE = "topology.kubernetes.io/zone"
SPECIAL = {"example.com/widget": "2", "hugepages-2Mi": "536870912"}
"""What the instance type with 7 CPUs has beside the usual, enough for one Pod."""


@scenario()
def extended_resources_and_hugepages(stage: Stage) -> None:
    """A placeholder asks for extended resources and huge pages as the Pods do, limits included."""
    driver = begin(stage, Shape(cpu="7", extra=SPECIAL))
    driver.govern()
    driver.ask()
    resources = driver.placeholder().object["spec"]["containers"][0]["resources"]
    driver.finish()

    assert resources["limits"].keys() == resources["requests"].keys()
    assert {key: resources["limits"][key] for key in SPECIAL} == SPECIAL
    assert {key: resources["requests"][key] for key in SPECIAL} == SPECIAL
    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario(takes=80)
def a_successor_in_the_same_zone(stage: Stage) -> None:
    """Each successor is in the zone of the node that it replaces."""
    driver = begin(stage, Shape(stateful=1, stateless=2))
    driver.govern()
    driver.ask()
    driver.finish()

    zones = [
        (_zone(driver, one.node), _zone(driver, _host(driver, one.claim)))
        for one in driver.rotations()
    ]
    assert len(zones) == 3
    assert [before for before, _ in zones] == [after for _, after in zones]
    assert driver.complaints() == []


@scenario()
def limits_leave_no_room(stage: Stage) -> None:
    """Nothing starts while the NodePool's limits have no room for a successor."""
    driver = begin(stage)
    stage.wait_until("both nodes are counted", lambda: _used(driver, "nodes") == "2")
    cpu = _used(driver, "cpu")
    used = float(cpu[:-1]) / 1000 if cpu.endswith("m") else float(cpu)
    _limit(driver, int(used) + 1)
    driver.govern()
    driver.ask()
    driver.stays("nothing starts", driver.unanchored, 8.0)
    _limit(driver, 40)
    driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario(takes=90)
def a_static_pool(stage: Stage) -> None:
    """A static NodePool can't surge: nothing starts until a fallback is allowed."""
    driver = begin(stage, Shape(static=2, lifetime="10m", grace="10s"))
    driver.world.live_for("720h")
    driver.govern(surge={"readyTimeout": "9m"})
    driver.ask()
    driver.stays("nothing starts", driver.unanchored, 8.0)
    driver.amend(surge={"forcefulFallback": {"enabled": True}})
    driver.finish()

    assert driver.complaints(without=WITHOUT_A_SURGE) == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


def _used(driver: RotationDriver, resource: str) -> str:
    used: str = driver.world.pool().get("status", {}).get("resources", {}).get(resource, "0")
    return used


def _limit(driver: RotationDriver, cpus: int) -> None:
    limits = {"limits": {"cpu": str(cpus)}}
    driver.stage.api.patch("NodePool", driver.pool, {"spec": limits})


def _zone(driver: RotationDriver, node: str) -> str:
    zones = [c.object["metadata"]["labels"][ZONE] for c in driver.changes if c.name == node]
    return zones[-1] if zones else ""


def _host(driver: RotationDriver, claim: str) -> str:
    pods: list[Object] = [
        c.object for c in driver.changes if c.name == f"noderotation-surge-{claim}"
    ]
    hosts: list[str] = [pod["spec"]["nodeName"] for pod in pods if "nodeName" in pod["spec"]]
    return hosts[-1]
