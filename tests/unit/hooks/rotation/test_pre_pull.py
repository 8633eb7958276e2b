"""Tests the pre-pull by running the real hook, sync after sync, against a kubelet that reports a state."""

import json
from datetime import timedelta

import pytest

from hooks import names
from tests.support.api.live import CLAIM, NODE, POD, Json
from tests.support.journeys.happenings import DECIDED, announced, wait
from tests.support.journeys.mishaps import Run
from tests.support.journeys.processes import counters
from tests.support.objects import scene
from tests.support.objects.pulls import (
    FAILED,
    IMAGE,
    PULLER,
    RUNNING,
    begin,
    elapsed,
    having,
    is_deleted,
    is_pulling,
    not_found,
    notes,
    pod_with,
    puller,
    record,
    strict,
    until,
    volumes,
    waiting,
    world,
)
from tests.support.objects.world import nodeclaim, placeholder

pytestmark = pytest.mark.long

UNREACHABLE = waiting("ErrImagePull", f'failed to pull "{IMAGE}": connection refused')


def arrives(run: Run, pod: Json) -> None:
    run.cluster.touch(pod)
    run.cluster.objects[POD][f"default/{pod['metadata']['name']}"] = pod


def pods_created(run: Run) -> int:
    """Sync until the drain begins, and return the number of pre-pull Pods that existed until then."""
    seen: set[str] = set()

    def note_pod(_: object) -> bool:
        seen.update([puller(run.cluster)["metadata"]["uid"]] if puller(run.cluster) else ())
        return is_deleted(run.cluster)

    until(run, note_pod)
    return len(seen)


@pytest.mark.parametrize("state", [RUNNING, waiting("CreateContainerError", "failed to mkdir")])
def test_one_pod_pulls_the_images_and_is_gone_before_the_drain(state: Json) -> None:
    run = begin(strict(), state)
    assert pods_created(run) == 1
    assert PULLER not in run.cluster.objects[POD]
    (note,) = notes(run.cluster, names.PRE_PULL_COMPLETED)
    assert note.startswith("Pulled 1 image onto Node node-new in ")
    assert counters(run.hook.metrics)["noderotation_pre_pull_total success"] == 1


def test_the_pod_runs_only_the_idle_image_on_the_successor_and_mounts_every_volume() -> None:
    run = begin(world(imagePullSecrets=[{"name": "registry"}]), None)
    until(run, is_pulling)
    metadata, spec = puller(run.cluster)["metadata"], puller(run.cluster)["spec"]
    (container,) = spec["containers"]
    assert (spec["nodeName"], container["image"]) == ("node-new", "registry.k8s.io/pause:3.10")
    assert spec["imagePullSecrets"] == [{"name": "registry"}]
    assert [one["name"] for one in container["volumeMounts"]] == [spec["volumes"][0]["name"]]
    assert container["resources"]["requests"] == {"cpu": "0", "memory": "0"}
    assert names.SURGE_FOR not in metadata["labels"]


@pytest.mark.parametrize(
    ("failure_policy", "usual"), [("Ignore", "IfNotPresent"), ("Fail", "Always")]
)
def test_only_the_images_that_will_move_are_pulled(failure_policy: str, usual: str) -> None:
    full = pod_with("full", "main", IMAGE)
    full["spec"] |= {
        "initContainers": [{"name": "init", "image": "init", "imagePullPolicy": "Always"}],
        "volumes": [{"name": "model", "image": {"reference": "model:2"}}],
    }
    done, static, broken = (
        pod_with("done", "done"),
        pod_with("static", "static"),
        pod_with("b", "gone"),
    )
    done["status"]["phase"] = "Succeeded"
    static["metadata"]["annotations"] = {names.MIRROR_ANNOTATION: "x"}
    broken["status"]["containerStatuses"] = [{"name": "c0", "state": not_found("gone")}]
    never = pod_with("never", "local", imagePullPolicy="Never")
    start = having(world(failurePolicy=failure_policy), full, done, static, broken, never)
    scene.named(start.pods, "agent-old")["spec"]["containers"][0]["image"] = "agent"
    run = begin(start, None)
    until(run, is_pulling)
    assert volumes(run.cluster) == {IMAGE: usual, "main": usual, "model:2": usual, "init": "Always"}


