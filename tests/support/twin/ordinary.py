"""What ordinary clusters contain: healthy apps with a past, a few untidy apps, and a good image each week.

The entries are written like those of the catalogue.
"""

from datetime import datetime, timedelta
from functools import partial

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed, restarted, unready
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue
from tests.support.twin.apps import SMALL, App
from tests.support.twin.catalogue import REPAIRS, Entry, entry
from tests.support.twin.clusters import DAY, HOUR, MINUTE
from tests.support.twin.incidents import release_good_image
from tests.support.twin.timeline import is_serving, time_of

WEEK = 7 * DAY
HEALTHY: list[Entry] = []
UNTIDY: list[Entry] = [
    Entry(catalogue.deleted_tag, {"cpu": (SMALL,), "repair": REPAIRS}),
    Entry(catalogue.pinned, {"cpu": (SMALL,)}),
    Entry(catalogue.slow, {"cpu": (SMALL,)}),
    Entry(catalogue.never_ready, {"cpu": (SMALL,)}),
    Entry(catalogue.unfinished_rollout, {"paused": (False,)}),
    Entry(catalogue.rollouts, {"minute": (3, 15), "kind": ("Deployment",)}),
]
"""Apps with a flaw that bothers nobody until their node is replaced."""


def weekly_images(app: App) -> None:
    """The node class gets a good image now, and another one each week."""
    release_good_image(app, f"image-{app.now():%m-%d}")
    app.after(WEEK, partial(weekly_images, app))


@entry(
    HEALTHY,
    replicas=(1, 1, 2, 2, 3),
    cpu=("400m", "600m", "900m", "1200m"),
    kind=("Deployment", "Deployment", "Deployment", "StatefulSet"),
    pdb=(False, True),
    restarts=(0, 0, 0, 0, 0, 1, 3, 12),
    blip=(None, None, 2 * HOUR, 3 * DAY),
)
def seasoned(
    app: App,
    *,
    replicas: int,
    cpu: str,
    kind: str,
    pdb: bool,
    restarts: int,
    blip: timedelta | None,
) -> None:
    """A healthy service whose first Pods restart after 20 minutes. One Pod can fail a probe each week.

    Neither takes any time, so both show in the Pods' status, but not as an outage.
    """

    def restart() -> None:
        for pod in filter(is_serving, app.pods()):
            app.change_status(pod, partial(_restart, times=restarts))

    def fail_a_probe() -> None:
        for pod in [pod for pod in app.pods() if is_serving(pod)][:1]:
            app.change_status(pod, unready)
        app.after(WEEK, fail_a_probe)

    catalogue.service_of_a_team(app, replicas, cpu, kind, pdb=pdb)
    app.after(20 * MINUTE, restart)
    if blip is not None:
        app.after(blip, fail_a_probe)


def _restart(pod: Object, now: datetime, times: int) -> None:
    for _ in range(times):
        oom_killed(pod, now)
        restarted(pod, now, is_ready=True)


@entry(UNTIDY)
def locking(app: App) -> None:
    """One replica whose readiness needs a lease, which the oldest Pod keeps until it is gone."""

    def pass_the_lease(_: Object) -> None:
        pods = app.api.find("Pod", labelSelector=f"app={app.name}")
        for pod in sorted(pods, key=time_of)[:1]:
            app.annotate(pod, READY_AFTER, None)

    app.watch("Pod", "ADDED", pass_the_lease)
    app.watch("Pod", "DELETED", pass_the_lease)
    app.deploy(1, app.template(SMALL, {READY_AFTER: "never"}))


@entry(UNTIDY)
def full_quota(app: App) -> None:
    """One replica without a PDB, whose quota forbids a second Pod."""
    app.create("v1", "ResourceQuota", {"hard": {"pods": "1"}}, name="one-pod")
    app.deploy(1, app.template(SMALL))


@entry(UNTIDY, hour=(2, 15))
def daily_crash(app: App, hour: int) -> None:
    """One replica that crashes once a day on any node, and is back at once."""

    def crash() -> None:
        for pod in filter(is_serving, app.pods()):
            app.change_status(pod, partial(_restart, times=1))

    app.deploy(1, app.template(SMALL))
    app.daily(hour * HOUR, crash)
