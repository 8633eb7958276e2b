"""Tests the tables of ``make twin``, and its saved results."""

from dataclasses import replace
from math import inf
from pathlib import Path

import pytest
from click.testing import CliRunner

from tests.support.twin.__main__ import main
from tests.support.twin.clusters import Group, Setup
from tests.support.twin.measures import MISSING, NODE_HOURS, OUTAGE
from tests.support.twin.report import (
    clusters_table,
    costs_table,
    has_a_workload_worse_off,
    headlines,
    medians_table,
    sums_table,
)
from tests.support.twin.results import Result
from tests.support.twin.standstill import ALL_PATCHED, COMMANDS, NEEDLESS_PAGES, PAGES
from tests.support.twin.targets import missed_targets


def result(seed: int, *hours: int, breaches: tuple[str, ...] = ()) -> Result:
    """Return a cluster whose only workload has so many hours of outage in the three runs."""
    seconds = {setup.value: 3600 * each for setup, each in zip(Setup, hours, strict=True)}
    others = dict.fromkeys((PAGES, NEEDLESS_PAGES, COMMANDS, MISSING), 0)
    return Result(
        seed=seed,
        group=Group.INCIDENTS.value,
        arrivals=["web"],
        pools=1,
        nodes=2,
        requested_share=0.5,
        windows_a_week=2,
        default_consolidation=True,
        breaches=list(breaches),
        measures={setup: {OUTAGE: each, **others} for setup, each in seconds.items()},
        harm={setup: {"web": {OUTAGE: each}} for setup, each in seconds.items()},
    )


def test_the_table_shows_that_one_cluster_decides_a_sum() -> None:
    results = [result(1, 2, 1, 2), result(2, 2, 1, 3), result(3, 0, 100, 0)]
    assert "| Seconds of outage | 7,200 | 3,600 | 1, 2 | 7,200 | 1, 0 |" in medians_table(results)
    assert "| Over an hour of outage | 2 | 1 | 2 |" in clusters_table(results)
    assert "| Hours of outage | 4 | 102 | 5 |" in sums_table(results)


def test_an_unfinished_rollout_counts_and_a_cluster_without_a_new_image_does_not() -> None:
    plain = result(1, 0, 0, 0)
    hours = zip(Setup, (inf, 1.2, 14), strict=True)
    stalled = replace(plain, measures={setup.value: {ALL_PATCHED: each} for setup, each in hours})
    results = [plain, plain, stalled]
    assert f"| {ALL_PATCHED} | never | 1.2 | 0, 1 | 14 | 0, 1 |" in medians_table(results)
    assert "| A node that never got the new image | 1 | 0 | 0 |" in clusters_table(results)


def test_a_workload_is_compared_with_each_opponent() -> None:
    assert has_a_workload_worse_off(result(1, 2, 1, 2), Setup.ALONE)
    assert not has_a_workload_worse_off(result(1, 2, 1, 2), Setup.TUNED)


def test_the_headlines_name_the_seeds_behind_each_figure() -> None:
    troubled = replace(result(2, 2, 1, 1), follows_status=True, starts_outside_windows=3)
    troubled.measures[Setup.NODEROTATION.value] |= {PAGES: 2, COMMANDS: 4}
    nightly = replace(result(1, 0, 0, 0), windows_a_week=7, hours_to_patch=50)
    assert list(headlines([nightly, replace(troubled, hours_to_patch=300, missed_page=True)])) == [
        "Rotations outside a window that no user requested: 3, in 1 of 2 clusters: [2]",
        "Healthy Pods that they stopped: 0, in 0 of 2 clusters: []",
        "Pages: 2, in 1 of 2 clusters: [2]",
        "Longest time to patch a movable node with nightly windows: 50.0 hours, in seed 1",
        "The page for a bad image is missing, or over an hour late, in 1 of 1 clusters: [2]",
        "A workload is worse off than with Stock Karpenter in 1 of 2 clusters: [2]",
        "Missing Pod-hours are over a tenth higher than with Stock Karpenter in 0 of 2 clusters: []",
        "A command is needed in 1 of 2 clusters: [2]",
        "Where the administrator does only what a page or status says:",
        "  A workload is worse off in 1 of 1 clusters: [2]",
        "  A command is needed in 1 of 1 clusters: [2]",
    ]


