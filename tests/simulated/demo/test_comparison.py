"""The figures of the comparison, measured on a small history whose answers are known."""

from dataclasses import replace
from datetime import datetime

import pytest

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.comparison import Figures, measure
from tests.support.simulator.demo.histories import machine, pod, slowly
from tests.support.simulator.verdict.histories import HistoryBuilder, condition

CREATED = "2026-05-18T08:00:00Z"
TILL = {"namespace": manifests.NAMESPACE, "labels": {"app": "till"}}


def measured(history: HistoryBuilder, start: datetime = schedule.WINDOWS[0].start) -> Figures:
    """Measure a history in which ``old`` exists before the installation. Changes are 10 seconds apart."""
    offset = (start - schedule.BEGIN).total_seconds()
    changes = slowly(history)
    return measure([*changes[:3], *(replace(one, at=one.at + offset) for one in changes[3:])])


@pytest.fixture
def history() -> HistoryBuilder:
    built = HistoryBuilder()
    machine(built, "old", CREATED)
    return built


@pytest.mark.parametrize("spare", ["free", "full", "cordoned", "NotReady", "in another zone"])
def test_only_a_free_ready_node_in_the_same_zone_is_a_replacement(
    history: HistoryBuilder, spare: str
) -> None:
    machine(history, "new", CREATED)
    if spare == "full":
        pod(history, "web-1", "kwok-new")
    elif spare == "cordoned":
        history.put("Node", "kwok-new", spec={"unschedulable": True})
    elif spare == "NotReady":
        history.put("Node", "kwok-new", status={"conditions": []})
    elif spare == "in another zone":
        history.put("Node", "kwok-new", metadata={"labels": {"topology.kubernetes.io/zone": "x"}})
    history.leave("NodeClaim", "old")
    history.gone("NodeClaim", "old")
    assert measured(history) == Figures(
        drained_in_window=1,
        drained_without_replacement=int(spare != "free"),
        nodes_created=1,
        replacement_seconds=10,
    )


def test_a_drain_after_the_window_is_not_inside_it(history: HistoryBuilder) -> None:
    history.leave("NodeClaim", "old")
    assert measured(history, schedule.WINDOWS[0].end) == Figures(drained_without_replacement=1)


def test_a_pod_waits_until_it_is_bound_and_is_down_until_it_is_ready(
    history: HistoryBuilder,
) -> None:
    history.put("Deployment", "till", metadata=TILL, spec={"replicas": 1})
    history.put("Pod", "till-1", metadata=TILL, spec={})
    history.put("Pod", "till-1", spec={"nodeName": "kwok-old"})
    history.put("Pod", "till-1", status=condition("Ready"))
    history.put("Node", "kwok-old", spec={"unschedulable": True})
    assert measured(history) == Figures(unscheduled_pod_seconds=10, single_replica_down_seconds=30)


def test_the_bad_image_is_measured_from_the_update_to_the_rollback(history: HistoryBuilder) -> None:
    history.put("KWOKNodeClass", "shop", spec={"image": manifests.GOOD_IMAGE})
    history.put("KWOKNodeClass", "shop", spec={"image": manifests.BAD_IMAGE})
    machine(history, "bad", CREATED)
    history.leave("NodeClaim", "old")
    history.put("Deployment", "web", metadata=TILL, spec={"replicas": 3})
    pod(history, "web-1", "kwok-bad")
    history.put("KWOKNodeClass", "shop", spec={"image": manifests.GOOD_IMAGE})
    history.leave("NodeClaim", "bad")
    assert measured(history) == Figures(bad_image_drains=1, bad_image_unavailable_pods=3)
