"""Successors that don't come up, or don't stay up."""

from noderotation.simulator.verdict.lifecycle import all_replaced, one_new_node_each
from tests.support.scenarios.driver import PLACEHOLDERS, begin
from tests.support.scenarios.manifests import NAMESPACE, Shape
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage

ONE_NODE = Shape(stateful=0)
NEVER = "60m"
HUGE = Shape(stateful=0, cpu="64", extra={"cpu": "60"})
ROOM = "59"
"""CPUs for all placeholders: far more than those of all others ask for, and one too few for a huge one."""


@scenario(takes=110)
def a_surge_never_gets_ready(stage: Stage) -> None:
    """A successor that doesn't come up is reaped, all is undone, and it is tried again later."""
    driver = begin(stage, ONE_NODE)
    (claim,) = driver.originals
    driver.world.register_after(NEVER)
    driver.govern(surge={"readyTimeout": "40s", "retryBackoff": "1h"})
    driver.ask()
    driver.failed(claim)
    (reaped,) = driver.brought()
    driver.gone(reaped)
    assert driver.no_placeholder()
    assert not driver.world.node_of(claim)["spec"].get("unschedulable")
    driver.world.register_after("0s")
    driver.amend(surge={"retryBackoff": "1s"})
    driver.finish()

    assert driver.complaints(excused=[f"{reaped} was deleted"]) == []
    assert driver.states(claim) == ["pending", "failed", "pending", "draining"]
    assert driver.reports() == [("RotationFailed", claim), ("RotationCompleted", claim)]


@scenario(takes=80)
def a_quota_refuses_the_placeholder(stage: Stage) -> None:
    """A placeholder that the API server refuses is told as such, and the attempt fails in time."""
    driver = begin(stage, HUGE)
    (claim,) = driver.originals
    stage.api.apply_objects(_quota(stage.name))
    try:
        stage.wait_until("the quota is in force", lambda: _is_in_force(stage))
        driver.govern(surge={"readyTimeout": "35s", "retryBackoff": "1h"})
        driver.ask()
        failed = driver.failed(claim)
        refused = stage.wait_for(
            "the refusal is told of the NodePool",
            lambda c: (
                c.kind == "Event"
                and c.object["reason"] == "SyncError"
                and c.object["involvedObject"]["name"] == driver.pool
                and "exceeded quota" in c.object["message"]
            ),
        )
    finally:
        stage.api.delete("ResourceQuota", stage.name, PLACEHOLDERS)
    driver.amend(surge={"retryBackoff": "1s"})
    driver.finish()

    assert refused.revision < failed.revision
    assert driver.complaints() == []
    assert driver.states(claim) == ["pending", "failed", "pending", "draining"]
    assert driver.reports() == [("RotationFailed", claim), ("RotationCompleted", claim)]


@scenario()
def a_placeholder_is_preempted(stage: Stage) -> None:
    """Work that needs the successor takes it, and the next placeholder brings another one."""
    driver = begin(stage, ONE_NODE)
    (claim,) = driver.originals
    host = driver.hold_with_a_successor()
    stage.api.apply_objects(_intruder(stage.name, host))
    stage.wait_until("the placeholder is preempted", driver.no_placeholder)
    driver.stays("the candidate is kept", driver.kept(claim))
    driver.thaw()
    driver.finish()

    assert driver.complaints(without=[one_new_node_each, all_replaced]) == []
    assert len(driver.brought()) >= 2
    assert driver.reports() == [("RotationCompleted", claim)]


@scenario(long=True)
def a_placeholder_fails(stage: Stage) -> None:
    """A placeholder that ends as Failed is replaced, and the rotation goes on."""
    driver = begin(stage, ONE_NODE)
    driver.world.register_after("8s")
    driver.govern()
    driver.ask()
    first = driver.placeholder()
    failed = {"status": {"phase": "Failed"}}
    stage.api.patch("Pod", first.name, failed, PLACEHOLDERS, "status")
    second = driver.placeholder("Running", after=first.revision)
    driver.finish()

    assert second.object["metadata"]["uid"] != first.object["metadata"]["uid"]
    assert driver.complaints() == []
    assert driver.reports() == [("RotationCompleted", claim) for claim in driver.originals]


@scenario()
def a_successor_is_lost_at_the_last_moment(stage: Stage) -> None:
    """Between the two writes of the pass that deletes the placeholder goes: nothing is deleted."""
    driver = begin(stage)
    first, second = driver.in_turn()
    placeholder = f"noderotation-surge-{first}"
    lost = driver.patch(
        '"draining"', first, after=lambda _: stage.api.delete("Pod", placeholder, PLACEHOLDERS)
    )
    driver.govern()
    with stage.intercept(lost):
        driver.ask()
        driver.finish()

    assert driver.complaints() == []
    assert driver.states(first) == ["pending", "draining", "pending", "draining"]
    assert driver.states(second) == ["pending", "draining"]


@scenario()
def a_host_leaves(stage: Stage) -> None:
    """A successor that somebody deletes is no successor: another one comes before the delete."""
    driver = begin(stage, ONE_NODE)
    (claim,) = driver.originals
    host = driver.hold_with_a_successor()
    (brought,) = driver.brought()
    stage.api.delete("NodeClaim", brought)
    stage.wait_until("the placeholder leaves that host", driver.no_placeholder)
    driver.stays("the candidate is kept", driver.kept(claim))
    driver.thaw()
    driver.finish()

    assert host not in driver.world.ready_nodes()
    by_hand = [f"{brought} was deleted", f"{brought} was removed although the NodePool recorded no"]
    assert driver.complaints(without=[one_new_node_each], excused=by_hand) == []
    assert driver.reports() == [("RotationCompleted", claim)]


@scenario(takes=90)
def a_candidates_node_goes(stage: Stage) -> None:
    """Somebody deletes the candidate's Node while its successor comes up: that is an expiry."""
    driver = begin(stage, ONE_NODE)
    (claim,) = driver.originals
    driver.world.register_after("30s")
    driver.govern()
    driver.ask()
    driver.launched()
    stage.api.delete("Node", driver.world.node_of(claim)["metadata"]["name"])
    driver.reported("RotationExpired", claim)
    driver.finish()

    assert driver.complaints(without=[all_replaced], excused=[f"{claim} was deleted"]) == []
    assert driver.states(claim) == ["pending", "expired"]
    assert driver.reports() == [("RotationExpired", claim)]


def _quota(name: str) -> Object:
    return {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": {"name": name, "namespace": PLACEHOLDERS},
        "spec": {"hard": {"requests.cpu": ROOM}},
    }


def _is_in_force(stage: Stage) -> bool:
    found = stage.api.find_one("ResourceQuota", stage.name, PLACEHOLDERS)
    return bool(found and found.get("status", {}).get("hard"))


def _intruder(name: str, host: str) -> Object:
    """A Pod of ordinary priority that fits nowhere but on the successor."""
    fields = [{"key": "metadata.name", "operator": "In", "values": [host]}]
    required = {"nodeSelectorTerms": [{"matchFields": fields}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}
    resources = {"requests": {"cpu": "2500m"}}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": f"{name}-intruder", "namespace": NAMESPACE, "labels": {"pool": name}},
        "spec": {
            "affinity": affinity,
            "terminationGracePeriodSeconds": 1,
            "containers": [{"name": "work", "image": "work", "resources": resources}],
        },
    }
