"""Formats the results of many clusters as the tables of the docs.

A few clusters decide every sum, so medians and counts of clusters come first.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from math import isinf
from statistics import mean, median

from tests.support.twin.clusters import Setup
from tests.support.twin.measures import (
    BRIEF_OUTAGE,
    BY_DAY,
    BY_HAND,
    CPU_HOURS,
    DEAD_EVICTIONS,
    EVICTIONS,
    EXPIRED,
    FORCED,
    KILLED,
    MISSING,
    NODE_HOURS,
    OUTAGE,
    OUTAGE_BY_CAUSE,
    REPLACED,
    RETURNS,
)
from tests.support.twin.results import Result, by_group, costs_of_bad_images, sums
from tests.support.twin.standstill import (
    ALERT_HOURS,
    ALL_PATCHED,
    COMMANDS,
    MOST_PATCHED,
    NEEDLESS_PAGES,
    PAGES,
    SPARE,
    UNCALLED_PAGES,
    UNPATCHED,
)

_OURS = Setup.NODEROTATION
_OPPONENTS = (Setup.ALONE, Setup.TUNED)
_MEDIANS = (
    OUTAGE,
    MISSING,
    MOST_PATCHED,
    ALL_PATCHED,
    UNPATCHED,
    PAGES,
    SPARE,
    REPLACED,
    EVICTIONS,
)
_OCCURRENCES: dict[str, tuple[str, Callable[[float], bool]]] = {
    "An outage by day": (BY_DAY, bool),
    "Over an hour of outage": (OUTAGE, lambda seconds: seconds > 3600),
    "A node that never got the new image": (ALL_PATCHED, isinf),
    "A page": (PAGES, bool),
    "A page while nothing was down": (NEEDLESS_PAGES, bool),
    "A page of noderotation that was not called for": (UNCALLED_PAGES, bool),
    "A command that a person had to run": (COMMANDS, bool),
    "An expired node": (EXPIRED, bool),
    "A forced Pod": (FORCED, bool),
    "A killed Job": (KILLED, bool),
}
_SUMS = (
    MISSING,
    DEAD_EVICTIONS,
    BY_DAY,
    PAGES,
    NEEDLESS_PAGES,
    UNCALLED_PAGES,
    ALERT_HOURS,
    COMMANDS,
    BY_HAND,
)
_SUMS_OF_NODES_AND_PODS = (KILLED, FORCED, EXPIRED, REPLACED, SPARE, NODE_HOURS, CPU_HOURS)
_OUTLIERS = 3
_NOTICEABLE = {OUTAGE: 60, KILLED: 1, FORCED: 1}
"""A workload is worse off if one of its measures is higher by this much."""


def report(results: Sequence[Result]) -> Iterator[str]:
    """Yield the lines of a description and the tables for each group of clusters."""
    for group, members in by_group(results).items():
        yield from ("", f"## Group {group.value}")
        for part in (
            _description,
            headlines,
            medians_table,
            clusters_table,
            _losers,
            sums_table,
            _outliers,
        ):
            yield from ("", *part(members))
    yield from ("", "## Outages of over an hour with noderotation", "")
    for result in results:
        yield from (f"seed {result.seed}: {outage}" for outage in result.long_outages)
    yield from ("", "## All groups", "", *groups_table(results), "", *costs_table(results))


def groups_table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table with a row for each group. A cell has the figures of the three set-ups."""

    def each_setup(figure: Callable[[list[float]], float], name: str, of: Sequence[Result]) -> str:
        return " / ".join(_figure(figure([e.value(setup, name) for e in of])) for setup in Setup)

    def over(limit: float) -> Callable[[list[float]], float]:
        return lambda values: sum(value > limit for value in values)

    yield from _header(
        "Group",
        "Clusters",
        "Median seconds of outage",
        f"{MISSING} in all",
        "Clusters with over an hour of outage",
        "With a page while nothing was down",
        "With a workload worse off than with stock Karpenter",
    )
    for group, members in by_group(results).items():
        yield _row(
            f"`{group.value}`",
            str(len(members)),
            each_setup(median, OUTAGE, members),
            each_setup(sum, MISSING, members),
            each_setup(over(3600), OUTAGE, members),
            each_setup(over(0), NEEDLESS_PAGES, members),
            str(sum(has_a_workload_worse_off(each, Setup.ALONE) for each in members)),
        )


