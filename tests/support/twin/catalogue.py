"""The workloads of the clusters, one function for each.

``@entry`` lists the values from which a seed draws each parameter. No entry knows whether noderotation is
installed. ``repair`` is the time that the administrator needs for a fault after noticing it. In a random
cluster, a fault that causes an outage is repaired sooner.
"""

from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial
from typing import NamedTuple

from noderotation.simulator.cluster.controllers.autoscalers import LOAD
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, STOP_AFTER
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of, namespace_of
from tests.support.scenarios.load_balancers import service
from tests.support.scenarios.stage import Object
from tests.support.twin.administrator import Fault
from tests.support.twin.apps import LARGE, SMALL, App, annotated, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, go
from tests.support.twin.timeline import DO_NOT_DISRUPT, is_service, is_serving, node_of

_EITHER = (False, True)
_SIZES = (LARGE, SMALL)
REPAIRS = (2 * HOUR, 12 * HOUR, 4 * DAY, 21 * DAY)


class Entry(NamedTuple):
    situation: Callable[..., None]
    choices: dict[str, Sequence[object]]


PLAIN: list[Entry] = []
"""Healthy services, which every cluster has."""
AWKWARD: list[Entry] = []
"""Workloads that make a drain difficult."""
FILLING: list[Entry] = []
"""Healthy services that fill the nodes of a large cluster."""
BROKEN: list[Entry] = []
"""Pods that are always broken, and that nobody repairs. Every large cluster has a few."""


def entry[Situation: Callable[..., None]](
    group: list[Entry], **choices: Sequence[object]
) -> Callable[[Situation], Situation]:
    def register(situation: Situation) -> Situation:
        group.append(Entry(situation, choices))
        return situation

    return register


@entry(PLAIN, cpu=_SIZES, kind=("Deployment", "Deployment", "StatefulSet"))
def single(app: App, cpu: str = LARGE, kind: str = "Deployment") -> None:
    """One replica without a PDB."""
    app.deploy(1, app.template(cpu), kind)


@entry(PLAIN, cpu=_SIZES, pdb=_EITHER)
def web(app: App, cpu: str = LARGE, *, pdb: bool = True) -> None:
    """Two replicas."""
    app.deploy(2, app.template(cpu))
    if pdb:
        app.budget(maxUnavailable=1)


@entry(PLAIN, replicas=(2, 3))
def packed(app: App, replicas: int = 2) -> None:
    """Replicas without a PDB that are so small that they share a node."""
    app.deploy(replicas, app.template("100m"))


@entry(PLAIN, replicas=(1, 2), cpu=_SIZES, traffic=("Local", "Local", "Cluster"))
def balanced(app: App, replicas: int = 2, cpu: str = LARGE, traffic: str = "Local") -> None:
    """A Deployment behind a load balancer whose targets are the nodes."""
    app.deploy(replicas, app.template(cpu))
    app.create("v1", "Service", service(app.name, traffic, app=app.name)["spec"])


@entry(
    FILLING,
    replicas=(1, 1, 2, 3, 4),
    cpu=("900m", "1200m", "1800m"),
    kind=("Deployment", "Deployment", "Deployment", "StatefulSet"),
    pdb=_EITHER,
)
def service_of_a_team(app: App, replicas: int, cpu: str, kind: str, *, pdb: bool) -> None:
    """Pods of which two to four fill a node. Only several replicas have a PDB."""
    app.deploy(replicas, app.template(cpu), kind)
    if pdb and replicas > 1:
        app.budget(maxUnavailable=1)


