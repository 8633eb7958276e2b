"""Tests which Nodes the NodePool hook closes and reopens for ``spec.jobs``, over several syncs."""

import copy
from collections.abc import Callable
from datetime import datetime
from typing import Any

import pytest

from hooks import names
from hooks.cluster.errors import ClusterError, Conflict, OutOfTime, Refused, Unavailable
from hooks.protocol.core import parse_node
from hooks.rotation.model.closing import Closing, Purpose
from hooks.rotation.selection.closing_checks import MAX_NODE_READS
from hooks.rotation.state.closed_nodes import close_change
from hooks.rotation.state.node_marks import NodeChange
from tests.support.api.live import BUDGET, NODE, POD, Json
from tests.support.journeys.mishaps import Journey, Run
from tests.support.journeys.surroundings import later
from tests.support.objects import pulls, scene
from tests.support.objects.job_worlds import (
    RECENTLY,
    TAINT,
    busy,
    close,
    closed_nodes,
    job_pod,
    pending_job_pod,
)
from tests.support.objects.workloads import protected, replica
from tests.support.objects.world import NOW, YOUNG, World, nodeclaim, placeholder, policy, workload

pytestmark = pytest.mark.long

BEFORE_THE_WINDOW = "2026-11-30T17:30:00Z"
"""The next window opens in half an hour, and lasts until after the nodes expire."""
LONG_AGO = "2026-11-29T10:00:00Z"
TOLERATES_ALL = [{"operator": "Exists"}]
EXHAUSTED_PDB = {
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"selector": {"matchLabels": {"app": "web"}}, "maxUnavailable": 1},
    "status": {"expectedPods": 3, "desiredHealthy": 2, "currentHealthy": 2},
}


def started(world: World, now: str = NOW) -> Run:
    run = Run(Journey("closing", lambda: world))
    run.cluster.now = now
    return run


def sync(run: Run, times: int = 1, seconds: int = 1) -> list[str]:
    """Run some syncs, and return the NodeClaims whose Nodes are closed afterwards."""
    for _ in range(times):
        request = run.cluster.request()
        assert request is not None
        run.call(request)
        run.cluster.now = later(run.cluster.now, seconds)
    return closed_nodes(run.cluster)


def notes(run: Run, reason: str) -> list[str]:
    return [event["note"] for event in run.cluster.events.values() if event["reason"] == reason]


def taint_patches(run: Run) -> int:
    return sum("/spec/taints" in str(write.get("ops")) for write in run.cluster.writes)


def fail(run: Run, verb: str, error: ClusterError) -> None:
    def fault(called: str, _name: str) -> None:
        if called == verb:
            raise error

    run.cluster.fault = fault


def with_spec(**spec: Any) -> Callable[[World], object]:
    return lambda world: world.policies[0]["spec"].update(spec)


# --- Which Pods count. ---


def _make_long_running(pod: Json) -> object:
    pod["spec"]["restartPolicy"] = "Always"
    return pod["metadata"].update(ownerReferences=[])


@pytest.mark.parametrize(
    ("change", "awaited"),
    [
        (lambda _: None, True),
        (lambda pod: pod["status"].update(phase="Pending", startTime=None), True),
        (lambda pod: pod["status"].update(phase="Succeeded"), False),
        (lambda pod: pod["metadata"].update(deletionTimestamp=NOW), False),
        (lambda pod: pod["metadata"].update(ownerReferences=[]), True),
        (_make_long_running, False),
        (lambda pod: _make_long_running(pod) or pod["metadata"].update(labels={"ci": "runner"}), True),
        (lambda pod: pod.update(scene.daemon("n0"))
         or pod["metadata"].update(labels={"ci": "runner"}), False),
    ],
)  # fmt: skip
def test_only_unfinished_pods_that_run_to_completion_and_selected_pods_are_awaited(
    change: Callable[[Json], object], *, awaited: bool
) -> None:
    world = busy(jobs={"podSelector": {"matchLabels": {"ci": "runner"}}})
    change(world.pods[0])
    run = started(world)
    assert sync(run) == (["n0"] if awaited else [])
    assert (names.ACTIVE_ROTATION in run.cluster.notes()) is not awaited


BACK_OFF = pulls.waiting("ImagePullBackOff", "Back-off pulling image")
CREATING = pulls.waiting("ContainerCreating")
INITIALIZING = pulls.waiting("PodInitializing")
JUST_NOW = "2026-11-29T19:59:00Z"


