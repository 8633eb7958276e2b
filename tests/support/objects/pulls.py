"""Builds rotations with a pre-pull, and reads their Pods, records and Events."""

import json
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from typing import Any

from hooks import names
from tests.support.api.live import CLAIM, POD, Json
from tests.support.journeys.happenings import announced
from tests.support.journeys.mishaps import Journey, Run
from tests.support.journeys.stage import Stage
from tests.support.objects import scene
from tests.support.objects.world import NOW, World, workload

PULLER = f"{names.NAMESPACE}/{names.PRE_PULL_PREFIX}old"
IMAGE = "registry.example/app:1"
"""The image of the only workload on the old node."""
RUNNING: Json = {"running": {}}


def waiting(reason: str, message: str = "") -> Json:
    """Return the state of a container that has not started."""
    return {"waiting": {"reason": reason, "message": message}}


def not_found(image: str = IMAGE) -> Json:
    """Return the state of a container with a volume whose tag the registry does not have."""
    return waiting(
        "ImagePullBackOff",
        f'Back-off pulling image "{image}": ErrImagePull: failed to resolve reference "{image}": '
        f"{image}: not found",
    )


def world(surge: Json | None = None, **pre_pull: Any) -> World:
    """Return a world whose successor is up, under a policy with these ``prePull`` settings."""
    return scene.running(prePull={"enabled": True, **pre_pull}, **(surge or {}))


def kubelet_reports(state: Json | None) -> Callable[[Run], None]:
    """Return the change that sets the state that pre-pull Pods reach. With None, they keep pulling."""

    def change(run: Run) -> None:
        run.around.pull_state = state

    return change


def begin(start: World, state: Json | None = RUNNING) -> Run:
    """Return a run of the real hook from the world ``start``, with a kubelet that reports ``state``."""
    run = Run(Journey("a pre-pull", lambda: start))
    run.around.pull_state = state
    return run


def until(run: Run, condition: Callable[[Stage], object]) -> None:
    """Sync until the condition is true. The run fails if that takes too long."""
    while not condition(run.cluster):
        run.calm = 0
        run.round()


def puller(stage: Stage) -> Json:
    """Return the pre-pull Pod, or an empty dict if there is none or it is terminating."""
    pod = stage.objects[POD].get(PULLER, {})
    return {} if "deletionTimestamp" in pod.get("metadata", {}) else pod


def is_pulling(stage: Stage) -> bool:
    """Return whether the pre-pull Pod exists."""
    return bool(puller(stage))


def volumes(stage: Stage) -> dict[str, str]:
    """Return the pull policy of each image that the pre-pull Pod pulls."""
    sources = (one["image"] for one in puller(stage).get("spec", {}).get("volumes", ()))
    return {source["reference"]: source["pullPolicy"] for source in sources}


def record(stage: Stage) -> Json:
    """Return the old NodeClaim's ``pre-pull`` annotation, or an empty dict."""
    found: Json = json.loads(stage.notes(stage.objects[CLAIM]["old"]).get(names.PRE_PULL, "{}"))
    return found


def is_deleted(stage: Stage) -> bool:
    """Return whether the drain of the old node has begun."""
    claim = stage.objects[CLAIM].get("old")
    return claim is None or "deletionTimestamp" in claim["metadata"]


def notes(stage: Stage, reason: str) -> list[str]:
    """Return the messages of the Events with this reason."""
    return [str(event["note"]) for event in stage.events.values() if event["reason"] == reason]


def suspend(run: Run) -> None:
    """Keep further attempts from starting, and leave the rest of the policy as it is."""
    run.cluster.policies["api"]["spec"]["suspend"] = True
    run.cluster.touch(run.cluster.policies["api"])


FAILED = announced("RotationFailed")
strict = partial(world, failurePolicy="Fail")


def elapsed(run: Run) -> timedelta:
    return run.clock() - datetime.fromisoformat(NOW)


def pod_with(name: str, *images: str, **fields: str) -> Json:
    pod = workload(name, "old", "1m", "1Mi")
    pod["spec"]["containers"] = [
        {"name": f"c{index}", "image": image, **fields} for index, image in enumerate(images)
    ]
    return pod


def having(start: World, *pods: Json) -> World:
    start.pods += pods
    return start
