"""The figures of the README and of Evaluate are those of the page about measurements."""

import re
from pathlib import Path

from tests.support.repository.pages import PAGES, section
from tests.support.repository.reasons_page import rows

README = PAGES[Path("README.md")]
MEASUREMENTS = PAGES[Path("docs/reference/measurements.md")]
ORDINARY, BAD_IMAGE = "Ordinary clusters", "Clusters with a bad image"


def simulated(heading: str, measure: str) -> list[str]:
    """Return a figure of the twin test for stock Karpenter, tuned Karpenter and noderotation."""
    text = MEASUREMENTS.split(f"\n### {heading}\n")[1].split("\n##")[0]
    # The tables of the medians and of the clusters come before the sums, which repeat some names.
    row = next(row for row in rows(text) if row[0].lower() == measure.lower())
    # A cell such as "39, 1" counts the better and the worse clusters.
    ours, stock, tuned = (cell for cell in row[1:] if ", " not in cell)
    return [stock, tuned, ours]


def test_the_first_screen_says_how_to_try_install_and_test_it() -> None:
    first_screen = "\n".join(README.splitlines()[:24])
    for command in ("make demo", "make test", "helm install", "kubectl apply"):
        assert command in first_screen
    assert re.findall(r"(?m)^## (.*)", README)[:3] == ["The policy", "Results", "Limits"]


def test_the_table_is_short_and_was_measured() -> None:
    assert README.count("\n|---") == 1
    shown = rows(re.sub(r" \(median\)", "", section(README, "Results")))
    assert 0 < len(shown) <= 6
    for clusters, label, *figures in shown:
        heading = ORDINARY if "ordinary" in clusters else BAD_IMAGE
        measure = label.removeprefix("Clusters with ").replace("`", "")
        assert figures == simulated(heading, measure), label


def test_there_are_ten_limits() -> None:
    limits = section(PAGES[Path("docs/evaluate.md")], "Known limits")
    assert len(re.findall(r"(?m)^### ", limits)) == 10


def test_evaluate_quotes_the_comparison_with_tuned_karpenter() -> None:
    text = " ".join(PAGES[Path("docs/evaluate.md")].split())
    for heading, measure, phrase in (
        (ORDINARY, "Hours until all nodes have a new image", "{ours} hours, against {tuned} "),
        (ORDINARY, "Seconds of outage", "from {tuned} seconds to {ours}."),
        (
            BAD_IMAGE,
            "A page while nothing was down",
            "{ours} paged while nothing was down, against {tuned}.",
        ),
        (BAD_IMAGE, "Over an hour of outage", "outage ({ours} against {tuned})"),
    ):
        _, tuned, ours = simulated(heading, measure)
        assert phrase.format(ours=ours, tuned=tuned) in text


def test_the_readme_counts_the_clusters_in_which_a_workload_fared_worse() -> None:
    measured = " ".join(MEASUREMENTS.split())
    ((ordinary, ordinary_tuned),) = re.findall(
        r"with noderotation in (\d+) clusters? against stock Karpenter, and in (\d+) against",
        measured,
    )
    ((stock, tuned),) = re.findall(
        r"in (\d+) clusters?\*\*, and than with tuned Karpenter in (\d+)", measured
    )
    assert re.findall(
        r"in (\d+) ordinary clusters?, and in (\d+) with a bad image", " ".join(README.split())
    ) == [(ordinary, stock), (ordinary_tuned, tuned)]
