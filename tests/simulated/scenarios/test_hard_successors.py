"""Successors that are not what their NodeClaims promise: too small, unhealthy, or never ready for Pods.

The conditions, taints and helper Pods are shaped as in the providers' sources.
"""

import json
from collections.abc import Iterator

import pytest
from click.testing import CliRunner

from hooks import names
from noderotation.commands.main import group
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.karpenter.instancetypes import instance_type
from noderotation.simulator.cluster.objects import name_of
from tests.support.scenarios.foreseen import KINDS
from tests.support.scenarios.hard_pools import Pools
from tests.support.scenarios.manifests import NAMESPACE, ZONES, Shape, lodgers
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import CPU, rule
from tests.support.scenarios.world import World

GPU, TYPE = "nvidia.com/gpu", names.INSTANCE_TYPE_LABEL
SMALL, LARGE = "c-4x-amd64-linux", "c-8x-amd64-linux"
STARTUP_TAINT = {"key": "ebs.csi.aws.com/agent-not-ready", "effect": "NoExecute"}
ONE_ZONE = Shape(zones=ZONES[:1])


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def _nodes(stage: Pools) -> set[str]:
    return {name_of(node) for node in stage.api.find("Node")}


def _next_node(stage: Pools) -> str:
    known = _nodes(stage)
    stage.wait_until("a new Node exists", lambda: bool(_nodes(stage) - known), 600)
    (new,) = _nodes(stage) - known
    return new


def _advertise(stage: Pools, node: str, amounts: Object) -> None:
    stage.api.patch("Node", node, {"status": {"allocatable": amounts}}, subresource="status")


def _report(stage: Pools, node: str, condition: str) -> None:
    kind, status = condition.split("=")
    others = (c for c in stage.api.get("Node", node)["status"]["conditions"] if c["type"] != kind)
    conditions = [*others, {"type": kind, "status": status}]
    stage.api.patch("Node", node, {"status": {"conditions": conditions}}, subresource="status")


def _warnings(stage: Pools) -> set[str]:
    events = (one.object for one in stage.changes if one.kind == "Event")
    ours = (one for one in events if name_of(one).startswith("noderotation-"))
    return {one["reason"] for one in ours if one["type"] == "Warning"}


def _longest_wait(stage: Pools) -> float:
    """Return how many seconds a Pod that replaced an evicted one had no node."""
    began = next(one.at for one in stage.changes if one.kind == "RotationPolicy")
    born: dict[str, float] = {}
    bound: dict[str, float] = {}
    for one in stage.changes:
        if one.kind == "Pod" and one.name.startswith("pa-a-"):
            born.setdefault(one.name, one.at)
            if one.object["spec"].get("nodeName"):
                bound.setdefault(one.name, one.at)
    return max(bound[name] - at for name, at in born.items() if at > began)


def _sizes(stage: Pools) -> list[int]:
    return sorted(int(node["metadata"]["labels"][CPU]) for node in stage.api.find("Node"))


def _answer(stage: Pools, *command: str) -> str:
    """Return what a command prints about a dump of the cluster, on one line."""
    items = [one for kind in KINDS for one in stage.api.find(kind)]
    dump = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    ran = CliRunner().invoke(group, [*command, "-", f"--at={stamp(stage.now())}"], input=dump)
    assert ran.exit_code == 0, ran.output
    return " ".join(ran.output.split())


def _share_a_gpu(stage: Pools) -> str:
    """Run eight Pods on the slices of one GPU, and return their Node."""
    context = stage.cluster.karpenter.context
    context.catalogue = context.catalogue.extended(
        *(instance_type(f"g-{n}x", cpu=n, memory="16Gi", more={GPU: "1"}) for n in (4, 8))
    )
    stage.pool(Shape(allowed={CPU: ["4", "8"]}))
    resources = {"requests": {"cpu": "450m", GPU: "1"}, "limits": {GPU: "1"}}
    containers = [{"name": "model", "image": "model", "resources": resources}]
    stage.app("a", "", containers=containers)
    (old,) = _nodes(stage)
    _advertise(stage, old, {GPU: "8"})
    stage.app("a", "", 8, containers=containers)
    return old