def _finished(at: str) -> Json:
    return {"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": at}}


@pytest.mark.parametrize(
    ("started_at", "states", "awaited"),
    [
        (LONG_AGO, {"app": BACK_OFF}, False),
        (RECENTLY, {"app": pulls.waiting("CreateContainerConfigError")}, False),
        (LONG_AGO, {"app": CREATING}, False),
        (LONG_AGO, {"init": BACK_OFF, "app": INITIALIZING}, False),
        (LONG_AGO, {"init": pulls.waiting("CrashLoopBackOff"), "app": INITIALIZING}, False),
        (LONG_AGO, {"init": _finished(LONG_AGO), "app": BACK_OFF}, False),
        (LONG_AGO, {"sidecar": pulls.RUNNING, "app": BACK_OFF}, False),
        (JUST_NOW, {"app": pulls.waiting("ErrImagePull")}, True),
        (RECENTLY, {"app": CREATING}, True),
        (LONG_AGO, {"init": pulls.RUNNING, "app": INITIALIZING}, True),
        (LONG_AGO, {"init": _finished(JUST_NOW), "app": INITIALIZING}, True),
        (LONG_AGO, {"app": pulls.RUNNING, "logger": BACK_OFF}, True),
    ],
)
def test_a_pod_that_is_starting_is_awaited_and_one_that_cannot_start_is_not(
    started_at: str, states: dict[str, Json], *, awaited: bool
) -> None:
    world = busy()
    world.pods = [pending_job_pod("n0", started_at, states)]
    run = started(world)
    assert sync(run) == (["n0"] if awaited else [])
    assert (names.ACTIVE_ROTATION in run.cluster.notes()) is not awaited


@pytest.mark.parametrize("is_last_chance", [False, True])
def test_a_protected_job_that_cannot_start_does_not_make_its_node_expire(
    *, is_last_chance: bool
) -> None:
    world = busy()
    if is_last_chance:
        world.claims[0] = nodeclaim("n0", created="2026-11-15T21:00:00Z")
    world.pods = [protected(pending_job_pod("n0", LONG_AGO, {"app": BACK_OFF}))]
    run = started(world, "2026-11-29T20:35:00Z")
    assert sync(run) == []
    assert (names.ACTIVE_ROTATION in run.cluster.notes()) is is_last_chance


@pytest.mark.parametrize("kind", ["Job", "AutoscalingListener"])
def test_a_pod_that_never_finishes_gets_a_warning_whose_advice_exempts_it(kind: str) -> None:
    world = busy(jobs={"podSelector": {}})
    world.pods = [job_pod("n0", "2026-11-26T19:00:00Z"), job_pod("n0", LONG_AGO, "younger")]
    world.pods[0]["metadata"]["ownerReferences"][0]["kind"] = kind
    run = started(world)
    assert sync(run, 3, seconds=30) == ["n0"]
    (warning,) = (each for each in run.cluster.events.values() if each["type"] == "Warning")
    assert warning["reason"] == "JobNotFinishing"
    assert "Pod default/job-n0 started at 2026-11-26T19:00:00Z" in warning["note"]
    assert (
        "`kubectl label pod --namespace default job-n0 noderotation.io/await=false`"
        in warning["note"]
    )
    del run.cluster.objects[POD]["default/younger"]
    run.cluster.objects[POD]["default/job-n0"]["metadata"]["labels"] = {
        "noderotation.io/await": "false"
    }
    sync(run, 2, seconds=30)
    assert run.cluster.notes()[names.ACTIVE_ROTATION] == "n0"


def test_a_job_that_has_run_for_a_day_gets_no_warning() -> None:
    world = busy()
    world.pods = [job_pod("n0", "2026-11-28T19:00:00Z")]
    run = started(world)
    assert (sync(run, 2), notes(run, "JobNotFinishing")) == (["n0"], [])


def test_a_job_that_tolerates_every_taint_is_awaited_but_its_node_stays_open() -> None:
    world = busy()
    world.pods[0]["spec"]["tolerations"] = TOLERATES_ALL
    run = started(world)
    assert (sync(run, 2), len(notes(run, "JobRunning"))) == ([], 1)


