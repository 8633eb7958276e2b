"""Shows that the twin test sees the evictions of the MoveFirst strategy, and notices harm from them."""

from dataclasses import replace
from functools import partial

import pytest

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from tests.support.seed_settings import SURGE_ONLY, surge_only
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MONDAY,
    Arrival,
    Cluster,
    Setup,
)
from tests.support.twin.measures import (
    EVICTIONS,
    RETURNS,
    ROTATED,
    explained_outages,
    long_outages,
)
from tests.support.twin.move_rules import limit_of, long_outages_after_evictions, needless_returns
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, app, counts, judged
from tests.support.twin.timeline import Cause, Timeline

pytestmark = pytest.mark.long
THURSDAY = 3 * DAY
DATABASE = Arrival("database", partial(catalogue.single, kind="StatefulSet"))
SURGE = Cluster(
    [DATABASE], duration=THURSDAY + 6 * HOUR, lifetime=4 * DAY, days=EVERY_DAY, features=SURGE_ONLY
)
"""The node is rotated on Thursday at 01:00, and would expire on Friday at 14:00."""
MOVE_FIRST = replace(SURGE, features=surge_only({"strategy": "MoveFirst"}), graceful_drain=True)


def causes(run: Timeline) -> list[Cause]:
    return [outage.cause for outage in explained_outages(run)]


@pytest.mark.slow
def test_each_outage_shows_what_began_it() -> None:
    assert causes(play(SURGE)) == [Cause.OUR_DELETE]
    assert causes(play(replace(SURGE, duration=5 * DAY), Setup.ALONE)) == [Cause.EXPIRY]
    assert causes(judged(MOVE_FIRST)) == [Cause.OUR_EVICTION]


@pytest.mark.slow
def test_a_pod_that_the_graceful_drain_replaces_for_a_move_counts_once() -> None:
    run = judged(replace(MOVE_FIRST, arrivals=[app(catalogue.single)]))
    assert counts(run, ROTATED, EVICTIONS) == (1, 1)
    assert causes(run) == []


@pytest.mark.slow
def test_a_return_is_no_rotation_and_the_node_is_rotated_after_the_repair() -> None:
    image = app(incidents.bad_image, 2 * DAY, repair=2 * HOUR)
    run = judged(
        replace(MOVE_FIRST, arrivals=[DATABASE, image], duration=MOVE_FIRST.duration + DAY)
    )
    assert run.commands == []
    # The Pod is evicted from the old node, from the faulty successor, and from the old node again.
    assert counts(run, RETURNS, ROTATED, EVICTIONS) == (1, 1, 3)
    assert sum(drain.ours for drain in run.drains) == 2


def unrestartable_database(it: App) -> None:
    it.deploy(1, kind="StatefulSet")
    start_never = partial(it.annotate, key=READY_AFTER, value="never")
    it.after(HOUR, lambda: it.watch("Pod", "ADDED", start_never))


def test_the_verdict_notices_a_long_outage_after_an_eviction() -> None:
    run = play(replace(MOVE_FIRST, arrivals=[app(unrestartable_database)]))
    assert len(list(long_outages_after_evictions(run))) == 1


def test_a_pod_that_can_start_on_no_node_may_stay_down_only_without_the_graceful_drain() -> None:
    cluster = replace(MOVE_FIRST, arrivals=[app(catalogue.unrestartable, repair=NEVER)])
    run = judged(replace(cluster, graceful_drain=False))
    (outage,) = long_outages(run)
    assert limit_of(run, outage)
    run.cluster = cluster
    assert limit_of(run, outage) is None


def test_a_pod_may_be_taken_for_one_with_a_lock_only_on_its_last_chance() -> None:
    arrivals = [app(catalogue.unrestartable, repair=NEVER), app(catalogue.packed, 15 * HOUR)]
    run = judged(replace(MOVE_FIRST, arrivals=arrivals, duration=MOVE_FIRST.duration + DAY))
    (outage,) = long_outages(run)
    assert limit_of(run, outage)
    run.cluster = replace(run.cluster, lifetime=5 * DAY)
    assert limit_of(run, outage) is None


def test_the_verdict_names_the_limit_if_a_pdb_keeps_the_failed_pod() -> None:
    def guarded_database(it: App) -> None:
        it.deploy(1, kind="StatefulSet")
        it.budget(maxUnavailable=1)

    image = app(incidents.bad_image, 2 * DAY, repair=NEVER)
    run = judged(replace(MOVE_FIRST, arrivals=[app(guarded_database), image]))
    (outage,) = long_outages(run)
    assert limit_of(run, outage) == "a PDB refused the eviction of the unready replacement"


@pytest.mark.slow
@pytest.mark.parametrize(("start", "needless"), [("30m", 1), ("3h59m", 1), ("4h", 0)])
def test_the_return_of_a_slow_pod_is_needless_unless_its_start_takes_a_whole_window(
    start: str, needless: int
) -> None:
    def slower_than_last_time(it: App) -> None:
        it.deploy(1, kind="StatefulSet")
        delay = partial(it.annotate, key=READY_AFTER, value=start)
        it.after(HOUR, lambda: it.watch("Pod", "ADDED", delay))

    run = play(replace(MOVE_FIRST, arrivals=[app(slower_than_last_time)]))
    assert counts(run, RETURNS) == (1,)
    assert len(list(needless_returns(run))) == needless


@pytest.mark.slow
def test_a_return_leaves_a_deployment_with_its_old_pod_and_its_old_template() -> None:
    image = app(incidents.bad_image, 2 * DAY, repair=NEVER)
    run = judged(replace(MOVE_FIRST, arrivals=[app(catalogue.single), image]))
    before, after = (MONDAY + THURSDAY, MONDAY + THURSDAY + HOUR)
    assert counts(run, RETURNS) == (1,)
    assert run.before("Pod", after, "single") == run.before("Pod", before, "single")
    assert len(run.lives("ReplicaSet")) == 2
