"""The incidents of a moving cluster. A bad image reaches all its NodePools at once, at any hour."""

from collections.abc import Collection
from datetime import timedelta
from enum import Enum
from functools import partial

from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import (
    OOM_AFTER,
    READY_AFTER,
    REJECTED_IMAGES,
)
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.scenarios.stage import Object
from tests.support.twin import incidents
from tests.support.twin.apps import REGISTRY, App, annotated, image_of
from tests.support.twin.catalogue import Entry, entry
from tests.support.twin.clusters import HOUR, MINUTE
from tests.support.twin.moving import good_image
from tests.support.twin.timeline import BAD_IMAGE, breaks, is_service, is_serving, node_of

BAD_IMAGES: list[Entry] = []
OTHER_INCIDENTS: list[Entry] = [
    Entry(incidents.registry_outage, {"hour": (0, 5, 12), "days": (1,)}),
    Entry(incidents.failing_replica, {}),
]
FIRST_IMAGE = "first"


class Symptom(Enum):
    """What a bad image does to the workloads on its nodes."""

    HANGS = "no Pod becomes Ready"
    CRASHES = "each Pod is killed eight minutes after its start"
    REJECTS = "the runtime rejects the containers of some apps"
    NO_REGISTRY = "no container image can be pulled"
    NEVER_JOINS = "the node never registers"


def set_images(app: App, image: str, *, is_bad: bool = False, joins: bool = True) -> None:
    """Give the node classes of all NodePools this image."""
    spec = {"image": image, "nodeRegistrationDelay": "0s" if joins else "24h"}
    truth = annotated(BAD_IMAGE, image if is_bad else None)
    for each in app.in_every_pool():
        app.api.patch("KWOKNodeClass", each.pool, {"spec": spec, **truth})


def spoil_nodes(app: App, image: str, symptom: Symptom, apps: Collection[str] = ()) -> None:
    """Give all present and future nodes of the image the symptom. ``apps`` are those that are rejected."""
    key, value = {
        Symptom.HANGS: (READY_AFTER, "never"),
        Symptom.CRASHES: (OOM_AFTER, "8m"),
        Symptom.REJECTS: (REJECTED_IMAGES, ",".join(map(image_of, apps))),
        Symptom.NO_REGISTRY: (UNREACHABLE_REGISTRIES, REGISTRY),
    }[symptom]

    def spoil(node: Object) -> None:
        if node["spec"]["providerID"] in incidents.machines_with_image(app, image):
            app.annotate(node, key, value)
            app.annotate(node, BAD_IMAGE, image)

    app.watch("Node", "ADDED", spoil)
    for node in app.api.find("Node"):
        spoil(node)


def is_on_a_bad_node(app: App, pod: Object) -> bool:
    node = app.api.find_one("Node", node_of(pod))
    return node is not None and is_service(pod) and breaks(node, pod)


def fail_running_pods(app: App) -> None:
    """Let the Pods hang that were Ready when their nodes got a fault."""
    for pod in filter(is_serving, app.api.find("Pod")):
        if is_on_a_bad_node(app, pod):
            app.annotate(pod, READY_AFTER, "never")
            app.change_status(pod, unready)


def _victims(app: App, count: int) -> list[str]:
    """Return so many apps, beginning with the autoscaled ones."""
    autoscaled = set(map(name_of, app.api.find("HorizontalPodAutoscaler")))
    services = {namespace_of(pod) for pod in app.api.find("Pod") if is_service(pod)}
    return sorted(services, key=lambda name: (name not in autoscaled, name))[:count]


@entry(
    BAD_IMAGES,
    symptom=(*Symptom, Symptom.HANGS, Symptom.REJECTS),
    victims=(1, 1, 2, 5),
    repair=(30 * MINUTE, HOUR, 2 * HOUR, 6 * HOUR),
    fix=(FIRST_IMAGE, FIRST_IMAGE, "fixed"),
)
def faulty_image(app: App, symptom: Symptom, victims: int, repair: timedelta, fix: str) -> None:
    """A bad image, until the administrator pins the first one or sets a newer one."""

    def waits_for_a_node(pod: Object) -> bool:
        return is_service(pod) and not node_of(pod)

    joins = symptom is not Symptom.NEVER_JOINS
    set_images(app, app.name, is_bad=True, joins=joins)
    if joins:
        spoil_nodes(app, app.name, symptom, _victims(app, victims))
    hits = partial(is_on_a_bad_node, app) if joins else waits_for_a_node
    app.needs_repair(hits, repair, partial(_correct, app, fix), image=app.name)


