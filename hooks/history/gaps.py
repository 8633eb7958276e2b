"""Computes the periods for which a NodePool's history can be incomplete."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime

from hooks.history import model
from hooks.history.model import Gap, NodeInventory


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
    yield from inventory.gaps
    covered = inventory.recording_since
    for interval in sorted(inventory.observed):
        if interval.since > covered:
            yield Gap(covered, interval.since, model.NOT_OBSERVED)
        covered = max(covered, interval.until)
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
