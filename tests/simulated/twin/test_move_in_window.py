"""Pods with ``do-not-disrupt`` and ``move-in-window`` in the minimal policy, with consolidation."""

from functools import partial

import pytest

from tests.support.twin import incidents
from tests.support.twin.apps import LARGE, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.playing import play
from tests.support.twin.situations import app, judged, minimal
from tests.support.twin.timeline import DO_NOT_DISRUPT, MOVE_IN_WINDOW
from tests.support.twin.weak_images import LOAD, PINNED, dead_pods, last_outages, weekend

pytestmark = pytest.mark.slow


def protected_by_day(it: App, kind: str = "StatefulSet") -> None:
    it.deploy(1, it.template(LARGE, {DO_NOT_DISRUPT: "true", MOVE_IN_WINDOW: "true"}), kind)


def test_a_new_image_reaches_the_pods_at_night_and_breaks_no_rule() -> None:
    workloads = (
        Arrival(kind.lower(), partial(protected_by_day, kind=kind))
        for kind in ("StatefulSet", "Deployment")
    )
    run = judged(minimal(*workloads, app(incidents.new_image, 20 * HOUR), until=4 * DAY))
    assert {stop.app for stop in run.stops} == {"statefulset", "deployment"}
    assert all(HOUR <= (stop.at - MONDAY) % DAY < 5 * HOUR for stop in run.stops)


@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
def test_a_repair_by_day_evicts_the_dead_pod(kind: str) -> None:
    run = play(weekend(Arrival("db", partial(protected_by_day, kind=kind))))
    assert last_outages(run)["db"] < PINNED - LOAD + 15 * MINUTE
    assert dead_pods(run) == []
    assert not any(stop.forced for stop in run.stops)
