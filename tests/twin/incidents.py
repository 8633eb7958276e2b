"""What happens to a NodePool or a cluster as a whole. The entries are written like those of the catalogue."""

from __future__ import annotations

from datetime import timedelta

from simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER, REJECTED_IMAGES
from simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from simulator.cluster.objects import name_of
from tests.scenarios.stage import Object
from tests.twin.apps import REGISTRY, Action, App
from tests.twin.catalogue import REPAIRS, Entry, entry
from tests.twin.clusters import DAY, HOUR, MINUTE, MONDAY
from tests.twin.timeline import breaks, is_service, node_of, pool_of

INCIDENTS: list[Entry] = []


@entry(INCIDENTS)
def new_image(app: App) -> None:
    """The node class gets a good new image."""
    _set_image(app, app.name)


@entry(INCIDENTS)
def template_edits(app: App) -> None:
    """A GitOps tool changes an annotation of the NodePool's template every day."""

    def edit() -> None:
        app.api.patch("NodePool", app.pool, {"spec": {"template": app.new_version()}})

    app.daily(11 * HOUR, edit)


@entry(INCIDENTS, repair=REPAIRS)
def bad_image(app: App, repair: timedelta) -> None:
    """The node class gets an image on which no workload becomes Ready."""
    _roll_out_fault(app, READY_AFTER, "never", repair)


@entry(INCIDENTS, repair=REPAIRS)
def bad_image_and_edits(app: App, repair: timedelta) -> None:
    """Daily edits of the template make a bad image look corrected."""
    bad_image(app, repair)
    template_edits(app)


# Days of crash loops take too long to simulate.
@entry(INCIDENTS, repair=(2 * HOUR, 12 * HOUR))
def leaking_image(app: App, repair: timedelta) -> None:
    """The node class gets an image on which Pods are OOM-killed eight minutes after each start."""
    _roll_out_fault(app, OOM_AFTER, "8m", repair)


@entry(INCIDENTS, repair=REPAIRS)
def picky_runtime(app: App, repair: timedelta) -> None:
    """The node class gets an image whose runtime rejects the containers of every second service."""
    pods = (pod for pod in app.api.find("Pod") if is_service(pod))
    specs = (pod["spec"] for pod in pods if pod["spec"]["nodeSelector"]["pool"] == app.pool)
    images = sorted({spec["containers"][0]["image"] for spec in specs})
    _roll_out_fault(app, REJECTED_IMAGES, ",".join(images[1::2]), repair)


@entry(INCIDENTS, repair=REPAIRS)
def bad_security_group(app: App, repair: timedelta) -> None:
    """All nodes drift, and new nodes are broken, although the image and the hashes stay the same."""
    claims = [claim for claim in app.api.find("NodeClaim") if pool_of(claim) == app.pool]

    def set_drift(reason: str | None) -> None:
        for claim in claims:
            app.annotate(claim, PROVIDER_DRIFT, reason)

    set_drift("SecurityGroupDrift")
    _break_new_nodes(app, READY_AFTER, "never", repair, lambda: set_drift(None))


def _set_image(app: App, image: str) -> None:
    app.api.patch("KWOKNodeClass", app.pool, {"spec": {"image": image}})


def _roll_out_fault(app: App, key: str, value: str, repair: timedelta) -> None:
    new_image(app)
    _break_new_nodes(app, key, value, repair, lambda: _set_image(app, "fixed"))


def _break_new_nodes(app: App, key: str, value: str, repair: timedelta, fix: Action) -> None:
    """Annotate each new node of the NodePool with a fault, until the administrator has fixed the cause."""
    good = {claim.get("status", {}).get("providerID") for claim in app.api.find("NodeClaim")}
    bad: dict[str, Object] = {}

    def spoil(node: Object) -> None:
        if pool_of(node) == app.pool and node["spec"]["providerID"] not in good:
            app.annotate(node, key, value)
            bad[name_of(node)] = app.api.find_one("Node", name_of(node)) or node

    def hits(pod: Object) -> bool:
        return node_of(pod) in bad and breaks(bad[node_of(pod)], pod)

    def correct() -> None:
        end_watch()
        fix()
        app.administrator.replace_faulty_nodes(list(bad))

    end_watch = app.watch("Node", "ADDED", spoil)
    app.needs_repair(hits, repair, correct)


@entry(INCIDENTS, hour=(0, 0, 12), days=(1, 4))
def registry_outage(app: App, hour: int = 0, days: int = 1) -> None:
    """The workloads' registry is down from half past the hour for five and a half hours, on the next days."""

    def fail() -> None:
        recover = app.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY)
        app.after(5 * HOUR + 30 * MINUTE, recover)

    first = (MONDAY + hour * HOUR + 30 * MINUTE - app.now()) % DAY
    for day in range(days):
        app.after(first + day * DAY, fail)


@entry(INCIDENTS, soon=(MINUTE / 4, 3 * MINUTE))
def interruption(app: App, soon: timedelta) -> None:
    """The next new node is interrupted shortly after a service has arrived on it."""
    old = {"", *map(name_of, app.api.find("Node"))}

    def interrupt() -> None:
        for node in sorted(set(map(name_of, app.api.find("Node"))) - old)[:1]:
            app.api.delete("Node", node)

    app.when(lambda pod: is_service(pod) and node_of(pod) not in old, soon, interrupt)
