"""Computes the periods for which a NodePool's history can be incomplete."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.history import model
from hooks.history.model import Gap, NodeInventory

MAX_GAPS: Final = 100


def declared_gaps(inventory: NodeInventory, since: datetime, now: datetime) -> list[Gap]:
    """Return the gaps of an inventory between ``since`` and ``now``, in order and cut to that period.

    Every returned gap has an ``until``. Gaps of different causes can overlap. In a gap with the cause
    ``NotObserved`` or ``Unconfirmed``, a node that the inventory lists still gets its record, but a node
    that was both created and deleted within the gap can be missing.
    """
    cut = (
        replace(gap, since=max(gap.since, since), until=min(gap.until or now, now))
        for gap in _all_gaps(inventory, since)
        if gap.since < now and (gap.until or now) > since
    )
    return sorted(cut, key=lambda gap: (gap.since, gap.cause))


def _all_gaps(inventory: NodeInventory, since: datetime) -> Iterator[Gap]:
    yield Gap(since, inventory.recording_since, model.NOT_RECORDING)
    if inventory.pruned_before is not None and inventory.pruned_before > inventory.recording_since:
        yield Gap(inventory.recording_since, inventory.pruned_before, model.PRUNED)
    yield from (gap for gap in inventory.gaps if gap.cause != model.NOT_OBSERVED)
    unobserved = [gap for gap in inventory.gaps if gap.cause == model.NOT_OBSERVED]
    covered = inventory.recording_since
    for interval in sorted(inventory.observed):
        if interval.since > covered:
            unobserved.append(Gap(covered, interval.since, model.NOT_OBSERVED))
        covered = max(covered, interval.until)
    yield from joined_gaps(unobserved)
    still_open = min((gap.since for gap in inventory.gaps if gap.until is None), default=None)
    if still_open is None or still_open > covered:
        yield Gap(covered, still_open, model.UNCONFIRMED)
    ends = (
        end
        for node in inventory.nodes.values()
        for end in (node.last_seen_at, node.gone_at, *(a.ended_at for a in node.attempts))
    )
    # These ends are known, but their records have not been written yet.
    if (first := min(filter(None, ends), default=None)) is not None:
        yield Gap(first, None, model.NOT_WRITTEN)


def joined_gaps(gaps: Sequence[Gap]) -> list[Gap]:
    """Return the gaps in order, with overlapping gaps of one cause as one, and at most ``MAX_GAPS``."""
    joined: list[Gap] = []
    ordered = sorted(gaps, key=lambda gap: (gap.cause, gap.since))
    excess = len(ordered) - MAX_GAPS
    for gap in ordered:
        last = joined[-1] if joined and joined[-1].cause == gap.cause else None
        if last is not None and (last.until is None or gap.since <= last.until or excess > 0):
            until = last.until and gap.until and max(last.until, gap.until)
            joined[-1], excess = replace(last, until=until), excess - 1
        else:
            joined.append(gap)
    return sorted(joined, key=lambda gap: (gap.since, gap.cause))