def test_saved_results_are_judged_again_and_a_rerun_replaces_its_seed(tmp_path: Path) -> None:
    first, rerun = tmp_path / "first.jsonl", tmp_path / "rerun.jsonl"
    first.write_text(result(9001, 5, 1, 1, breaches=("lost: a volume",)).to_line())
    rerun.write_text(result(9001, 0, 1, 1).to_line())
    failed = CliRunner().invoke(main, [f"--read={first}"])
    assert failed.exit_code == 1
    assert "seed 9001: lost: a volume" in failed.output
    passed = CliRunner().invoke(main, [f"--read={first}", f"--read={rerun}"])
    assert passed.exit_code == 0
    assert "| Hours of outage | 0 | 1 | 1 |" in passed.output


def compared(group: Group, **ours: float) -> Result:
    """Return a cluster in which stock Karpenter lacks 10 Pod-hours, and uses 1,000 node-hours."""
    found = replace(result(7, 0, 0, 0), group=group.value)
    names = {"missing": MISSING, "nodes": NODE_HOURS, "pages": PAGES}
    for measures in found.measures.values():
        measures |= {MISSING: 10, NODE_HOURS: 1000}
    found.measures[Setup.NODEROTATION.value] |= {names[key]: each for key, each in ours.items()}
    return found


@pytest.mark.parametrize(
    ("cluster", "missed"),
    [
        (compared(Group.ORDINARY, nodes=1020), []),
        (compared(Group.ORDINARY, nodes=1021), [NODE_HOURS]),
        (compared(Group.STILL_ORDINARY, pages=1), [PAGES]),
        (compared(Group.BAD_IMAGE, pages=1, nodes=1100), []),
        (compared(Group.LISTED_BUDGETS, missing=10.1), [MISSING]),
        (compared(Group.SURGE, missing=11), []),
    ],
)
def test_the_minimal_policy_has_targets_in_each_group(cluster: Result, missed: list[str]) -> None:
    assert [text.split(": ")[1] for text in missed_targets([cluster])] == missed


def with_bad_image(missing: float, with_good_image: float = 0) -> Result:
    cluster = compared(Group.BAD_IMAGE, missing=missing)
    return replace(cluster, missing_with_good_image=with_good_image)


def test_bad_images_may_cost_a_tenth_of_what_they_cost_with_stock_karpenter() -> None:
    assert not list(missed_targets([with_bad_image(5.5, with_good_image=5)]))
    assert list(missed_targets([with_bad_image(5.6, with_good_image=5)])) == [
        "bad-image: Pod-hours lost to the images: 0.6 is over a tenth of stock Karpenter's 5.0"
    ]


def test_one_cluster_in_twenty_may_be_worse_off_after_a_bad_image() -> None:
    clusters = [with_bad_image(12), *[with_bad_image(0)] * 19]
    assert not list(missed_targets(clusters))
    assert list(missed_targets(clusters[:-1])) == [
        "bad-image: Clusters that lack over a tenth more Pod-hours: [7], of 19"
    ]


def test_a_missed_target_fails_the_run(tmp_path: Path) -> None:
    saved = tmp_path / "saved.jsonl"
    saved.write_text(compared(Group.ORDINARY, missing=12).to_line())
    ran = CliRunner().invoke(main, [f"--read={saved}"])
    assert ran.exit_code == 1
    assert "ordinary: Missing Pod-hours: 12.00 is above stock Karpenter's 10.00" in ran.output


def test_the_costs_are_set_against_stock_karpenter_with_the_seeds_of_missed_pages() -> None:
    cluster = replace(compared(Group.BAD_IMAGE, missing=5, nodes=1010, pages=1), missed_page=True)
    *_, row = costs_table([cluster])
    assert row == "| `bad-image` | 5 / 10 (-50.0%) | 1 / 0 | 1,010 / 1,000 (+1.0%) | 0 / 0 | 7 |"
