"""Faults of a new image that show only after a verification, and failures that merely look like them.

The clusters have the timetable of :mod:`tests.simulated.twin.test_faults`.
"""

from functools import partial

import pytest

from noderotation.simulator.cluster.controllers.podstatus import restarts_of
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, Arrival
from tests.support.twin.measures import EXPIRED, ROTATED, measure
from tests.support.twin.node_faults import fail, kill_node, pods_on
from tests.support.twin.situations import NEVER, app, singles
from tests.support.twin.timeline import node_of, time_of
from tests.support.twin.weekdays import FRIDAY, THURSDAY, run_of

pytestmark = pytest.mark.long
LEAKING = app(incidents.leaking_image, 2 * DAY, repair=NEVER)


def test_nodes_that_die_after_twenty_minutes_halt_the_nodepool() -> None:
    def dying(it: App) -> None:
        die = partial(kill_node, it)
        incidents.new_image(it)
        it.watch("Node", "ADDED", lambda node: it.after(20 * MINUTE, partial(die, name_of(node))))

    run = run_of(*singles(5), app(dying, 2 * DAY), until=THURSDAY + 2 * HOUR + 30 * MINUTE)
    assert run.messages("RotationHalted")
    assert measure(run)[ROTATED] == 2


@pytest.mark.slow
def test_nodes_that_keep_evicting_their_pods_cost_at_most_two_nodes() -> None:
    def evicting(it: App) -> None:
        def evict(name: str) -> None:
            for pod in pods_on(it, name):
                fail(it, pod, phase="Failed", reason="Evicted")
            it.after(8 * MINUTE, partial(evict, name))

        incidents.new_image(it)
        it.watch("Node", "ADDED", lambda node: it.after(9 * MINUTE, partial(evict, name_of(node))))

    run = run_of(*singles(5), app(evicting, 2 * DAY), until=THURSDAY + 3 * HOUR)
    assert run.messages("MovedPodsFailing")
    assert 1 <= measure(run)[ROTATED] <= 2


def test_deleting_the_crashing_pods_does_not_end_the_halt() -> None:
    def on_call(it: App) -> None:
        for pod in filter(restarts_of, it.api.find("Pod")):
            it.api.delete("Pod", name_of(pod), namespace_of(pod))

    deletion = app(on_call, THURSDAY + 2 * HOUR + 10 * MINUTE)
    run = run_of(*singles(4), LEAKING, deletion, until=THURSDAY + 3 * HOUR)
    assert run.messages("RotationHalted")
    assert (measure(run)[ROTATED], run.messages("RotationResumed")) == (2, [])


@pytest.mark.slow
def test_one_hung_replica_of_twelve_hides_no_late_fault() -> None:
    def large(it: App) -> None:
        it.deploy(12, it.template("1800m"))
        it.budget(maxUnavailable=6)
        it.after(DAY, lambda: fail(it, max(it.pods(), key=lambda p: (time_of(p), node_of(p)))))

    run = run_of(app(large), LEAKING, until=THURSDAY + 2 * HOUR + 30 * MINUTE)
    assert 1 <= measure(run)[ROTATED] <= 2


@pytest.mark.slow
def test_an_outage_of_a_dependency_on_old_and_new_nodes_halts_nothing() -> None:
    def web(it: App) -> None:
        def lose_the_dependency() -> None:
            for pod in it.pods():
                fail(it, pod)

        it.deploy(9)
        it.after(THURSDAY + 2 * HOUR + 22 * MINUTE - 14 * HOUR, lose_the_dependency)

    run = run_of(app(web), app(incidents.new_image, 2 * DAY), until=THURSDAY + 3 * HOUR)
    assert measure(run)[ROTATED] > 3
    assert run.messages("RotationHalted") == []


@pytest.mark.slow
def test_two_apps_on_one_node_that_cannot_restart_halt_nothing_if_the_image_is_unchanged() -> None:
    broken = partial(catalogue.unrestartable, repair=NEVER, cpu="1800m")
    apps = [Arrival(f"broken-{n}", broken) for n in range(2)]
    run = run_of(*apps, *singles(2), until=FRIDAY + 17 * HOUR)
    assert (run.messages("RotationHalted"), measure(run)[EXPIRED]) == ([], 0)