def test_the_rotation_starts_within_ten_seconds_of_the_last_job_and_the_node_stays_closed() -> None:
    run = started(busy())
    sync(run, 2, seconds=30)
    request = run.cluster.request()
    assert request is not None
    assert run.call(request) == 10
    run.cluster.objects[POD]["default/job-n0"]["status"]["phase"] = "Succeeded"
    run.cluster.now = later(run.cluster.now, 10)
    assert (sync(run, 3), run.cluster.notes()[names.ACTIVE_ROTATION]) == (["n0"], "n0")


# --- When a node is closed. ---


def test_outside_close_before_a_sync_reads_and_writes_nothing() -> None:
    run = started(busy(3), "2026-11-30T16:00:00Z")
    assert (sync(run, 3), run.cluster.reads, run.cluster.writes) == ([], [], [])


@pytest.mark.parametrize(("opted_out", "closed"), [(0, 4), (37, 0)])
def test_nodes_that_opt_out_close_no_node_early(opted_out: int, closed: int) -> None:
    world, now = busy(40, rotateAhead=True), "2026-11-27T20:00:00Z"
    for pod in world.pods:
        pod["status"]["startTime"] = now
    for host in world.nodes[40 - opted_out :]:
        host["metadata"]["annotations"][names.DO_NOT_DISRUPT] = names.TRUE
    assert len(sync(started(world, now), 3)) == closed


def test_the_next_sync_is_due_when_the_first_node_must_close() -> None:
    run = started(busy(), "2026-11-30T16:59:40Z")
    request = run.cluster.request()
    assert request is not None
    assert (run.call(request), run.cluster.reads) == (20, [])


def test_the_place_in_the_queue_decides_when_a_node_is_closed() -> None:
    # A rotation and its cooldown take 17 minutes, so the turns are at 18:00, 18:17 and 18:34.
    world = busy(4, {"maxClosedNodes": "100%"})
    world.pods = [job_pod(f"n{number}", BEFORE_THE_WINDOW) for number in range(4)]
    run = started(world, BEFORE_THE_WINDOW)
    assert sync(run, 2, seconds=150) == ["n0", "n1"]
    assert sync(run) == ["n0", "n1", "n2"]


def test_a_node_far_back_in_the_queue_leaves_its_place_to_a_more_urgent_one() -> None:
    world = busy(8)
    world.pods = world.pods[-1:]
    run = started(world, BEFORE_THE_WINDOW)
    assert sync(run, 2, seconds=60) == []
    run.cluster.objects[POD]["default/job-n0"] = job_pod("n0", BEFORE_THE_WINDOW)
    assert sync(run, 2, seconds=60) == ["n0"]


def test_an_exclusion_moves_the_turn() -> None:
    exclusion = {"start": "2026-11-30T17:00:00Z", "end": "2026-11-30T18:45:00Z"}
    run = started(busy(exclusions=[exclusion]), BEFORE_THE_WINDOW)
    assert (sync(run, seconds=15 * 60), sync(run)) == ([], ["n0"])


@pytest.mark.parametrize("ahead", [True, False])
def test_a_node_that_is_rotated_early_is_closed_before_it_is_due(*, ahead: bool) -> None:
    # The 40 nodes become due at 18:51 or later, and the time until they expire is too short for all.
    world = busy(40, rotateAhead=ahead, minRotationChances=1)
    world.pods = [job_pod(f"n{number}", "2026-11-29T17:20:00Z") for number in range(40)]
    assert sync(started(world, "2026-11-29T17:30:00Z"))[:1] == (["n0"] if ahead else [])


def test_a_node_that_gets_a_job_later_is_closed_then() -> None:
    world = busy()
    pod = world.pods.pop()
    run = started(world, BEFORE_THE_WINDOW)
    assert sync(run, seconds=30) == []
    run.cluster.objects[POD]["default/job-n0"] = pod
    assert sync(run) == ["n0"]


def test_skipped_nodes_delay_no_turn_and_each_sync_reads_only_a_few() -> None:
    world = busy(50)
    for host in world.nodes[:-1]:
        host["metadata"]["annotations"][names.DO_NOT_DISRUPT] = names.TRUE
    run = started(world, BEFORE_THE_WINDOW)
    assert sync(run, seconds=2) == []
    assert sum(read.startswith("get nodes") for read in run.cluster.reads) == MAX_NODE_READS
    assert sync(run, 2, seconds=2) == ["n49"]


