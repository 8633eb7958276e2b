"""``spec.prePull`` in real rotations, with real kubelets and a real registry."""

from statistics import median

import pytest

from hooks import names
from noderotation.simulator.verdict.queries import is_leaving, is_ready
from tests.support.real.e2e.api import Object
from tests.support.real.node.machines import OLD_KUBELET, OLD_POOL
from tests.support.real.node.pool import Pool, Start
from tests.support.real.node.registry import MEGABYTE, RATE, Registry
from tests.support.real.node.starts import Starts
from tests.support.repository.manifest_files import SYSTEM
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.waiting import wait_until

LARGE = 300
"""Megabytes of the large image."""
ALLOWED_DELAY = 5.0
"""Seconds that a start after the pre-pull may take longer than a warm start."""


def pre_pull_pods(pool: Pool) -> list[Object]:
    """Return every version of the pre-pull Pods of this test."""
    return [one.object for one in pool.changes("Pod") if one.name.startswith(names.PRE_PULL_PREFIX)]


def downloaded(pool: Pool, start: Start) -> bool:
    """Return whether the kubelet had to pull the image for a workload Pod."""
    message: str = pool.event("Pulled", about=start.pod)["message"]
    return "already present on machine" not in message


def test_after_a_pre_pull_a_pod_with_a_large_image_starts_as_on_a_warm_node(
    pool: Pool, registry: Registry, starts: Starts
) -> None:
    registry.push_sleeper("large", [starts.address], LARGE)
    image = f"{registry.slow}/large:1"
    first = pool.create(image)

    pool.rotate()
    cold = pool.next_start()
    pool.await_rotation()
    assert not pre_pull_pods(pool)

    pool.rotate(prePull={"enabled": True})
    pulled = pool.next_start()
    pool.await_rotation()
    warm = [pool.restart() for _ in range(3)]

    warm_seconds = median(one.seconds for one in warm)
    print(
        f"\nSeconds until a Pod is Ready, with {LARGE} MB at {RATE // MEGABYTE} MB/s:"
        f" warm {warm_seconds:.1f} ({', '.join(f'{one.seconds:.1f}' for one in warm)}),"
        f" after a pre-pull {pulled.seconds:.1f}, without a pre-pull {cold.seconds:.1f}"
    )
    assert len({first.node, cold.node, pulled.node}) == 3
    assert {one.node for one in warm} == {pulled.node}
    assert downloaded(pool, cold)
    assert not downloaded(pool, pulled)
    assert cold.seconds > LARGE * MEGABYTE / RATE
    assert pulled.seconds <= warm_seconds + ALLOWED_DELAY
    assert pulled.node in pool.event(names.PRE_PULL_COMPLETED)["message"]

    # The image has run in every workload Pod, and in no other Pod.
    assert starts.pods() == {one.pod for one in (first, cold, pulled, *warm)}
    assert pre_pull_pods(pool)
    for pod in pre_pull_pods(pool):
        containers = pod["spec"]["containers"] + pod["spec"].get("initContainers", [])
        assert image not in {one["image"] for one in containers}
        assert pod["metadata"]["namespace"] == SYSTEM
    assert pool.api.find_one("Pod", pre_pull_pods(pool)[0]["metadata"]["name"], SYSTEM) is None


def test_with_fail_a_deleted_tag_rolls_the_rotation_back_and_evicts_no_pod(
    pool: Pool, registry: Registry, starts: Starts
) -> None:
    registry.push_sleeper("required", [starts.address])
    image = f"{registry.fast}/required:1"
    registry.push_sleeper("sidecar")
    before = pool.create(image, f"{registry.fast}/sidecar:1")
    claims = pool.claims()
    registry.delete("required")

    pool.rotate(prePull={"enabled": True, "failurePolicy": "Fail"})
    for reason in (names.PRE_PULL_FAILED, "RotationFailed"):
        event = pool.event(reason)
        print(f"\n{reason}: {event['message']}")
        assert event["type"] == "Warning"
        assert f"Image {image} of Pod {NAMESPACE}/{before.pod}" in event["message"]

    def is_rolled_back() -> bool:
        cordoned = pool.api.get("Node", before.node)["spec"].get("unschedulable")
        pods = [pod["metadata"]["name"] for pod in pool.api.find("Pod")]
        ours = any(
            one.startswith((names.PLACEHOLDER_PREFIX, names.PRE_PULL_PREFIX)) for one in pods
        )
        return pool.claims() == claims and not cordoned and not ours

    wait_until("the successor and its Pods are removed, and the node is open", is_rolled_back, 240)
    workload = [one for one in pool.changes("Pod") if pool.is_workload(one)]
    assert {one.name for one in workload} == starts.pods() == {before.pod}
    assert not any(is_leaving(one.object) for one in workload)
    assert not any(
        is_leaving(one.object) for one in pool.changes("NodeClaim") if one.name in claims
    )
    assert is_ready(pool.api.get("Pod", before.pod, NAMESPACE))