@entry(AWKWARD, members=(2, 3))
def search(app: App, members: int = 6) -> None:
    """Members that are created six hours apart. Their operator closes the PDB for 3 hours after each move."""
    app.deploy(1, kind="StatefulSet")
    app.budget(maxUnavailable=1, owned=True)
    moves: list[Object] = []

    def grow() -> None:
        app.change("StatefulSet", replicas=len(app.pods()) + 1)

    def rebalanced() -> None:
        moves.pop()
        app.change("PodDisruptionBudget", maxUnavailable=0 if moves else 1)

    def rebalance(pod: Object) -> None:
        moves.append(pod)
        app.change("PodDisruptionBudget", maxUnavailable=0)
        app.after(3 * HOUR, rebalanced)

    for number in range(1, members):
        app.after(number * 6 * HOUR, grow)
    app.watch("Pod", "DELETED", rebalance)


@entry(AWKWARD, fails=(DAY, 3 * DAY, 8 * DAY), down=(6 * HOUR, 2 * DAY, 5 * DAY), pdb=_EITHER)
def quorum(app: App, fails: timedelta, down: timedelta, *, pdb: bool = True) -> None:
    """Three members that need two. One is down for a while, on whichever node it runs."""
    app.deploy(3, kind="StatefulSet")
    app.declare(needs=2)
    if pdb:
        app.budget(maxUnavailable=1)

    def set_readiness(value: str | None) -> None:
        if pod := app.api.find_one("Pod", f"{app.name}-0", app.name):
            app.annotate(pod, READY_AFTER, value)

    def fail() -> None:
        app.after(down, app.watch("Pod", "ADDED", lambda _: set_readiness("never")))
        app.after(down, lambda: set_readiness(None))
        app.api.delete("Pod", f"{app.name}-0", app.name)

    app.after(fails, fail)


@entry(AWKWARD)
def split_quorum(app: App) -> None:
    """Three one-replica StatefulSets that share only the label ``app``, and need two Pods."""
    for member in "abc":
        template = app.template()
        template["metadata"]["labels"]["member"] = member
        app.deploy(1, template, "StatefulSet")
    app.declare(needs=2)


@entry(AWKWARD)
def autoscaled(app: App) -> None:
    """Three replicas by day and one at night, under ``minAvailable: 1``."""
    app.deploy(1, app.template(SMALL))
    app.budget(minAvailable=1)
    kind = "HorizontalPodAutoscaler"
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": app.name}
    app.create("autoscaling/v2", kind, {"scaleTargetRef": target, "maxReplicas": 3})
    autoscaler = app.api.get(kind, app.name, app.name)
    app.daily(7 * HOUR, lambda: app.annotate(autoscaler, LOAD, "3"))
    app.daily(21 * HOUR, lambda: app.annotate(autoscaler, LOAD, "1"))


@entry(AWKWARD, lasts=(6 * HOUR, 3 * DAY, 13 * DAY))
def timed_protection(app: App, lasts: timedelta) -> None:
    """A Pod whose ``do-not-disrupt`` ends after a while."""
    app.deploy(1, app.template(LARGE, {DO_NOT_DISRUPT: go(lasts)}), "StatefulSet")


@entry(AWKWARD, cpu=_SIZES)
def protected(app: App, cpu: str = LARGE) -> None:
    """A Pod whose ``do-not-disrupt`` never ends."""
    app.deploy(1, app.template(cpu, {DO_NOT_DISRUPT: "true"}), "StatefulSet")
    app.declare(lasting=True)


@entry(AWKWARD, cpu=_SIZES, quota=_EITHER)
def pinned(app: App, cpu: str = LARGE, *, quota: bool = False) -> None:
    """One replica under ``minAvailable: 1``. A quota can forbid a second Pod."""
    if quota:
        app.create("v1", "ResourceQuota", {"hard": {"pods": "1"}}, name="one-pod")
    app.deploy(1, app.template(cpu))
    app.budget(minAvailable=1)
    app.declare(lasting=True)


@entry(AWKWARD, replicas=(1, 2), cpu=_SIZES, pdb=_EITHER, repair=REPAIRS)
def deleted_tag(
    app: App, repair: timedelta, replicas: int = 1, cpu: str = LARGE, *, pdb: bool = False
) -> None:
    """The image is deleted from the registry, so a Pod starts only on a node that has pulled it."""
    app.deploy(replicas, app.template(cpu))
    if pdb:
        app.budget(maxUnavailable=1)
    app.after(HOUR, lambda: delete_tag(app, app.name, repair))