@pytest.mark.slow_except("4")
@pytest.mark.parametrize("cpus", [4, 8])
def test_the_drain_waits_for_every_slice_of_a_gpu(stage: Pools, cpus: int) -> None:
    old = _share_a_gpu(stage)
    if cpus == 8:
        stage.api.apply_objects(lodgers("pa", "agent", "600m", None))
    stage.renew()
    new = _next_node(stage)
    for slices in ("7", "8"):
        stage.pause(40)
        assert _nodes(stage) == {old, new}
        _advertise(stage, new, {GPU: slices})
    stage.pause(60)
    assert (_nodes(stage), _sizes(stage), _warnings(stage)) == ({new}, [cpus], set())
    assert _longest_wait(stage) < 5
    assert "should still fit" not in "".join(stage.told("SurgeClamped"))


@pytest.mark.slow
@pytest.mark.parametrize("slices", ["0", "4"])
def test_slices_that_never_come_are_named(stage: Pools, slices: str) -> None:
    old = _share_a_gpu(stage)
    stage.renew()
    new = _next_node(stage)
    _advertise(stage, new, {GPU: slices})
    stage.pause(330)
    assert _nodes(stage) == {old}
    slow = "PodDoesNotFit" if slices == "4" else "SurgeUnschedulable"
    for (message,) in (stage.told(slow), stage.told("RotationFailed")):
        assert (new in message, GPU in message) == (True, True)
        advice = "advertises 4 and the old Node 8. Configure the device plugin"
        assert (advice in message) == (slices == "4")


@pytest.mark.slow
def test_a_daemon_set_may_use_a_slice_of_the_only_gpu(stage: Pools) -> None:
    old = _share_a_gpu(stage)
    _advertise(stage, old, {GPU: "9"})
    resources = {"requests": {GPU: "1"}, "limits": {GPU: "1"}}
    monitor = {"name": "monitor", "image": "monitor", "resources": resources}
    stage.api.apply_objects(lodgers("pa", "agent", "", None, containers=[monitor]))
    stage.pause(10)
    stage.renew()
    new = _next_node(stage)
    stage.pause(40)
    assert _nodes(stage) == {old, new}
    _advertise(stage, new, {GPU: "9"})
    stage.pause(60)
    assert (_nodes(stage), _warnings(stage), stage.pods("Pending")) == ({new}, set(), [])


def _outgrow(stage: Pools, *rules: Object) -> None:
    """Fill a node with 4 CPUs, add a DaemonSet, and give the NodePool these requirements."""
    world = stage.pool()
    stage.app("a", "900m", 4)
    stage.api.apply_objects(lodgers("pa", "agent", "600m", None))
    world.amend_template(requirements=[rule(names.ARCH_LABEL, "In", "amd64"), *rules])


@pytest.mark.slow_except("cpus")
@pytest.mark.parametrize(
    "rules",
    [[rule(CPU, "In", "4", "8")], [rule(TYPE, "In", SMALL, LARGE)], []],
    ids=["cpus", "types", "any"],
)
def test_a_new_daemon_set_gets_a_larger_node(stage: Pools, rules: list[Object]) -> None:
    _outgrow(stage, *rules)
    World(stage, "pa").register_after("2m")
    stage.renew(surge={"readyTimeout": "6m"})
    stage.pause(240)
    assert (_sizes(stage), _warnings(stage)) == ([8], set())
    assert _longest_wait(stage) < 5


@pytest.mark.slow
@pytest.mark.parametrize("lost_at", [29, 150])
def test_a_larger_node_that_is_lost_is_requested_again(stage: Pools, lost_at: int) -> None:
    _outgrow(stage)
    world = World(stage, "pa")
    (old,) = world.claims()
    world.register_after("3m")
    stage.renew(surge={"readyTimeout": "15m"})
    stage.pause(lost_at)
    (lost,) = set(world.claims()) - {old}
    stage.api.delete("NodeClaim", lost)
    stage.pause(270)
    assert _sizes(stage) == [8]
    assert _longest_wait(stage) < 5


@pytest.mark.slow
@pytest.mark.parametrize(("failures", "cpus"), [(1, 8), (2, 4)])
def test_two_attempts_ask_for_a_larger_node(stage: Pools, failures: int, cpus: int) -> None:
    _outgrow(stage)
    world = World(stage, "pa")
    world.amend_template(startupTaints=[STARTUP_TAINT])
    stage.renew(surge={"readyTimeout": "2m", "retryBackoff": "2m"})
    stage.wait_until("attempts fail", lambda: len(stage.told("RotationFailed")) == failures, 600)
    world.amend_template(startupTaints=[])
    stage.pause(330)
    assert (len(stage.told("RotationCompleted")), max(_sizes(stage))) == (1, cpus)


