"""Repairs and relapses between the windows, and the look for a repaired image in a last window."""

from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from tests.support.moves.nights import (
    LAST_NIGHT,
    annotate_pool,
    at,
    events,
    night,
    on_own_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    unable_to_restart,
)
from tests.support.moves.waits import LONG_LIVED, has_open_page, without_image
from tests.support.scenarios.policies import stamp
from tests.support.twin import passing_faults as faults
from tests.support.twin.apps import LARGE, App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, SECOND_POOL, Arrival
from tests.support.twin.timeline import Timeline

pytestmark = pytest.mark.long

UNTIDY = LONG_LIVED.with_default_consolidation()


def test_a_few_ready_seconds_by_day_do_not_end_the_page_for_an_outage() -> None:
    def recover(it: App) -> None:
        for pod in it.pods():
            it.annotate(pod, READY_AFTER, "1s")

    # This PDB keeps the failed Pod on the successor. Once that Pod is Ready, it can be evicted.
    database = service("db", kind="StatefulSet", pdb={"maxUnavailable": 1})
    arrivals = (database, unable_to_restart("db"), Arrival("db", recover, 8 * HOUR))
    run = night(*arrivals, like=UNTIDY, until=12 * HOUR)
    assert seconds_down(run) > 10 * 3600
    assert has_open_page(run)


@pytest.mark.slow
def test_a_pod_that_runs_on_another_node_only_by_day_ends_the_wait() -> None:
    def scale(after: timedelta, replicas: int) -> Arrival:
        return Arrival("app", lambda it: it.change("Deployment", replicas=replicas), after)

    app = (service("app", cpu=LARGE), without_image("app", 30 * HOUR))
    run = night(*app, scale(34 * HOUR, 2), scale(42 * HOUR, 1), like=UNTIDY, until=53 * HOUR)
    assert not remaining_old_nodes(run)


def test_a_look_for_a_repair_that_outlasts_the_window_moves_no_pod() -> None:
    # The pause only serves to start the attempt just before the window closes.
    pause = at(2 * HOUR, annotate_pool, key=names.FREEZE, value=stamp(MONDAY + DAY))
    go_on = at(5 * HOUR - timedelta(seconds=3), annotate_pool, key=names.FREEZE, value=None)
    bad = at(20 * MINUTE, faults.bad_image, lasts=99 * DAY)
    like = LAST_NIGHT.with_default_consolidation()
    run = night(*on_own_nodes(3, "StatefulSet"), bad, pause, go_on, like=like, until=6 * HOUR)
    assert len(events(run, "MoveStarted")) == 2


def release_in_two_nodepools(*arrivals: Arrival, until: timedelta) -> Timeline:
    """Play two returns in the first NodePool, and a release on Tuesday at 08:00.

    The workload also runs in the second NodePool, whose window opens on Tuesday at 14:00.
    """

    def deploy(it: App) -> None:
        template = it.template(LARGE)
        del template["spec"]["nodeSelector"]
        it.deploy(2, template, "StatefulSet")

    def add_policy(it: App) -> None:
        labels = {"window": "day"}
        spec = {
            "nodePoolSelector": {"matchLabels": labels},
            "strategy": "MoveFirst",
            "maintenanceWindows": [
                replace(UNTIDY, days=("Tue",), hours=(14, 17)).maintenance_window
            ],
        }
        kind = {"apiVersion": "noderotation.io/v1alpha1", "kind": "RotationPolicy"}
        it.api.apply_objects({**kind, "metadata": {"name": "day"}, "spec": spec})
        it.api.patch("NodePool", SECOND_POOL, {"metadata": {"labels": labels}})
        it.api.patch("NodePool", SECOND_POOL, annotated(names.DUE_BEFORE, stamp(it.now())))

    def release(it: App) -> None:
        it.change("StatefulSet", template=it.new_version())

    def resync(it: App) -> None:
        # The simulation delays resyncs while nothing changes.
        for pool in (POOL, SECOND_POOL):
            it.api.patch("NodePool", pool, it.new_version())
        it.after(5 * MINUTE, partial(resync, it))

    return night(
        service("first"),
        service("second")._replace(pool=SECOND_POOL),
        Arrival("app", deploy, 5 * MINUTE),
        without_image("app", 30 * HOUR),
        at(40 * MINUTE, add_policy),
        Arrival("app", release, 32 * HOUR),
        at(until - 90 * MINUTE, resync),
        *arrivals,
        like=UNTIDY,
        until=until,
    )


def test_the_window_of_another_nodepool_notices_a_release() -> None:
    run = release_in_two_nodepools(until=38 * HOUR + 20 * MINUTE)
    assert (len(events(run, "MoveReturned")), len(events(run, "RotationCompleted"))) == (2, 1)


def test_rotating_another_nodepool_at_once_notices_a_release() -> None:
    def rotate(it: App) -> None:
        ran = it.command("rotate", SECOND_POOL, "--created-before", "now", "--now", "--yes")
        assert ran.status == 0, ran.output

    run = release_in_two_nodepools(at(34 * HOUR, rotate), until=35 * HOUR)
    assert (len(events(run, "MoveReturned")), len(events(run, "RotationCompleted"))) == (2, 1)
