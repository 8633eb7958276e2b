"""Helpers for tests that write a moving cluster by hand. Its apps arrive on Monday at 14:00."""

import json
from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from typing import Any

from noderotation.simulator.cluster.objects import name_of
from tests.support.scenarios.policies import stamp
from tests.support.twin import catalogue, moving, moving_incidents
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import HOUR, MINUTE, MONDAY, POOL, SYSTEM_POOL, Arrival, Cluster
from tests.support.twin.measures import outages
from tests.support.twin.moving_incidents import FIRST_IMAGE, Symptom
from tests.support.twin.situations import minimal
from tests.support.twin.timeline import OWN_ALARM, Page, Timeline, is_service, is_serving

BAD = "bad"
DATABASE = "db"


def named(
    name: str, situation: Callable[..., None], after: timedelta = 14 * HOUR, /, **values: object
) -> Arrival:
    return Arrival(name, partial(situation, **values), after)


def shops(count: int, **values: object) -> list[Arrival]:
    """Return autoscaled apps, each of which needs two thirds of a node at night and two nodes by day."""
    return [named(f"shop-{n}", moving.shop, 14 * HOUR + n * MINUTE, **values) for n in range(count)]


def database(name: str = DATABASE, cpu: str = SMALL, pool: str = POOL) -> Arrival:
    return named(name, catalogue.single, cpu=cpu, kind="StatefulSet")._replace(pool=pool)


def moving_cluster(*arrivals: Arrival, until: timedelta, **features: object) -> Cluster:
    """Return a cluster with nightly windows, whose web apps run on spot nodes."""
    system = database("system-db", pool=SYSTEM_POOL)
    return replace(minimal(*arrivals, system, until=until, **features), spot_pools=(POOL,))


def bad_image(
    after: timedelta, symptom: Symptom = Symptom.HANGS, apps: Collection[str] = (), image: str = BAD
) -> Arrival:
    """Return the release of an image that nobody fixes unasked."""

    def release(app: App) -> None:
        joins = symptom is not Symptom.NEVER_JOINS
        moving_incidents.set_images(app, image, is_bad=True, joins=joins)
        if joins:
            moving_incidents.spoil_nodes(app, image, symptom, apps)

    return Arrival(f"release-of-{image}", release, after)


def image(after: timedelta, name: str = FIRST_IMAGE) -> Arrival:
    """Return the release of an image without a fault. By default, that pins the first one."""
    return named(f"release-of-{name}", moving_incidents.set_images, after, image=name)


def late_fault(
    after: timedelta, symptom: Symptom = Symptom.HANGS, apps: Collection[str] = (), of: str = BAD
) -> Arrival:
    """Return the moment from which Pods fail on all nodes of an image that has worked so far."""

    def fail(app: App) -> None:
        moving_incidents.spoil_nodes(app, of, symptom, apps)
        moving_incidents.fail_running_pods(app)

    return Arrival("late-fault", fail, after)


@dataclass
class Status:
    """What ``noderotation status`` has printed for the NodePool of the web apps, at one moment."""

    text: str = ""
    fields: Any = field(default_factory=dict)

    @property
    def step(self) -> Any:
        return self.fields["present"]["nextStep"]

    def read(self, after: timedelta) -> Arrival:
        def run(app: App) -> None:
            status = partial(app.command, "status", POOL, f"--at={stamp(app.now())}")
            self.text = " ".join(status().output.split())
            fields, _ = json.JSONDecoder().raw_decode(status("--output=json").output)
            (self.fields,) = fields["pools"]

        return Arrival("status", run, after)


def our_pages(run: Timeline) -> list[Page]:
    return [page for page in run.pages if page.alert != OWN_ALARM]


def unready_pods(run: Timeline, after: timedelta) -> list[str]:
    pods = filter(is_service, run.before("Pod", MONDAY + after))
    return [name_of(pod) for pod in pods if not is_serving(pod)]


def time_down(run: Timeline, app: str) -> timedelta:
    return sum((end - start for name, (start, end) in outages(run) if name == app), timedelta(0))


def evicted_apps(run: Timeline) -> list[str]:
    """Return the app of each Pod that was evicted outside a move."""
    return [each.app for each in run.evictions_without_a_move if each.accepted]
