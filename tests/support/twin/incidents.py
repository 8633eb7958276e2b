"""What happens to a NodePool or a cluster as a whole. The entries are written like those of the catalogue."""

from collections.abc import Collection
from datetime import timedelta
from functools import partial

from hooks.names import FREEZE
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import (
    OOM_AFTER,
    READY_AFTER,
    REJECTED_IMAGES,
)
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import REGISTRY, Action, App, annotated
from tests.support.twin.catalogue import REPAIRS, Entry, delete_tag, entry
from tests.support.twin.clusters import DAY, HOUR, MINUTE, POOL
from tests.support.twin.timeline import (
    DO_NOT_DISRUPT,
    DORMANT,
    GOOD_IMAGE,
    OPTED_OUT,
    breaks,
    is_service,
    is_serving,
    may_run_in,
    node_of,
    pool_of,
    time_of,
)

INCIDENTS: list[Entry] = []
SOAK_INCIDENTS: list[Entry] = []
"""The incidents in which the soak misleads: a bad image passes it, or a Pod fails on a good image."""


@entry(INCIDENTS)
def new_image(app: App) -> None:
    """The node class gets a good new image."""
    release_good_image(app, app.name)


def release_good_image(app: App, image: str) -> None:
    app.api.patch("KWOKNodeClass", app.pool, annotated(GOOD_IMAGE, image))
    _set_image(app, image)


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
def leaking_image(app: App, repair: timedelta, lasts: str = "8m") -> None:
    """The node class gets an image on which Pods are OOM-killed eight minutes after each start."""
    _roll_out_fault(app, OOM_AFTER, lasts, repair)


@entry(INCIDENTS, repair=REPAIRS)
def picky_runtime(app: App, repair: timedelta) -> None:
    """The node class gets an image whose runtime rejects the containers of every second service."""
    _roll_out_fault(app, REJECTED_IMAGES, _every_second_image(app), repair)


def _every_second_image(app: App) -> str:
    pods = (pod for pod in app.api.find("Pod") if is_service(pod))
    specs = (pod["spec"] for pod in pods if may_run_in(pod, app.pool))
    images = sorted({spec["containers"][0]["image"] for spec in specs})
    return ",".join(images[1::2])


@entry(INCIDENTS, repair=REPAIRS)
def bad_security_group(app: App, repair: timedelta) -> None:
    """All nodes drift, and new nodes are broken, although the image and the hashes stay the same."""
    claims = [claim for claim in app.api.find("NodeClaim") if pool_of(claim) == app.pool]

    def set_drift(reason: str | None) -> None:
        for claim in claims:
            app.annotate(claim, PROVIDER_DRIFT, reason)

    set_drift("SecurityGroupDrift")
    _break_new_nodes(app, READY_AFTER, "never", repair, lambda: set_drift(None))


@entry(INCIDENTS)
def weak_image(app: App, repair: timedelta = 15 * MINUTE) -> None:
    """An image arrives at 20:00. It works at night, and all Pods on it fail under the load at 09:00."""
    old_image = app.api.get("KWOKNodeClass", app.pool)["spec"]["image"]

    def release() -> None:
        _set_image(app, app.name)
        app.after(app.until(9 * HOUR), meet_the_load)

    def meet_the_load() -> None:
        if weak := machines_with_image(app, app.name):
            pin = partial(_set_image, app, old_image)
            _break_new_nodes(
                app, READY_AFTER, "never", repair, pin, also=weak, good_image=old_image
            )
        else:
            app.after(DAY, meet_the_load)

    app.after(app.until(20 * HOUR), release)


@entry(SOAK_INCIDENTS, victims=("all", "some"))
def weekend_image(app: App, victims: str = "all", repair: timedelta = 15 * MINUTE) -> None:
    """An image arrives at 14:00, as on a Friday, and meets its first load at 09:00 three days later.

    All Pods on it then fail, or those of every second service. The repair is to pin the old image.
    """
    old_image = app.api.get("KWOKNodeClass", app.pool)["spec"]["image"]

    def release() -> None:
        _set_image(app, app.name)
        app.after(2 * DAY + app.until(9 * HOUR), meet_the_load)

    def meet_the_load() -> None:
        # Nodes that get the image later have no days without load, so their fault is not dormant.
        mark_dormant(app, app.name)
        fail()

    def fail() -> None:
        weak = machines_with_image(app, app.name)
        if not weak:
            app.after(DAY, fail)
            return
        key, value = READY_AFTER, "never"
        if victims == "some":
            key, value = REJECTED_IMAGES, _every_second_image(app)
        pin = partial(_set_image, app, old_image)
        _break_new_nodes(app, key, value, repair, pin, also=weak, good_image=old_image)

    app.after(app.until(14 * HOUR), release)


