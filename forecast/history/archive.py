"""Parse the stored history of a cluster, together with the NodePools and NodeClaims that exist now."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import TypeVar

from forecast.model.fleet import Fleet
from forecast.snapshot import SnapshotBuilder
from hooks import names
from hooks.cli.documents import Document, Json
from hooks.history.coverage import last_written
from hooks.history.manifests import record_name
from hooks.history.model import NOT_GOVERNED, Interval, NodeInventory, RotationRecord
from hooks.lazy import lazy
from hooks.protocol.errors import ShapeError
from hooks.protocol.history import parse_node_inventory, parse_rotation_record
from hooks.rotation.model.durations import parse_timestamp
from hooks.rotation.policy.governance import GovernanceKind, resolve_governance

Parsed = TypeVar("Parsed")


@dataclass(frozen=True, slots=True)
class InvalidObject:
    """A RotationRecord or NodeInventory that cannot be parsed. ``pool`` is empty if it is not known."""

    kind: str
    name: str
    problem: str
    pool: str
    written_at: datetime | None


@dataclass(frozen=True)
class Archive:
    """Everything that ``history`` and ``report`` know about a cluster."""

    records: tuple[RotationRecord, ...]
    """The records, in the order in which they ended."""
    inventories: Mapping[str, NodeInventory]
    invalid: tuple[InvalidObject, ...]
    fleet: Fleet
    observed: tuple[Interval, ...]
    """The periods in which a hook server was syncing any NodePool of the cluster, ordered by their start."""
    pools_created: Mapping[str, datetime]
    missing_kinds: frozenset[str]
    """The kinds that the input leaves out, although the cluster may have such objects."""
    newest: datetime | None
    """The latest timestamp in the input, which shows roughly when a dump was taken."""

    @lazy
    def pools(self) -> frozenset[str]:
        """The names of all NodePools, including deleted ones that still have a history."""
        claims = self.fleet.claims.values()
        named = {record.node_pool for record in self.records} | {claim.pool for claim in claims}
        return frozenset({*self.inventories, *self.fleet.node_pools, *named} - {""})

    @lazy
    def _by_claim(self) -> Mapping[str, list[RotationRecord]]:
        grouped = defaultdict(list)
        for record in self.records:
            grouped[record.node.node_claim].append(record)
        return grouped

    def records_of(self, claim: str, uid: str) -> list[RotationRecord]:
        """Return the records of one NodeClaim, oldest first. An empty ``uid`` matches any UID."""
        return [r for r in self._by_claim.get(claim, ()) if is_same_uid(claim, uid, r.node.uid)]

    def is_governed(self, pool: str) -> bool:
        """Return whether a RotationPolicy selects the NodePool now.

        If the input has no policies or lacks the NodePool, the NodePool's inventory decides.
        """
        found = self.fleet.node_pools.get(pool)
        if found is not None and names.POLICY_KIND not in self.missing_kinds:
            governance = resolve_governance(self.fleet.policies, found.labels)
            return governance.kind is not GovernanceKind.NONE
        inventory = self.inventories.get(pool)
        if inventory is None:
            return any(record.node_pool == pool for record in self.records)
        return not any(gap.until is None and gap.cause == NOT_GOVERNED for gap in inventory.gaps)

    def is_deleted(self, pool: str) -> bool:
        """Return whether the input shows that the NodePool no longer exists."""
        return "NodePool" not in self.missing_kinds and pool not in self.fleet.node_pools

    def of_pools(self, pools: Container[str]) -> Archive:
        """Return the part of the archive that is about the given NodePools."""
        return replace(
            self,
            records=tuple(record for record in self.records if record.node_pool in pools),
            inventories={name: each for name, each in self.inventories.items() if name in pools},
            invalid=tuple(each for each in self.invalid if not each.pool or each.pool in pools),
            fleet=replace(
                self.fleet,
                node_pools={n: pool for n, pool in self.fleet.node_pools.items() if n in pools},
                claims={n: claim for n, claim in self.fleet.claims.items() if claim.pool in pools},
            ),
        )


def is_same_uid(claim: str, first: str, second: str) -> bool:
    """Return whether two UIDs can belong to the same NodeClaim with the name ``claim``."""
    # A NodeClaim that has no UID in its file gets its name as its UID.
    return first == second or not {first, second}.isdisjoint({"", claim})


def parse_archive(documents: Iterable[Document], complete_kinds: Container[str] = ()) -> Archive:
    """Parse Kubernetes objects into an :class:`Archive`.

    ``complete_kinds`` are the kinds of which ``documents`` is known to contain all objects, even if there
    are none. An invalid record or inventory is kept as an :class:`InvalidObject`. Raise InputError for any
    other invalid object.
    """
    others, kinds, invalid = SnapshotBuilder(), set[str](), list[InvalidObject]()
    records: dict[str, RotationRecord] = {}
    inventories: list[NodeInventory] = []
    created: dict[str, datetime] = {}
    for document in documents:
        value, kind = document.value, str(document.value.get("kind"))
        kinds.add(kind)
        if kind == names.RECORD_KIND:
            # Dumps of different days overlap, and the name identifies a record.
            parsed = _parse(parse_rotation_record, value, invalid)
            records.update((record_name(record), record) for record in parsed)
        elif kind == names.INVENTORY_KIND:
            inventories += _parse(parse_node_inventory, value, invalid)
        else:
            others.add(document)
            if kind == "NodePool" and (at := _created_at(value)):
                created[_text_at(value, "metadata", "name")] = at
    snapshot = others.build()
    ordered = sorted(records.values(), key=lambda r: (r.times.ended_at, r.node.node_claim))
    times = [snapshot.newest, *map(last_written, inventories)]
    times += [record.times.ended_at for record in ordered[-1:]]
    observed = [Interval(each.recording_since, each.recording_since) for each in inventories]
    observed += [interval for each in inventories for interval in each.observed]
    wanted = (names.RECORD_KIND, names.INVENTORY_KIND, names.POLICY_KIND, "NodePool", "NodeClaim")
    return Archive(
        records=tuple(ordered),
        inventories={each.node_pool: each for each in sorted(inventories, key=last_written)},
        invalid=tuple(invalid),
        fleet=snapshot.fleet,
        observed=tuple(sorted(observed)),
        pools_created=created,
        missing_kinds=frozenset(k for k in wanted if k not in kinds and k not in complete_kinds),
        newest=max(filter(None, times), default=None),
    )


def _parse(
    parse: Callable[[object], Parsed], value: Json, invalid: list[InvalidObject]
) -> Iterator[Parsed]:
    """Yield the parsed object, or else append its problem to ``invalid``."""
    try:
        yield parse(value)
    except ShapeError as error:
        name, pool = _text_at(value, "metadata", "name"), _text_at(value, "spec", "nodePool")
        invalid.append(InvalidObject(value["kind"], name, str(error), pool, _created_at(value)))


def _created_at(value: Json) -> datetime | None:
    at = parse_timestamp(_text_at(value, "metadata", "creationTimestamp"))
    return at if isinstance(at, datetime) else None


def _text_at(value: Json, section: str, key: str) -> str:
    part = value.get(section)
    text = part.get(key) if isinstance(part, dict) else None
    return text if isinstance(text, str) else ""