def test_a_node_without_images_to_pull_gets_no_pod() -> None:
    start = strict()
    scene.named(start.pods, "web-1")["spec"]["containers"][0]["imagePullPolicy"] = "Never"
    assert pods_created(begin(start, None)) == 0


@pytest.mark.parametrize("others", [(), ("valid",)])
def test_invalid_names_are_skipped_and_reported(others: tuple[str, ...]) -> None:
    start = having(strict(), pod_with("bad", "Not Valid", *others))
    scene.drop(start.pods, "web-1")
    run = begin(start)
    assert pods_created(run) == len(others)
    assert notes(run.cluster, names.PRE_PULL_SKIPPED) == [
        "The pre-pull skips image names that are not valid: 'Not Valid' in Pod default/bad."
    ]


@pytest.mark.parametrize(
    ("count", "batch", "pods", "skipped"), [(16, {}, 3, 0), (1100, {"batch": 256}, 5, 1)]
)
def test_many_images_are_pulled_by_pods_of_a_limited_size(
    count: int, batch: Json, pods: int, skipped: int
) -> None:
    run = begin(having(strict(), pod_with("many", *(f"app-{index}" for index in range(count)))))
    until(run, is_pulling)
    assert len(volumes(run.cluster)) == 8
    # A larger batch in the record spares this test 128 Pods.
    claim = run.cluster.objects[CLAIM]["old"]
    claim["metadata"]["annotations"][names.PRE_PULL] = json.dumps(record(run.cluster) | batch)
    run.cluster.touch(claim)
    assert pods_created(run) == pods
    assert len(record(run.cluster)["pulled"]) == min(count + 1, 1024)
    assert len(json.dumps(record(run.cluster))) < 17_000
    assert len(notes(run.cluster, names.PRE_PULL_SKIPPED)) == skipped


def test_a_deleted_tag_rolls_back_without_pausing_the_nodepool_or_blaming_capacity() -> None:
    private = pod_with("other", "registry.example/app:12")
    private["spec"]["imagePullSecrets"] = [{"name": "theirs"}]
    run = begin(having(strict(), private), not_found("registry.example/app:12"))
    until(run, FAILED)
    assert timedelta(minutes=1) <= elapsed(run) < timedelta(minutes=2)
    for reason in (names.PRE_PULL_FAILED, "RotationFailed"):
        (note,) = notes(run.cluster, reason)
        assert "Image registry.example/app:12 of Pod default/other cannot be pulled" in note
        assert "app:12: not found. That Pod has imagePullSecrets" in note
    claims = run.cluster.objects[CLAIM]
    assert not is_deleted(run.cluster)
    assert "new" not in claims
    assert run.cluster.notes(claims["old"])[names.OTHER_FAILURES] == "1"
    assert names.LAST_FAILURE_AT not in run.cluster.notes()
    assert not is_pulling(run.cluster)


def test_fail_applies_on_the_last_chance_too() -> None:
    start = strict()
    start.claims[0] = nodeclaim("old", scene.INDUCED, created=scene.LATE)
    run = begin(start, not_found())
    until(run, FAILED)
    assert not is_deleted(run.cluster)


def test_an_error_that_passes_is_no_failure() -> None:
    run = begin(strict(), UNREACHABLE)
    until(run, lambda _: elapsed(run) > timedelta(minutes=6))
    run.around.pull_state = RUNNING
    assert pods_created(run) == 1
    assert notes(run.cluster, names.PRE_PULL_FAILED) == []


