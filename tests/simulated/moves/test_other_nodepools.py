"""Tests rotations whose successor is in another NodePool (``surge.successorNodePools``)."""

from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from types import MappingProxyType
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.objects import annotations_of
from tests.support.moves.nights import (
    OPENS,
    annotate_pool,
    at,
    at_the_end,
    events,
    hosts,
    night,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.moves.two_nodepools import (
    ANY_POOL,
    BAD_SPOT_IMAGE,
    FREEZE,
    ONLY_SPOT,
    RETIRED,
    SPOT,
    TAINT,
    TAINTED,
    UNGOVERNED,
    allowing,
    apps,
    assert_finished,
    change,
    fail_on_image,
    following,
    in_spot_pool,
    launched_in,
    pairs,
    pools_at_the_end,
    set_images,
)
from tests.support.scenarios.policies import stamp
from tests.support.twin import incidents, playing
from tests.support.twin.apps import App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival, Cluster
from tests.support.twin.timeline import pool_of

pytestmark = pytest.mark.long


@pytest.mark.parametrize(
    ("cluster", "changes"),
    [
        pytest.param(ANY_POOL, (), id="by weight"),
        pytest.param(following({}, parallelism=3), (), id="in lanes"),
        pytest.param(with_features(ANY_POOL, prePull={"enabled": True}), (), id="with a pre-pull"),
        pytest.param(ANY_POOL, (RETIRED,), id="retired"),
        pytest.param(following(ONLY_SPOT), (RETIRED, UNGOVERNED), id="into one without a policy"),
        pytest.param(ANY_POOL, (change(POOL, {"spec": {"limits": {"cpu": "12"}}}),), id="full"),
    ],
)
def test_the_pods_follow_karpenter(cluster: Cluster, changes: tuple[Arrival, ...]) -> None:
    run = night(*apps(3), *changes, like=cluster)
    assert launched_in(run) == pools_at_the_end(run) == [SPOT] * 3
    assert len(events(run, "RotationCompleted")) == 3
    assert not events(run, "RotationFailed")
    assert not events(run, "NoHeadroom")
    assert seconds_down(run) == 0
    assert_finished(run)


@pytest.mark.parametrize(
    ("cluster", "changes"),
    [
        pytest.param(following(None), (), id="unset"),
        pytest.param(following({"matchLabels": {"pool": "sopt"}}), (), id="no match"),
        pytest.param(ANY_POOL, (change(POOL, {"spec": {"weight": 90}}),), id="a higher weight"),
        pytest.param(following(ONLY_SPOT), (change(SPOT, FREEZE),), id="frozen"),
        pytest.param(following(ONLY_SPOT), (TAINTED,), id="tainted"),
        pytest.param(ANY_POOL, (change(SPOT, {"spec": {"limits": {"cpu": "2"}}}),), id="no room"),
    ],
)
def test_the_own_nodepool_is_used(cluster: Cluster, changes: tuple[Arrival, ...]) -> None:
    run = night(*apps(1), *changes, like=cluster)
    assert launched_in(run) == pools_at_the_end(run) == [POOL]
    assert not events(run, "RotationFailed")
    assert_finished(run)


def test_a_pod_that_selects_its_nodepool_keeps_its_node_there() -> None:
    run = night(*apps(1), service("pinned"), like=ANY_POOL)
    assert launched_in(run) == [POOL]
    assert_finished(run)


def test_the_placeholder_tolerates_what_the_pods_tolerate() -> None:
    run = night(*apps(1, tolerations=[{"operator": "Exists", **TAINT}]), TAINTED, like=ANY_POOL)
    assert launched_in(run) == pools_at_the_end(run) == [SPOT]


def test_the_own_nodepool_steps_in_if_the_others_nodes_never_join() -> None:
    def never_join(it: App) -> None:
        it.api.patch("KWOKNodeClass", SPOT, {"spec": {"nodeRegistrationDelay": "100h"}})

    run = night(*apps(1), at(20 * MINUTE, never_join), like=ANY_POOL, until=3 * HOUR)
    assert len(events(run, "RotationFailed")) == 1
    assert pools_at_the_end(run) == [POOL]
    assert_finished(run)


def test_a_nodepool_that_is_frozen_during_the_launch_gets_no_pod() -> None:
    run = night(*apps(1), change(SPOT, FREEZE, HOUR + MINUTE / 2), like=ANY_POOL)
    assert launched_in(run) == [SPOT, POOL]
    assert_finished(run)


def test_the_successor_stays_protected_while_its_revision_is_tested() -> None:
    run = night(*apps(2), like=with_features(ANY_POOL, safety={"canarySoak": "10m"}))
    first, second = (drain.at for drain in run.drains)
    assert first - OPENS > 10 * MINUTE > second - first
    life = next(each for each in run.lives("Node") if pool_of(each[0].obj) == SPOT)
    protected = [names.DO_NOT_DISRUPT in annotations_of(e.obj) for e in life if e.at <= first]
    assert protected[-1]
    assert protected == sorted(protected)


def test_both_nodepools_rotate_in_the_same_window() -> None:
    in_spot = service("batch", cpu="300m", after=20 * MINUTE, nodeSelector={"pool": SPOT})
    due = change(SPOT, annotated(names.DUE_BEFORE, stamp(MONDAY + 30 * MINUTE)), 30 * MINUTE)
    run = night(*apps(2), in_spot, due, like=ANY_POOL)
    assert set(pools_at_the_end(run)) == {SPOT}
    assert len(events(run, "RotationCompleted")) == 3
    assert not events(run, "RotationFailed")
    assert seconds_down(run) == 0
    assert_finished(run)


def test_a_failed_pod_comes_back_and_its_node_is_then_replaced_in_its_own_nodepool() -> None:
    run = night(*apps(1, "StatefulSet"), BAD_SPOT_IMAGE, like=ANY_POOL, until=DAY + 2 * HOUR)
    assert len(events(run, "MoveReturned")) == 1
    assert launched_in(run) == [SPOT, POOL]
    assert pools_at_the_end(run) == [POOL]
    assert seconds_down(run) < 20 * 60
    assert hosts(run, "app-0")
    assert_finished(run)


def test_a_retired_nodepool_keeps_its_nodes_until_the_others_image_is_repaired() -> None:
    run = night(*apps(3), RETIRED, BAD_SPOT_IMAGE, like=ANY_POOL, until=5 * HOUR)
    assert len(remaining_old_nodes(run)) == 3
    assert seconds_down(run) == 0
    repaired = in_spot_pool("bad", partial(incidents.bad_image, repair=2 * HOUR))
    run = night(*apps(3), RETIRED, repaired, like=ANY_POOL, until=2 * DAY + 3 * HOUR)
    assert pools_at_the_end(run) == [SPOT] * 3
    assert seconds_down(run) == 0
    assert_finished(run)


def drifting(until: timedelta) -> Cluster:
    new_image = Arrival("new-image", incidents.new_image, 20 * MINUTE)
    cluster = with_features(ANY_POOL, drift={"soak": "20h"})
    return replace(cluster, arrivals=(*apps(3), new_image), duration=until)


def test_the_drift_soak_counts_successors_in_the_other_nodepool() -> None:
    run = playing.play(drifting(DAY + 2 * HOUR))
    assert [(drain.at - MONDAY).days for drain in run.drains] == [0, 1, 1]
    assert pools_at_the_end(run) == [SPOT] * 3


def test_the_trial_of_another_nodepools_node_reads_nothing_after_a_day() -> None:
    calls: list[datetime] = []

    class CountingStage(playing.TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            if "noderotation.io/v1alpha1" not in request.url:
                calls.append(self.now())
            return super().call_api(request)

    one_node = at(30 * MINUTE, annotate_pool, key=names.DUE_BEFORE, value=stamp(MONDAY + MINUTE))
    cluster = replace(ANY_POOL, arrivals=(*apps(2), one_node), duration=44 * HOUR)
    run = playing.play(cluster, make_stage=CountingStage)
    assert pools_at_the_end(run) == [SPOT, POOL]
    assert names.TRIAL in annotations_of(run.pool(POOL).before(MONDAY + 20 * HOUR) or {})
    assert max(calls) <= MONDAY + 29 * HOUR


def test_a_nodepool_without_machines_costs_only_the_first_node_an_attempt() -> None:
    no_machine = allowing("sold-out")
    run = night(*apps(3), no_machine, like=following(ONLY_SPOT), until=3 * HOUR)
    assert len(events(run, "RotationFailed")) == 1
    assert_finished(run)


def test_a_full_nodepools_pods_move_to_smaller_machines_in_rounds() -> None:
    full = change(POOL, {"spec": {"limits": {"cpu": "4"}}})
    run = night(*pairs("app", 1), *apps(0), full, allowing("c-2x-amd64-linux"), like=ANY_POOL)
    assert launched_in(run) == [SPOT, SPOT]
    assert_finished(run)


@pytest.mark.parametrize(("changes", "pool"), [((), POOL), ((RETIRED,), SPOT)])
def test_another_architecture_is_the_last_resort(changes: tuple[Arrival, ...], pool: str) -> None:
    arm = allowing("c-4x-arm64-linux", "arm64")
    assert launched_in(night(*apps(1), arm, *changes, like=following(ONLY_SPOT))) == [pool]


def test_a_bad_image_is_not_tried_again_in_each_nodepool() -> None:
    bad = (set_images("bad", 20 * MINUTE), at(20 * MINUTE, fail_on_image, image="bad"))
    run = night(*apps(4, "StatefulSet"), *bad, like=ANY_POOL, until=2 * DAY + 3 * HOUR)
    assert len(events(run, "MoveReturned")) == 2
    assert len(remaining_old_nodes(run)) == 4


def test_the_history_names_the_successor() -> None:
    class RecordingStage(playing.TwinStage):
        settings = MappingProxyType({})

    run = playing.play(drifting(2 * HOUR), make_stage=RecordingStage)
    (record,) = at_the_end(run, "RotationRecord")
    assert record["spec"]["successor"]["nodeClaim"].startswith(SPOT)
