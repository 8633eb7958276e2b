"""Tests which successors a rotation refuses, and what it says if the successor never takes the Pods."""

from typing import Any

import pytest

from hooks import names
from hooks.cluster.errors import OutOfTime, Unavailable
from tests.support.api.live import CLAIM, NODE, POD, Json
from tests.support.journeys.mishaps import Run
from tests.support.journeys.surroundings import later
from tests.support.objects import scene
from tests.support.objects.pulls import begin, is_deleted, notes, until, waiting
from tests.support.objects.workloads import replica, with_replicas
from tests.support.objects.world import NOW, World, nodeclaim, placeholder, workload

PLACEHOLDER = f"{names.NAMESPACE}/{names.PLACEHOLDER_PREFIX}old"
NO_ADDRESS = "Failed to create pod sandbox: failed to assign an IP address to container"
QUOTA = "VcpuLimitExceeded: You have requested more vCPU capacity than your limit of 32 allows"


def sync(run: Run, seconds: int = 1) -> None:
    """Run one sync after that time. Nothing happens in the cluster, except that deleted Pods end."""
    run.cluster.now = later(run.cluster.now, seconds)
    request = run.cluster.request()
    assert request is not None
    run.call(request)
    run.around.bury()


def time_out(run: Run) -> str:
    """Let the attempt fail, each sync in a new process, and return the message of its Event."""
    for seconds in (3600, 1, 1):
        run.fresh()
        sync(run, seconds)
    (note,) = notes(run.cluster, "RotationFailed")
    return note


def stored_cause(run: Run) -> str | None:
    return run.cluster.notes(run.cluster.objects[CLAIM]["old"]).get("noderotation.io/failure-cause")


# --- Causes. ---


def stuck_placeholder(state: Json) -> Run:
    world = scene.bound()
    pod = scene.named(world.pods, f"{names.PLACEHOLDER_PREFIX}old")
    pod["status"]["containerStatuses"] = [{"name": "pause", "state": state}]
    return begin(world)


def add_event(run: Run, kind: str, reason: str, note: str, minute: int) -> None:
    run.cluster.objects["events"][f"{names.NAMESPACE}/{reason}"] = {
        "metadata": {"name": reason, "namespace": names.NAMESPACE, "resourceVersion": "1"},
        "regarding": {"uid": run.cluster.objects[POD][PLACEHOLDER]["metadata"]["uid"]},
        "deprecatedLastTimestamp": f"2026-11-29T19:{minute}:00Z",
        "type": kind,
        "reason": reason,
        "note": note,
    }


def test_the_kubelets_latest_warning_about_the_placeholder_is_quoted() -> None:
    run = stuck_placeholder(waiting("ContainerCreating"))
    add_event(run, "Warning", "FailedCreatePodSandBox", NO_ADDRESS, 57)
    add_event(run, "Warning", "NetworkNotReady", "network is not ready", 56)
    add_event(run, "Normal", "SandboxChanged", "Pod sandbox changed", 58)
    add_event(run, "Warning", "FailedScheduling", "0/2 nodes are available", 59)
    sync(run)
    sync(run, 170)
    assert [NO_ADDRESS in note for note in notes(run.cluster, "SurgePending")] == [True]
    assert NO_ADDRESS in time_out(run)
    assert NO_ADDRESS in str(stored_cause(run))


@pytest.mark.parametrize(
    ("reason", "message"),
    [("ImagePullBackOff", "Back-off pulling image"), ("ContainerCreating", "")],
)
def test_the_placeholders_container_status_is_quoted_if_its_events_cannot_be_read(
    reason: str, message: str
) -> None:
    def fault(verb: str, _name: str) -> None:
        if verb == "list events":
            raise Unavailable("down")

    run = stuck_placeholder(waiting(reason, message))
    run.cluster.fault = fault
    note = time_out(run)
    assert (reason in note, message in note) == (True, True)