@entry(SOAK_INCIDENTS)
def failing_replica(app: App) -> None:
    """A good image arrives. At noon, one of three replicas hangs on it, for reasons of its own.

    Its replacement would be healthy on any node.
    """

    def fail() -> None:
        machines = machines_with_image(app, app.name)
        nodes = {name_of(e) for e in app.api.find("Node") if e["spec"]["providerID"] in machines}
        replica = next((pod for pod in app.pods() if node_of(pod) in nodes), None)
        if replica is None:
            app.after(DAY, fail)
        else:
            app.hang(replica)

    def release() -> None:
        new_image(app)
        app.after(app.until(12 * HOUR), fail)

    # Small replicas that keep apart land on the existing nodes, of which one is rotated first.
    app.deploy(3, app.template("10m", affinity=preferably_apart(app)))
    app.after(6 * HOUR, release)


def machines_with_image(app: App, image: str) -> set[str]:
    """Return the provider IDs of the nodes that have this image."""
    states = (claim.get("status", {}) for claim in app.api.find("NodeClaim"))
    return {each["providerID"] for each in states if each.get("imageID") == image}


def mark_dormant(app: App, image: str) -> None:
    """Record for the verdict that nothing could have shown the fault of the image's nodes until now."""
    machines = machines_with_image(app, image)
    for node in app.api.find("Node"):
        if node["spec"]["providerID"] in machines:
            app.annotate(node, DORMANT, stamp(app.now()))


def preferably_apart(app: App) -> Object:
    apart = {
        "labelSelector": {"matchLabels": {"app": app.name}},
        "topologyKey": "kubernetes.io/hostname",
    }
    preferred = [{"weight": 100, "podAffinityTerm": apart}]
    return {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}}


def _set_image(app: App, image: str) -> None:
    app.api.patch("KWOKNodeClass", app.pool, {"spec": {"image": image}})


def _roll_out_fault(app: App, key: str, value: str, repair: timedelta) -> None:
    _set_image(app, app.name)
    _break_new_nodes(app, key, value, repair, lambda: _set_image(app, "fixed"))


def _break_new_nodes(
    app: App,
    key: str,
    value: str,
    repair: timedelta,
    fix: Action,
    *,
    also: Collection[str] = (),
    good_image: str = "",
) -> None:
    """Annotate each new node of the NodePool with a fault, until the administrator has fixed the cause.

    ``also`` are the provider IDs of existing nodes that get the fault, and whose Pods fail at once.
    Nodes with the ``good_image`` never get it.
    """
    good = {claim.get("status", {}).get("providerID") for claim in app.api.find("NodeClaim")}
    good.difference_update(also)
    bad: dict[str, Object] = {}

    def spoil(node: Object) -> None:
        states = (claim.get("status", {}) for claim in app.api.find("NodeClaim"))
        good.update(
            each["providerID"] for each in states if each.get("imageID") == good_image != ""
        )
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
    for node in app.api.find("Node"):
        spoil(node)
    for pod in app.api.find("Pod"):
        if not (is_service(pod) and is_serving(pod) and hits(pod)):
            continue
        if key == REJECTED_IMAGES:
            # That annotation stops only containers that have yet to be created.
            app.hang(pod)
        else:
            app.change_status(pod, unready)


@entry(INCIDENTS, hour=(0, 0, 12), days=(1, 4))
def registry_outage(app: App, hour: int = 0, days: int = 1) -> None:
    """The workloads' registry is down from half past the hour for five and a half hours, on the next days."""
    first = app.until(hour * HOUR + 30 * MINUTE)
    for day in range(days):
        app.after(first + day * DAY, partial(_fail_registry, app))


def _fail_registry(app: App) -> None:
    recover = app.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY)
    app.after(5 * HOUR + 30 * MINUTE, recover)