def test_a_skipped_node_in_the_middle_of_the_queue_gives_its_turn_to_the_next() -> None:
    world = busy(4, {"maxClosedNodes": 4})
    world.pods = [job_pod(f"n{number}", BEFORE_THE_WINDOW) for number in range(4)]
    world.nodes[1]["metadata"]["annotations"][names.DO_NOT_DISRUPT] = names.TRUE
    run = started(world, BEFORE_THE_WINDOW)
    assert (sync(run), taint_patches(run)) == (["n0", "n2"], 2)


def test_a_job_that_arrives_during_the_surge_closes_a_node_that_is_not_cordoned_yet() -> None:
    world = scene.anchored(jobs={}, cordon="WhenReady")
    world.pods.append(job_pod("old"))
    assert sync(started(world), 2) == ["old"]


# --- The limit. ---


@pytest.mark.parametrize(("limit", "count"), [(None, 2), ("1%", 1), ("20%", 5), (3, 3)])
def test_the_most_urgent_nodes_are_closed_up_to_the_limit(limit: object, count: int) -> None:
    run = started(busy(25, {"closeBefore": "4h", "maxClosedNodes": limit}))
    assert sync(run, 3) == [f"n{number}" for number in range(count)]
    assert taint_patches(run) == count


def test_a_stale_request_to_another_replica_does_not_exceed_the_limit() -> None:
    run = started(busy(3))
    stale = copy.deepcopy(run.cluster.request())
    assert (stale is not None, sync(run)) == (True, ["n0"])
    del run.cluster.objects[POD]["default/job-n0"]
    run.fresh()
    run.call(stale or {})
    assert closed_nodes(run.cluster) == ["n0"]


@pytest.mark.parametrize("suspend", [False, True])
def test_a_repeated_request_changes_the_taint_once(*, suspend: bool) -> None:
    world = busy(suspend=suspend)
    if suspend:
        close(world.nodes[0])
    run = started(world)
    request = copy.deepcopy(run.cluster.request())
    run.call(request or {})
    run.call(request or {})
    assert taint_patches(run) == 1


def test_a_node_with_a_refused_image_does_not_keep_other_nodes_open() -> None:
    world = busy(2, {"closeBefore": "4h"}, prePull={"enabled": True, "failurePolicy": "Fail"})
    world.pods[0] = workload("web-1", "n0")
    close(world.nodes[0])
    run = pulls.begin(world, pulls.not_found())
    pulls.until(run, lambda _: notes(run, "RotationFailed"))
    assert sync(run, 4, seconds=60) == ["n1"]


def test_closing_a_closed_node_does_not_restart_its_time() -> None:
    host = busy().nodes[0]
    close(host)
    change = close_change(parse_node(host), datetime.fromisoformat(NOW), Closing(Purpose.JOBS))
    assert change == NodeChange({names.DO_NOT_DISRUPT: "true", names.DO_NOT_DISRUPT_OWNED: "true"})


def test_a_node_that_has_lost_its_label_is_still_reopened_by_a_freeze() -> None:
    run = started(busy())
    sync(run, 2)
    del run.cluster.objects[NODE]["node-n0"]["metadata"]["labels"][names.CLOSED]
    sync(run, 2, seconds=60)
    run.cluster.notes()[names.FREEZE] = "2027-01-01T00:00:00Z"
    run.cluster.touch(run.cluster.pool)
    assert sync(run, 2) == []


def test_a_stale_request_closes_no_node_in_a_frozen_pool() -> None:
    run = started(busy())
    stale = copy.deepcopy(run.cluster.request())
    run.cluster.notes()[names.FREEZE] = "2027-01-01T00:00:00Z"
    run.call(stale or {})
    assert closed_nodes(run.cluster) == []


def test_a_lower_limit_reopens_the_least_urgent_nodes() -> None:
    world = busy(3, {"maxClosedNodes": 2})
    for host in world.nodes:
        close(host)
    assert sync(started(world), 2) == ["n0", "n1"]


