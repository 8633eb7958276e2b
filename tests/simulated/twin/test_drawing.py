"""The random clusters are what the README of this folder says."""

from collections import Counter
from dataclasses import replace
from statistics import mean

import pytest

from hooks.names import LAST_APPLIED
from tests.support.twin.clusters import MINUTE, Group, Setup
from tests.support.twin.drawing import draw_cluster, group_of
from tests.support.twin.playing import play

CLUSTERS = [draw_cluster(seed) for seed in range(1, 801)]
MEMBERS = {group: [each for each in CLUSTERS if each.group is group] for group in Group}


@pytest.mark.parametrize("first", [1, 7, 1000])
def test_any_sixteen_consecutive_seeds_have_the_same_groups(first: int) -> None:
    assert Counter(group_of(seed).value for seed in range(first, first + 16)) == {
        "ordinary": 3,
        "bad-image": 5,
        "incidents": 1,
        "still-ordinary": 1,
        "still-incidents": 2,
        "listed-budgets": 2,
        "surge": 1,
        "random-policy": 1,
    }


def test_only_two_groups_write_more_than_a_selector_and_windows() -> None:
    assert {each.group for each in CLUSTERS if each.features} == {Group.SURGE, Group.RANDOM_POLICY}
    declining = (e for e in CLUSTERS if e != e.with_default_installation())
    assert {each.group for each in declining} == {Group.RANDOM_POLICY}


@pytest.mark.parametrize(("seed", "is_listed"), [(1, False), (3, False), (8, True)])
def test_noderotation_gets_the_same_nodepools_as_stock_karpenter(
    seed: int, is_listed: bool
) -> None:
    cluster = replace(draw_cluster(seed), duration=MINUTE)
    ours, stock = (
        [life[0].obj for life in play(cluster, setup).lives("NodePool")]
        for setup in (Setup.NODEROTATION, Setup.ALONE)
    )
    assert [pool["spec"] for pool in ours] == [pool["spec"] for pool in stock]
    assert {LAST_APPLIED in pool["metadata"]["annotations"] for pool in ours} == {is_listed}


def test_the_shares_within_the_groups() -> None:
    still = [each for each in CLUSTERS if not each.spot_pools]
    assert 0.7 < mean(each == each.with_default_consolidation() for each in still) < 0.8
    assert 0.4 < mean(each.moves_first for each in MEMBERS[Group.RANDOM_POLICY]) < 0.6
    assert 0.4 < mean(each.follows_status for each in MEMBERS[Group.STILL_INCIDENTS]) < 0.6
    apps = [app.name for each in MEMBERS[Group.STILL_ORDINARY] for app in each.arrivals[:-1]]
    assert 0.04 < mean(not name.startswith("seasoned") for name in apps) < 0.08
