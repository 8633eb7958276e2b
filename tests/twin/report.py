"""Formats the results of many clusters as the tables of the docs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from statistics import mean, median

from tests.twin.clusters import Setup
from tests.twin.measures import (
    BRIEF_OUTAGE,
    BY_DAY,
    BY_HAND,
    EVICTIONS,
    EXPIRED,
    FORCED,
    KILLED,
    NODE_HOURS,
    OUTAGE,
    OUTAGE_BY_CAUSE,
    REPLACED,
    RETURNS,
)
from tests.twin.results import Result, sums

_OURS = Setup.NODEROTATION
_OPPONENTS = (Setup.ALONE, Setup.TUNED)
_GROUPS: dict[str, Callable[[Result], bool]] = {
    "Default policy and graceful drain": lambda each: each.default_policy and each.graceful_drain,
    "Large clusters": lambda each: each.pools > 1,
    "Small clusters": lambda each: each.pools == 1,
    "All clusters": lambda _: True,
}
COUNTS = (KILLED, FORCED, EXPIRED, BY_HAND, REPLACED, EVICTIONS, NODE_HOURS)
_OUTLIERS = 5
_NOTICEABLE = {OUTAGE: 60, KILLED: 1, FORCED: 1}
"""A workload is worse off if one of its measures is higher by this much."""


def report(results: Sequence[Result]) -> Iterator[str]:
    """Yield the lines of a description and a table for each group of clusters."""
    for title, belongs in _GROUPS.items():
        if group := [each for each in results if belongs(each)]:
            yield from ("", f"## {title}", "", *_description(group))
            yield from ("", *table(group), "", *causes_table(group), "")
            yield from _outliers(group)
            yield from _losers(group)
    yield from ("", "## Outages of over an hour with noderotation", "")
    for result in results:
        yield from (f"seed {result.seed}: {outage}" for outage in result.long_outages)


def table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table. "Better/worse" counts the clusters in which noderotation is lower or higher."""
    opponents = " | ".join(f"{each.value} | Better/worse" for each in _OPPONENTS)
    yield f"| | {_OURS.value} | {opponents} |"
    yield "|---" * 6 + "|"
    yield _row(results, BY_DAY, BY_DAY)
    yield _row(results, "Hours of outage", OUTAGE, unit=3600)
    yield _row(results, "Minutes in outages under an hour", BRIEF_OUTAGE, unit=60)
    ours, *theirs = (median(each.value(setup, OUTAGE) for each in results) for setup in Setup)
    cells = " | ".join(f"{value:,.0f} |" for value in theirs)
    yield f"| Seconds of outage in the median cluster | {ours:,.0f} | {cells} |"
    for name in COUNTS:
        yield _row(results, name, name)


def causes_table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table that divides the hours of outage by what began each outage."""
    yield f"| Hours in outages that began with | {' | '.join(each.value for each in Setup)} |"
    yield "|---" * 4 + "|"
    for cause, name in OUTAGE_BY_CAUSE.items():
        cells = (f"{sums(results, setup)[name] / 3600:,.1f}" for setup in Setup)
        yield f"| {cause.value} | {' | '.join(cells)} |"


def _row(results: Sequence[Result], title: str, name: str, unit: int = 1) -> str:
    cells = [title, f"{sums(results, _OURS)[name] / unit:,.0f}"]
    for opponent in _OPPONENTS:
        better = sum(each.value(_OURS, name) < each.value(opponent, name) for each in results)
        worse = sum(each.value(_OURS, name) > each.value(opponent, name) for each in results)
        cells += [f"{sums(results, opponent)[name] / unit:,.0f}", f"{better}/{worse}"]
    return f"| {' | '.join(cells)} |"


def _description(results: Sequence[Result]) -> Iterator[str]:
    yield f"Clusters: {len(results)}"
    for variant in sorted({each.variant for each in results} - {""}):
        yield f"Forced settings: {variant}"
    yield f"{RETURNS}: {sums(results, _OURS)[RETURNS]}"
    for pools in sorted({each.pools for each in results}):
        alike = [each for each in results if each.pools == pools]
        nodes = [each.nodes for each in alike]
        share = mean(each.requested_share for each in alike)
        yield (
            f"With {pools} NodePool(s): {len(alike)} clusters of {min(nodes)} to {max(nodes)} nodes, "
            f"{mean(nodes):.1f} on average, with {share:.0%} of their CPUs requested"
        )
    for windows, count in sorted(Counter(each.windows_a_week for each in results).items()):
        yield f"With {windows} windows a week: {count}"


def _outliers(results: Sequence[Result]) -> Iterator[str]:
    """Yield the clusters that dominate the hours of outage, and the sums without those clusters."""

    def longest(result: Result) -> int:
        return max(result.value(setup, OUTAGE) for setup in Setup)

    def hours(group: Sequence[Result]) -> str:
        return ", ".join(f"{each.value} {sums(group, each)[OUTAGE] / 3600:,.0f}" for each in Setup)

    ranked = sorted(results, key=longest, reverse=True)
    for result in ranked[:_OUTLIERS]:
        yield f"Hours of outage in seed {result.seed}: {hours([result])}"
    yield f"Hours of outage in all other clusters: {hours(ranked[_OUTLIERS:])}"


def _losers(results: Sequence[Result]) -> Iterator[str]:
    for opponent in _OPPONENTS:
        seeds = [each.seed for each in results if has_a_workload_worse_off(each, opponent)]
        yield f"A workload is worse off than with {opponent.value} in {len(seeds)} clusters: {seeds}"


def has_a_workload_worse_off(result: Result, opponent: Setup) -> bool:
    for workload, ours in result.harm[_OURS.value].items():
        theirs = result.harm[opponent.value].get(workload, {})
        for name, margin in _NOTICEABLE.items():
            if ours.get(name, 0) >= theirs.get(name, 0) + margin:
                return True
    return False