@entry(AWKWARD, repair=REPAIRS)
def abandoned(app: App, repair: timedelta) -> None:
    """Two unrelated small apps whose tags are deleted. Nobody uses them, so they have no outages."""
    for member in "ab":
        name = f"{app.name}-{member}"
        template = app.template("100m")
        template["metadata"]["labels"] = {"app": name, "member": name}
        template["spec"]["containers"][0]["image"] = image_of(name)
        app.deploy(1, template)
        app.after(HOUR, partial(delete_tag, app, name, repair))
    app.declare(needs=0)


def delete_tag(app: App, workload: str, repair: timedelta) -> Fault:
    """Delete a workload's image from the registry, until the fault is repaired."""

    def hits(pod: Object) -> bool:
        return labels_of(pod).get("app") == workload and is_pull_failing(pod)

    push = app.mark_nodes(MISSING_IMAGES, image_of(workload))
    return app.needs_repair(hits, repair, push)


@entry(AWKWARD, cpu=_SIZES, repair=REPAIRS)
def unrestartable(app: App, repair: timedelta, cpu: str = LARGE) -> None:
    """A Deployment whose configuration breaks. Its Pod keeps running, but no new Pod becomes Ready."""
    app.deploy(1, app.template(cpu))

    def hits(pod: Object) -> bool:
        return namespace_of(pod) == app.name and READY_AFTER in annotations_of(pod)

    def break_configuration() -> None:
        end_watch = app.watch("Pod", "ADDED", lambda pod: app.annotate(pod, READY_AFTER, "never"))

        def correct() -> None:
            end_watch()
            for pod in app.pods():
                app.annotate(pod, READY_AFTER, None)

        app.needs_repair(hits, repair, correct)

    app.after(HOUR, break_configuration)


@entry(AWKWARD, replicas=(4, 12))
def hung_replica(app: App, replicas: int = 12, cpu: str = SMALL) -> None:
    """One replica under ``maxUnavailable: 1`` hangs after a day. Its replacement would be healthy."""
    app.deploy(replicas, app.template(cpu))
    app.budget(maxUnavailable=1)

    def hang() -> None:
        for pod in [pod for pod in app.pods() if is_serving(pod)][:1]:
            app.hang(pod)

    app.after(DAY, hang)


@entry(BROKEN)
@entry(AWKWARD)
def stuck_job(app: App) -> None:
    """A Job whose image has never existed, so that its Pod stays in ImagePullBackOff."""
    app.mark_nodes(MISSING_IMAGES, image_of(app.name))
    app.create("batch/v1", "Job", {"template": app.task(HOUR)})


@entry(BROKEN, cpu=(SMALL,))
@entry(AWKWARD)
def crashing(app: App, cpu: str = LARGE) -> None:
    """A Pod that has restarted 400 times, and is Ready only after hours."""
    app.deploy(1, app.template(cpu, {READY_AFTER: "4h"}))
    app.declare(needs=0)

    def count_restarts(_: Object) -> None:
        for pod in app.pods():
            if pod["status"]["phase"] == "Running":
                states = [s | {"restartCount": 400} for s in pod["status"]["containerStatuses"]]
                change = {"status": {"containerStatuses": states}}
                app.api.patch("Pod", name_of(pod), change, app.name, "status")

    app.watch("Pod", "MODIFIED", count_restarts)


@entry(AWKWARD, replicas=(1, 2))
def slow(app: App, replicas: int = 1, cpu: str = LARGE) -> None:
    """Pods that always need 25 minutes to become Ready."""
    app.deploy(replicas, app.template(cpu, {READY_AFTER: "25m"}))


