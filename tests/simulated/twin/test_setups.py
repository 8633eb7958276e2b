"""Verifies that the comparison is fair: tuned Karpenter, the administrator, and the large clusters."""

from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from tests.support.seed_settings import SURGE_ONLY
from tests.support.twin import catalogue, incidents
from tests.support.twin.administrator import PATIENCE
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    Arrival,
    Cluster,
    Period,
    Setup,
)
from tests.support.twin.drawing import draw_cluster
from tests.support.twin.measures import (
    BY_DAY,
    BY_HAND,
    EXPIRED,
    OUTAGE,
    OVER_MAX_AGE,
    REPLACED,
    measure,
    outages,
)
from tests.support.twin.playing import play
from tests.support.twin.situations import app, counts, minimal, singles
from tests.support.twin.timeline import Timeline, pool_of
from tests.support.twin.verdict import breaches

pytestmark = pytest.mark.long

BRIEF = Cluster((), duration=6 * DAY, lifetime=4 * DAY, days=EVERY_DAY, features=SURGE_ONLY)


def longest_outage(run: Timeline) -> timedelta:
    return max(end - start for _, (start, end) in outages(run))


def test_tuned_karpenter_replaces_each_node_in_a_window_once_in_each_lifetime() -> None:
    run = play(Cluster(singles(2), duration=29 * DAY), Setup.TUNED)
    assert counts(run, REPLACED, EXPIRED, BY_DAY) == (4, 0, 0)
    assert [f"{drain.at:%a %d %H}" for drain in run.drains] == ["Sat 19 01"] * 2 + ["Sat 02 01"] * 2


def test_tuned_karpenter_waits_for_the_end_of_an_exclusion() -> None:
    exclusion = Period(MONDAY + 11 * DAY, MONDAY + 18 * DAY)
    run = play(Cluster(singles(1), duration=21 * DAY, exclusion=exclusion), Setup.TUNED)
    assert [f"{drain.at:%a %d %H}" for drain in run.drains] == ["Sat 26 01"]


@pytest.mark.parametrize("setup", Setup)
def test_the_administrator_needs_the_same_time_for_a_bad_image_in_every_run(setup: Setup) -> None:
    image = app(incidents.bad_image, 3 * DAY, repair=6 * HOUR)
    features = {**BRIEF.features, "drift": {"repairOutsideWindows": True}}
    run = play(replace(BRIEF, arrivals=[*singles(1), image], features=features), setup)
    # After the repair, only tuned Karpenter leaves the faulty node to the administrator.
    by_hand = setup is Setup.TUNED
    assert abs(longest_outage(run) - (PATIENCE + 6 * HOUR + PATIENCE * by_hand)) < 3 * MINUTE
    assert counts(run, BY_HAND) == (int(by_hand),)


def test_the_administrator_deletes_no_node_that_the_next_window_heals() -> None:
    image = app(incidents.bad_image, 2 * DAY, repair=6 * HOUR)
    run = play(replace(BRIEF, arrivals=[app(catalogue.web), image]))
    assert run.messages("RotationHalted")
    assert not run.is_halted(run.cluster.end)
    assert counts(run, OUTAGE, BY_HAND) == (0, 0)


def test_the_administrator_does_not_notice_a_fault_without_an_alarm() -> None:
    image = app(incidents.bad_image, DAY, repair=HOUR)
    run = play(replace(BRIEF, arrivals=[app(catalogue.web), image], grace=None), Setup.TUNED)
    assert counts(run, OUTAGE, BY_HAND) == (0, 0)
    assert run.bad_nodes
    assert [life[-1].obj["spec"]["image"] for life in run.lives("KWOKNodeClass")] == ["bad-image"]


@pytest.mark.slow
def test_a_large_cluster_fills_ten_to_twenty_small_nodes_in_two_nodepools() -> None:
    cluster = replace(draw_cluster(140), sizes=(4,))
    run = play(replace(cluster, duration=cluster.duration - cluster.lifetime), Setup.ALONE)
    nodes = run.before("Node", run.cluster.end)
    assert 10 <= len(nodes) <= 20
    assert len(set(map(pool_of, nodes))) == 2
    assert {life[0].obj["spec"]["expireAfter"] for life in run.lives("NodeClaim")} == {"2592000s"}


def test_stock_karpenter_rolls_a_new_image_out_at_once() -> None:
    image = app(incidents.new_image, DAY + 11 * HOUR)
    run = play(replace(BRIEF, arrivals=[*singles(2), image], duration=2 * DAY), Setup.ALONE)
    assert [(f"{drain.at:%a %H}", drain.drifted) for drain in run.drains] == [("Tue 11", True)] * 2


def test_a_loop_of_consolidations_ends_after_three_attempts() -> None:
    """The Pods fit on two nodes, unless the scheduler puts the smallest one on the emptier node."""
    sizes = {"first": ("2800m", 0), "second": ("3300m", 5), "a": ("500m", 15), "b": ("1000m", 20)}
    arrivals = [
        Arrival(name, partial(catalogue.single, cpu=cpu), minute * MINUTE)
        for name, (cpu, minute) in sizes.items()
    ]
    run = play(Cluster(arrivals, duration=DAY).with_default_consolidation(), Setup.ALONE)
    # The loop alternates between two arrangements of the Pods.
    assert [drain.disruption for drain in run.drains] == ["Underutilized"] * 2 * 3


@pytest.mark.parametrize(
    ("setup", "pauses", "expected"),
    [
        (Setup.NODEROTATION, True, True),
        (Setup.NODEROTATION, False, False),
        (Setup.ALONE, True, False),
        (Setup.TUNED, True, False),
    ],
)
def test_only_the_run_with_noderotation_pauses_consolidation(
    setup: Setup, pauses: bool, expected: bool
) -> None:
    image = Arrival("image", incidents.new_image, DAY)
    cluster = minimal(*singles(1), image, until=3 * DAY, manageBudgets=pauses)
    cluster = replace(cluster, days=("Wed", "Sat"))
    (life,) = play(cluster, setup).lives("NodePool")
    pausing = ["['Underutilized']" in str(e.obj["spec"]["disruption"]["budgets"]) for e in life]
    assert (any(pausing), pausing[-1]) == (expected, False)


@pytest.mark.parametrize(("suspend", "rules"), [(False, set()), (True, {"overdue", "expired"})])
def test_the_verdict_notices_a_healthy_node_past_max_age(suspend: bool, rules: set[str]) -> None:
    healthy = replace(BRIEF, arrivals=singles(1), duration=7 * DAY, lifetime=6 * DAY)
    features = {"maxAge": "96h", "suspend": suspend}
    run = play(replace(healthy, features=features).with_default_installation())
    assert measure(run)[OVER_MAX_AGE] == 48 * suspend
    assert {each.partition(":")[0] for each in breaches(run, run)} == rules
