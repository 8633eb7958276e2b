"""Scenarios in which a rotation would harm workloads, and must wait, roll back or halt instead."""

from datetime import timedelta

from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.lifecycle import all_replaced
from noderotation.simulator.verdict.queries import CLOSED, has_condition, is_ready, label, node_of
from noderotation.simulator.verdict.rotations import most_at_once
from tests.support.scenarios.apps import RACES, begin_apps, begin_members, budget_over, most_missing
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.faults import (
    NEVER_READY,
    PROBED_POD,
    crash_pod,
    fail_pod,
    ready_after,
    set_drifted,
    set_image,
)
from tests.support.scenarios.manifests import NAMESPACE, Shape
from tests.support.scenarios.policies import SAFETY
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage


@scenario(takes=70)
def a_bad_image_halts_the_pool(stage: Stage) -> None:
    """If Pods never become Ready on a new image, only one node is drained although three lanes are free."""
    with stage.probing():
        driver = begin_apps(stage, (1, 1, 1), Shape(grace="2m", pod_annotations=PROBED_POD))
        world = driver.world
        set_image(world, "never")
        driver.govern({"parallelism": 3}, safety=SAFETY | {"recoveryTimeout": "10s"})
        driver.ask()
        first = driver.anchor()
        halted = driver.reported("RotationHalted", driver.pool).object
        # The trial can fail before the rotation, or its verification, has ended.
        driver.gone(first)
        stage.wait_until("the successor is released", driver.is_idle)
        driver.stays("nothing else starts", driver.unanchored)

    (broken,) = (pod for pod in world.pods() if not is_ready(pod))
    assert halted["type"] == "Warning"
    assert f"Deployment {NAMESPACE}/{broken['metadata']['labels']['app']}." in halted["message"]
    assert "The new image is" in halted["message"]
    assert [one.claim for one in driver.rotations()] == [first]
    assert set(driver.originals) - set(world.claims()) == {first}
    assert _complaints(driver) == []


@scenario(takes=170)
def pods_crash_after_their_verification(stage: Stage) -> None:
    """If Pods are OOM-killed on a new image only after they were verified, two of three nodes are drained."""
    driver = begin_apps(stage, (1, 1, 1), Shape(grace="2m"))
    world = driver.world
    set_image(world, "0s")
    driver.govern(safety=SAFETY | {"recoveryTimeout": "30s"})
    first, second, third = driver.originals
    faulty = []
    for claim in (first, second):
        (name,) = _pods_on(driver, claim)
        app = name.rsplit("-", 2)[0]
        driver.ask_for(claim)
        driver.gone(claim)
        stage.wait_until("the rotation is verified", driver.is_idle)
        (moved,) = (pod for pod in world.pods() if name_of(pod).startswith(f"{app}-"))
        faulty.append(moved["spec"]["nodeName"])
        crash_pod(world, name_of(moved), timedelta(seconds=10), stage.now())
    driver.ask_for(third)
    halted = driver.reported("RotationHalted", driver.pool).object
    stage.wait_until(
        "the faulty nodes are closed",
        lambda: all(label(stage.api.get("Node", node), CLOSED) for node in faulty),
    )
    driver.stays("the third node is kept", driver.kept(third))

    assert "OOMKilled (exit code 137)" in halted["message"]
    assert [one.claim for one in driver.rotations()] == [first, second]


@scenario(takes=60, long=True)
def a_daemon_set_fails_on_the_successor(stage: Stage) -> None:
    """The old node is kept if a DaemonSet that is Ready there does not become Ready on the successor."""
    driver = begin(stage, Shape(stateful=0))
    (claim,) = driver.originals
    # With OnDelete, only the Pods of new nodes get the changed template.
    broken = {
        "updateStrategy": {"type": "OnDelete", "rollingUpdate": None},
        "template": {"metadata": {"annotations": NEVER_READY}},
    }
    selector = f"pool={driver.pool},kind=daemon"
    stage.wait_until(
        "the DaemonSet is Ready",
        lambda: any(map(is_ready, stage.api.find("Pod", labelSelector=selector))),
    )
    stage.api.patch("DaemonSet", driver.pool, {"spec": broken}, NAMESPACE)
    driver.govern({"readyTimeout": "30s", "retryBackoff": "1h"})
    driver.ask()
    failed = driver.reported("RotationFailed", claim).object
    (successor,) = driver.brought()
    driver.gone(successor)
    driver.rest()
    driver.stays("the old node is kept", driver.kept(claim))

    assert f"DaemonSet {NAMESPACE}/{driver.pool} " in failed["message"]
    assert not driver.world.node_of(claim)["spec"].get("unschedulable")
    assert "draining" not in driver.states(claim)


@scenario(takes=130, long=True)
def a_degraded_stateful_set_waits(stage: Stage) -> None:
    """While one of three members is down, the nodes of the other two are skipped, even without a PDB."""
    driver = begin_members(stage, (3,))
    down, healthy = _fail_first_member(driver)
    driver.govern()
    for claim in healthy:
        driver.ask_for(claim)
    assert f"until Pod {down} is Ready" in driver.refused("WorkloadDegraded")
    stage.api.delete("Pod", down, NAMESPACE)
    driver.finish(healthy)

    assert max(most_missing(driver).values()) == 1
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in healthy]
    assert _complaints(driver) == []