@pytest.mark.slow
def test_a_slow_node_has_time_to_start_if_there_is_no_larger_one(stage: Pools) -> None:
    _outgrow(stage, rule(CPU, "Lt", "6"))
    World(stage, "pa").register_after("3m40s")
    stage.renew()
    stage.pause(330)
    assert (len(stage.told("RotationCompleted")), stage.told("RotationFailed")) == (1, [])


@pytest.mark.slow
def test_growth_names_the_limits_that_it_uses(stage: Pools) -> None:
    _outgrow(stage)
    stage.limit("12")
    stage.renew()
    stage.pause(60)
    (message,) = stage.told("SurgeEnlarged")
    assert "Raise the NodePool's spec.limits (cpu: 12)" in message
    assert (_sizes(stage), "No action" in message) == ([8], False)


@pytest.mark.slow
def test_a_daemon_set_that_takes_the_last_slot_gets_a_larger_node(stage: Pools) -> None:
    stage.pool(Shape(allowed={CPU: ["1", "2"]}))
    stage.app("a", "10m", 16)
    stage.api.apply_objects(lodgers("pa", "agent", "10m", None))
    stage.renew()
    stage.pause(120)
    assert (_sizes(stage), _warnings(stage)) == ([2], set())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rules", "limit"), [([rule(CPU, "Lt", "6")], None), ([], "10")], ids=["no-type", "limits"]
)
def test_the_same_attempt_does_without_a_larger_node_that_never_comes(
    stage: Pools, rules: list[Object], limit: str | None
) -> None:
    _outgrow(stage, *rules)
    stage.limit(limit)
    stage.renew()
    stage.pause(240)
    assert (len(stage.told("RotationCompleted")), stage.pods("Pending")) == (1, [])
    assert _warnings(stage) == {"SurgeClampBandExceeded"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("real", "below", "largest", "warns"),
    [
        ("4", "9", 4, False),
        ("3900m", "9", 8, False),
        ("3900m", "6", 4, True),
        ("3900m", "5", 4, True),
    ],
)
def test_a_node_filled_beyond_the_estimate_grows_only_if_the_successor_is_really_too_small(
    stage: Pools, real: str, below: str, largest: int, *, warns: bool
) -> None:
    world = stage.pool()
    stage.app("a", "1")
    (old,) = _nodes(stage)
    _advertise(stage, old, {"cpu": "4"})
    stage.app("a", "1", 4)
    world.amend_template(requirements=[rule(CPU, "Lt", below)])
    stage.renew(surge={"readyTimeout": "15m"})
    _advertise(stage, _next_node(stage), {"cpu": real})
    stage.pause(270)
    assert (len(stage.told("RotationCompleted")), max(_sizes(stage))) == (1, largest)
    assert _warnings(stage) == ({"SurgeClampBandExceeded"} if warns else set())
    assert warns or _longest_wait(stage) < 5


def _successor_with(stage: Pools, condition: str, *, shared: bool = False) -> tuple[str, str]:
    world = stage.pool()
    stage.app("a", "3")
    (old,) = _nodes(stage)
    if shared:
        _report(stage, old, condition)
    stage.renew()
    new = _next_node(stage)
    stage.wait_until("the Node is Ready", lambda: new in world.ready_nodes())
    _report(stage, new, condition)
    stage.pause(60)
    return old, new


@pytest.mark.parametrize("condition", ["AcceleratedHardwareReady", "EC2StatusReady"])
def test_the_drain_waits_until_the_successor_is_healthy(stage: Pools, condition: str) -> None:
    old, new = _successor_with(stage, f"{condition}=False")
    assert _nodes(stage) == {old, new}
    (warning,) = stage.told("HostUnhealthy")
    assert f"{new} reports {condition}=False" in warning
    _report(stage, new, f"{condition}=True")
    stage.pause(60)
    assert _nodes(stage) == {new}


@pytest.mark.slow
def test_a_successor_that_stays_unhealthy_is_removed(stage: Pools) -> None:
    old, new = _successor_with(stage, "KernelDeadlock=True")
    stage.pause(270)
    assert _nodes(stage) == {old}
    assert f"{new} reports KernelDeadlock=True" in stage.told("RotationFailed")[0]


@pytest.mark.slow
def test_a_condition_that_every_node_has_blocks_nothing(stage: Pools) -> None:
    _, new = _successor_with(stage, "NetworkingReady=False", shared=True)
    assert (_nodes(stage), _warnings(stage)) == ({new}, set())


