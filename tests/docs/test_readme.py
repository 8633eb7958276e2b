"""The figures of the README and of Evaluate are those of the page about measurements."""

from __future__ import annotations

import re
from pathlib import Path

from tests.docs.pages import PAGES, section
from tests.docs.reasons_page import rows

README = PAGES[Path("README.md")]
MEASUREMENTS = PAGES[Path("docs/reference/measurements.md")]
ORDINARY, INCIDENTS = "Ordinary clusters", "Clusters with incidents"


def results(group: int) -> list[list[str]]:
    """Return the rows below one bold row of the README's table, without remarks in parentheses."""
    text = section(README, "Results").split("\n| **")[group]
    return rows(re.sub(r" \(.*?\)", "", text) + "\n")


def simulated(heading: str, measure: str) -> list[str]:
    """Return a figure of the twin test for stock Karpenter, tuned Karpenter and noderotation."""
    text = MEASUREMENTS.split(f"\n### {heading}\n")[1].split("\n##")[0]
    (row,) = (row for row in rows(text) if row[0].lower() == measure.lower())
    # A cell such as "39, 1" counts the better and the worse clusters.
    ours, stock, tuned = (cell for cell in row[1:] if ", " not in cell)
    return [stock, tuned, ours]


def test_the_readme_has_a_policy_the_commands_one_table_and_the_limits() -> None:
    assert re.findall(r"(?m)^## (.*)", README)[:4] == ["A policy", "Commands", "Results", "Limits"]
    assert README.count("\n|---") == 1


def test_the_failed_requests_were_measured() -> None:
    measured = rows(section(MEASUREMENTS, "Failed requests"))
    deployments = [row[-4:-1] for row in measured if row[1] == "One replica"]
    stateful = next(row[-4:-1] for row in measured if "StatefulSet" in row[0])
    assert [row[1:] for row in results(1)] == [*deployments, stateful]


def test_the_consolidation_was_measured() -> None:
    deployment, _ = rows(section(MEASUREMENTS, "Consolidation"))
    assert [row[1:] for row in results(2)] == [deployment[1:]]


def test_the_simulated_clusters_were_measured() -> None:
    for heading, shown in ((ORDINARY, results(3)), (INCIDENTS, results(4))):
        assert shown
        for label, *figures in shown:
            assert figures == simulated(heading, label.removeprefix("Clusters with ")), label


def test_evaluate_quotes_the_comparison_with_tuned_karpenter() -> None:
    text = " ".join(PAGES[Path("docs/evaluate.md")].split())
    for heading, measure, phrase in (
        (ORDINARY, "Hours until all nodes have a new image", "{ours} hours, against {tuned} "),
        (ORDINARY, "Seconds of outage", "from {tuned} seconds to {ours}."),
        (
            INCIDENTS,
            "A page while nothing was down",
            "{ours} paged while nothing was down, against {tuned}.",
        ),
        (INCIDENTS, "Over an hour of outage", "outage ({ours} against {tuned})"),
        (INCIDENTS, "An outage by day", "by day ({ours} against {tuned})"),
    ):
        _, tuned, ours = simulated(heading, measure)
        assert phrase.format(ours=ours, tuned=tuned) in text


def test_the_readme_counts_the_clusters_in_which_a_workload_fared_worse() -> None:
    measured = " ".join(MEASUREMENTS.split())
    (ordinary,) = re.findall(
        r"worse off with noderotation in (\d+) clusters, against either", measured
    )
    ((stock, tuned),) = re.findall(
        r"in (\d+) clusters\*\*, and than with tuned Karpenter in (\d+)", measured
    )
    assert (
        f"in {ordinary} ordinary clusters, and in {stock} with incidents ({ordinary} and {tuned} against"
        in " ".join(README.split())
    )
