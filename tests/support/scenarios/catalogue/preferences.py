"""Pods that prefer to be apart, on nodes that have room for all of them."""

from typing import Final

from noderotation.simulator.verdict.queries import is_leaving, is_ready
from tests.support.scenarios.apps import begin_apps
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.manifests import NAMESPACE, ZONES, Shape, lodgers
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.wishes import preferably_apart_from

_INSTANCES: Final = 3


class DatabaseOperator:
    """Plays an operator that owns its Pods directly, and recreates each one under its old name."""

    def __init__(self, stage: Stage, pool: str) -> None:
        """Create nothing yet."""
        self._api = stage.api
        self._pool = pool
        self._names = [f"{pool}-db-{number}" for number in range(_INSTANCES)]
        # Any custom resource can stand for the database, and every cluster of the tests has this kind.
        owner = stage.api.get("KWOKNodeClass", pool)
        self._owner = {
            "apiVersion": owner["apiVersion"],
            "kind": owner["kind"],
            "name": pool,
            "uid": owner["metadata"]["uid"],
            "controller": True,
        }

    def reconcile(self) -> list[str]:
        """Create the missing instances, and return the Node of each Ready instance."""
        nodes: list[str] = []
        for name in self._names:
            pod = self._api.find_one("Pod", name, NAMESPACE)
            if pod is None:
                self._api.apply_objects(self._instance(name))
            elif is_ready(pod) and not is_leaving(pod):
                nodes.append(pod["spec"]["nodeName"])
        return nodes

    def remove(self) -> None:
        """Delete the instances."""
        for name in self._names:
            self._api.delete("Pod", name, NAMESPACE)

    def _instance(self, name: str) -> Object:
        apart = preferably_apart_from({"app": f"{self._pool}-db"})
        template = lodgers(self._pool, "db", "100m", **apart)["spec"]["template"]
        metadata = {"name": name, "namespace": NAMESPACE, "ownerReferences": [self._owner]}
        return {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": template["metadata"] | metadata,
            "spec": template["spec"],
        }


@scenario(takes=90)
def database_instances_stay_apart(stage: Stage) -> None:
    """Three small instances with preferred anti-affinity are on three nodes before and after a rotation."""
    # Large Pods make Karpenter provision the three nodes, and are deleted once the instances run there.
    world = begin_apps(stage, [_INSTANCES], Shape(zones=ZONES[:1])).world
    operator = DatabaseOperator(stage, world.name)
    stage.wait_until("the instances are Ready", lambda: len(operator.reconcile()) == _INSTANCES)
    stage.api.delete("Deployment", f"{world.name}-0", NAMESPACE)
    stage.wait_until("only the instances are left", lambda: len(world.pods()) == _INSTANCES)
    assert len(set(operator.reconcile())) == _INSTANCES
    driver = RotationDriver(stage, world)

    def is_rotated() -> bool:
        nodes = operator.reconcile()
        assert len(set(nodes)) == len(nodes), f"two instances share a node: {nodes}"
        return len(nodes) == _INSTANCES and not set(driver.originals) & set(world.claims())

    driver.govern()
    driver.ask()
    stage.wait_until("all nodes are rotated", is_rotated, 600)
    driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
    operator.remove()
