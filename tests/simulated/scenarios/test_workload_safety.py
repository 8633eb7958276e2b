"""Tests whole rotations that could harm workloads and that last too long for a real control plane."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from functools import partial

import pytest

from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import DEAD, KUBELET
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.history import replay
from noderotation.simulator.verdict.queries import (
    has_condition,
    is_leaving,
    is_ready,
    label,
    node_of,
)
from noderotation.simulator.verdict.rotations import rotations
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.faults import NEVER_READY, fail_pod, not_ready, set_drifted, set_image
from tests.support.scenarios.hard_pools import Pools
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, ZONES, Shape, job, lodgers
from tests.support.scenarios.policies import OPERATOR_MANAGED, SAFETY, policy, stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import CPU
from tests.support.scenarios.world import World

MINUTE = 60
HOUR = 60 * MINUTE
DEFAULTS: Object = {}
"""The default settings of ``safety``: a recoveryTimeout of 15 minutes and a canarySoak of 5 minutes."""


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def _deleted(stage: Pools) -> list[str]:
    """Return the NodeClaims that rotations have deleted, in order."""
    return [one.claim for one in rotations(stage.changes, "pa") if one.deleted is not None]


def _pods(stage: Pools, app: str) -> list[Object]:
    return stage.api.find("Pod", labelSelector=f"app=pa-{app}")


def _claim_of(world: World, pod: Object) -> str:
    return next(c for c in world.claims() if node_of(world.claim(c)) == pod["spec"]["nodeName"])


def _fewest_ready(stage: Pools, app: str) -> int:
    """Return the smallest number of Ready Pods that the app has had since the first rotation began."""
    begun = rotations(stage.changes, "pa")[0].anchored.revision
    return min(
        sum(is_ready(p) for p in moment.world["Pod"].values() if label(p, "app") == f"pa-{app}")
        for moment in replay(stage.changes)
        if moment.change.revision >= begun
    )


def _members(stage: Pools) -> None:
    """Create the StatefulSet ``pa-db``, whose three Pods need a node each."""
    members = lodgers("pa", "db", "3", 3)
    members["kind"] = "StatefulSet"
    members["spec"] |= {"serviceName": "db", "podManagementPolicy": "Parallel"}
    stage.api.apply_objects(members)
    stage.pause(MINUTE)


def _allow(stage: Pools, app: str, disruptions: int) -> None:
    change = {"spec": {"maxUnavailable": disruptions}}
    stage.api.patch("PodDisruptionBudget", f"pa-{app}", change, NAMESPACE)


def _halt_on_a_bad_image(stage: Pools) -> World:
    """Rotate four nodes in four lanes onto an image on which no Pod becomes Ready."""
    world = stage.pool(Shape(grace="2m"))
    for name in "abcd":
        stage.app(name, "3")
    set_image(world, "never")
    stage.rotate({"parallelism": 4, "cooldownAfter": "30s"}, safety=DEFAULTS)
    stage.pause(25 * MINUTE)
    return world


@pytest.mark.long
def test_a_bad_image_costs_one_node_and_a_fixed_image_ends_the_halt(stage: Pools) -> None:
    world = _halt_on_a_bad_image(stage)
    (broken,) = (pod for pod in stage.pods("Running") if not is_ready(pod))
    (halted,) = stage.told("RotationHalted")
    assert (len(_deleted(stage)), len(world.claims())) == (1, 4)
    assert f"Deployment {NAMESPACE}/{label(broken, 'app')} failed on new nodes" in halted
    # This provider reports no image that could be pinned.
    assert "Next step: Revert the latest change to NodePool pa or its node class." in halted

    set_image(world, None)
    stage.rotate({"parallelism": 4, "cooldownAfter": "30s"}, safety=DEFAULTS)
    stage.pause(20 * MINUTE)
    assert len(stage.told("RotationResumed")) == 1
    assert len(_deleted(stage)) == 5
    assert [is_ready(pod) for pod in stage.pods("Running")] == [True] * 4


@pytest.mark.slow
def test_successors_that_turn_not_ready_after_four_minutes_halt_the_pool(stage: Pools) -> None:
    world = stage.pool()
    for name in "abcd":
        stage.app(name, "3")
    originals = set(world.claims())
    set_image(world, "0s")
    stage.rotate({"cooldownAfter": "30s"}, safety=DEFAULTS)
    for _ in range(4 * 30):
        stage.pause(15)
        for claim in set(world.claims()) - originals:
            _fail_after_four_minutes(stage, world.claim(claim))

    assert len(_deleted(stage)) == 1
    assert len(originals & set(world.claims())) == 3
    assert "turned NotReady" in stage.told("RotationHalted")[0]
    assert stage.told("RotationResumed") == []


def _fail_after_four_minutes(stage: Pools, claim: Object) -> None:
    age = stage.now() - datetime.fromisoformat(claim["metadata"]["creationTimestamp"])
    node = stage.api.find_one("Node", node_of(claim)) if age >= timedelta(minutes=4) else None
    if node is not None and is_ready(node):
        stage.api.patch("Node", name_of(node), {"metadata": {"annotations": {KUBELET: DEAD}}})
        stage.api.patch("Node", name_of(node), not_ready(node), subresource="status")


@pytest.mark.slow
def test_the_second_replica_stays_while_the_first_one_pulls_its_image(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3", 2)
    set_image(world, "15m")
    stage.rotate({"cooldownAfter": "10m"}, safety=DEFAULTS)
    stage.pause(45 * MINUTE)

    assert len(_deleted(stage)) == 2
    assert _fewest_ready(stage, "a") == 1
    assert [is_ready(pod) for pod in _pods(stage, "a")] == [True, True]


@pytest.mark.slow
def test_nodes_under_a_closed_budget_are_rotated_only_on_their_last_chance(stage: Pools) -> None:
    world = stage.pool(Shape(lifetime="4h", grace="5m"))
    _members(stage)
    stage.api.apply_objects(budget_over("pa-db"))
    world.live_for("720h")
    down, *others = _pods(stage, "db")
    healthy = sorted(_claim_of(world, pod) for pod in others)
    # A node that is protected keeps its failed Pod, which a rotation would otherwise repair.
    world.annotate_node(down["spec"]["nodeName"], {DO_NOT_DISRUPT: "true"})
    fail_pod(world, name_of(down))
    stage.rotate(safety=SAFETY | {"onLastChance": "Rotate"})
    stage.pause(2 * HOUR)
    assert (_deleted(stage), stage.told("LastChance")) == ([], [])
    assert "PodDisruptionBudget pa-db" in stage.told("DisruptionNotAllowed")[0]

    stage.pause(2 * HOUR - 2 * MINUTE)
    assert sorted(_deleted(stage)) == healthy
    forced = " ".join(stage.told("LastChance"))
    assert [name_of(pod) in forced for pod in others] == [True, True]
    assert stage.told("RotationExpired") == []


@pytest.mark.slow
def test_each_member_waits_until_the_operator_opens_its_budget_again(stage: Pools) -> None:
    stage.pool(Shape(grace="1h"))
    _members(stage)
    stage.api.apply_objects(budget_over("pa-db"))
    originals = {pod["metadata"]["uid"] for pod in _pods(stage, "db")}

    def moved() -> int:
        staying = {pod["metadata"]["uid"] for pod in _pods(stage, "db") if not is_leaving(pod)}
        return len(originals - staying)

    def have_moved(count: int) -> bool:
        return moved() == count

    stage.rotate({"cooldownAfter": "10m"})
    for count in (1, 2):
        stage.wait_until("a member moves", partial(have_moved, count), 10 * MINUTE)
        _allow(stage, "db", 0)
        stage.pause(3 * HOUR)
        assert (moved(), len(_deleted(stage))) == (count, count)
        _allow(stage, "db", 1)
    stage.pause(10 * MINUTE)
    assert (moved(), len(stage.told("RotationCompleted"))) == (3, 3)


@pytest.mark.slow
@pytest.mark.parametrize("protection", ["true", "4h"])
def test_a_protected_job_finishes_while_the_other_nodes_are_rotated(
    stage: Pools, protection: str
) -> None:
    world = stage.pool(Shape(grace="1h"))
    stage.api.apply_objects(job("pa", "3", {DO_NOT_DISRUPT: protection}))
    stage.pause(MINUTE)
    (of_the_job,), (pod,) = world.claims(), map(name_of, _pods(stage, "job"))
    stage.app("a", "3")
    stage.app("b", "3")
    others = set(world.claims()) - {of_the_job}
    stage.rotate()
    stage.pause(2 * HOUR)
    assert set(_deleted(stage)) == others
    assert is_ready(stage.api.get("Pod", pod, NAMESPACE))
    assert f"Pod {NAMESPACE}/{pod} " in stage.told("JobProtected")[0]

    stage.api.patch("Pod", pod, {"status": {"phase": "Succeeded"}}, NAMESPACE, "status")
    stage.pause(10 * MINUTE)
    assert of_the_job not in world.claims()


@pytest.mark.slow
def test_nodes_of_mixed_sizes_get_one_new_node_each(stage: Pools) -> None:
    world = stage.pool(Shape(allowed={CPU: ["2", "4", "8"]}, zones=ZONES[:1]))
    for number, cpu in enumerate(["1500m", "7500m", "7500m", "3500m"] * 2):
        stage.app(f"app{number}", cpu)
    originals = set(world.claims())
    stage.rotate({"parallelism": 4, "cooldownAfter": "30s"})
    stage.pause(20 * MINUTE)

    created = {one.name for one in stage.changes if one.kind == "NodeClaim"} - originals
    assert (len(originals), len(created)) == (8, 8)
    assert set(world.claims()) == created
    for rotation in rotations(stage.changes, "pa"):
        assert _cpus(stage, rotation.host) == _cpus(stage, rotation.claim)


def _cpus(stage: Pools, claim: str) -> str | None:
    last = next(c for c in reversed(stage.changes) if c.kind == "NodeClaim" and c.name == claim)
    return label(last.object, CPU)


@pytest.mark.long
def test_a_drift_loop_stays_stopped_for_hours(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3")
    stage.api.apply_objects(policy("pa", rotateDrifted=True, safety=DEFAULTS))

    def drift_every_node() -> bool:
        for claim in world.claims():
            set_drifted(world, claim, drifted=True)
        return False

    with pytest.raises(TimeoutError):
        stage.wait_until("the end of the observation", drift_every_node, 2 * HOUR)
    assert (len(stage.told("RotationStarted")), len(world.claims())) == (1, 1)
    assert "noderotation resume pa" in stage.told("DriftLoop")[-1]


def test_a_node_that_is_drifted_for_two_seconds_is_kept(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3")
    (claim,) = world.claims()
    stage.api.apply_objects(policy("pa", rotateDrifted=True))
    stage.pause(20 * MINUTE)
    set_drifted(world, claim, drifted=True)
    stage.pause(2)
    assert len(stage.told("RotationStarted")) == 1
    set_drifted(world, claim, drifted=False)
    stage.pause(10 * MINUTE)

    assert (world.claims(), _deleted(stage)) == ([claim], [])
    assert not has_condition(world.claim(claim), "Drifted")
    assert not world.node_of(claim)["spec"].get("unschedulable")
    assert stage.told("RotationFailed") == []


def test_an_operators_pod_on_each_node_counts_like_a_daemon_set_pod(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3200m")
    (claim,) = world.claims()

    def run_the_operator() -> bool:
        for node in stage.api.find("Node"):
            name = f"agent-{name_of(node)}"
            is_usable = is_ready(node) and not node["spec"].get("taints")
            if is_usable and not stage.api.find_one("Pod", name, NAMESPACE):
                stage.api.apply_objects(_agent(name, name_of(node)))
        return claim not in world.claims()

    run_the_operator()
    stage.pause(MINUTE)
    stage.rotate()
    stage.wait_until("the node is rotated", run_the_operator, 20 * MINUTE)
    stage.pause(MINUTE)

    assert len({one.name for one in stage.changes if one.kind == "NodeClaim"}) == 2
    assert [is_ready(pod) for pod in _pods(stage, "a")] == [True]
    assert stage.told("RotationFailed") == []


def _agent(name: str, node: str) -> Object:
    """Return the Pod that an operator creates for a Node, with ``spec.nodeName`` already set."""
    template = lodgers("pa", "agent", "470m", nodeName=node)["spec"]["template"]
    owner = {"apiVersion": "example.com/v1", "kind": "Agent", "name": name, "uid": name}
    metadata = template["metadata"] | {
        "name": name,
        "namespace": NAMESPACE,
        "ownerReferences": [owner | {"controller": True}],
    }
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}


def test_a_budget_that_opens_after_the_cordon_blocks_only_until_the_policy_names_it(
    stage: Pools,
) -> None:
    world = stage.pool(Shape(grace=None))
    stage.app("a", "3")
    (claim,) = world.claims()
    strict = budget_over("pa-a")
    strict["metadata"]["labels"] = OPERATOR_MANAGED
    strict["spec"]["maxUnavailable"] = 0
    stage.api.apply_objects(strict)
    stage.rotate(safety=DEFAULTS)
    stage.pause(5 * MINUTE)
    assert (len(stage.told("DrainCannotEnd")), stage.told("RotationStarted")) == (1, [])

    stage.rotate(safety=SAFETY)
    stage.wait_until("the drain begins", lambda: world.is_deleting(claim))
    _allow(stage, "a", 1)
    stage.pause(2 * MINUTE)
    assert len(stage.told("RotationCompleted")) == 1
    assert [is_ready(pod) for pod in _pods(stage, "a")] == [True]


def _crash_loop(stage: Pools, apps: str, minutes: int) -> None:
    """Rotate onto an image on which the Pods of ``apps`` are Ready for 30 seconds in every 330."""
    old = set(map(name_of, stage.api.find("Node")))
    stage.rotate({"cooldownAfter": "30s", "parallelism": 4}, safety=DEFAULTS)
    for _ in range(2 * minutes):
        for pod in stage.pods("Running"):
            if pod["spec"]["nodeName"] not in old and label(pod, "app") and not is_leaving(pod):
                age = stage.now() - datetime.fromisoformat(pod["metadata"]["creationTimestamp"])
                crashes = str(label(pod, "app")).removeprefix("pa-") in set(apps)
                _set_ready(stage, pod, ready=not crashes or age.total_seconds() % 330 < 30)
        stage.pause(30)


def _set_ready(stage: Pools, pod: Object, *, ready: bool) -> None:
    if is_ready(pod) != ready:
        change = {"status": str(ready), "lastTransitionTime": stamp(stage.now())}
        conditions = [
            c | change if c["type"] == "Ready" else c for c in pod["status"]["conditions"]
        ]
        stage.api.patch("Pod", name_of(pod), {"metadata": {"annotations": NEVER_READY}}, NAMESPACE)
        stage.api.patch(
            "Pod", name_of(pod), {"status": {"conditions": conditions}}, NAMESPACE, "status"
        )


@pytest.mark.slow
def test_a_crash_looping_pod_neither_passes_the_soak_nor_ends_the_halt(stage: Pools) -> None:
    world = stage.pool(Shape(grace="2m"))
    for app in "ab":
        stage.app(app, "2500m")
        stage.app(f"healthy-{app}", "1")
    set_image(world, "never")
    _crash_loop(stage, "ab", 29)
    assert len(_deleted(stage)) == 1
    assert stage.told("RotationHalted")
    assert not stage.told("RotationResumed")