def test_with_ignore_a_deleted_tag_causes_a_warning_and_the_rotation_continues(
    pool: Pool, registry: Registry
) -> None:
    registry.push_sleeper("optional")
    image = f"{registry.fast}/optional:1"
    before = pool.create(image)
    registry.delete("optional")

    pool.rotate(prePull={"enabled": True, "failurePolicy": "Ignore"})
    event = pool.event(names.PRE_PULL_FAILED)
    assert event["type"] == "Warning"
    assert image in event["message"]
    pool.await_rotation()
    assert pool.api.find_one("Node", before.node) is None
    # This is the outage that `Fail` prevents.
    pool.wait_for(
        "the replacement Pod cannot pull its image",
        lambda one: pool.is_workload(one) and "ImagePullBackOff" in str(one.object["status"]),
    )


def test_a_private_image_is_pulled_with_the_secret_that_the_policy_names(
    pool: Pool, registry: Registry
) -> None:
    registry.push_sleeper("private")
    pool.api.apply_objects(
        registry.pull_secret("of-the-team", NAMESPACE), registry.pull_secret("for-pulls", SYSTEM)
    )
    before = pool.create(
        f"{registry.private}/private:1", imagePullSecrets=[{"name": "of-the-team"}]
    )

    secrets = [{"name": "for-pulls"}]
    pool.rotate(prePull={"enabled": True, "failurePolicy": "Fail", "imagePullSecrets": secrets})
    after = pool.next_start()
    assert after.node != before.node
    assert not downloaded(pool, after)


def test_without_a_secret_in_the_policy_the_warning_for_a_private_image_asks_for_one(
    pool: Pool, registry: Registry
) -> None:
    registry.push_sleeper("locked")
    pool.api.apply_objects(registry.pull_secret("of-the-team", NAMESPACE))
    before = pool.create(f"{registry.private}/locked:1", imagePullSecrets=[{"name": "of-the-team"}])

    pool.rotate(prePull={"enabled": True})
    message = pool.event(names.PRE_PULL_FAILED)["message"]
    print(f"\n{names.PRE_PULL_FAILED}: {message}")
    assert "spec.prePull.imagePullSecrets" in message
    after = pool.next_start()
    assert after.node != before.node
    assert downloaded(pool, after)


@pytest.mark.skipif(not OLD_KUBELET, reason="OLD_KUBELET does not name a kubelet 1.33 or 1.34")
def test_with_a_kubelet_without_image_volumes_the_rotation_continues(
    pool: Pool, registry: Registry
) -> None:
    pool.name = OLD_POOL
    registry.push_sleeper("plain")
    before = pool.create(f"{registry.fast}/plain:1")

    pool.rotate(prePull={"enabled": True, "failurePolicy": "Fail", "timeout": "1m"})
    print("\nFailedMount:", pool.event("FailedMount", about=names.PRE_PULL_PREFIX)["message"])
    result = pool.pre_pull_result()
    print(f"{result['reason']}: {result['message']}")
    assert result["reason"] == names.PRE_PULL_UNAVAILABLE
    assert "no volume plugin matched" in result["message"]
    assert pool.next_start().node != before.node


def test_forty_images_are_pulled_within_the_kubelets_default_limits(
    pool: Pool, registry: Registry
) -> None:
    images = registry.push_variants("many", 40)
    pool.create(*images)

    # On a busy machine, downloads are too slow to reach the limit. One failed pull makes the kubelet try
    # all volumes again, which is fast because it has their layers.
    with registry.without("many-39"):
        pool.rotate(prePull={"enabled": True, "failurePolicy": "Fail", "timeout": "3m"})
        pool.wait_for(
            "the pull of the last image has failed",
            lambda one: (
                one.name.startswith(names.PRE_PULL_PREFIX)
                and images[-1] in str(one.object.get("spec"))
                and "ErrImagePull" in str(one.object.get("status"))
            ),
        )
    result = pool.pre_pull_result()
    pods = {pod["metadata"]["uid"]: pod for pod in pre_pull_pods(pool)}
    throttled = {
        pod["metadata"]["uid"] for pod in pre_pull_pods(pool) if "QPS" in str(pod["status"])
    }
    print(f"\n{result['message']} Pre-pull Pods: {len(pods)}, throttled: {len(throttled)}")
    assert result["reason"] == names.PRE_PULL_COMPLETED
    volumes = [volume["image"] for pod in pods.values() for volume in pod["spec"]["volumes"]]
    assert {(one["reference"], one["pullPolicy"]) for one in volumes} == {
        (image, "Always") for image in images
    }
