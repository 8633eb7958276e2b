"""A scenario with the rarer kinds of controller, each of which needs its own permission to be read."""

from noderotation.simulator.verdict.queries import PREFIX, annotation, is_ready
from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import Shape, job, lodgers
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage

_OLD_ONLY = {"noderotation-e2e/old": "true"}


@scenario(takes=70)
def each_kind_of_controller(stage: Stage) -> None:
    """A Job and a bare ReplicaSet are verified, and a DaemonSet of only the old node blocks nothing."""
    driver = begin(stage, Shape(stateful=0))
    pool, (claim,) = driver.pool, driver.originals
    node = driver.world.node_of(claim)["metadata"]["name"]
    stage.api.patch("Node", node, {"metadata": {"labels": _OLD_ONLY}})
    stage.api.apply_objects(
        job(pool, "100m"),
        lodgers(pool, "bare", "100m") | {"kind": "ReplicaSet"},
        lodgers(pool, "agent", "10m", None, nodeSelector={"pool": pool, **_OLD_ONLY}),
    )
    for name in ("job", "bare", "agent"):
        driver.world.await_lodgers(name)
    # The Job never finishes, and only a Job that is evicted has to be verified.
    driver.govern(jobs={"enabled": False})
    driver.ask_for(claim)
    driver.finish()

    # The `verifying` record lists no workloads if they have recovered before the old node is gone.
    versions = [change.object for change in driver.changes if driver.is_pool(change)]
    assert any(annotation(version, f"{PREFIX}verifying") for version in versions)
    records = (annotation(version, f"{PREFIX}moving") for version in reversed(versions))
    verified = next(record for record in records if record)
    assert (f"{pool}-job" in verified, f"{pool}-bare" in verified) == (True, True)
    moved = stage.api.find("Pod", labelSelector=f"app in ({pool}-job,{pool}-bare)")
    assert len([pod for pod in moved if is_ready(pod)]) == 2
    assert driver.complaints() == []
    assert driver.reports() == [("RotationCompleted", claim)]