@entry(AWKWARD)
def stuck_daemons(app: App) -> None:
    """A DaemonSet whose rollout is stuck, because the new version is Ready on no node."""
    template = app.template("50m")
    selector = {"matchLabels": labels_of(template)}
    app.create("apps/v1", "DaemonSet", {"selector": selector, "template": template})
    app.after(DAY, lambda: app.change("DaemonSet", template=annotated(READY_AFTER, "never")))


@entry(AWKWARD, hour=(0, 0, 3, 13), runs=(MINUTE / 4, 3 * HOUR), guarded=_EITHER)
def daily_job(
    app: App, hour: int = 0, runs: timedelta = 3 * HOUR, *, guarded: bool = False
) -> None:
    """A CronJob that starts at half past the hour."""
    cron_job(app, f"30 {hour} * * *", app.task(runs, protected=guarded))


@entry(AWKWARD, guarded=_EITHER)
def nightly_job(app: App, *, guarded: bool = False) -> None:
    """A CronJob that runs from 23:30 to 05:30, and so through every window."""
    cron_job(app, "30 23 * * *", app.task(6 * HOUR, protected=guarded))


@entry(AWKWARD, guarded=_EITHER)
def busy_ci(app: App, *, guarded: bool) -> None:
    """Jobs that overlap, so that one is always running."""
    cron_job(app, "10 */2 * * *", app.task(130 * MINUTE, protected=guarded))


def cron_job(app: App, schedule: str, template: Object) -> None:
    job = {"spec": {"template": template}}
    app.create("batch/v1", "CronJob", {"schedule": schedule, "jobTemplate": job})


@entry(AWKWARD, hour=(0, 0, 13), pdb=_EITHER)
def runner(app: App, hour: int = 0, *, pdb: bool = False) -> None:
    """A daily workflow step or CI runner that is not recreated. With a PDB, it is like a Spark driver."""
    if pdb:
        app.budget(minAvailable=1)
    app.daily(hour * HOUR + 30 * MINUTE, lambda: app.run_pod(app.task(2 * HOUR)))
    _delete_finished_pods(app)


@entry(AWKWARD)
def pipeline(app: App) -> None:
    """Three nightly steps that a required Pod affinity ties to the node of an assistant, as in Tekton."""
    assistant = app.template("10m")
    assistant["metadata"]["labels"]["member"] = "assistant"
    term = {
        "labelSelector": {"matchLabels": {"member": "assistant"}},
        "topologyKey": "kubernetes.io/hostname",
    }
    step = app.task(40 * MINUTE, "10m")
    step["spec"]["affinity"] = {
        "podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
    }
    steps: list[Object] = []

    def begin() -> None:
        app.deploy(1, assistant, "StatefulSet")
        app.declare(needs=0)
        steps[:] = [step] * 2
        app.run_pod(step)

    def go_on(pod: Object) -> None:
        if is_service(pod):
            return
        if steps:
            app.run_pod(steps.pop())
        else:
            app.api.delete("StatefulSet", "assistant", app.name)

    app.daily(30 * MINUTE, begin)
    app.watch("Pod", "DELETED", go_on)
    _delete_finished_pods(app)


def _delete_finished_pods(app: App) -> None:
    def delete(pod: Object) -> None:
        if pod["status"]["phase"] == "Succeeded":
            app.api.delete("Pod", name_of(pod), app.name)

    app.watch("Pod", "MODIFIED", delete)


@entry(AWKWARD, day=range(2, 12))
def worker(app: App, day: int) -> None:
    """A worker that is scaled down one midnight, and then needs all 12 hours of its grace period."""

    def start() -> None:
        app.deploy(1, app.template(SMALL, {STOP_AFTER: "12h"}, terminationGracePeriodSeconds=43200))
        app.declare(needs=0)
        app.after(30 * MINUTE, lambda: app.change("Deployment", replicas=0))

    midnight = app.now().replace(hour=0, minute=0) + day * DAY
    app.after(midnight - 30 * MINUTE - app.now(), start)