@scenario(takes=110, long=True)
def the_delete_waits_for_an_evicted_pod(stage: Stage) -> None:
    """If another controller evicts a Pod of the workload just before the delete, the delete waits for it."""
    driver = begin_members(stage, (3,), Shape(pod_annotations=ready_after("15s")))
    claim, other, _ = driver.originals
    (evicted,) = _pods_on(driver, other)
    driver.govern()
    driver.ask_for(claim)
    driver.placeholder()
    driver.freeze()
    driver.marked(driver.placeholder("Running").object["spec"]["nodeName"])
    stage.api.delete("Pod", evicted, NAMESPACE)
    driver.thaw()
    driver.finish([claim])

    assert most_missing(driver) == {driver.pool: 1}
    assert driver.reports() == [("RotationCompleted", claim)]
    assert _complaints(driver) == []


@scenario(takes=150, long=True)
def a_quorum_without_budgets(stage: Stage) -> None:
    """Three one-replica StatefulSets of one application lose one Pod at a time, despite three lanes."""
    _rotate_quorum(stage, with_budgets=False)


@scenario(takes=150, long=True)
def a_quorum_with_a_budget_each(stage: Stage) -> None:
    """A PDB for each member of a quorum does not let several members be drained at once."""
    _rotate_quorum(stage, with_budgets=True)


@scenario(takes=70, long=True)
def every_new_node_is_drifted(stage: Stage) -> None:
    """If the successor of a node that drifted early drifts too, rotations for drift stop with a Warning."""
    driver = begin_apps(stage, (1,))
    world, (claim,) = driver.world, driver.originals
    set_drifted(world, claim, drifted=True)
    # The successor must drift before it is ready, or a race would decide whether the old node is deleted.
    world.register_after("20s")
    driver.govern(rotateDrifted=True)
    driver.launched()
    (successor,) = set(world.claims()) - {claim}
    set_drifted(world, successor, drifted=True)
    warning = driver.reported("DriftLoop").object
    driver.gone(successor)
    driver.rest()
    driver.stays("nothing else starts", driver.unanchored, 15.0)

    assert warning["type"] == "Warning"
    assert (claim in warning["message"], successor in warning["message"]) == (True, True)
    assert [one.claim for one in driver.rotations()] == [claim]
    assert driver.brought() == [successor]
    assert driver.kept(claim)()
    assert has_condition(world.claim(claim), "Drifted")
    assert driver.reports() == []


@scenario(takes=120, own_server=True, long=True)
def successors_get_ready_in_an_outage(stage: Stage) -> None:
    """Successors that became ready while no sync was possible are used, although readyTimeout has passed."""
    driver = begin_apps(stage, (1, 1, 1))
    driver.world.register_after("10s")
    driver.govern({"parallelism": 3, "readyTimeout": "30s"})
    driver.ask()
    stage.wait_until("three nodes are launched", lambda: len(driver.world.claims()) == 6)
    stage.hooks.kill()
    stage.pause(35.0)
    assert len(driver.world.initialized_nodes()) == 6
    stage.hooks.start()
    driver.finish()

    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
    assert len(driver.rotations()) == 3
    assert driver.complaints(without=RACES if stage.crowded else ()) == []


def _rotate_quorum(stage: Stage, *, with_budgets: bool) -> None:
    labels = {"app.kubernetes.io/name": "quorum", "app.kubernetes.io/instance": stage.name}
    driver = begin_members(stage, (1, 1, 1), Shape(pod_annotations=ready_after("10s")), **labels)
    if with_budgets:
        members = (f"{driver.pool}-{number}" for number in range(3))
        stage.api.apply_objects(*(budget_over(one, key="member") for one in members))
    driver.govern({"parallelism": 3})
    driver.ask()
    driver.finish()

    assert most_missing(driver) == {driver.pool: 1}
    assert most_at_once(driver.rotations()) == 1
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
    assert driver.complaints(without=RACES if stage.crowded else ()) == []


def _fail_first_member(driver: RotationDriver) -> tuple[str, list[str]]:
    """Make the StatefulSet's first Pod fail. Return its name, and the NodeClaims of the other Pods."""
    down = f"{driver.pool}-0-0"
    fail_pod(driver.world, down)
    return down, [claim for claim in driver.originals if down not in _pods_on(driver, claim)]


def _pods_on(driver: RotationDriver, claim: str) -> list[str]:
    node, pods = node_of(driver.world.claim(claim)), driver.world.pods()
    return [pod["metadata"]["name"] for pod in pods if pod["spec"].get("nodeName") == node]


def _complaints(driver: RotationDriver) -> list[str]:
    """Return the verdict's complaints about a pool of which only some nodes were to be rotated."""
    return driver.complaints(without=[all_replaced])