@entry(
    BAD_IMAGES,
    symptom=(Symptom.HANGS, Symptom.REJECTS),
    victims=(1, 2, 5),
    lasts=(3 * HOUR, 14 * HOUR, 30 * HOUR, 60 * HOUR),
    repair=(30 * MINUTE, HOUR, 2 * HOUR),
    fix=(FIRST_IMAGE, FIRST_IMAGE, "fixed"),
)
def late_fault(
    app: App, *, symptom: Symptom, victims: int, lasts: timedelta, repair: timedelta, fix: str
) -> None:
    """An image that works for a while, and then fails on all its nodes at once."""

    def fail() -> None:
        set_images(app, app.name, is_bad=True)
        incidents.mark_dormant(app, app.name)
        spoil_nodes(app, app.name, symptom, _victims(app, victims))
        hits = partial(is_on_a_bad_node, app)
        app.needs_repair(hits, repair, partial(_correct, app, fix), image=app.name)
        fail_running_pods(app)

    set_images(app, app.name)
    app.after(lasts, fail)


@entry(
    BAD_IMAGES,
    lag=(20 * HOUR, 30 * HOUR),
    repair=(30 * MINUTE, 2 * HOUR),
    fix=(FIRST_IMAGE, "fixed"),
)
def late_victim(app: App, *, lag: timedelta, repair: timedelta, fix: str) -> None:
    """An image that rejects one app, whose first Pods reach it only when a campaign scales the app up."""
    victim = app.other(f"{app.name}-app")
    app.api.apply_objects(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": victim.name}}
    )
    victim.deploy(2, victim.template("900m"))

    def release() -> None:
        set_images(app, app.name, is_bad=True)
        spoil_nodes(app, app.name, Symptom.REJECTS, [victim.name])
        app.needs_repair(
            partial(is_on_a_bad_node, app), repair, partial(_correct, app, fix), image=app.name
        )
        app.after(lag, partial(victim.change, "Deployment", replicas=8))

    app.after(10 * MINUTE, release)


def hourly_job(app: App) -> None:
    """A CronJob that starts no Job while the last one is unfinished."""
    job = {"spec": {"template": app.task(5 * MINUTE)}}
    spec = {"schedule": "40 * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": job}
    app.create("batch/v1", "CronJob", spec)


@entry(BAD_IMAGES, repair=(30 * MINUTE, 2 * HOUR), fix=(FIRST_IMAGE, "fixed"))
def rejected_job(app: App, repair: timedelta, fix: str) -> None:
    """An image that rejects an hourly Job, and one autoscaled app."""
    hourly_job(app)
    set_images(app, app.name, is_bad=True)
    spoil_nodes(app, app.name, Symptom.REJECTS, [app.name, *_victims(app, 1)])
    app.needs_repair(
        partial(is_on_a_bad_node, app), repair, partial(_correct, app, fix), image=app.name
    )


def _correct(app: App, image: str) -> None:
    set_images(app, image)
    machines = incidents.machines_with_image(app, app.name)
    nodes = (node for node in app.api.find("Node") if node["spec"]["providerID"] in machines)
    app.administrator.replace_faulty_nodes(list(map(name_of, nodes)))


def lose_dependency(app: App, apps: Collection[str], lasts: timedelta) -> None:
    """No Pod of these apps is Ready for a while, on any node."""

    def set_readiness(value: str | None) -> None:
        for pod in app.api.find("Pod"):
            if namespace_of(pod) in apps and value is None:
                app.annotate(pod, READY_AFTER, None)
            elif namespace_of(pod) in apps:
                app.hang(pod)

    def recover() -> None:
        for end_watch in watches:
            end_watch()
        set_readiness(None)

    watches = [app.other(name).watch("Pod", "ADDED", app.hang) for name in apps]
    set_readiness("never")
    app.after(lasts, recover)


@entry(OTHER_INCIDENTS, after=(3 * HOUR, 18 * HOUR, 30 * HOUR))
def shared_outage(app: App, after: timedelta) -> None:
    """While a good image is rolled out, all apps lose a dependency for 20 minutes. The registry fails too."""

    def fail() -> None:
        lose_dependency(app, _victims(app, 10), 20 * MINUTE)
        app.after(3 * HOUR, app.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))

    good_image(app)
    app.after(after, fail)


@entry(OTHER_INCIDENTS, after=(-10 * MINUTE, 3 * HOUR, 18 * HOUR), lasts=(40 * MINUTE, 2 * HOUR))
def dependency_outage(app: App, after: timedelta, lasts: timedelta) -> None:
    """A good image arrives. Shortly before or some hours later, five apps lose a dependency."""
    app.after(HOUR, partial(good_image, app))
    app.after(HOUR + after, lambda: lose_dependency(app, _victims(app, 5), lasts))
