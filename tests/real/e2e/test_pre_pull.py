"""The pre-pull Pod on the real API server. KWOK reports the Pod as running without pulling anything."""

from hooks import names
from tests.support.real.e2e.one_node import LIMIT_RANGE, POOL, one_node, stage
from tests.support.real.e2e.stage import RealStage

__all__ = ["stage"]


def test_the_pod_is_admitted_created_once_and_removed_before_the_drain(stage: RealStage) -> None:
    driver, claim, _ = one_node(stage)
    stage.api.apply_objects(LIMIT_RANGE)
    try:
        driver.govern({"cooldownAfter": "3s"}, prePull={"enabled": True, "failurePolicy": "Fail"})
        driver.ask()
        driver.finish()
    finally:
        stage.api.kubectl("delete", "limitrange", POOL, f"--namespace={names.NAMESPACE}")

    name = names.PRE_PULL_PREFIX + claim
    changes = [one for one in driver.changes if one.kind == "Pod" and one.name == name]
    (added,), (removed,) = ([one for one in changes if one.type == t] for t in ("ADDED", "DELETED"))
    (rotation,) = driver.rotations()
    assert rotation.deleted is not None
    assert removed.revision < rotation.deleted.revision
    assert [one["image"] for one in added.object["spec"]["volumes"]] == [
        {"reference": "work", "pullPolicy": "Always"}
    ]
    assert added.object["metadata"]["ownerReferences"][0]["name"] == driver.pool
    namespace = stage.api.get("Namespace", names.NAMESPACE)
    assert namespace["metadata"]["labels"]["pod-security.kubernetes.io/enforce"] == "restricted"
    assert driver.complaints() == []
