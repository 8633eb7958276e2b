"""Builds rotations with ``surge.deregistrationDelay``, and the Services around them."""

from collections.abc import Callable
from typing import Any

from hooks import names
from tests.support.api.live import NODE, POD, Json
from tests.support.journeys.mishaps import Run
from tests.support.journeys.stage import Stage
from tests.support.objects import scene
from tests.support.objects.world import World

EXCLUDED = names.EXCLUDE_FROM_LOAD_BALANCERS


def world(delay: str = "30s", **spec: Any) -> World:
    """Return a world whose successor is up. The attempt has three minutes of its ``readyTimeout`` left."""
    return scene.running(deregistrationDelay=delay, **spec)


def exclusion(stage: Stage) -> str | None:
    """Return the value of the label that keeps the old Node out of load balancers, or None."""
    node = stage.objects[NODE].get("node-old")
    return None if node is None else node["metadata"]["labels"].get(EXCLUDED)


def is_waiting(stage: Stage) -> bool:
    """Return whether the wait for the load balancers has begun, and the old Node is out."""
    return bool(exclusion(stage)) and names.DEREGISTERED_AT in stage.notes(
        stage.objects[NODE]["node-old"]
    )


def set_label(value: str | None, node: str = "node-old") -> Callable[[Run], None]:
    """Return the change by which a user sets the label, or (for None) removes it."""

    def change(run: Run) -> None:
        found = run.cluster.objects[NODE][node]
        found["metadata"]["labels"].pop(EXCLUDED, None)
        found["metadata"]["labels"] |= {} if value is None else {EXCLUDED: value}
        run.cluster.touch(found)

    return change


def expose(endpoints: dict[str, bool | None], **spec: object) -> Callable[[Run], None]:
    """Return the change that gives a Local Service an endpoint on each of these Nodes, Ready or not."""

    def change(run: Run) -> None:
        pod = next(iter(run.cluster.objects[POD].values()))["metadata"]
        metadata: Json = {"name": "web", "namespace": pod["namespace"], "resourceVersion": "1"}
        run.cluster.objects["services"]["web"] = {
            "metadata": metadata,
            "spec": {"externalTrafficPolicy": "Local", **spec},
        }
        # Each endpoint has a slice of its own, as in a large Service.
        run.cluster.objects["endpointslices"] = {
            node: {
                "metadata": metadata | {"labels": {"kubernetes.io/service-name": "web"}},
                "endpoints": [{"nodeName": node, "conditions": {"ready": ready}}],
            }
            for node, ready in endpoints.items()
        }

    return change
