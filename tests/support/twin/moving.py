"""What a moving cluster contains: autoscaled apps, Jobs, releases, interruptions and a few sick apps.

It grows every morning and shrinks at night. The entries are written like those of the catalogue.
"""

from collections.abc import Sequence
from datetime import timedelta
from functools import partial

from noderotation.simulator.cluster.controllers.autoscalers import LOAD, MEMORY
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed
from noderotation.simulator.cluster.objects import is_terminating, name_of, namespace_of
from tests.support.twin import catalogue, ordinary
from tests.support.twin.apps import SMALL, App
from tests.support.twin.catalogue import Entry, entry
from tests.support.twin.clusters import BATCH_POOL, DAY, HOUR, MINUTE, POOL
from tests.support.twin.incidents import release_good_image
from tests.support.twin.timeline import is_serving, pool_of, time_of

AUTOSCALED: list[Entry] = []
BATCH: list[Entry] = []
SICK: list[Entry] = [Entry(ordinary.daily_crash, {"hour": (2, 15)})]
"""Apps that fail for reasons of their own. Nobody is paged for them, and nobody fixes them."""
SPOT_POOLS = (POOL, BATCH_POOL)
AT_MINIMUM = "at minimum"
"""A PDB whose ``minAvailable`` is the autoscaler's ``minReplicas``, so that it is closed at night."""
_SPOT_NOTICE = 2 * MINUTE


@entry(
    AUTOSCALED,
    night=(2, 2, 3),
    day=(5, 6, 8),
    cpu=("900m", "1200m"),
    pdb=(None, "IfHealthyBudget", AT_MINIMUM, "AlwaysAllow"),
    falls=(19 * HOUR, 22 * HOUR, 24 * HOUR + 30 * MINUTE),
    release=(None, None, 11 * HOUR, 16 * HOUR),
)
def shop(
    app: App,
    *,
    night: int = 2,
    day: int = 6,
    cpu: str = "1200m",
    pdb: str | None = None,
    falls: timedelta = 22 * HOUR,
    release: timedelta | None = None,
    kind: str = "Deployment",
) -> None:
    """A workload that a HorizontalPodAutoscaler scales up at 06:00. It can have a release every day.

    ``pdb`` is the ``unhealthyPodEvictionPolicy`` of a PDB with ``maxUnavailable: 1``, or :data:`AT_MINIMUM`.
    """
    app.deploy(night, app.template(cpu), kind)
    if pdb == AT_MINIMUM:
        app.budget(minAvailable=night)
    elif pdb is not None:
        app.budget(maxUnavailable=1)
        app.change("PodDisruptionBudget", unhealthyPodEvictionPolicy=pdb)
    target = {"apiVersion": "apps/v1", "kind": kind, "name": app.name}
    limits = {"minReplicas": night, "maxReplicas": day}
    app.create("autoscaling/v2", "HorizontalPodAutoscaler", {"scaleTargetRef": target, **limits})
    autoscaler = app.api.get("HorizontalPodAutoscaler", app.name, app.name)
    app.daily(6 * HOUR, partial(app.annotate, autoscaler, LOAD, str(day)))
    app.daily(falls, partial(app.annotate, autoscaler, LOAD, str(night)))
    if release is not None:
        app.daily(release, lambda: app.change(kind, template=app.new_version()))


def cache(app: App, replicas: int = 2, cpu: str = SMALL) -> None:
    """Replicas under a closed PDB, with an autoscaler on memory. Each Pod uses 85 % of the target."""
    app.deploy(replicas, app.template(cpu))
    app.budget(minAvailable=replicas)
    memory = {"name": "memory", "target": {"type": "Utilization", "averageUtilization": 80}}
    spec = {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": app.name},
        "minReplicas": replicas,
        "maxReplicas": 10,
        "metrics": [{"type": "Resource", "resource": memory}],
    }
    app.create("autoscaling/v2", "HorizontalPodAutoscaler", spec, annotations={MEMORY: "0.85"})


