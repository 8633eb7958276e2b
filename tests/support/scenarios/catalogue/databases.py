"""A scenario with a database whose primary has a PDB of its own. The scenario plays the operator."""

from noderotation.simulator.cluster.objects import name_of, uid_of
from noderotation.simulator.verdict.lifecycle import all_replaced
from noderotation.simulator.verdict.queries import is_ready, node_of
from tests.support.scenarios.apps import begin_members
from tests.support.scenarios.databases import protect_primary, set_role
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage


@scenario(takes=80)
def a_primary_waits_for_its_failover(stage: Stage) -> None:
    """The primary's node is rolled back while the role stays, and is rotated once the role has moved."""
    driver = begin_members(stage, (2,))
    world = driver.world
    primary, replica = world.pods()
    node = primary["spec"]["nodeName"]
    (claim,) = (name for name in driver.originals if node_of(world.claim(name)) == node)
    protect_primary(stage, driver.pool, name_of(primary))
    driver.govern(surge={"retryBackoff": "1h"})
    driver.ask_for(claim)

    def is_cordoned() -> bool:
        return bool(stage.api.get("Node", node)["spec"].get("unschedulable"))

    # The operator ignores the first cordon, as it does if no replica can take over.
    stage.wait_until("the primary's node is cordoned", is_cordoned)
    driver.stays("the primary's node stays", driver.kept(claim), 3.0)
    driver.amend(surge={"readyTimeout": "1s"})
    failed = driver.failed(claim)
    warning = driver.reported("RotationFailed", claim).object["message"]
    survivor = stage.api.get("Pod", name_of(primary), NAMESPACE)
    assert f"PodDisruptionBudget {driver.pool}-primary" in warning
    assert (uid_of(survivor), is_ready(survivor)) == (uid_of(primary), True)
    assert not is_cordoned()

    (unused,) = driver.brought()
    driver.gone(unused)
    driver.amend(surge={"readyTimeout": "5m", "retryBackoff": "1s"})
    stage.wait_until("the primary's node is cordoned again", is_cordoned)
    set_role(stage, name_of(primary), "replica")
    driver.stays("the node stays while no Pod has the role", driver.kept(claim), 3.0)
    promoted = set_role(stage, name_of(replica), "primary")
    driver.finish([claim])

    first, second = driver.rotations()
    assert first.cordoned is not None
    assert second.cordoned is not None
    assert driver.placeholder("Running").revision < first.cordoned.revision
    assert driver.placeholder("Running", failed.revision).revision < second.cordoned.revision
    assert driver.deleted(claim).revision > int(promoted["metadata"]["resourceVersion"])
    assert uid_of(stage.api.get("Pod", name_of(replica), NAMESPACE)) == uid_of(replica)
    excused = [f"{unused} was deleted", "before the node was cordoned"]
    assert driver.complaints(without=(all_replaced,), excused=excused) == []
