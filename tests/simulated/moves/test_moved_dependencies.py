"""Tests applications that exit whenever a rotation moves one of their databases."""

from datetime import datetime, timedelta
from functools import partial

import pytest

from noderotation.simulator.cluster.controllers import podstatus
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER
from noderotation.simulator.cluster.objects import is_terminating, namespace_of
from tests.support.moves.nights import (
    NEW_IMAGE,
    at,
    events,
    night,
    remaining_old_nodes,
    service,
    with_features,
)
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, Arrival
from tests.support.twin.timeline import is_serving

pytestmark = pytest.mark.long

APPS = [
    service("canary", cpu="3500m"),
    *(service(f"app-{n}", cpu="1100m", after=2 * MINUTE) for n in range(3)),
]
"""The three applications share the node that is rotated after the canary's."""


def databases(count: int) -> list[Arrival]:
    """Return databases on nodes of their own. The last node is still old when the others have moved."""
    arrive = partial(service, kind="StatefulSet", cpu="2500m")
    names = [*(f"db-{n}" for n in range(count)), "other"]
    return [arrive(name, after=2 * (n + 2) * MINUTE) for n, name in enumerate(names)]


def exit_with_error(pod: Object, now: datetime) -> None:
    podstatus.oom_killed(pod, now)
    for container in pod["status"]["containerStatuses"]:
        container["lastState"]["terminated"] |= {"exitCode": 1, "reason": "Error"}


def exit_with_the_databases(it: App) -> None:
    def crash() -> None:
        for pod in it.api.find("Pod"):
            if namespace_of(pod).startswith("app-") and is_serving(pod):
                it.change_status(pod, exit_with_error)

    def stops(pod: Object, database: str) -> bool:
        return namespace_of(pod) == database and is_terminating(pod)

    for database in {namespace_of(pod) for pod in it.api.find("Pod")}:
        if database.startswith("db-"):
            it.when(partial(stops, database=database), timedelta(seconds=5), crash)


@pytest.mark.parametrize(("strategy", "count"), [("MoveFirst", 2), ("Surge", 2), ("MoveFirst", 3)])
def test_the_exits_are_not_blamed_on_the_image(strategy: str, count: int) -> None:
    arrivals = (*APPS, *databases(count), NEW_IMAGE, at(30 * MINUTE, exit_with_the_databases))
    run = night(*arrivals, like=with_features(strategy=strategy), until=5 * HOUR)
    restarts = (c.obj.get("status", {}).get("containerStatuses") for c in run.changes)
    assert max(each[0]["restartCount"] for each in restarts if each) == count
    assert not events(run, "RotationHalted")
    assert not run.pages
    assert not remaining_old_nodes(run)


@pytest.mark.parametrize("reason", ["OOMKilled", "Error"])
def test_a_leak_that_shows_after_20_minutes_still_halts(
    monkeypatch: pytest.MonkeyPatch, reason: str
) -> None:
    def leak(it: App) -> None:
        it.watch("Node", "ADDED", partial(it.annotate, key=OOM_AFTER, value="20m"))

    if reason == "Error":
        monkeypatch.setattr(
            "noderotation.simulator.cluster.controllers.kubelets.oom_killed", exit_with_error
        )
    run = night(*APPS, *databases(3), NEW_IMAGE, at(30 * MINUTE, leak), until=3 * HOUR)
    assert events(run, "RotationHalted")
    assert len(run.drains) <= 3
