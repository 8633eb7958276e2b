"""Compares noderotation with Karpenter's own drift, by replacing all nodes of the same realistic NodePool.

Each arm runs three times, which takes about 80 minutes in total. ``--runs`` and ``--arm`` shorten that.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, astuple
from statistics import median
from typing import Final

import pytest

from benchmarks.fleet.arms import ARMS, KARPENTER, MOVE_FIRST, NODEROTATION, run_arm
from benchmarks.fleet.observer import Figures

type Runs = Mapping[str, Sequence[Figures]]

UNSCHEDULABLE_PODS: Final = 0
"""How long Pods wait with Karpenter alone varies from 1 to 54 seconds, so it is no yardstick."""
EXTRA_NODES: Final = 1
"""During a graceful drain, Karpenter can provision a spare node for a Pod that is already being replaced."""
EVICTIONS_PER_POD: Final = 1.05
TIMES_THE_DURATION: Final = 1.5
TIMES_THE_DURATION_OF_SURGE: Final = 1.6
"""Each move waits for its scout, which adds one Pod's start to each node."""

ROWS: Final = {
    "seconds": "seconds until all nodes were replaced",
    "soak_seconds": "seconds of those in which the canary soaked",
    "overlaps": "times that a workload lost Pods of two nodes at once",
    "evictions": "evictions",
    "unscheduled_seconds": "Pod-seconds without a node",
    "unschedulable_pods": "Pods that found no node",
    "single_down_seconds": "seconds that single replicas were down",
    "new_nodes": "nodes created",
    "reads": "get and list calls of the hook server",
}

# The number of runs is an option, and every wait within a run has its own timeout.
pytestmark = pytest.mark.timeout(0)
with_each_strategy = pytest.mark.parametrize("arm", [NODEROTATION, MOVE_FIRST])


@pytest.fixture(scope="module")
def runs(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Runs:
    """Run the chosen arms in turns, print the table, and return the figures of each arm's runs."""
    chosen = pytestconfig.getoption("--arm")
    measured: dict[str, list[Figures]] = {arm: [] for arm in ([chosen] if chosen else ARMS)}
    for number in range(1, pytestconfig.getoption("--runs") + 1):
        for arm, figures in measured.items():
            records = tmp_path_factory.mktemp(arm)
            print(f"\nRun {number} of {arm} leaves its history and logs in {records}.", flush=True)
            figures.append(run_arm(arm, records))
            print(figures[-1], flush=True)
    print(f"\n{table(measured)}\n")
    return measured


def medians(figures: Sequence[Figures]) -> Figures:
    """Return the median of each figure."""
    return Figures(*map(median, zip(*map(astuple, figures), strict=True)))


def table(runs: Runs) -> str:
    """Return a Markdown table with each arm's medians, followed by the single runs in brackets."""

    def cell(figures: Sequence[Figures], name: str) -> str:
        values = [asdict(run)[name] for run in figures]
        single = ", ".join(f"{round(value, 1):g}" for value in values)
        return f"{round(median(values), 1):g} ({single})" if len(values) > 1 else single

    rows = [["", *runs], ["---"] * (len(runs) + 1)]
    rows += [[title, *(cell(one, name) for one in runs.values())] for name, title in ROWS.items()]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def of_arm(runs: Runs, arm: str) -> Figures:
    """Return the medians of an arm, or skip the test if ``--arm`` has left that arm out."""
    if arm not in runs:
        pytest.skip(f"This target needs the arm {arm}.")
    return medians(runs[arm])


@with_each_strategy
def test_no_workload_loses_pods_of_two_nodes_at_once(runs: Runs, arm: str) -> None:
    assert of_arm(runs, arm).overlaps == 0


@with_each_strategy
def test_no_single_replica_deployment_is_down(runs: Runs, arm: str) -> None:
    assert of_arm(runs, arm).single_down_seconds == 0


@with_each_strategy
def test_every_pod_finds_a_node(runs: Runs, arm: str) -> None:
    assert of_arm(runs, arm).unschedulable_pods <= UNSCHEDULABLE_PODS


@with_each_strategy
def test_at_most_one_more_node_is_created_than_with_karpenter(runs: Runs, arm: str) -> None:
    ours, karpenters = of_arm(runs, arm), of_arm(runs, KARPENTER)
    assert ours.new_nodes <= karpenters.new_nodes + EXTRA_NODES


@with_each_strategy
def test_each_pod_is_evicted_about_once(runs: Runs, arm: str) -> None:
    ours = of_arm(runs, arm)
    assert ours.evictions <= EVICTIONS_PER_POD * ours.old_pods


def test_the_rotation_takes_at_most_half_as_long_again_as_with_karpenter(runs: Runs) -> None:
    ours, karpenters = of_arm(runs, NODEROTATION), of_arm(runs, KARPENTER)
    assert ours.seconds - ours.soak_seconds <= TIMES_THE_DURATION * karpenters.seconds


def test_move_first_creates_no_more_nodes_than_surge(runs: Runs) -> None:
    assert of_arm(runs, MOVE_FIRST).new_nodes <= of_arm(runs, NODEROTATION).new_nodes


def test_move_first_takes_at_most_60_percent_longer_than_surge(runs: Runs) -> None:
    ratio = of_arm(runs, MOVE_FIRST).seconds / of_arm(runs, NODEROTATION).seconds
    print(f"\nMoveFirst takes {ratio:.2f} times as long as Surge, including the canary's soak.")
    assert ratio <= TIMES_THE_DURATION_OF_SURGE