@entry(BATCH, hour=(7, 13, 23), runs=(HOUR, 3 * HOUR), pods=(1, 2, 3))
def reports(app: App, hour: int, runs: timedelta, pods: int) -> None:
    """A daily Job with large Pods."""
    job = {"parallelism": pods, "completions": pods, "template": app.task(runs, "2500m")}
    spec = {"schedule": f"15 {hour} * * *", "jobTemplate": {"spec": job}}
    app.create("batch/v1", "CronJob", spec)


def spot_interruptions(app: App, moments: Sequence[tuple[timedelta, float]]) -> None:
    """The cloud reclaims a spot node after each span. The fraction chooses one, from oldest to newest."""

    def interrupt(fraction: float) -> None:
        nodes = (node for node in app.api.find("Node") if not is_terminating(node))
        spot = sorted((node for node in nodes if pool_of(node) in SPOT_POOLS), key=time_of)
        if spot:
            name = name_of(spot[int(fraction * len(spot))])
            app.api.delete("Node", name)
            app.after(_SPOT_NOTICE, partial(shut_down, name))

    def shut_down(node: str) -> None:
        for pod in app.api.find("Pod", fieldSelector=f"spec.nodeName={node}"):
            app.api.delete("Pod", name_of(pod), namespace_of(pod))

    for span, fraction in moments:
        app.after(span, partial(interrupt, fraction))


def good_image(app: App) -> None:
    """The node classes of all NodePools get a good new image."""
    for each in app.in_every_pool():
        release_good_image(each, f"image-{app.now():%m-%d}")


# --- Sick apps. ---


@entry(SICK, kind=("Deployment", "StatefulSet"))
def stillborn(app: App, kind: str = "Deployment") -> None:
    """A Pod that has never been Ready."""
    app.deploy(1, app.template(SMALL, {READY_AFTER: "never"}), kind)
    app.declare(needs=0)


@entry(SICK, replicas=(1, 1, 2), pdb=(False, False, True))
def hangs_at_night(app: App, replicas: int = 1, *, pdb: bool = False) -> None:
    """An app whose Pods hang at 23:00, until its team deletes them at 16:00. Any new Pod is healthy."""

    def hang() -> None:
        for pod in app.pods():
            app.hang(pod)

    def restart() -> None:
        for pod in app.pods():
            if not is_serving(pod):
                app.api.delete("Pod", name_of(pod), app.name)

    app.deploy(replicas, app.template(SMALL))
    app.declare(needs=0)
    if pdb and replicas > 1:
        app.budget(maxUnavailable=1)
    app.daily(23 * HOUR, hang)
    app.daily(16 * HOUR, restart)


@entry(SICK, replicas=(1, 2), after=(6 * HOUR, DAY, 2 * DAY, 4 * DAY))
def orphaned(app: App, after: timedelta, replicas: int = 1) -> None:
    """An app that loses its database after a while. From then on, it is Ready on no node."""

    def fail() -> None:
        app.watch("Pod", "ADDED", app.hang)
        for pod in app.pods():
            app.hang(pod)

    app.deploy(replicas, app.template(SMALL))
    app.declare(needs=0)
    app.after(after, fail)


@entry(SICK)
def leaks(app: App) -> None:
    """One replica that is killed for its memory every 50 minutes, on any node."""

    def crash() -> None:
        for pod in filter(is_serving, app.pods()):
            app.change_status(pod, oom_killed)
        app.after(50 * MINUTE, crash)

    app.deploy(1, app.template(SMALL))
    app.declare(needs=0)
    app.after(50 * MINUTE, crash)


STEADY: list[Entry] = [
    Entry(
        catalogue.service_of_a_team,
        {
            "replicas": (1, 1, 1, 2, 3),
            "cpu": ("400m", "600m", "900m", "1200m"),
            "kind": ("Deployment", "Deployment", "StatefulSet"),
            "pdb": (False, True),
        },
    )
]
"""Services with a fixed number of replicas."""