@pytest.mark.parametrize(
    ("rival_started", "closed"),
    [(RECENTLY, "n1"), ("2026-11-29T18:00:00Z", "n1"), ("2026-11-29T11:00:00Z", "n0")],
)
def test_a_pod_that_never_ends_gives_up_its_place_once(rival_started: str, closed: str) -> None:
    world = busy(2)
    close(world.nodes[0], LONG_AGO)
    world.pods = [job_pod("n0", LONG_AGO), job_pod("n1", rival_started)]
    run = started(world)
    assert sync(run, 12, seconds=600) == [closed]
    assert taint_patches(run) == (2 if closed == "n1" else 0)


def test_a_node_that_keeps_getting_pods_which_tolerate_the_taint_is_closed_last() -> None:
    world = busy(2)
    world.pods.append(job_pod("n0", name="tolerant"))
    world.pods[-1]["spec"]["tolerations"] = TOLERATES_ALL
    assert sync(started(world)) == ["n1"]


def test_a_node_near_its_last_chance_is_closed_despite_a_long_job_and_a_pdb() -> None:
    world = busy(2)
    world.claims[0] = nodeclaim("n0", created="2026-11-15T21:00:00Z")
    world.pods = [job_pod("n0", LONG_AGO), replica("web", "n0"), job_pod("n1")]
    run = started(world)
    closed = {"type": "DisruptionAllowed", "status": "False"}
    for_a_week = {"conditions": [closed | {"lastTransitionTime": "2026-11-20T00:00:00Z"}]}
    status = {"expectedPods": 3, "desiredHealthy": 2, "currentHealthy": 2, **for_a_week}
    run.cluster.objects[BUDGET]["default/web"] = EXHAUSTED_PDB | {"status": status}
    assert sync(run) == ["n0"]


# --- When a node is reopened. ---


def _limited(world: World) -> None:
    world.pool["spec"]["limits"] = {"cpu": "6"}
    world.pool["status"]["resources"]["cpu"] = "4"


def _not_ready(world: World) -> None:
    world.pool["status"]["conditions"] = [{"type": "Ready", "status": "False"}]


def _with_local_pod(world: World) -> None:
    world.pods.append(workload("cache", "n0"))
    world.pods[-1]["spec"]["nodeSelector"] = {names.HOSTNAME_LABEL: "n0"}


def _with_pending_step(world: World) -> None:
    step = job_pod("n0", name="step-2")
    beside = {"matchLabels": {"pipeline": "build"}}
    term = {"topologyKey": names.HOSTNAME_LABEL, "labelSelector": beside}
    step["spec"]["affinity"] = {
        "podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
    }
    del step["spec"]["nodeName"]
    step["status"] = {"phase": "Pending"}
    world.pods[0]["metadata"]["labels"] = beside["matchLabels"]
    world.pods.append(step)


def _hosts_a_placeholder(world: World) -> None:
    world.pods.append(placeholder("other", "Running", on="n0"))


def _opted_out(world: World) -> None:
    world.nodes[0]["metadata"]["annotations"][names.DO_NOT_DISRUPT] = names.TRUE


REOPENINGS: dict[str, Callable[[World], object]] = {
    "(Frozen)": scene.pool(freeze="2026-11-29T20:30:00Z"),
    "(Suspended)": with_spec(suspend=True),
    "(DryRun)": with_spec(dryRun=True),
    "(MalformedState)": scene.pool(verification_failed="?"),
    "that waits for Jobs": with_spec(jobs={"enabled": False}),
    "no valid RotationPolicy": with_spec(jobs={"closeBefore": "1d"}),
    "no valid": lambda world: world.policies.clear(),
    "being deleted": lambda world: world.pool["metadata"].update(deletionTimestamp=NOW),
    "spec.limits": _limited,
    "cannot add a node": lambda world: world.pool["spec"].update(replicas=1),
    "Karpenter cannot": _not_ready,
    "cannot start": lambda world: scene.mark(
        world.claims[0], state="failed", failed_at=NOW, retry_count="4", moved_in_vain="true"
    ),
    "cannot start within": lambda world: world.claims[0]["metadata"].update(
        creationTimestamp=YOUNG
    ),
    "closed, and its rotation cannot start (optedOut)": _opted_out,
    "default/cache can only run": _with_local_pod,
    "Pod default/step-2 ties it": _with_pending_step,
}


