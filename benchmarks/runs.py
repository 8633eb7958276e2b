"""Runs a benchmark several times, and compares the median of each figure with its bound."""

from collections.abc import Callable, Mapping, Sequence
from statistics import median
from typing import Final

RUNS: Final = 3
MOST_RUNS: Final = 5
DECISIVE_LEAD: Final = 2
BUILDING: Final = 3600
"""The timeout in seconds of a benchmark on a control plane, including the first build of its programs."""


def median_of_runs(measure: Callable[[], Mapping[str, float]]) -> dict[str, float]:
    """Call ``measure`` three times, and return the median of each figure. Print every run too."""
    return _medians([measure() for _ in range(RUNS)])


def require_below(bounds: Mapping[str, float], measure: Callable[[], Mapping[str, float]]) -> None:
    """Assert that the median of up to five runs is below its bound for each figure that has a bound.

    The runs end early once each figure has had two more runs on one side of its bound than on the other.
    That rule favours neither result.
    """
    runs: list[Mapping[str, float]] = []

    def is_decided(name: str) -> bool:
        return abs(sum(1 if run[name] < bounds[name] else -1 for run in runs)) >= DECISIVE_LEAD

    while len(runs) < MOST_RUNS and not all(map(is_decided, bounds)):
        runs.append(measure())
    medians = _medians(runs)
    missed = [
        f"{name} is {medians[name]:.3g} in {len(runs)} runs, but must be below {bound:g}"
        for name, bound in bounds.items()
        if medians[name] >= bound
    ]
    assert not missed, "; ".join(missed)


def _medians(runs: Sequence[Mapping[str, float]]) -> dict[str, float]:
    medians = {name: median(run[name] for run in runs) for name in runs[0]}
    for name, value in medians.items():
        single = ", ".join(f"{run[name]:.3g}" for run in runs)
        print(f"{name}: median {value:.3g} of {single}")
    return medians
