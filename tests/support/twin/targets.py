"""What noderotation must achieve in the sums over many clusters, beside keeping the rules in each."""

from collections import Counter
from collections.abc import Iterator, Sequence

from tests.support.twin.clusters import Group, Setup
from tests.support.twin.measures import (
    BY_DAY,
    FORCED,
    KILLED,
    MISSING,
    NODE_HOURS,
    OUTAGE,
    REPLACED,
)
from tests.support.twin.results import Result, by_group, costs_of_bad_images, sums
from tests.support.twin.standstill import COMMANDS, PAGES

_FEWEST_TO_COMPARE = 100
"""Killed Jobs and forced Pods are so rare that their sums over fewer clusters are mostly chance."""
_TOLERANCE_FOR_NODE_HOURS = 0.02
_CLUSTERS_PER_WORSE_ONE = 20
_SHARE_OF_STOCKS_COST = 0.1


def missed_targets(results: Sequence[Result]) -> Iterator[str]:
    """Yield each sum in which noderotation does not compare with stock Karpenter as promised."""
    for group, members in by_group(results).items():
        if group.has_minimal_policy:
            yield from (f"{group.value}: {text}" for text in _missed_in_group(group, members))
    if len(results) >= _FEWEST_TO_COMPARE:
        yield from missed_in_all(sums(results, Setup.NODEROTATION), sums(results, Setup.ALONE))


def _missed_in_group(group: Group, results: Sequence[Result]) -> Iterator[str]:
    ours, alone = sums(results, Setup.NODEROTATION), sums(results, Setup.ALONE)
    if ours[MISSING] > alone[MISSING]:
        yield f"{MISSING}: {ours[MISSING]:.2f} is above stock Karpenter's {alone[MISSING]:.2f}"
    if group is Group.BAD_IMAGE:
        yield from _missed_with_bad_images(results)
    if not group.is_ordinary:
        return
    if paged := [each.seed for each in results if each.value(Setup.NODEROTATION, PAGES)]:
        yield f"{PAGES}: {ours[PAGES]}, in the seeds {paged}"
    if abs(ours[NODE_HOURS] - alone[NODE_HOURS]) > _TOLERANCE_FOR_NODE_HOURS * alone[NODE_HOURS]:
        yield (
            f"{NODE_HOURS}: {ours[NODE_HOURS]} is not within {_TOLERANCE_FOR_NODE_HOURS:.0%} of stock"
            f" Karpenter's {alone[NODE_HOURS]}"
        )


def _missed_with_bad_images(results: Sequence[Result]) -> Iterator[str]:
    worse = [each.seed for each in results if each.misses_more_pods]
    if len(worse) * _CLUSTERS_PER_WORSE_ONE > len(results):
        yield f"Clusters that lack over a tenth more Pod-hours: {worse}, of {len(results)}"
    if seeds := [each.seed for each in results if each.value(Setup.NODEROTATION, COMMANDS)]:
        yield f"{COMMANDS}: in the seeds {seeds}"
    ours, alone = costs_of_bad_images(results)
    if ours > _SHARE_OF_STOCKS_COST * alone:
        yield f"Pod-hours lost to the images: {ours:.1f} is over a tenth of stock Karpenter's {alone:.1f}"


def missed_in_all(ours: Counter[str], alone: Counter[str]) -> Iterator[str]:
    """Yield each sum over all groups in which noderotation does not beat stock Karpenter."""
    for name in (OUTAGE, BY_DAY, KILLED):
        if ours[name] >= alone[name]:
            yield f"{name}: {ours[name]} is not below {alone[name]}"
    if ours[FORCED] * alone[REPLACED] > alone[FORCED] * ours[REPLACED]:
        yield "noderotation has more forced Pods for each replaced node"
