"""Work out which nodes existed in a period, and how old each node became."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from hooks.history.coverage import last_written
from hooks.history.model import (
    BlockedBy,
    NodeFacts,
    NodeInventory,
    Outcome,
    RotationRecord,
    TrackedNode,
)
from hooks.rotation.model.durations import ZERO, known
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.schedule import deadline
from noderotation.forecast.history.archive import Archive, is_same_uid
from noderotation.forecast.history.period import Period, format_age

RUNNING: Final = "Running"
"""The state of a node that existed at the end of the period."""
NOT_RECORDED: Final = "NotRecorded"
"""The state of a node that is known to have existed, but has neither a NodeClaim nor a record of its end."""


class Verdict(StrEnum):
    """How an age, or all ages of a report, compare with the limit, from the worst verdict to the best.

    A node that still runs an unwanted image also counts as ``over``.
    """

    OVER = "over"
    UNKNOWN = "unknown"
    WITHIN = "within"


@dataclass(frozen=True, slots=True)
class NodeAge:
    """One node's life up to its end, or up to the end of the period.

    The node existed at ``seen_at``, and its age counts until ``ended_by`` at most. The two times are equal
    if the age is known exactly.
    """

    pool: str
    node: NodeFacts
    state: str
    """``Running``, ``NotRecorded``, or the outcome of the record that ends the node."""
    seen_at: datetime
    ended_by: datetime
    drain_started_at: datetime | None = None
    blocked_by: BlockedBy | None = None
    in_window: bool | None = None
    """Whether the node's rotation started inside a maintenance window. None unless the node was rotated."""
    governed: bool = True

    @property
    def least(self) -> timedelta | None:
        """The age that the node certainly reached, or None if its creation time is not known."""
        return self._age_at(self.seen_at)

    @property
    def most(self) -> timedelta | None:
        """The highest age that the node can have reached, or None if its creation time is not known."""
        return self._age_at(self.ended_by)

    def _age_at(self, at: datetime) -> timedelta | None:
        return None if self.node.created_at is None else max(at - self.node.created_at, ZERO)

    @property
    def age_text(self) -> str:
        """The age, such as ``20d3h``, or its range, such as ``20d3h to 22d``."""
        if self.least is None or self.most is None:
            return "unknown"
        return " to ".join(dict.fromkeys((format_age(self.least), format_age(self.most))))

    def verdict(self, limit: timedelta | None) -> Verdict | None:
        """Return whether the node became older than ``limit``, or None if there is no limit."""
        if limit is None:
            return None
        if self.least is not None and self.least > limit:
            return Verdict.OVER
        return Verdict.WITHIN if self.most is not None and self.most <= limit else Verdict.UNKNOWN


def node_ages(archive: Archive, period: Period, *, with_newer: bool = False) -> list[NodeAge]:
    """Return every known node that existed in the period, oldest first.

    ``with_newer`` adds the running nodes that were created after the period.
    """
    until = period.until
    ages = []
    for age in known_nodes(archive, until):
        if age.ended_by < period.since:
            continue
        is_newer = (age.node.created_at or until) > until
        if is_newer and not (with_newer and age.state == RUNNING):
            continue
        if age.ended_by <= until:
            ages.append(age)
        elif age.seen_at < until:
            # The node may have outlived the period, but only its age within the period counts.
            ages.append(replace(age, ended_by=until))
        else:
            # The node was still running when the period ended.
            ages.append(replace(age, state=RUNNING, seen_at=until, ended_by=until, in_window=None))
    return sorted(ages, key=lambda age: (-(age.most or ZERO), age.node.node_claim))


def known_nodes(archive: Archive, now: datetime) -> Iterator[NodeAge]:
    """Yield each node once, from the best source: its end's record, its NodeClaim, or any other trace."""
    governed = {pool for pool in archive.pools if archive.is_governed(pool)}
    claims = archive.fleet.claims.values()
    # Without NodeClaims, the inventories are the only sign of which nodes are running.
    state = RUNNING if "NodeClaim" in archive.missing_kinds else NOT_RECORDED
    tracked = [
        _from_inventory(inventory, uid, node, now, state)
        for inventory in archive.inventories.values()
        for uid, node in inventory.nodes.items()
    ]
    by_name = {age.node.node_claim: age for age in tracked}
    sources = (
        (_from_record(record) for record in archive.records if record.outcome.ends_node),
        (_from_claim(c, by_name.get(c.name), now, governed=c.pool in governed) for c in claims),
        tracked,
        (_from_attempt(r, now) for r in reversed(archive.records) if not r.outcome.ends_node),
    )
    uids: dict[str, list[str]] = {}
    for age in (age for source in sources for age in source):
        name = age.node.node_claim
        uid = age.node.uid
        if not any(is_same_uid(name, uid, other) for other in uids.setdefault(name, [])):
            uids[name].append(uid)
            yield age


def _from_record(record: RotationRecord) -> NodeAge:
    times = record.times
    node = record.node
    if node.created_at is None and node.age_seconds is not None:
        lived = min(node.age_seconds, times.ended_at.timestamp())
        node = replace(node, created_at=times.ended_at - timedelta(seconds=max(lived, 0)))
    seen = times.last_seen_at or times.ended_at
    return NodeAge(
        record.node_pool,
        node,
        record.outcome.value,
        seen_at=min(max(seen, times.drain_started_at or seen), times.ended_at),
        ended_by=times.ended_at,
        drain_started_at=times.drain_started_at,
        blocked_by=record.blocked_by,
        in_window=record.in_window if record.outcome is Outcome.ROTATED else None,
    )


def _from_claim(claim: Claim, tracked: NodeAge | None, now: datetime, *, governed: bool) -> NodeAge:
    facts = tracked.node if tracked else NodeFacts(claim.name, instance_type=claim.instance_type)
    node = replace(
        facts,
        uid=claim.uid,
        name=claim.node_name,
        image_id=claim.revision.image or facts.image_id,
        created_at=claim.created,
        expires_at=known(deadline(claim)),
    )
    blocked_by = None if tracked is None else tracked.blocked_by
    return NodeAge(
        claim.pool, node, RUNNING, now, now, claim.deleting_since, blocked_by, governed=governed
    )


def _from_inventory(
    inventory: NodeInventory, uid: str, node: TrackedNode, now: datetime, state: str
) -> NodeAge:
    # A node that is gone stays in the inventory until its record has been written.
    seen = node.last_seen_at or node.gone_at or node.deleting_since or last_written(inventory)
    return NodeAge(
        inventory.node_pool,
        node.facts(uid),
        NOT_RECORDED if node.gone_at else state,
        seen,
        max(seen, node.gone_at or now),
        node.deleting_since,
        node.blocked_by,
    )


def _from_attempt(record: RotationRecord, now: datetime) -> NodeAge:
    age = _from_record(record)
    return replace(age, state=NOT_RECORDED, ended_by=max(age.ended_by, now))