@pytest.mark.parametrize(("ready_for", "warnings"), [(5, 0), (90, 1)])
def test_a_slow_nodes_placeholder_gets_a_minute_to_create_its_container(
    ready_for: int, warnings: int
) -> None:
    run = stuck_placeholder(waiting("ContainerCreating"))
    sync(run)
    host = run.cluster.objects[NODE]["node-new"]
    ready = next(each for each in host["status"]["conditions"] if each["type"] == "Ready")
    ready["lastTransitionTime"] = later(run.cluster.now, 170 - ready_for)
    sync(run, 170)
    assert len(notes(run.cluster, "SurgePending")) == warnings


def test_an_outdated_request_causes_no_warning_about_a_placeholder_that_has_started() -> None:
    run = stuck_placeholder(waiting("ImagePullBackOff", "Back-off pulling image"))
    sync(run)
    run.cluster.now = later(run.cluster.now, 170)
    request = run.cluster.request()
    assert request is not None
    pod = run.cluster.objects[POD][PLACEHOLDER]
    run.cluster.objects[POD][PLACEHOLDER] = pod | {"status": pod["status"] | {"phase": "Running"}}
    run.call(request)
    assert notes(run.cluster, "SurgePending") == []


def unlaunched(status: str, reason: str, message: str) -> Run:
    world = scene.pending()
    new = nodeclaim("new", created=scene.BROUGHT, registered=False)
    condition = {"type": "Launched", "status": status, "reason": reason, "message": message}
    new["status"] = {"conditions": [condition]}
    world.claims.append(new)
    world.pods.append(placeholder("old"))
    return begin(world)


@pytest.mark.parametrize("status", ["False", "Unknown"])
def test_the_cause_of_a_failed_launch_outlives_the_new_nodeclaim(status: str) -> None:
    run = unlaunched(status, "LaunchFailed", QUOTA + "!" * 5000)
    note = time_out(run)
    assert QUOTA in note
    assert "Check that NodeClaim" not in note
    assert QUOTA in str(stored_cause(run))
    assert "deletionTimestamp" in run.cluster.objects[CLAIM].pop("new")["metadata"]
    sync(run, 1800)
    until(run, lambda _: stored_cause(run) is None)


def test_the_cause_is_quoted_even_if_the_process_died_before_the_event() -> None:
    world = scene.anchored()
    scene.mark(world.claims[0], state="failed", failed_at=NOW, retry_count="1", failure_cause=QUOTA)
    run = begin(world)
    sync(run)
    assert [QUOTA in note for note in notes(run.cluster, "RotationFailed")] == [True]


def test_a_launch_that_has_not_been_tried_is_no_cause() -> None:
    run = unlaunched("Unknown", "AwaitingReconciliation", "object is awaiting reconciliation")
    assert "has not joined the cluster" in time_out(run)


def test_the_kubelets_reason_for_a_node_that_is_not_ready_is_quoted() -> None:
    world = scene.bound()
    condition = {"type": "Ready", "status": "False", "message": "cni plugin not initialized"}
    scene.named(world.nodes, "node-new")["status"]["conditions"] = [condition]
    assert "cni plugin not initialized" in time_out(begin(world))


# --- Successors that are refused. ---


def is_drained(world: World) -> bool:
    run = begin(world)
    for _ in range(4):
        sync(run)
    return is_deleted(run.cluster)


def with_condition(kind: str, status: str, *nodes: str) -> World:
    world = scene.running()
    for name in nodes:
        conditions = scene.named(world.nodes, name)["status"]["conditions"]
        conditions.append({"type": kind, "status": status})
    return world


@pytest.mark.long
@pytest.mark.parametrize(
    "kind",
    [
        *("FilesystemCorruptionProblem", "KubeletProblem", "ContainerRuntimeProblem", "XIDErrors"),
        *("GPUMissing", "NVLinkStatusInactive", "IBLinkFlapping", "GPUClockThrottling"),
        *("UnhealthyNvidiaDevicePlugin", "FrequentUnregisterNetDevice", "VMEventScheduled"),
        *(
            "CorruptDockerOverlay2",
            "XfsShutdown",
            "ReadOnlyRootFileSystem",
            "example.com/DiskFailure",
        ),
    ],
)
def test_a_condition_that_names_a_fault_blocks_the_drain_if_it_is_true(kind: str) -> None:
    assert not is_drained(with_condition(kind, "True", "node-new"))
    assert is_drained(with_condition(kind, "False", "node-new"))