@pytest.mark.parametrize("why", REOPENINGS)
def test_a_node_is_reopened_once_and_keeps_its_other_taints(why: str) -> None:
    world = busy()
    first = {"key": "z", "effect": "PreferNoSchedule", "timeAdded": RECENTLY}
    last = {"key": "a", "effect": "PreferNoSchedule", "value": "b"}
    world.nodes[0]["spec"]["taints"] = [first]
    close(world.nodes[0])
    world.nodes[0]["spec"]["taints"].append(last)
    REOPENINGS[why](world)
    run = started(world)
    assert (sync(run, 4, seconds=40), taint_patches(run)) == ([], 1)
    host = run.cluster.objects[NODE]["node-n0"]
    assert host["spec"]["taints"] == [first, last]
    assert not {names.CLOSED, names.CLOSED_AT} & {
        *host["metadata"]["labels"],
        *run.cluster.notes(host),
    }
    assert [why in note for note in notes(run, names.NODE_REOPENED)] == [True]


@pytest.mark.parametrize("close_before", ["0s", "1h"])
def test_a_node_whose_job_outlasts_the_window_stays_closed_until_the_next(
    close_before: str,
) -> None:
    world = busy(jobs={"closeBefore": close_before})
    world.pods.append(replica("web", "n0"))
    run = started(world, "2026-11-29T21:59:00Z")
    assert [sync(run, seconds=1800) for _ in range(2)] == [["n0"], ["n0"]]
    del run.cluster.objects[POD]["default/job-n0"]
    # A release during the day says nothing about the next window.
    run.cluster.objects[BUDGET]["default/web"] = EXHAUSTED_PDB
    sync(run, 2, seconds=3600)
    del run.cluster.objects[BUDGET]["default/web"]
    run.cluster.now = "2026-11-30T18:00:00Z"
    assert (sync(run), taint_patches(run)) == (["n0"], 1)
    assert run.cluster.notes()[names.ACTIVE_ROTATION] == "n0"


def test_a_node_that_the_next_window_does_not_rotate_is_reopened_after_the_window() -> None:
    world = busy()
    world.claims[0] = nodeclaim("n0", created=YOUNG)
    close(world.nodes[0])
    assert sync(started(world, "2026-11-29T23:00:00Z")) == []


def test_a_node_is_reopened_if_the_window_that_it_was_closed_for_is_excluded() -> None:
    world = busy(exclusions=[{"start": "2026-11-30T17:00:00Z", "end": "2026-11-30T21:00:00Z"}])
    close(world.nodes[0], "2026-11-30T17:00:00Z")
    assert sync(started(world, BEFORE_THE_WINDOW)) == []


def test_a_closed_node_whose_jobs_have_finished_stays_closed_until_the_window() -> None:
    world = busy()
    close(world.nodes[0], LONG_AGO)
    world.pods.clear()
    run = started(world, BEFORE_THE_WINDOW)
    assert (sync(run, 5, seconds=300), taint_patches(run)) == (["n0"], 0)


def test_a_node_that_a_placeholder_has_reached_is_not_closed() -> None:
    world = busy()
    _hosts_a_placeholder(world)
    assert sync(started(world)) == []


def test_a_stuck_drain_in_the_only_lane_reopens_the_waiting_node() -> None:
    world = scene.deleted(jobs={"maxClosedNodes": 2})
    waiting = busy()
    close(waiting.nodes[0])
    world.claims, world.nodes = world.claims + waiting.claims, world.nodes + waiting.nodes
    run = started(world)
    assert (sync(run, seconds=600), sync(run)) == (["n0"], [])


def test_an_exhausted_pdb_reopens_a_node_only_after_five_minutes() -> None:
    world = busy()
    world.pods.append(replica("web", "n0"))
    run = started(world)
    assert sync(run, seconds=60) == ["n0"]
    run.cluster.objects[BUDGET]["default/web"] = EXHAUSTED_PDB
    assert (sync(run, 4, seconds=60), sync(run, 3, seconds=60)) == (["n0"], [])
    assert taint_patches(run) == 2


def test_a_node_is_open_for_as_long_as_a_daemon_set_lacks_its_pod_there() -> None:
    world = busy()
    close(world.nodes[0])
    pod = scene.daemon("n0")
    name, namespace = pod["metadata"]["ownerReferences"][0]["name"], pod["metadata"]["namespace"]
    run = started(world)
    run.cluster.objects["daemonsets"][f"{namespace}/{name}"] = {
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"template": {"spec": {"containers": pod["spec"]["containers"]}}},
    }
    assert sync(run, 2, seconds=30) == []
    run.cluster.objects[POD][f"{namespace}/{pod['metadata']['name']}"] = pod
    assert sync(run, 2, seconds=30) == ["n0"]