def test_an_image_with_an_alarming_name_is_not_taken_for_refused() -> None:
    image = "registry.example/access-denied:1"
    state = waiting("ImagePullBackOff", f'Back-off pulling image "{image}"')
    run = begin(having(strict(), pod_with("page", image)), state)
    until(run, lambda _: elapsed(run) > timedelta(minutes=2))
    assert "problem" not in record(run.cluster)


@pytest.mark.parametrize(
    ("state", "text"),
    [
        (
            None,
            f"did not finish within 7m0s (spec.prePull.timeout). These images may be missing: {IMAGE}",
        ),
        (UNREACHABLE, "connection refused"),
        (not_found(), "not found"),
    ],
)
def test_ignore_continues_with_a_warning_even_after_ready_timeout(
    state: Json | None, text: str
) -> None:
    run = begin(world(timeout="7m"), state)
    assert pods_created(run) == 1
    (note,) = notes(run.cluster, names.PRE_PULL_FAILED)
    assert text in note
    assert note.endswith("The rotation continues (failurePolicy: Ignore).")
    assert elapsed(run) < timedelta(minutes=7, seconds=15)
    assert not FAILED(run.cluster)


def test_ignore_stops_waiting_before_the_node_expires() -> None:
    start = world()
    start.claims[0] = nodeclaim("old", scene.INDUCED, created=scene.LATE)
    run = begin(start, None)
    until(run, is_deleted)
    assert elapsed(run) < timedelta(seconds=75)
    assert "before the node had to be drained" in notes(run.cluster, names.PRE_PULL_FAILED)[0]


def test_a_timeout_with_fail_rolls_back_and_pauses_the_nodepool() -> None:
    state = waiting("ErrImagePull", "context canceled " * 100)
    run = begin(having(strict(timeout="30s"), pod_with("other", "other")), state)
    until(run, FAILED)
    assert (
        "An image cannot be pulled. The kubelet reports" in notes(run.cluster, "RotationFailed")[0]
    )
    assert names.LAST_FAILURE_AT in run.cluster.notes()
    assert not is_deleted(run.cluster)


def test_a_pod_that_the_kubelet_evicts_is_a_failure() -> None:
    run = begin(strict(), None)
    until(run, is_pulling)
    puller(run.cluster)["status"] |= {"phase": "Failed", "reason": "Evicted", "message": "No disk."}
    until(run, FAILED)
    assert "The kubelet reports Evicted: No disk." in notes(run.cluster, names.PRE_PULL_FAILED)[0]


def test_an_image_that_arrives_after_the_decision_stops_the_delete() -> None:
    run = begin(strict())
    until(run, DECIDED)
    arrives(run, pod_with("late", "late:1"))
    run.around.pull_state = not_found("late:1")
    until(run, is_pulling)
    assert volumes(run.cluster) == {"late:1": "Always"}
    until(run, FAILED)
    assert not is_deleted(run.cluster)


def test_an_image_whose_pod_has_left_no_longer_fails_the_pull() -> None:
    run = begin(having(strict(), pod_with("leaving", "gone")), not_found("gone"))
    until(run, lambda stage: puller(stage).get("status", {}).get("containerStatuses"))
    del run.cluster.objects[POD]["default/leaving"]
    run.around.pull_state = None
    until(run, lambda stage: volumes(stage).keys() == {IMAGE})
    run.around.pull_state = RUNNING
    until(run, is_deleted)


@pytest.mark.parametrize("pulled_first", [False, True])
def test_another_successor_gets_the_images_too(*, pulled_first: bool) -> None:
    run = begin(strict(), RUNNING if pulled_first else None)
    until(run, (lambda stage: record(stage).get("complete")) if pulled_first else is_pulling)
    run.cluster.objects[NODE]["node-new"]["spec"]["taints"] = [
        {"key": names.DISRUPTED_TAINT, "effect": "NoSchedule"}
    ]
    until(run, lambda stage: puller(stage).get("spec", {}).get("nodeName") == "node-new-1")
    run.around.pull_state = RUNNING
    until(run, is_deleted)
    assert record(run.cluster)["node"] == "node-new-1"


