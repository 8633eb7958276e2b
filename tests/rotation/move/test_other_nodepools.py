"""Tests rotations whose successor is in another NodePool (``surge.successorNodePools``).

The workloads begin in the twin's NodePool. At 00:15, a spot NodePool with a higher weight appears.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

import pytest
from typing_extensions import override

from forecast.recommended import DRIFT_BUDGET
from hooks import names
from hooks.cluster import transport
from simulator.cluster.objects import annotations_of, labels_of, name_of
from tests.rotation.move.nights import (
    OPENS,
    annotate_pool,
    at,
    at_the_end,
    change_policy,
    events,
    hosts,
    leftovers,
    night,
    old_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.scenarios.manifests import Shape, node_class, node_pool
from tests.scenarios.policies import stamp
from tests.twin import incidents, playing
from tests.twin.apps import App, annotated
from tests.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival, Cluster
from tests.twin.timeline import Timeline, pool_of

SPOT = "spot"
ONLY_SPOT = {"matchLabels": {"pool": SPOT}}


def following(selector: object, **surge: object) -> Cluster:
    surge |= {"matchNodeRequirements": {"required": [names.ARCH_LABEL]}, "cooldownAfter": "1m"}
    if selector is not None:
        surge["successorNodePools"] = selector
    return with_features(surge=surge, rotateDrifted=True)


ANY_POOL = following({})


def add_spot_pool(it: App) -> None:
    allowed = {
        names.CAPACITY_TYPE_LABEL: ["spot"],
        names.INSTANCE_TYPE_LABEL: ["c-4x-amd64-linux"],
    }
    pool = node_pool(SPOT, Shape(lifetime="336h", grace="1h", allowed=allowed))
    pool["spec"]["weight"] = 50
    pool["spec"]["disruption"] |= {"consolidateAfter": "5m", "budgets": [DRIFT_BUDGET]}
    machines = node_class(SPOT)
    machines["spec"]["image"] = "spot-first"
    it.api.apply_objects(machines, pool)


def change(name: str, patch: dict[str, object], after: timedelta = 20 * MINUTE) -> Arrival:
    def apply(it: App) -> None:
        it.api.patch("NodePool", name, patch)

    return at(after, apply)


def in_spot_pool(name: str, situation: partial[None]) -> Arrival:
    def begin(it: App) -> None:
        it.pool = SPOT
        situation(it)

    return Arrival(name, begin, 20 * MINUTE)


def apps(count: int, kind: str = "Deployment", **spec: object) -> list[Arrival]:
    """Return workloads that each fill a node and may run in any NodePool, and then the spot NodePool."""

    def create(it: App) -> None:
        it.deploy(1, it.template("2500m", None, **{"nodeSelector": {}, **spec}), kind)

    arrivals = [Arrival(f"app-{n}", create, 2 * n * MINUTE) for n in range(count)]
    return [*arrivals, at(15 * MINUTE, add_spot_pool)]


RETIRED = change(POOL, {"spec": {"limits": {"cpu": "0"}}})
FREEZE = annotated(names.FREEZE, stamp(MONDAY + 9 * DAY))
TAINT = {"key": "spot", "effect": "NoSchedule"}
TAINTED = change(SPOT, {"spec": {"template": {"spec": {"taints": [TAINT]}}}})
UNGOVERNED = at(20 * MINUTE, change_policy, nodePoolSelector={"matchLabels": {"pool": POOL}})
BAD_SPOT_IMAGE = in_spot_pool("bad", partial(incidents.bad_image, repair=1000 * DAY))


def pools_at_the_end(run: Timeline) -> list[str]:
    return sorted(map(pool_of, at_the_end(run, "Node")))


def launched_in(run: Timeline) -> list[str]:
    return [pool_of(first.obj) for first, *_ in run.lives("NodeClaim") if first.at >= OPENS]


def assert_finished(run: Timeline) -> None:
    assert not remaining_old_nodes(run)
    assert not leftovers(run)
    for node in at_the_end(run, "Node"):
        assert names.DO_NOT_DISRUPT not in annotations_of(node)
        assert names.SURGE_FOR not in labels_of(node)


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


def halted_pools(run: Timeline, time: datetime) -> set[str]:
    pools = run.before("NodePool", time)
    return {name_of(each) for each in pools if names.VERIFICATION_FAILED in annotations_of(each)}


def test_pods_that_fail_after_the_move_halt_both_nodepools_until_the_repair() -> None:
    leak = in_spot_pool("leak", partial(incidents.leaking_image, repair=HOUR))
    cluster = with_features(following({}), safety={"canarySoak": "1m"})
    slowly = at(20 * MINUTE, change_policy, surge={"cooldownAfter": "10m"})
    run = night(*apps(5), leak, slowly, like=cluster, until=DAY + 4 * HOUR)
    halted_at = events(run, "RotationHalted")[0]
    assert halted_pools(run, halted_at + 10 * MINUTE) == {POOL, SPOT}
    assert old_nodes(run) & set(map(name_of, run.before("Node", halted_at + 50 * MINUTE)))
    assert not halted_pools(run, run.cluster.end)
    assert {each["status"]["imageID"] for each in at_the_end(run, "NodeClaim")} == {"fixed"}
    assert_finished(run)


def drifting(until: timedelta) -> Cluster:
    new_image = Arrival("new-image", incidents.new_image, 20 * MINUTE)
    cluster = with_features(ANY_POOL, drift={"soak": "20h"})
    return replace(cluster, arrivals=(*apps(3), new_image), duration=until)


def test_the_drift_soak_counts_successors_in_the_other_nodepool() -> None:
    run = playing.play(drifting(DAY + 2 * HOUR))
    assert [(drain.at - MONDAY).days for drain in run.drains] == [0, 1, 1]
    assert pools_at_the_end(run) == [SPOT] * 3


def test_the_watch_reads_nothing_between_the_windows() -> None:
    calls: list[datetime] = []

    class CountingStage(playing.TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            if "noderotation.io/v1alpha1" not in request.url:
                calls.append(self.now())
            return super().call_api(request)

    one_node = at(30 * MINUTE, annotate_pool, key=names.DUE_BEFORE, value=stamp(MONDAY + MINUTE))
    cluster = replace(ANY_POOL, arrivals=(*apps(2), one_node), duration=20 * HOUR)
    run = playing.play(cluster, make_stage=CountingStage)
    assert pools_at_the_end(run) == [SPOT, POOL]
    assert any(names.WATCHED in annotations_of(each) for each in at_the_end(run, "NodePool"))
    assert max(calls) <= MONDAY + 5 * HOUR