def test_a_node_whose_taint_was_removed_by_hand_is_closed_again() -> None:
    world = busy()
    close(world.nodes[0])
    del world.nodes[0]["spec"]["taints"]
    assert sync(started(world), 2) == ["n0"]


def test_a_closed_node_without_its_nodeclaim_is_reopened_without_an_event() -> None:
    world = busy()
    close(world.nodes[0])
    world.claims.clear()
    run = started(world)
    assert sync(run) == ["n0"]
    run.cluster.policies["api"] = policy(jobs={"enabled": False})
    run.cluster.touch(run.cluster.policies["api"])
    assert (sync(run), run.cluster.events) == ([], {})


# --- Failures. ---


@pytest.mark.parametrize(
    ("verb", "error"),
    [
        ("patch nodes", Conflict("changed")),
        ("patch nodes", Refused(403, "denied by a policy")),
        ("list nodes", Unavailable("down")),
    ],
)
def test_a_node_that_cannot_be_closed_does_not_keep_the_next_from_starting(
    verb: str, error: ClusterError
) -> None:
    world = busy(2)
    world.pods.pop()
    run = started(world)
    fail(run, verb, error)
    assert (sync(run), run.cluster.notes()[names.ACTIVE_ROTATION]) == ([], "n1")
    assert len(notes(run, "WriteRefused")) == isinstance(error, Refused)


@pytest.mark.parametrize("error", [Unavailable("down"), OutOfTime("late")])
def test_a_failed_read_neither_closes_nor_reopens_a_node(error: ClusterError) -> None:
    world = busy(2, {"maxClosedNodes": 2})
    close(world.nodes[1])
    run = started(world, BEFORE_THE_WINDOW)
    fail(run, "list pods", error)
    assert sync(run, 2, seconds=30) == ["n1"]
    run.cluster.fault = lambda _verb, _name: None
    assert sync(run) == ["n0", "n1"]


def _protection(run: Run) -> list[str | None]:
    marks = run.cluster.notes(run.cluster.objects[NODE]["node-n0"])
    return [marks.get(names.DO_NOT_DISRUPT), marks.get(names.DO_NOT_DISRUPT_OWNED)]


def test_a_closed_node_is_protected_from_consolidation_even_after_its_job() -> None:
    run = started(busy(), BEFORE_THE_WINDOW)
    assert (sync(run, 3), _protection(run)) == (["n0"], ["true", "true"])
    run.cluster.objects[POD]["default/job-n0"]["status"]["phase"] = "Succeeded"
    assert (sync(run, 3, seconds=30), _protection(run)) == (["n0"], ["true", "true"])


def test_a_closed_node_without_protection_gets_it_once_the_node_can_be_read() -> None:
    world = busy()
    close(world.nodes[0])
    world.pods[0]["status"]["phase"] = "Succeeded"
    run = started(world, BEFORE_THE_WINDOW)
    fail(run, "get nodes", Unavailable("down"))
    assert (sync(run), _protection(run)) == (["n0"], [None, None])
    run.cluster.fault = lambda _verb, _name: None
    assert (sync(run), _protection(run)) == (["n0"], ["true", "true"])


def test_the_taint_is_removed_even_if_the_label_may_not_be() -> None:
    world = busy(suspend=True)
    close(world.nodes[0])
    run, refusals = started(world), [Refused(403, "labels are protected")]

    def refuse_once(verb: str, _name: str) -> None:
        if verb == "patch nodes" and refusals:
            raise refusals.pop()

    run.cluster.fault = refuse_once
    assert (sync(run), len(notes(run, "WriteRefused"))) == ([], 1)


def test_the_placeholder_does_not_tolerate_the_taint_even_if_all_moving_pods_do() -> None:
    world = scene.pending(jobs={})
    close(scene.named(world.nodes, "node-old"))
    world.pods[0]["spec"]["tolerations"] = [TAINT | {"operator": "Exists"}]
    run = started(world)
    assert sync(run, 2) == ["old"]
    pod = run.cluster.objects[POD][f"{names.NAMESPACE}/{names.PLACEHOLDER_PREFIX}old"]
    assert "tolerations" not in pod["spec"]
