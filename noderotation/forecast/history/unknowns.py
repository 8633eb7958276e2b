"""Find what the history of a period cannot show, and whether that could hide a node over the age limit.

A node that noderotation has seen once stays in an inventory until its end is recorded. A period without
observation can therefore hide only nodes that were created and deleted within that period, and such a node
is younger than the period is long.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks import names
from hooks.history import model
from hooks.history.coverage import SILENCE, last_written
from hooks.history.gaps import declared_gaps
from hooks.history.model import Interval, NodeInventory, Outcome
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.policy.windows import Occurrence, merge_periods
from hooks.rotation.reports.events import with_period
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING, NodeAge
from noderotation.forecast.history.period import EPOCH, Period, format_age
from noderotation.forecast.inputs import pools_lacking_claims
from noderotation.forecast.wording import counted, named_pools

ATTEMPT_NOT_RECORDED: Final = "AttemptNotRecorded"
MISSING_CLAIMS: Final = "MissingNodeClaims"
MISSING_INPUT: Final = "MissingInput"
NO_INVENTORY: Final = "NoInventory"
NO_POLICY: Final = "NoPolicy"
SUCCESSOR_NOT_RECORDED: Final = "SuccessorNotRecorded"
_WRITE_DELAY: Final = timedelta(minutes=5)
"""How long after its creation a new node may be missing from the inventory although all is well."""
_MAX_NAMES: Final = 3
_HIDING_ONLY_NEW_NODES: Final = frozenset(
    {model.NOT_RECORDING, model.NOT_OBSERVED, model.NOT_GOVERNED, model.UNCONFIRMED}
)
"""The causes of gaps that can hide only nodes that were created within the gap."""
_HISTORY_KINDS: Final = (names.RECORD_KIND, names.INVENTORY_KIND)
_CONSEQUENCES: Final = {
    names.RECORD_KIND: "deleted nodes may be missing",
    names.INVENTORY_KIND: "gaps in the history cannot be detected",
    "NodeClaim": "it is not known which nodes are running",
}
"""What it means if the input has no objects of a kind."""


class PoolGap(NamedTuple):
    """A period for which the history of one NodePool can be incomplete."""

    pool: str
    since: datetime
    until: datetime


@dataclass(frozen=True, slots=True)
class Unknown:
    """One kind of thing that the history cannot show."""

    code: str
    message: str
    hidden_age: timedelta = timedelta.max
    """The highest age that a node can have reached without appearing in the report."""
    gaps: tuple[PoolGap, ...] = ()
    objects: tuple[str, ...] = ()
    """The names of the NodeClaims or invalid objects that the message counts."""
    routine: bool = False
    """Whether a healthy installation always has this gap."""

    @property
    def is_write_delay(self) -> bool:
        """Whether the gap is only the short time since the last write, which says nothing about an outage."""
        return self.routine and all(gap.until - gap.since <= _WRITE_DELAY for gap in self.gaps)

    def can_hide(self, limit: timedelta | None) -> bool:
        """Return whether a node older than ``limit`` can be missing from the report for this reason."""
        return limit is not None and self.hidden_age > limit


def unknowns_of(archive: Archive, period: Period, ages: Sequence[NodeAge]) -> list[Unknown]:
    """Return what is not known about the period, the most serious first. ``ages`` are the known nodes."""
    found = [
        *_missing_kinds(archive),
        # A NodePool's status lags behind, so an inventory is the better list of its nodes.
        *missing_claims(archive, uncounted=archive.inventories),
        *_invalid_objects(archive, period),
        *_pools_without_inventory(archive, period),
        *_gaps(archive, period),
        *_lost_nodes(archive, period, ages),
        *_missing_attempts(archive, period),
    ]
    return sorted(found, key=lambda unknown: (unknown.routine, -unknown.hidden_age.total_seconds()))


def time_after_period(period: Period, ages: Sequence[NodeAge], saved_by: datetime) -> Unknown:
    """Return what is not known because a dump may have been taken as late as ``saved_by``."""
    running = (age.most or ZERO for age in ages if age.state == RUNNING)
    hidden_age = max(running, default=ZERO) + (saved_by - period.until)
    message = (
        f"The files may have been saved as late as {period.moment(saved_by)}, when a node could be"
        f" {format_age(hidden_age)} old. Give the time of the dump with --at."
    )
    return Unknown("DumpTimeUnknown", message, hidden_age)


def _missing_kinds(archive: Archive) -> Iterator[Unknown]:
    missing = set(archive.missing_kinds)
    if archive.fleet.node_pools and not any(each.nodes for each in archive.inventories.values()):
        # All NodePools can be empty.
        missing -= {"NodeClaim"} if archive.inventories else set()
    if missing.issuperset(_HISTORY_KINDS):
        missing.difference_update(_HISTORY_KINDS)
        message = "The input has no history of deleted nodes. --help shows how to export it."
        yield from (Unknown(MISSING_INPUT, message, objects=(kind,)) for kind in _HISTORY_KINDS)
    yield from (missing_kind(kind) for kind in _CONSEQUENCES if kind in missing)


def missing_kind(kind: str) -> Unknown:
    """Return what is not known because the input has no objects of this kind."""
    message = f"The input contains no {kind}, so {_CONSEQUENCES[kind]}."
    return Unknown(MISSING_INPUT, message, objects=(kind,))


def distinct(unknowns: Iterable[Unknown]) -> list[Unknown]:
    """Return one gap for each message."""
    return list({each.message: each for each in unknowns}.values())


def missing_claims(archive: Archive, uncounted: Container[str] = ()) -> Iterator[Unknown]:
    """Yield a gap if the Nodes, or the status of a NodePool not in ``uncounted``, show missing NodeClaims."""
    fleet = archive.fleet
    counting = (pool for pool in fleet.pools() if pool.name not in uncounted)
    if nodes := [node.name for node in fleet.nodes_without_claim()]:
        text = "There is a Node but no NodeClaim for"
        yield _about_nodes(MISSING_CLAIMS, text, nodes, timedelta.max)
    elif "NodeClaim" not in archive.complete_kinds and (
        pools := pools_lacking_claims(counting, fleet.claims.values())
    ):
        message = (
            f"The input lacks NodeClaims that these NodePools count: {format_name_list(pools)}."
        )
        yield Unknown(MISSING_CLAIMS, message)


def _invalid_objects(archive: Archive, period: Period) -> Iterator[Unknown]:
    # A record that was written before the period cannot be about a node that existed in the period.
    invalid = [
        each
        for each in archive.invalid
        if each.kind != names.RECORD_KIND or (each.written_at or period.since) >= period.since
    ]
    if invalid:
        first = invalid[0]
        message = (
            f"{counted(len(invalid), 'invalid object')} had to be ignored."
            f" {first.kind} {first.name}: {with_period(first.problem)}"
        )
        yield Unknown("InvalidObject", message, objects=tuple(each.name for each in invalid))


def _pools_without_inventory(archive: Archive, period: Period) -> Iterator[Unknown]:
    present = {*archive.fleet.node_pools, *(c.pool for c in archive.fleet.claims.values())} - {""}
    by_code: dict[str, list[PoolGap]] = defaultdict(list)
    for pool in sorted(present - set(archive.inventories)):
        created = archive.pools_created.get(pool, EPOCH)
        code = NO_INVENTORY if archive.is_governed(pool) else NO_POLICY
        if created <= period.until:
            by_code[code].append(PoolGap(pool, created, period.until))
    if names.INVENTORY_KIND in archive.missing_kinds:
        by_code.pop(NO_INVENTORY, None)
    elif not archive.inventories and NO_INVENTORY not in by_code:
        yield Unknown(
            NO_INVENTORY, "noderotation has recorded nothing yet, so deleted nodes are missing."
        )
    for code, gaps in by_code.items():
        pools = _name_pools(gaps)
        message = (
            f"No RotationPolicy selects {pools}, so nodes that are deleted there are not recorded."
            if code == NO_POLICY
            else f"noderotation has no history for {pools}, so deleted nodes may be missing."
        )
        yield Unknown(code, message, _longest(gaps), _cut(gaps, period))


def _gaps(archive: Archive, period: Period) -> Iterator[Unknown]:
    by_cause: dict[str, list[PoolGap]] = defaultdict(list)
    for _, inventory in sorted(archive.inventories.items()):
        for cause, gap in _gaps_of(inventory, archive, period):
            if gap.until > max(gap.since, period.since):
                by_cause[cause].append(gap)
    for cause, gaps in by_cause.items():
        cut = _cut(gaps, period)
        is_everywhere = _is_same_in_all(cut, archive, period)
        where = "" if is_everywhere and cause != model.NOT_GOVERNED else _name_pools(gaps)
        routine = cause == model.UNCONFIRMED and not _is_behind(archive, period)
        hidden_age = _longest(gaps) if cause in _HIDING_ONLY_NEW_NODES else timedelta.max
        if cause == model.NOT_GOVERNED:
            hidden_age = _longest(_with_earlier_outage(gap, archive) for gap in gaps)
        if routine:
            # The inventory of an empty NodePool is not written for months, while the same hook server
            # writes the others.
            hidden_age = max(_longest_unobserved(gap, archive.observed) for gap in gaps)
        message = _describe_gaps(cause, cut, where, period)
        yield Unknown(cause, message, hidden_age, cut, routine=routine)


def _is_same_in_all(gaps: Sequence[PoolGap], archive: Archive, period: Period) -> bool:
    """Return whether every NodePool has these gaps, so that a message does not have to name any."""
    ends: dict[str, set[str]] = {pool: set() for pool in archive.inventories}
    for gap in gaps:
        ends[gap.pool].add(period.minute(gap.until))
    return all(each == ends[gaps[0].pool] for each in ends.values())


def _gaps_of(
    inventory: NodeInventory, archive: Archive, period: Period
) -> Iterator[tuple[str, PoolGap]]:
    """Yield the gaps with their real starts, because a hidden node can be older than the period."""
    pool = inventory.node_pool
    pruned = inventory.pruned_before
    for gap in declared_gaps(inventory, EPOCH, period.until):
        since = gap.since
        until = gap.until or period.until
        if gap.cause == model.NOT_RECORDING:
            # Before any history began, NodePools that no longer exist may also have had nodes.
            if archive.observed and archive.observed[0].since <= period.since:
                since = archive.pools_created.get(pool, since)
        elif gap.cause == model.NOT_GOVERNED and until == period.until and archive.is_deleted(pool):
            # The last gap of a deleted NodePool is never closed.
            ends = (r.times.ended_at for r in archive.records if r.node_pool == pool)
            until = until if inventory.nodes else min(max(ends, default=since), until)
        yield gap.cause, PoolGap(pool, since, until)
    # The retention can also delete records that are older than an inventory that was created again.
    if pruned is not None and pruned <= inventory.recording_since:
        yield model.PRUNED, PoolGap(pool, EPOCH, min(pruned, period.until))


def _with_earlier_outage(gap: PoolGap, archive: Archive) -> PoolGap:
    """Extend a gap without a policy by an outage that led into it, whose new nodes were never listed."""
    earlier = declared_gaps(archive.inventories[gap.pool], EPOCH, gap.since)
    outages = (
        each.since
        for each in earlier
        if each.cause == model.NOT_OBSERVED and gap.since - (each.until or gap.since) <= SILENCE
    )
    return gap._replace(since=min(outages, default=gap.since))


def _longest_unobserved(gap: PoolGap, observed: Iterable[Interval]) -> timedelta:
    """Return the longest part of the gap that none of the sorted intervals covers."""
    longest = timedelta(0)
    covered = gap.since
    for interval in observed:
        longest = max(longest, min(interval.since, gap.until) - covered)
        covered = max(covered, interval.until)
    return max(longest, gap.until - covered)


def _describe_gaps(cause: str, gaps: Sequence[PoolGap], pools: str, period: Period) -> str:
    of_pools = pools and f" of {pools}"
    if cause == model.NOT_RECORDING:
        ends = _describe_ends(gaps, period, "at", name_pools=bool(pools))
        return f"The history begins {ends}. Nodes that were deleted earlier are missing."
    if cause == model.PRUNED:
        ends = _describe_ends(gaps, period, "from before", name_pools=bool(pools))
        return f"noderotation no longer keeps the records {ends}."
    if cause == model.UNCONFIRMED:
        idle = min(gaps, key=lambda gap: gap.since)
        return (
            f"noderotation has not updated the history of NodePool {idle.pool} since at least"
            f" {period.moment(idle.since)}. Either nothing changed, or noderotation was down."
        )
    spans = merge_periods(Occurrence(gap.since, gap.until) for gap in gaps)
    longest = max(spans, key=lambda span: span.end - span.start)
    when = period.between(longest.start, longest.end)
    if len(spans) > 1:
        when = f"in {len(spans)} periods, the longest {when}"
    if cause == model.NOT_OBSERVED:
        return f"noderotation may have been down{pools and f' for {pools}'} {when}."
    if cause == model.NOT_GOVERNED:
        return f"No RotationPolicy selected {pools} {when}, so nodes deleted then may be missing."
    return f"Records{of_pools} are missing {when} ({cause})."


def _describe_ends(gaps: Sequence[PoolGap], period: Period, word: str, *, name_pools: bool) -> str:
    """Return when the last of the gaps ends and for which NodePools, and then when the first one ends."""
    by_end = defaultdict(list)
    for gap in sorted(gaps, key=lambda gap: gap.until, reverse=True):
        by_end[period.moment(gap.until)].append(gap)
    last, *earlier = by_end
    text = f"{word} {last}"
    if name_pools:
        text += f" for {_name_pools(by_end[last])}"
    if not earlier:
        return text
    others = _name_pools(gap for end in earlier for gap in by_end[end])
    first = earlier[-1]
    if len(earlier) > 1:
        first += " or later"
    return f"{text}, and {word} {first} for {others}"


def _is_behind(archive: Archive, period: Period) -> bool:
    """Return whether an inventory differs from the NodeClaims, which shows that it is not kept current."""
    claims = archive.fleet.claims
    for pool, inventory in archive.inventories.items():
        tracked = {node.node_claim for node in inventory.nodes.values()}
        untracked = (
            claim
            for claim in claims.values()
            if claim.pool == pool and claim.node_name and claim.name not in tracked
        )
        is_stale = period.until - last_written(inventory) > _WRITE_DELAY
        if is_stale and archive.is_governed(pool):
            is_gone = "NodeClaim" not in archive.missing_kinds and not tracked <= claims.keys()
            if is_gone or any(claim.created < period.until - _WRITE_DELAY for claim in untracked):
                return True
    return False


def _lost_nodes(archive: Archive, period: Period, ages: Sequence[NodeAge]) -> Iterator[Unknown]:
    # The nodes of the first two kinds have their own rows and verdicts, so they are not hidden.
    bounded = [a for a in ages if a.state not in {RUNNING, NOT_RECORDED} and a.seen_at < a.ended_by]
    if bounded:
        longest = format_age(max(age.ended_by - age.seen_at for age in bounded))
        text = f"The time of the deletion is uncertain, by up to {longest}, for"
        yield _about_nodes("EndNotObserved", text, (age.node.node_claim for age in bounded))
    if "NodeClaim" in archive.missing_kinds:
        return
    if gone := [age.node.node_claim for age in ages if age.state == NOT_RECORDED]:
        yield _about_nodes("EndNotRecorded", "The NodeClaim is gone without a record for", gone)
    known = {age.node.node_claim for age in ages} | {""}
    successors = [
        record.successor.node_claim
        for record in archive.records
        if record.outcome is Outcome.ROTATED
        and record.successor
        and record.times.ended_at in period
        if record.successor.node_claim not in known
        and not archive.records_of(record.successor.node_claim, "")
    ]
    if successors:
        text = "A rotation created the node, but nothing later is recorded, for"
        yield _about_nodes(SUCCESSOR_NOT_RECORDED, text, successors, timedelta.max)


def _missing_attempts(archive: Archive, period: Period) -> Iterator[Unknown]:
    incomplete = []
    for record in archive.records:
        if (record.attempt or 1) == 1 or record.times.ended_at not in period:
            continue
        node = record.node
        inventory = archive.inventories.get(record.node_pool)
        own = archive.records_of(node.node_claim, node.uid)
        numbers = {each.attempt for each in own if each.attempt}
        # The first attempts of a node that is older than the history were never expected to have records.
        begins = inventory and max(inventory.recording_since, inventory.pruned_before or EPOCH)
        lowest = 1 if begins and (node.created_at or EPOCH) >= begins else min(numbers)
        if len(numbers) <= max(numbers) - lowest:
            incomplete.append(node.node_claim)
    if incomplete:
        yield _about_nodes(ATTEMPT_NOT_RECORDED, "An earlier attempt has no record for", incomplete)


def _about_nodes(
    code: str, text: str, claims: Iterable[str], hidden_age: timedelta = timedelta(0)
) -> Unknown:
    """Return a gap whose message is ``text``, followed by the number and the first names of the nodes."""
    unique = tuple(dict.fromkeys(claims))
    message = f"{text} {counted(len(unique), 'node')}: {format_name_list(unique, _MAX_NAMES)}."
    return Unknown(code, message, hidden_age, objects=unique)


def _cut(gaps: Iterable[PoolGap], period: Period) -> tuple[PoolGap, ...]:
    return tuple(gap._replace(since=max(gap.since, period.since)) for gap in gaps)


def _longest(gaps: Iterable[PoolGap]) -> timedelta:
    return max(gap.until - gap.since for gap in gaps)


def _name_pools(gaps: Iterable[PoolGap]) -> str:
    return named_pools((gap.pool for gap in gaps), 5)