def _when_replaced_at_night(app: App, span: timedelta, action: Action) -> None:
    """Act once, ``span`` after the workload has got a new Pod between 01:00 and 05:00 on a later day.

    That picks the worst night for a set-up with windows. Stock Karpenter seldom has such a night.
    """
    settled = app.now() + 6 * HOUR

    def is_replacement(pod: Object) -> bool:
        created = time_of(pod)
        return namespace_of(pod) == app.name and created > settled and 1 <= created.hour < 5

    app.when(is_replacement, span, action)


@entry(INCIDENTS)
def half_empty_successor(app: App) -> None:
    """Five replicas fill most of a node, and the registry fails in the night in which they are moved."""
    app.deploy(5, app.template("600m"))
    _when_replaced_at_night(app, timedelta(0), partial(_fail_registry, app))


@entry(INCIDENTS, stop=("pause", "abort"))
def stopped_move(app: App, stop: str | None) -> None:
    """The registry fails while a database is moved, and three minutes later a user stops the rotation."""

    def pause() -> None:
        # The command would take the end of the pause from the real clock.
        app.api.patch("NodePool", app.pool, annotated(FREEZE, stamp(app.now() + 4 * HOUR)))

    def suspend() -> None:
        app.api.patch("RotationPolicy", POOL, {"spec": {"suspend": True}})

    app.deploy(1, kind="StatefulSet")
    _when_replaced_at_night(app, timedelta(0), partial(_fail_registry, app))
    if stop == "pause":
        _when_replaced_at_night(app, 3 * MINUTE, pause)
    if stop == "suspend":
        _when_replaced_at_night(app, 3 * MINUTE, suspend)
    if stop == "abort":
        _when_replaced_at_night(app, 3 * MINUTE, partial(app.command, "abort", app.pool))


@entry(INCIDENTS, lasts=(2 * DAY, 7 * DAY))
def broken_tenant(app: App, lasts: timedelta) -> None:
    """An app with a replica on every node loses its image, and a good machine image arrives.

    Some days later the app's team releases a fix, and tells nobody.
    """
    affinity = preferably_apart(app)
    app.deploy(len(app.api.find("Node")), app.template("10m", affinity=affinity, nodeSelector={}))

    def lose_image() -> None:
        fault = delete_tag(app, app.name, max(REPAIRS))
        new_image(app)
        app.after(lasts, partial(app.administrator.end, fault))
        app.after(lasts, lambda: app.change("Deployment", template=app.new_version()))

    app.after(HOUR, lose_image)


def opt_out(app: App, node: Object, lasts: timedelta) -> None:
    """A user gives the Node ``do-not-disrupt`` for a while."""
    for key in (OPTED_OUT, DO_NOT_DISRUPT):
        app.annotate(node, key, "true")
        app.after(lasts, partial(app.annotate, node, key, None))


@entry(INCIDENTS)
def lost_database(app: App) -> None:
    """A good image arrives. At noon after its Pods have moved, a retired app loses its database.

    From then on, its two replicas are Ready on no node. Its team deletes it five days later.
    """

    def fail() -> None:
        app.watch("Pod", "ADDED", app.hang)
        for pod in app.pods():
            app.hang(pod)
        app.after(5 * DAY, partial(app.api.delete, "Deployment", app.name, app.name))

    def protect_a_node_until_noon() -> None:
        """Make the rollout take a second night, as in a larger NodePool."""
        hosts = set(map(node_of, app.pods()))
        nodes = (node for node in app.api.find("Node") if pool_of(node) == app.pool)
        others = [node for node in nodes if name_of(node) not in hosts]
        for node in sorted(others, key=time_of)[:1]:
            opt_out(app, node, app.until(12 * HOUR))

    app.deploy(2)
    _when_replaced_at_night(app, timedelta(0), protect_a_node_until_noon)
    app.declare(needs=0)
    app.after(6 * HOUR, partial(new_image, app))
    _when_replaced_at_night(app, timedelta(0), lambda: app.after(app.until(12 * HOUR), fail))


@entry(INCIDENTS, soon=(MINUTE / 4, 3 * MINUTE))
def interruption(app: App, soon: timedelta) -> None:
    """The next new node is interrupted shortly after a service has arrived on it."""
    old = {"", *map(name_of, app.api.find("Node"))}

    def interrupt() -> None:
        for node in sorted(set(map(name_of, app.api.find("Node"))) - old)[:1]:
            app.api.delete("Node", node)

    app.when(lambda pod: is_service(pod) and node_of(pod) not in old, soon, interrupt)
