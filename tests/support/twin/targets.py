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
from tests.support.twin.results import Result, by_group, sums
from tests.support.twin.standstill import PAGES

_FEWEST_TO_COMPARE = 100
"""Killed Jobs and forced Pods are so rare that their sums over fewer clusters are mostly chance."""
_TOLERANCE_FOR_NODE_HOURS = 0.02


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
    if not group.is_ordinary:
        return
    if paged := [each.seed for each in results if each.value(Setup.NODEROTATION, PAGES)]:
        yield f"{PAGES}: {ours[PAGES]}, in the seeds {paged}"
    if abs(ours[NODE_HOURS] - alone[NODE_HOURS]) > _TOLERANCE_FOR_NODE_HOURS * alone[NODE_HOURS]:
        yield (
            f"{NODE_HOURS}: {ours[NODE_HOURS]} is not within {_TOLERANCE_FOR_NODE_HOURS:.0%} of stock"
            f" Karpenter's {alone[NODE_HOURS]}"
        )


def missed_in_all(ours: Counter[str], alone: Counter[str]) -> Iterator[str]:
    """Yield each sum over all groups in which noderotation does not beat stock Karpenter."""
    for name in (OUTAGE, BY_DAY, KILLED):
        if ours[name] >= alone[name]:
            yield f"{name}: {ours[name]} is not below {alone[name]}"
    if ours[FORCED] * alone[REPLACED] > alone[FORCED] * ours[REPLACED]:
        yield "noderotation has more forced Pods for each replaced node"