@entry(AWKWARD, minute=(2, 3, 15), replicas=(0, 3))
def rescaled(app: App, minute: int, replicas: int) -> None:
    """A workload that is scaled to zero, or up, shortly after 01:00 each night."""
    app.deploy(1, app.template(SMALL, {READY_AFTER: "3m"}))
    app.declare(needs=0)
    app.daily(HOUR + minute * MINUTE, lambda: app.change("Deployment", replicas=replicas))
    app.daily(6 * HOUR, lambda: app.change("Deployment", replicas=1))


@entry(AWKWARD, minute=(1, 3, 15), kind=("Deployment", "StatefulSet"))
def rollouts(app: App, minute: int, kind: str) -> None:
    """A workload that gets a working new version shortly after 01:00 each night."""
    app.deploy(2, app.template(SMALL), kind)
    app.daily(HOUR + minute * MINUTE, lambda: app.change(kind, template=app.new_version()))


@entry(AWKWARD, paused=_EITHER)
def unfinished_rollout(app: App, *, paused: bool) -> None:
    """A rollout that is paused after its first Pod, or whose new version is never Ready."""
    app.deploy(2, app.template(SMALL))
    template = annotated(READY_AFTER, "2m" if paused else "never")
    app.after(DAY, lambda: app.change("Deployment", template=template))
    app.after(DAY + MINUTE, lambda: app.change("Deployment", paused=paused))


@entry(BROKEN, cpu=(SMALL,))
@entry(AWKWARD, cpu=(SMALL, "64"))
def never_ready(app: App, cpu: str) -> None:
    """A Pod that is never Ready, or that fits on no node."""
    app.deploy(1, app.template(cpu, {READY_AFTER: "never"}))


@entry(AWKWARD, kind=("Deployment", "StatefulSet"), replicas=(2, 3))
def leader(app: App, kind: str = "Deployment", replicas: int = 2) -> None:
    """Several replicas, of which only the leader is Ready."""

    def elect(_: Object) -> None:
        for pod in sorted(app.pods(), key=lambda pod: READY_AFTER in annotations_of(pod))[:1]:
            app.annotate(pod, READY_AFTER, None)

    app.watch("Pod", "ADDED", elect)
    app.deploy(replicas, app.template(LARGE, {READY_AFTER: "never"}), kind)


@entry(AWKWARD, cpu=_SIZES)
def local_volume(app: App, cpu: str = LARGE) -> None:
    """A Pod whose volume is a disk of its node. An administrator replaces a lost volume after an hour."""
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": app.name}}]

    def request() -> None:
        size = {"requests": {"storage": "1Gi"}}
        app.create("v1", "PersistentVolumeClaim", {"resources": size})

    def volume_name() -> str:
        claim = app.api.get("PersistentVolumeClaim", app.name, app.name)
        return str(claim["spec"].get("volumeName", ""))

    def bind(pod: Object) -> None:
        if (node := node_of(pod)) and not volume_name():
            # With KWOK, this label differs from the Node's name.
            hostname = labels_of(app.api.get("Node", node))["kubernetes.io/hostname"]
            host = {"key": "kubernetes.io/hostname", "operator": "In", "values": [hostname]}
            affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [host]}]}}
            spec = {"local": {"path": "/data"}, "nodeAffinity": affinity}
            app.create("v1", "PersistentVolume", spec, name=f"{app.name}-{node}", namespace="")
            app.change("PersistentVolumeClaim", volumeName=f"{app.name}-{node}")

    def start_again() -> None:
        app.api.delete("PersistentVolumeClaim", app.name, app.name)
        request()
        app.api.delete("Pod", f"{app.name}-0", app.name)

    def notice_loss(node: Object) -> None:
        if volume_name() == f"{app.name}-{name_of(node)}":
            app.after(HOUR, start_again)

    request()
    app.watch("Pod", "MODIFIED", bind)
    app.watch("Node", "DELETED", notice_loss)
    app.deploy(1, app.template(cpu, volumes=volumes), "StatefulSet")
