"""The workloads and incidents of ordinary clusters, one function for each.

``@entry`` lists the values from which a seed draws each parameter. No entry knows whether noderotation is
installed. An administrator repairs a fault a fixed time after its first victim, in both runs.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import NamedTuple, TypeVar

from simulator.cluster.controllers.autoscalers import LOAD
from simulator.cluster.controllers.images import MISSING_IMAGES
from simulator.cluster.controllers.kubelets import READY_AFTER, STOP_AFTER
from simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from simulator.cluster.objects import annotations_of, labels_of, name_of, namespace_of
from tests.scenarios.load_balancers import service
from tests.scenarios.stage import Object
from tests.twin.apps import LARGE, SMALL, App, annotated
from tests.twin.clusters import DAY, HOUR, MINUTE, POOL, go
from tests.twin.timeline import DO_NOT_DISRUPT, is_service, node_of

_Situation = TypeVar("_Situation", bound=Callable[..., None])
_EITHER = (False, True)
_SIZES = (LARGE, SMALL)
_REPAIRS = (2 * HOUR, 12 * HOUR, 4 * DAY)


class Entry(NamedTuple):
    situation: Callable[..., None]
    choices: dict[str, Sequence[object]]


PLAIN: list[Entry] = []
"""Healthy services, which every cluster has."""
AWKWARD: list[Entry] = []
"""Workloads that make a drain difficult."""
INCIDENTS: list[Entry] = []
"""What happens to the NodePool as a whole."""


def entry(group: list[Entry], **choices: Sequence[object]) -> Callable[[_Situation], _Situation]:
    def register(situation: _Situation) -> _Situation:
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


@entry(AWKWARD, replicas=(1, 2), repair=_REPAIRS)
def deleted_tag(app: App, repair: timedelta, replicas: int = 1) -> None:
    """The image is deleted from the registry, so no new Pod starts."""
    app.deploy(replicas)

    def mark(node: Object, *, missing: bool = True) -> None:
        current = app.api.find_one("Node", name_of(node)) or node
        others = set(annotations_of(current).get(MISSING_IMAGES, "").split(",")) - {app.name}
        app.annotate(node, MISSING_IMAGES, ",".join(sorted(others) + [app.name] * missing))

    def delete() -> None:
        end_watch = app.watch("Node", "ADDED", mark)
        for node in app.api.find("Node"):
            mark(node)

        def push() -> None:
            end_watch()
            for node in app.api.find("Node"):
                mark(node, missing=False)

        app.when(lambda pod: namespace_of(pod) == app.name and not node_of(pod), repair, push)

    app.after(HOUR, delete)


@entry(AWKWARD)
def crashing(app: App) -> None:
    """A Pod that has restarted 400 times, and is Ready only after hours."""
    app.deploy(1, app.template(LARGE, {READY_AFTER: "4h"}))
    app.declare(needs=0)

    def count_restarts(_: Object) -> None:
        for pod in app.pods():
            if pod["status"]["phase"] == "Running":
                states = [s | {"restartCount": 400} for s in pod["status"]["containerStatuses"]]
                change = {"status": {"containerStatuses": states}}
                app.api.patch("Pod", name_of(pod), change, app.name, "status")

    app.watch("Pod", "MODIFIED", count_restarts)


@entry(AWKWARD, replicas=(1, 2))
def slow(app: App, replicas: int = 1) -> None:
    """Pods that always need 25 minutes to become Ready."""
    app.deploy(replicas, app.template(LARGE, {READY_AFTER: "25m"}))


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
    app.daily(HOUR + minute * MINUTE, lambda: app.change(kind, template=_edit(app)))


@entry(AWKWARD, paused=_EITHER)
def unfinished_rollout(app: App, *, paused: bool) -> None:
    """A rollout that is paused after its first Pod, or whose new version is never Ready."""
    app.deploy(2, app.template(SMALL))
    template = annotated(READY_AFTER, "2m" if paused else "never")
    app.after(DAY, lambda: app.change("Deployment", template=template))
    app.after(DAY + MINUTE, lambda: app.change("Deployment", paused=paused))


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
            host = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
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


@entry(INCIDENTS)
def new_image(app: App) -> None:
    """The node class gets a good new image."""
    app.api.patch("KWOKNodeClass", POOL, {"spec": {"image": app.name}})


@entry(INCIDENTS)
def template_edits(app: App) -> None:
    """A GitOps tool changes an annotation of the NodePool's template every day."""
    app.daily(
        11 * HOUR, lambda: app.api.patch("NodePool", POOL, {"spec": {"template": _edit(app)}})
    )


def _edit(app: App) -> Object:
    return annotated("example.com/version", app.now().isoformat())


@entry(INCIDENTS, repair=_REPAIRS, edits=_EITHER)
def bad_image(app: App, repair: timedelta, *, edits: bool = False) -> None:
    """The node class gets an image on which no workload becomes Ready."""
    new_image(app)
    fixed = {"spec": {"image": "fixed"}}
    _break_new_nodes(app, repair, lambda: app.api.patch("KWOKNodeClass", POOL, fixed))
    if edits:
        template_edits(app)


@entry(INCIDENTS, repair=_REPAIRS)
def bad_security_group(app: App, repair: timedelta) -> None:
    """All nodes drift, and new nodes are broken, although the image and the hashes stay the same."""
    claims = app.api.find("NodeClaim")

    def set_drift(reason: str | None) -> None:
        for claim in claims:
            app.annotate(claim, PROVIDER_DRIFT, reason)

    set_drift("SecurityGroupDrift")
    _break_new_nodes(app, repair, lambda: set_drift(None))


def _break_new_nodes(app: App, repair: timedelta, fix: Callable[[], object]) -> None:
    """Break each new node, until the administrator fixes the cause and deletes the broken nodes."""
    good = {claim.get("status", {}).get("providerID") for claim in app.api.find("NodeClaim")}
    bad: list[str] = []

    def spoil(node: Object) -> None:
        if node["spec"]["providerID"] not in good:
            bad.append(name_of(node))
            app.annotate(node, READY_AFTER, "never")

    def clean_up() -> None:
        end_watch()
        fix()
        for node in bad:
            app.api.delete("Node", node)
            for pod in app.api.find("Pod", fieldSelector=f"spec.nodeName={node}"):
                app.api.delete("Pod", name_of(pod), namespace_of(pod))

    end_watch = app.watch("Node", "ADDED", spoil)
    app.when(lambda pod: is_service(pod) and node_of(pod) in bad, repair, clean_up)


@entry(INCIDENTS, soon=(MINUTE / 4, 3 * MINUTE))
def interruption(app: App, soon: timedelta) -> None:
    """The next new node is interrupted shortly after a service has arrived on it."""
    old = {"", *map(name_of, app.api.find("Node"))}

    def interrupt() -> None:
        for node in sorted(set(map(name_of, app.api.find("Node"))) - old)[:1]:
            app.api.delete("Node", node)

    app.when(lambda pod: is_service(pod) and node_of(pod) not in old, soon, interrupt)