def costs_table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table that sets each group's sums against stock Karpenter's, with its missed pages."""
    names = (MISSING, PAGES, NODE_HOURS, CPU_HOURS)
    yield from _header("noderotation / stock Karpenter", *names, "Seeds with a missed page")
    for group, members in by_group(results).items():
        ours, alone = sums(members, _OURS), sums(members, Setup.ALONE)
        cells = [
            f"{_figure(ours[name])} / {_figure(alone[name])}"
            + (f" ({ours[name] / alone[name] - 1:+.1%})" if name != PAGES and alone[name] else "")
            for name in names
        ]
        missed = ", ".join(str(each.seed) for each in members if each.missed_page)
        yield _row(f"`{group.value}`", *cells, missed or "none")


def headlines(results: Sequence[Result]) -> Iterator[str]:
    """Yield the few figures by which the run with noderotation is judged, with the seeds behind them."""

    def clusters(has_it: Callable[[Result], object], among: Sequence[Result] = results) -> str:
        seeds = [each.seed for each in among if has_it(each)]
        return f"{len(seeds)} of {len(among)} clusters: {seeds}"

    def is_worse_off(result: Result) -> bool:
        return has_a_workload_worse_off(result, Setup.ALONE)

    def needs_a_command(result: Result) -> bool:
        return result.value(_OURS, COMMANDS) > 0

    totals = sums(results, _OURS)
    starts = sum(each.starts_outside_windows for each in results)
    where = clusters(lambda each: each.starts_outside_windows)
    yield f"Rotations outside a window that no user requested: {starts}, in {where}"
    stopped = sum(each.stopped_by_day for each in results)
    yield f"Healthy Pods that they stopped: {stopped}, in {clusters(lambda e: e.stopped_by_day)}"
    yield f"{PAGES}: {totals[PAGES]}, in {clusters(lambda each: each.value(_OURS, PAGES))}"
    nightly = [each for each in results if each.windows_a_week == 7 and each.hours_to_patch]
    if nightly:
        slowest = max(nightly, key=lambda each: each.hours_to_patch)
        hours = f"{slowest.hours_to_patch:.1f} hours, in seed {slowest.seed}"
        yield f"Longest time to patch a movable node with nightly windows: {hours}"
    if with_bad_image := [each for each in results if each.missed_page is not None]:
        where = clusters(lambda each: each.missed_page, with_bad_image)
        yield f"The page for a bad image is missing, or over an hour late, in {where}"
    yield f"A workload is worse off than with {Setup.ALONE.value} in {clusters(is_worse_off)}"
    if measured := [each for each in results if each.has(MISSING)]:
        where = clusters(lambda each: each.misses_more_pods, measured)
        yield f"{MISSING} are over a tenth higher than with {Setup.ALONE.value} in {where}"
    own_cost, their_cost = costs_of_bad_images(results)
    if their_cost:
        yield (
            f"{MISSING} beyond those with a good image: {own_cost:.1f}, and {their_cost:.1f} with"
            f" {Setup.ALONE.value}"
        )
    yield f"A command is needed in {clusters(needs_a_command)}"
    if following := [each for each in results if each.follows_status]:
        yield "Where the administrator does only what a page or status says:"
        yield f"  A workload is worse off in {clusters(is_worse_off, following)}"
        yield f"  A command is needed in {clusters(needs_a_command, following)}"


def medians_table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table. "Better, worse" counts the clusters where noderotation is lower or higher."""
    opponents = (cell for each in _OPPONENTS for cell in (each.value, "Better, worse"))
    yield from _header("In the median cluster", _OURS.value, *opponents)
    for name in _MEDIANS:
        ours = _values(results, _OURS, name)
        if not ours:
            continue
        cells = [name, _figure(median(ours))]
        for opponent in _OPPONENTS:
            theirs = _values(results, opponent, name)
            better = sum(own < other for own, other in zip(ours, theirs, strict=True))
            worse = sum(own > other for own, other in zip(ours, theirs, strict=True))
            cells += [_figure(median(theirs)), f"{better}, {worse}"]
        yield _row(*cells)


def clusters_table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table that counts the clusters in which something happened at least once."""
    yield from _header(f"Clusters, of {len(results)}, with", *(each.value for each in Setup))
    for title, (name, occurs) in _OCCURRENCES.items():
        counts = (sum(map(occurs, _values(results, setup, name))) for setup in Setup)
        yield _row(title, *map(str, counts))


def sums_table(results: Sequence[Result]) -> Iterator[str]:
    """Yield a Markdown table of the sums, which also divides the outages by what began them."""

    def row(title: str, name: str, unit: int = 1) -> str:
        return _row(title, *(_figure(sums(results, setup)[name] / unit) for setup in Setup))

    yield from _header("In all clusters together", *(each.value for each in Setup))
    yield row("Hours of outage", OUTAGE, unit=3600)
    for cause, name in OUTAGE_BY_CAUSE.items():
        yield row(f"Of those, after {cause.value}", name, unit=3600)
    yield row("Minutes in outages under an hour", BRIEF_OUTAGE, unit=60)
    for name in (*_SUMS, *_SUMS_OF_NODES_AND_PODS):
        yield row(name, name)


def _values(results: Sequence[Result], setup: Setup, name: str) -> list[float]:
    """Return the values to one decimal, so that a few seconds of a node make no cluster better or worse."""
    return [round(each.value(setup, name), 1) for each in results if each.has(name)]


def _figure(value: float) -> str:
    if isinf(value):
        return "never"
    if value < 10:
        return f"{round(value, 1):g}"
    return f"{value:,.0f}"


def _header(*titles: str) -> tuple[str, str]:
    return _row(*titles), "|---" * len(titles) + "|"


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def _description(results: Sequence[Result]) -> Iterator[str]:
    yield f"Clusters: {len(results)}"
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
    yield f"With the default consolidation: {sum(each.default_consolidation for each in results)}"
    yield f"With a good new image: {sum(each.has(ALL_PATCHED) for each in results)}"
    kinds = Counter(name.rpartition("-")[0] for each in results for name in each.arrivals)
    yield f"Workloads and incidents: {', '.join(f'{n} {kind}' for kind, n in kinds.most_common())}"


def _outliers(results: Sequence[Result]) -> Iterator[str]:
    """Yield the clusters that dominate the hours of outage, and the sums without those clusters."""

    def longest(result: Result) -> float:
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
