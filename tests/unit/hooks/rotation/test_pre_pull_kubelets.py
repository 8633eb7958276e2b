"""Tests the pre-pull against kubelets that limit their pulls, or that have no image volumes."""

from dataclasses import dataclass, field
from datetime import timedelta

import pytest

from hooks import names
from hooks.cluster.errors import Unavailable
from hooks.cluster.reader import ApiReader
from tests.support.journeys.mishaps import Run
from tests.support.journeys.stage import Stage
from tests.support.objects import scene
from tests.support.objects.pulls import (
    FAILED,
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
    strict,
    until,
    volumes,
    waiting,
    world,
)
from tests.support.objects.world import World

FORTY = [f"registry.example/app-{number:02}:latest" for number in range(40)]
THROTTLED = waiting("ErrImagePull", "pull QPS exceeded")
CREATING = waiting("ContainerCreating")
NO_PLUGIN = (
    "Unable to attach or mount volumes: unmounted volumes=[image-1], unattached volumes=[], failed to"
    ' process volumes=[image-1]: failed to get Plugin from volumeSpec for volume "image-1" err=no'
    " volume plugin matched"
)


def has_ended(stage: Stage) -> bool:
    return is_deleted(stage) or FAILED(stage)


@dataclass
class LimitedKubelet:
    """Pulls all volumes of a Pod again in every try, and refuses the pulls after the first ``burst``."""

    burst: int = 10
    deleted: str = ""
    pulled: set[str] = field(default_factory=set)

    def rotate(self, start: World) -> Run:
        """Sync until the drain or the rollback of a node with forty images begins."""
        scene.drop(start.pods, "web-1")
        run = begin(having(start, pod_with("many", *FORTY, imagePullPolicy="Always")), None)
        while not has_ended(run.cluster):
            if images := list(volumes(run.cluster)):
                self.pulled |= set(images[: self.burst]) - {self.deleted}
                state = not_found(self.deleted) if self.deleted in images else RUNNING
                status = {"name": "pause", "state": THROTTLED if images[self.burst :] else state}
                puller(run.cluster)["status"]["containerStatuses"] = [status]
            run.calm = 0
            run.round()
        return run


@pytest.mark.parametrize(("policy", "burst"), [("Fail", 10), ("Ignore", 10), ("Fail", 3)])
def test_forty_images_are_pulled_within_the_kubelets_limit(policy: str, burst: int) -> None:
    kubelet = LimitedKubelet(burst)
    run = kubelet.rotate(world(failurePolicy=policy))
    assert notes(run.cluster, names.PRE_PULL_FAILED) == []
    assert kubelet.pulled == set(FORTY)
    (note,) = notes(run.cluster, names.PRE_PULL_COMPLETED)
    assert note.startswith("Pulled 40 images")


def test_with_ignore_one_deleted_tag_does_not_stop_the_other_pulls() -> None:
    kubelet = LimitedKubelet(deleted=FORTY[0])
    run = kubelet.rotate(world())
    assert kubelet.pulled == set(FORTY[1:])
    (note,) = notes(run.cluster, names.PRE_PULL_FAILED)
    assert note.startswith(f"Image {FORTY[0]} of Pod default/many cannot be pulled")


def test_with_fail_a_deleted_tag_in_the_last_pod_rolls_back() -> None:
    run = LimitedKubelet(deleted=FORTY[-1]).rotate(strict())
    assert f"Image {FORTY[-1]} of Pod" in notes(run.cluster, "RotationFailed")[0]


def test_a_timeout_during_a_throttled_pull_blames_no_image() -> None:
    run = begin(strict(timeout="2m"), THROTTLED)
    until(run, FAILED)
    (note,) = notes(run.cluster, names.PRE_PULL_FAILED)
    assert "registryPullQPS" in note
    assert "cannot be pulled" not in note


def stuck(start: World, version: str, reason: str = "", note: str = "", uid: str = "") -> Run:
    """Return a run whose pre-pull Pod stays in ContainerCreating, with an Event if ``reason`` is given."""
    scene.named(start.nodes, "node-new")["status"]["nodeInfo"] = {"kubeletVersion": version}
    run = begin(start, CREATING)
    until(run, is_pulling)
    pod = puller(run.cluster)["metadata"]
    if reason:
        run.cluster.objects["events"][f"{names.NAMESPACE}/kubelet"] = {
            "metadata": {"name": "kubelet", "namespace": names.NAMESPACE, "resourceVersion": "1"},
            "reason": reason,
            "regarding": {"name": pod["name"], "uid": uid or pod["uid"]},
            "note": note,
        }
    return run


@pytest.mark.parametrize(("policy", "version"), [("Ignore", "v1.34.3"), ("Fail", "v1.35.0")])
def test_a_kubelet_without_image_volumes_is_recognized_early(policy: str, version: str) -> None:
    run = stuck(world(failurePolicy=policy), version, "FailedMount", NO_PLUGIN)
    until(run, has_ended)
    assert notes(run.cluster, names.PRE_PULL_FAILED) == []
    assert "no volume plugin matched" in notes(run.cluster, names.PRE_PULL_UNAVAILABLE)[0]
    assert is_deleted(run.cluster)
    assert elapsed(run) < timedelta(minutes=1)


@pytest.mark.parametrize("listed", [True, False])
def test_without_events_the_version_decides_at_the_timeout(
    monkeypatch: pytest.MonkeyPatch, *, listed: bool
) -> None:
    def fail(*_: object) -> None:
        raise Unavailable("no answer")

    if not listed:
        monkeypatch.setattr(ApiReader, "pod_events", fail)
    run = stuck(strict(timeout="2m"), "v1.33.5-eks-113cf36")
    until(run, has_ended)
    assert notes(run.cluster, names.PRE_PULL_FAILED) == []
    assert "v1.33.5-eks-113cf36" in notes(run.cluster, names.PRE_PULL_UNAVAILABLE)[0]
    assert elapsed(run) >= timedelta(minutes=2)


@pytest.mark.parametrize(
    "situation",
    [
        ("v1.34.3", "Pulling", "Pulling image"),
        ("v1.34.3", "FailedCreatePodSandBox", "no IP address is available"),
        ("v1.35.0",),
        ("",),
        ("v1.36.3", "FailedMount", NO_PLUGIN, "an-earlier-pod"),
    ],
)
def test_any_other_slow_start_still_rolls_back(situation: tuple[str, ...]) -> None:
    run = stuck(strict(timeout="2m"), *situation)
    until(run, has_ended)
    assert not is_deleted(run.cluster)
    assert notes(run.cluster, names.PRE_PULL_UNAVAILABLE) == []
