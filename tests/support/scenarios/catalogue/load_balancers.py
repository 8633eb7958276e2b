"""Nodes that are targets of a load balancer."""

from datetime import datetime, timedelta

from noderotation.simulator.verdict.queries import PREFIX
from tests.support.scenarios.apps import begin_apps
from tests.support.scenarios.load_balancers import service, taken_out
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage


@scenario(takes=90)
def a_node_is_deregistered(stage: Stage) -> None:
    """A node leaves its load balancers before its drain, unless it has a Local Service's only endpoint."""
    driver = begin_apps(stage, (1, 1))
    stage.api.apply_objects(service(stage.name, app=f"{stage.name}-0"))
    (pod,) = driver.world.await_lodgers("1")
    node = pod["spec"]["nodeName"]
    (claim,) = (c for c in driver.originals if driver.world.claim(c)["status"]["nodeName"] == node)
    driver.govern(surge={"deregistrationDelay": "8s"})
    driver.ask()
    driver.finish()

    assert driver.complaints() == []
    labelled = taken_out(driver.changes)
    assert list(labelled) == [node]
    began = labelled[node].object["metadata"]["annotations"][f"{PREFIX}deregistered-at"]
    deleted = driver.deleted(claim).object["metadata"]["deletionTimestamp"]
    assert datetime.fromisoformat(deleted) - datetime.fromisoformat(began) > timedelta(seconds=8)
    (other,) = set(driver.originals) - {claim}
    assert stage.name in driver.reported("DeregistrationSkipped", other).object["message"]
