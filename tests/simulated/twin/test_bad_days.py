"""Shows that the twin's administrator, incidents and rules can reveal a bad day that noderotation worsens."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.names import PLACEHOLDER_PREFIX
from noderotation.simulator.cluster.objects import name_of
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    Arrival,
    Cluster,
    Setup,
)
from tests.support.twin.finishing_rules import hours_to_patch_movable_nodes
from tests.support.twin.measures import outages
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, NO_SOAK, app, singles
from tests.support.twin.timeline import Command, Timeline, is_serving, is_work
from tests.support.twin.verdict import (
    breaches,
    nodes_lost_to_bad_nodes,
    unrequested_starts_outside_windows,
)

pytestmark = pytest.mark.long

IMAGE = app(incidents.new_image, DAY)
"""It arrives an hour before Tuesday's window."""
LOAD = MONDAY + 3 * DAY + 9 * HOUR
"""When an image fails that ``weekend_image`` has released on the first day."""


def cluster_of(*arrivals: Arrival, until: timedelta = DAY + 6 * HOUR, **spec: object) -> Cluster:
    return Cluster(arrivals, until, days=EVERY_DAY, features=spec).with_default_installation()


def broken_rules(run: Timeline) -> set[str]:
    return {each.partition(":")[0] for each in breaches(run, run)}


def test_the_administrator_who_follows_status_deletes_no_node_unasked() -> None:
    """The policy is suspended, and the only node is launched with the bad image."""
    image = app(incidents.weekend_image, 13 * HOUR)
    cluster = cluster_of(image, *singles(1), until=LOAD - MONDAY + 2 * HOUR, suspend=True)
    assert [drain.by_hand for drain in play(cluster).drains] == [True]
    following = replace(cluster, follows_status=True)
    run = play(following)
    assert (run.drains, run.commands) == ([], [])
    assert [period for _, period in outages(run)] == [(LOAD, cluster.end)]
    assert len(play(following, Setup.ALONE).drains) == 1


def test_each_command_that_status_advises_is_run_and_counted() -> None:
    """A PDB keeps a database's failed Pod on the bad node, so only a person can send it back."""

    def guarded_database(it: App) -> None:
        it.deploy(1, kind="StatefulSet")
        it.budget(maxUnavailable=1)

    cluster = cluster_of(app(guarded_database), app(incidents.bad_image, DAY, repair=NEVER))
    run = play(replace(cluster, follows_status=True))
    assert run.commands[-1].text == "kubectl delete pod -n guarded-database guarded-database-0"
    ((_, outage),) = outages(run)
    assert outage.end - run.commands[-1].at < MINUTE
    assert broken_rules(run) == set()
    run.commands = [Command(outage.start, "noderotation resume twin", "exit status 1")]
    assert broken_rules(run) == {"advice"}


@pytest.mark.parametrize(("victims", "down"), [("all", 2), ("some", 1)])
def test_a_weekend_image_fails_on_the_third_day_and_is_pinned_after_half_an_hour(
    victims: str, down: int
) -> None:
    image = app(incidents.weekend_image, 13 * HOUR, victims=victims)
    apps = (each._replace(after=each.after - 8 * HOUR) for each in singles(2))
    run = play(cluster_of(*apps, image, until=LOAD - MONDAY + 2 * HOUR), Setup.ALONE)
    by_the_load = [period for _, period in outages(run) if period.start == LOAD]
    assert len(by_the_load) == down
    assert all(30 * MINUTE < end - start < 40 * MINUTE for start, end in by_the_load)


def test_only_an_image_that_no_soak_could_reveal_may_cost_several_nodes() -> None:
    """The run has no soak. It is judged as if it had one, and as it is."""

    def lost(incident: Arrival) -> tuple[int, int]:
        apps = (each._replace(after=each.after - 8 * HOUR) for each in singles(2))
        cluster = cluster_of(*apps, incident, until=LOAD - MONDAY + MINUTE, drift=NO_SOAK)
        run = play(cluster)
        assert len(run.bad_nodes) == 2
        without_a_soak = len(nodes_lost_to_bad_nodes(run))
        run.cluster = replace(cluster, features=cluster.features | {"drift": {"soak": "20h"}})
        return len(nodes_lost_to_bad_nodes(run)), without_a_soak

    assert lost(app(incidents.weekend_image, 13 * HOUR)) == (0, 0)
    assert lost(app(incidents.weak_image, 2 * DAY + 13 * HOUR)) == (2, 0)


def test_one_replica_fails_on_a_good_image() -> None:
    run = play(cluster_of(app(incidents.failing_replica), until=2 * DAY), Setup.ALONE)
    pods = filter(is_work, run.before("Pod", run.cluster.end))
    assert sorted(map(is_serving, pods)) == [False, True, True]
    assert run.bad_nodes == {}


def test_not_even_a_bad_node_is_rotated_outside_the_windows() -> None:
    image = app(incidents.bad_image, DAY, repair=8 * HOUR)
    # Without that field, no dead Pod is evicted by day.
    features = {"strategy": "Surge", "drift": NO_SOAK | {"repairOutsideWindows": False}}
    run = play(cluster_of(*singles(1), image, until=DAY + 11 * HOUR, **features))
    assert (unrequested_starts_outside_windows(run), broken_rules(run)) == ([], set())
    run.attempts.append(run.attempts[0]._replace(at=run.cluster.end))
    assert "timing" in broken_rules(run)


def test_the_verdict_notices_too_many_launches_during_a_rotation() -> None:
    def burst(it: App) -> None:
        it.when(
            lambda pod: name_of(pod).startswith(PLACEHOLDER_PREFIX),
            timedelta(0),
            lambda: it.deploy(8),
        )

    run = play(cluster_of(*singles(1), app(burst), IMAGE, until=DAY + 70 * MINUTE))
    assert "launched" in broken_rules(run)


def test_the_time_to_patch_a_node_counts_only_while_the_node_can_be_moved() -> None:
    def hours(arrival: Arrival) -> float:
        cluster = cluster_of(arrival, IMAGE, until=3 * DAY, suspend=True)
        return hours_to_patch_movable_nodes(play(cluster))

    assert hours(app(catalogue.single)) == 48
    assert hours(app(catalogue.deleted_tag, repair=NEVER)) == 19
