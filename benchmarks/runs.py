"""Runs a benchmark three times, and compares the median of each figure with its bound."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from statistics import median
from typing import Final

RUNS: Final = 3
BUILDING: Final = 3600
"""The timeout in seconds of a benchmark on a control plane, including the first build of its programs."""


def median_of_runs(measure: Callable[[], Mapping[str, float]]) -> dict[str, float]:
    """Call ``measure`` three times, and return the median of each figure. Print every run too."""
    runs = [measure() for _ in range(RUNS)]
    medians = {name: median(run[name] for run in runs) for name in runs[0]}
    for name, value in medians.items():
        single = ", ".join(f"{run[name]:.3g}" for run in runs)
        print(f"{name}: median {value:.3g} of {single}")
    return medians


def leeway(*, brief: bool) -> float:
    """Return the factor on a bound in seconds. A brief run has few samples, on a machine of any speed."""
    return 2 if brief else 1
