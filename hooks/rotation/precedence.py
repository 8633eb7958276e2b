"""Of two pools that want one workload, the node with the earlier deadline goes first.

No pool sees another's NodeClaims. So one whose first node waits for another pool says so on its
NodePool, with that node's deadline and workloads. That only ever makes a later deadline wait, so no two
wait for each other; and it is void once its own is over.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime

from hooks.rotation.durations import format_stamp, parse_stamp
from hooks.rotation.model import Claim, Pool
from hooks.rotation.policy.schedule import deadline


def awaiting(claim: Claim, workloads: frozenset[str]) -> str | None:
    """What its pool says while the claim waits; one without a deadline has time."""
    due = deadline(claim)
    return None if due is None else f"{format_stamp(due)} {','.join(sorted(workloads))}"


def comes_first(
    others: Iterable[Pool], claim: Claim, workloads: frozenset[str], now: datetime
) -> Pool | None:
    """A pool that waits for one of the claim's workloads, with an earlier deadline."""
    own = deadline(claim)
    for pool in others:
        stamp, _, hashes = (pool.awaited or "").partition(" ")
        due = parse_stamp(stamp)
        # Stamps have whole seconds.
        earlier = (
            isinstance(due, datetime)
            and now < due
            and (own is None or due < own.replace(microsecond=0))
        )
        if earlier and workloads.intersection(hashes.split(",")):
            return pool
    return None
