"""Scenarios with the MoveFirst strategy. Those with the graceful drain are in ``real/e2e/drain``."""

from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.objects import name_of, uid_of
from noderotation.simulator.verdict.lifecycle import all_replaced
from noderotation.simulator.verdict.queries import RETURNS, annotation, is_leaving, is_ready
from tests.support.scenarios.apps import begin_together, budget_over, most_missing
from tests.support.scenarios.databases import protect_primary, set_role
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage


@scenario(takes=50)
def the_last_of_two_replicas_is_kept(stage: Stage) -> None:
    """If two replicas share a node and no new Pod can start anywhere, the second replica keeps running."""
    pair = lodgers(stage.name, "pair", "500m", 2)
    pair["spec"]["template"]["metadata"]["annotations"] = PROBED_POD
    pair["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"] = "Always"
    with stage.probing():
        stage.api.apply_objects(budget_over(name_of(pair)))
        # After a deletion, Karpenter would force the second replica out within this grace period.
        driver = begin_together(stage, pair, Shape(grace="5s"))
        world = driver.world
        (claim,) = driver.originals
        node = name_of(world.node_of(claim))
        originals = set(map(uid_of, world.pods()))
        world.annotate_node(node, {MISSING_IMAGES: "work"})
        annotate_new_nodes(world, {MISSING_IMAGES: "work"})
        driver.govern(strategy="MoveFirst")
        driver.ask()
        stage.wait_until("a new Pod fails", lambda: any(map(is_pull_failing, world.pods())))
        driver.amend(safety={"recoveryTimeout": "1s"})
        warning = driver.reported("MoveReturned", claim).object
        driver.cleared(after=driver.state("moving", claim).revision)
        stage.wait_until("the empty successor is gone", lambda: world.claims() == [claim])
    stage.catch_up(driver.pool)

    assert [pod["spec"].get("nodeName") for pod in world.pods()] == [node, node]
    assert [uid_of(pod) in originals for pod in world.pods() if is_ready(pod)] == [True]
    assert most_missing(driver) == {name_of(pair): 1}
    assert warning["type"] == "Warning"
    assert "ImagePullBackOff" in warning["message"]
    assert claim in str(annotation(world.pool(), RETURNS))
    assert driver.complaints(without=(all_replaced,)) == []


@scenario(takes=50)
def a_replica_leaves_before_its_primary(stage: Stage) -> None:
    """A primary and its replica leave their node in turn, although the operator waits for the replica."""
    database = lodgers(stage.name, "db", "500m", 2)
    database["kind"] = "StatefulSet"
    database["spec"] |= {"serviceName": stage.name, "podManagementPolicy": "Parallel"}
    driver = begin_together(stage, database, Shape(grace=None))
    (claim,) = driver.originals
    primary, replica = driver.world.pods()
    protect_primary(stage, name_of(database), name_of(primary))
    driver.govern(strategy="MoveFirst")
    driver.ask()

    def has_replica_moved() -> bool:
        pod = stage.api.find_one("Pod", name_of(replica), NAMESPACE)
        return pod is not None and is_ready(pod) and uid_of(pod) != uid_of(replica)

    def is_primary_kept() -> bool:
        pod = stage.api.get("Pod", name_of(primary), NAMESPACE)
        return uid_of(pod) == uid_of(primary) and not is_leaving(pod)

    # The scenario plays an operator that switches over only when no replica is left on the cordoned node.
    stage.wait_until("the replica is Ready on another node", has_replica_moved)
    set_role(stage, name_of(primary), "replica")
    driver.stays("the former primary stays while no Pod has the role", is_primary_kept, 3.0)
    set_role(stage, name_of(replica), "primary")
    driver.finish()

    assert driver.states(claim) == ["pending", "moving", "draining"]
    assert most_missing(driver) == {name_of(database): 1}
    assert driver.reports() == [("RotationCompleted", claim)]
    # A primary's node is cordoned only once the successor is ready, because the cordon starts the failover.
    assert driver.complaints(excused=["before the node was cordoned"]) == []
