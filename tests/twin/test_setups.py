"""Verifies that the comparison is fair: tuned Karpenter, the administrator, and the large clusters."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest

from tests.twin import catalogue, incidents
from tests.twin.administrator import PATIENCE
from tests.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, MONDAY, Cluster, Period, Setup
from tests.twin.drawing import draw_cluster
from tests.twin.measures import BY_DAY, BY_HAND, EXPIRED, OUTAGE, REPLACED, outages
from tests.twin.playing import play
from tests.twin.situations import app, counts, singles
from tests.twin.timeline import Timeline, pool_of

BRIEF = Cluster((), duration=6 * DAY, lifetime=4 * DAY, days=EVERY_DAY)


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
    run = play(replace(BRIEF, arrivals=[*singles(1), image]), setup)
    # After the repair, noderotation replaces the faulty node before the administrator has to.
    by_hand = setup is not Setup.NODEROTATION
    assert abs(longest_outage(run) - (PATIENCE + 6 * HOUR + PATIENCE * by_hand)) < 3 * MINUTE
    assert counts(run, BY_HAND) == (int(by_hand),)


def test_the_administrator_deletes_no_node_that_the_next_window_replaces() -> None:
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
def test_a_large_cluster_has_ten_to_twenty_nodes_in_two_nodepools() -> None:
    cluster = draw_cluster(15)
    run = play(replace(cluster, duration=cluster.duration - cluster.lifetime), Setup.ALONE)
    nodes = run.before("Node", run.cluster.end)
    assert 10 <= len(nodes) <= 20
    assert len(set(map(pool_of, nodes))) == 2
    assert {life[0].obj["spec"]["expireAfter"] for life in run.lives("NodeClaim")} == {"2592000s"}