@pytest.mark.slow
def test_no_pod_moves_to_an_unhealthy_node_that_has_room(stage: Pools) -> None:
    world = stage.pool(ONE_ZONE)
    stage.app("a", "900m", 4)
    (old,) = _nodes(stage)
    world.annotate_node(old, {names.DO_NOT_DISRUPT: "true"})
    stage.renew()
    stage.app("b", "3")
    (sick,) = _nodes(stage) - {old}
    stage.app("b", "3", 0)
    _report(stage, sick, "StorageReady=False")
    world.annotate_node(old, {names.DO_NOT_DISRUPT: None})
    stage.pause(240)
    hosts = {pod["spec"]["nodeName"] for pod in stage.pods("Running")}
    assert (len(hosts), hosts & {old, sick}) == (1, set())
    assert sick in stage.told("HostUnhealthy")[0]
    assert not stage.api.get("Node", sick)["spec"].get("unschedulable")


@pytest.mark.slow_except("SurgeUnschedulable")
@pytest.mark.parametrize("reason", ["SurgeUnschedulable", "HostNotInitialized"])
def test_a_startup_taint_that_stays_is_named(stage: Pools, reason: str) -> None:
    world = stage.pool()
    tolerated = [STARTUP_TAINT | {"operator": "Exists"}] if reason == "HostNotInitialized" else []
    stage.app("a", "3", tolerations=tolerated)
    world.amend_template(startupTaints=[STARTUP_TAINT])
    stage.renew()
    new = _next_node(stage)
    stage.pause(180)
    status = _answer(stage, "status")
    stage.pause(150)
    for (message,) in (stage.told(reason), stage.told("RotationFailed"), [status]):
        assert f"{new} still has the taint ebs.csi.aws.com/agent-not-ready:NoExecute" in message
        assert "no node is provisioned" not in message
    assert new not in _nodes(stage)


@pytest.mark.slow
def test_a_node_that_never_registers_is_named(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3")
    (old,) = world.claims()
    world.register_after("24h")
    stage.renew()
    stage.pause(60)
    (new,) = set(world.claims()) - {old}
    stage.pause(270)
    for (message,) in (stage.told("SurgeUnschedulable"), stage.told("RotationFailed")):
        assert f"NodeClaim {new} has not joined the cluster" in message


def _mountpoint_pod(node: str) -> Object:
    terms = {"nodeSelectorTerms": [{"matchFields": [rule("metadata.name", "In", node)]}]}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "mp-4c5r7",
            "namespace": NAMESPACE,
            "annotations": {"cluster-autoscaler.kubernetes.io/daemonset-pod": "true"},
        },
        "spec": {
            "restartPolicy": "OnFailure",
            "terminationGracePeriodSeconds": 600,
            "containers": [{"name": "mountpoint", "image": "mountpoint"}],
            "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}},
            "tolerations": [{"operator": "Exists"}],
        },
    }


def test_a_volume_helper_is_like_a_daemon_set_pod(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3")
    (old,) = _nodes(stage)
    stage.api.apply_objects(_mountpoint_pod(old))
    world.register_after("1m")
    stage.pause(10)
    stage.renew()
    for command in (["plan", "--all", "--for=2d"], ["check"], ["status"]):
        assert "mp-4c5r7" not in _answer(stage, *command)
    stage.pause(180)
    assert (len(stage.told("RotationCompleted")), _warnings(stage)) == (1, set())


@pytest.mark.slow
@pytest.mark.parametrize("cpu", ["1800m", "3400m"])
def test_the_successor_has_capacity_for_a_volume_helper(stage: Pools, cpu: str) -> None:
    world = stage.pool()
    stage.app("a", cpu)
    helper = _mountpoint_pod(*_nodes(stage))
    helper["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "500m"}}
    stage.api.apply_objects(helper)
    world.allow(CPU, "2", "4", "8")
    stage.pause(10)
    stage.renew()
    stage.pause(120)
    assert (len(stage.told("RotationCompleted")), _sizes(stage)) == (1, [4])
    assert _warnings(stage) == set()


@pytest.mark.slow
def test_an_opt_out_during_the_surge_is_named(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3")
    (old,) = _nodes(stage)
    stage.renew()
    stage.pause(10)
    world.annotate_node(old, {names.DO_NOT_DISRUPT_OWNED: None})
    stage.pause(360)
    (message,) = stage.told("RotationFailed")
    assert f"karpenter.sh/do-not-disrupt on Node {old}" in message
    assert (_nodes(stage), stage.told("RotationPostponed")) == ({old}, [])