def test_a_pull_that_ended_during_an_outage_counts() -> None:
    run = begin(strict())
    until(run, is_pulling)
    wait(60)(run)
    until(run, is_deleted)
    assert notes(run.cluster, names.PRE_PULL_FAILED) == []


def test_a_stale_request_does_not_create_the_pod_again() -> None:
    run = begin(strict())
    stale = run.cluster.request()
    assert stale is not None
    until(run, lambda stage: record(stage).get("complete") and PULLER not in stage.objects[POD])
    run.call(stale)
    assert PULLER not in run.cluster.objects[POD]


def test_the_pull_uses_the_time_in_which_the_drain_must_wait_anyway() -> None:
    start = strict()
    scene.named(start.pods, "web-1")["metadata"]["annotations"] = {names.DO_NOT_DISRUPT: "true"}
    run = begin(start)
    until(run, announced(names.PRE_PULL_COMPLETED))
    until(run, announced(names.ROTATION_POSTPONED))
    assert record(run.cluster) == {}
    assert not is_deleted(run.cluster)


def test_a_pod_that_is_left_from_another_successor_is_replaced() -> None:
    left = placeholder("old", "Running", "young")
    left["metadata"]["name"] = PULLER.partition("/")[2]
    run = begin(having(strict(), left))
    assert pods_created(run) == 2


def test_dropped_volumes_give_one_warning_and_no_second_pod() -> None:
    run = begin(strict(), None)
    until(run, is_pulling)
    del puller(run.cluster)["spec"]["volumes"]
    run.around.pull_state = RUNNING
    assert pods_created(run) == 1
    (note,) = notes(run.cluster, names.PRE_PULL_UNAVAILABLE)
    assert "The API server removed the image volumes" in note
    assert notes(run.cluster, names.PRE_PULL_COMPLETED) == []


def test_a_kubelet_without_image_volumes_gives_a_warning() -> None:
    run = begin(strict(), waiting("CreateContainerConfigError", "cannot find volume"))
    assert pods_created(run) == 1
    assert "cannot find volume" in notes(run.cluster, names.PRE_PULL_UNAVAILABLE)[0]


def rejects(run: Run, message: str) -> None:
    """Let the API server refuse new Pods, and Metacontroller report ``message``."""
    run.cluster.denies = True
    run.cluster.objects["events"]["default/sync-error"] = {
        "metadata": {"name": "sync-error", "namespace": "default", "resourceVersion": "1"},
        "reason": "SyncError",
        "regarding": {"name": "api", "uid": run.cluster.pool["metadata"]["uid"]},
        "note": f"can't reconcile children for NodePool /api: {message}",
        "deprecatedLastTimestamp": "2026-11-29T20:00:20Z",
    }


def test_a_rejected_pod_is_quoted_and_no_longer_requested() -> None:
    run = begin(strict())
    rejects(run, "restricted volume types")
    until(run, is_deleted)
    assert elapsed(run) < timedelta(minutes=1)
    assert "restricted volume types" in notes(run.cluster, names.PRE_PULL_UNAVAILABLE)[0]


@pytest.mark.parametrize(("failure_policy", "deleted"), [("Ignore", True), ("Fail", False)])
def test_only_ignore_gives_up_on_a_pod_that_is_missing_without_a_rejection(
    failure_policy: str, *, deleted: bool
) -> None:
    run = begin(world(failurePolicy=failure_policy, timeout="1m"))
    rejects(run, f'pods "{names.PLACEHOLDER_PREFIX}another" is forbidden')
    until(run, lambda stage: is_deleted(stage) or FAILED(stage))
    assert is_deleted(run.cluster) is deleted
