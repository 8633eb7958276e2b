"""The everyday events that meet a move: releases, restarts, pauses and missing images."""

from datetime import timedelta
from functools import partial

from hooks import names
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed, restarted
from tests.support.moves.nights import MOVE_FIRST, ZERO, annotate_pool, at, service
from tests.support.scenarios.policies import stamp
from tests.support.twin.apps import SMALL, App, annotated, image_of
from tests.support.twin.clusters import DAY, MINUTE, MONDAY, Arrival

CONSOLIDATING = MOVE_FIRST.with_default_consolidation()
WEB = service("web", 2)
FREEZE = partial(annotate_pool, key=names.FREEZE, value=stamp(MONDAY + DAY))


def on_new_nodes(key: str, value: str) -> Arrival:
    return at(
        20 * MINUTE, lambda it: it.watch("Node", "ADDED", lambda n: it.annotate(n, key, value))
    )


def without_image(*apps: str) -> Arrival:
    return on_new_nodes(MISSING_IMAGES, ",".join(map(image_of, apps)))


def single(name: str, annotations: dict[str, str] | None = None, **container: object) -> Arrival:
    """Return a StatefulSet with one Pod, whose container has the given fields."""

    def create(it: App) -> None:
        template = it.template(SMALL, annotations)
        template["spec"]["containers"][0].update(container)
        it.deploy(1, template, "StatefulSet")

    return Arrival(name, create, ZERO)


def restarts(name: str, count: int, after: timedelta) -> Arrival:
    def crash(it: App) -> None:
        for pod in it.pods() * count:
            it.change_status(pod, oom_killed)
            it.change_status(pod, partial(restarted, is_ready=True))

    return Arrival(name, crash, after)


def release(name: str, kind: str, ready_after: str, after: timedelta) -> Arrival:
    return Arrival(
        name, lambda it: it.change(kind, template=annotated(READY_AFTER, ready_after)), after
    )