@pytest.mark.parametrize(
    "kind", ["SysctlChanged", "EtcdIsVoter", "NoErrors", "ErrorFree", "NodeProblemDetectorReady"]
)
def test_an_unknown_condition_that_names_no_fault_blocks_nothing(kind: str) -> None:
    assert is_drained(with_condition(kind, "True", "node-new"))


def test_a_fault_that_every_node_has_blocks_nothing() -> None:
    assert is_drained(with_condition("XIDErrors", "True", "node-old", "node-new"))


@pytest.mark.parametrize(("kind", "drained"), [("ReplicaSet", False), ("DaemonSet", True)])
def test_a_node_whose_devices_another_workload_claims_is_refused(
    kind: str, *, drained: bool
) -> None:
    world = scene.running()
    world.pods.append(workload("trainer", "new", "10m", "1Mi", kind=kind, name="trainer"))
    for pod in (world.pods[0], world.pods[-1]):
        pod["spec"]["resourceClaims"] = [{"name": "gpu"}]
    assert is_drained(world) is drained


# --- Pods that were resized in place. ---


def shrunk(world: World, cpu: str = "1", **metadata: Any) -> Run:
    """Return a run with a Pod that requests 200m and has a sidecar of 50m. Its template requests ``cpu``."""
    pod = replica("cache", "old")
    pod["metadata"] |= {"generation": 2, **metadata}
    pod["spec"]["containers"].append({"name": "proxy", "resources": {"requests": {"cpu": "50m"}}})
    world.pods = [each for each in world.pods if each["spec"].get("nodeName") != "node-old"]
    run = begin(with_replicas(world, pod))
    container = {"name": "app", "resources": {"limits": {"cpu": cpu}}}
    template = {"spec": {"containers": [container]}}
    run.cluster.objects["replicasets"]["default/cache"]["spec"]["template"] = template
    return run


def placeholder_cpu(run: Run) -> object:
    sync(run)
    sync(run)
    return run.cluster.objects[POD][PLACEHOLDER]["spec"]["containers"][0]["resources"]["requests"][
        "cpu"
    ]


@pytest.mark.parametrize(
    ("template", "metadata", "expected"),
    [
        ("1", {}, "1050m"),
        ("100m", {}, "250m"),
        ("1", {"generation": 1}, "250m"),
        ("1", {"annotations": {"vpaUpdates": "Pod resources updated by cache"}}, "250m"),
    ],
)
def test_the_placeholder_has_room_for_the_replacement_of_a_pod_that_was_shrunk(
    template: str, metadata: Json, expected: str
) -> None:
    assert placeholder_cpu(shrunk(scene.pending(), template, **metadata)) == expected


def test_a_kubelet_that_cannot_resize_pods_causes_no_read_of_their_templates() -> None:
    run = shrunk(scene.pending(), generation=None)
    run.cluster.objects[NODE]["node-old"]["status"]["nodeInfo"] = {"kubeletVersion": "v1.32.9-eks"}
    run.cluster.touch(run.cluster.objects[NODE]["node-old"])
    assert placeholder_cpu(run) == "250m"
    assert not [read for read in run.cluster.reads if "replicasets" in read]


def test_a_template_that_cannot_be_read_does_not_stop_the_surge() -> None:
    errors: list[Exception] = [OutOfTime("late")]

    def fault(verb: str, _name: str) -> None:
        if verb == "get replicasets":
            raise errors.pop() if errors else Unavailable("down")

    run = shrunk(scene.pending())
    run.cluster.fault = fault
    assert placeholder_cpu(run) == "250m"


def test_a_pod_whose_replacement_would_not_fit_on_the_successor_is_not_evicted() -> None:
    world = scene.running()
    world.pods.append(workload("neighbour", "new", "2500m"))
    run = shrunk(world, "2")
    for _ in range(4):
        sync(run)
    assert not is_deleted(run.cluster)
