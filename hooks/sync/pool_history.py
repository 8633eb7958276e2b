"""Brings the stored history of one NodePool up to date with its :class:`hooks.history.ledger.Ledger`."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks import names
from hooks.cluster import resources
from hooks.cluster.errors import Conflict, NotFound, NotServed, Refused
from hooks.cluster.history import HistoryApi
from hooks.cluster.parsing import parse_named, parse_optional
from hooks.cluster.responses import Json
from hooks.cluster.verbs import ApiClient
from hooks.history.coverage import LONG_SILENCE
from hooks.history.ledger import Ledger
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.rotation.model.durations import parse_timestamp
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation, RotationSettings, observe
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.move_events import cause_in_returned_event

_MAX_WRITE_ATTEMPTS: Final = 3
_MAX_REFUSALS: Final = 5
"""The number of refused records after which the others are left for the next try."""
_MAX_EVENTS: Final = 50


@dataclass(frozen=True, slots=True)
class Clients:
    """The API clients for one round of history work. Both have the same deadline."""

    api: ApiClient
    history: HistoryApi
    on_create: Callable[[], None]
    """Called for each record that this process creates."""


class PoolHistory:
    """Reads and writes the history of one NodePool. If nothing has changed, it makes no API call."""

    def __init__(self, pool: str, started: datetime, now: datetime) -> None:
        self.ledger = Ledger(pool, started)
        self.check_at: datetime | None = now + LONG_SILENCE
        """When to check whether the NodePool still exists, unless a sync arrives first."""
        self.metadata: Json = {}
        """The metadata of the inventory as it was last read or written."""
        self._must_read = True

    def note_sync(self, obs: Observation) -> None:
        """Remember that Metacontroller has sent the NodePool to this process."""
        self.check_at = obs.now + LONG_SILENCE
        now = obs.now.replace(microsecond=0)
        version = obs.pool.resource_version, [claim.uid for claim in obs.claims]
        if self.ledger.coverage.note_sync(now, version):
            self.ledger.must_store_coverage = self._must_read = True

    def write(self, clients: Clients, now: datetime) -> None:
        """Create the records that are due, and then update the inventory. Raise ClusterError on failure."""
        ledger, refusal = self.ledger, None
        if ledger.may_lack_details():
            self._must_read = True
        for attempts_left in reversed(range(_MAX_WRITE_ATTEMPTS)):
            if self._must_read:
                stored, self.metadata = clients.history.read_inventory(
                    ledger.pool, ledger.stored, self.metadata
                )
                ledger.adopt(stored, now)
                self._must_read = False
            self._confirm_ends(clients.api, now)
            refusal = self._create_records(clients)
            inventory = ledger.changed_inventory()
            if inventory is None:
                break
            # If the write fails, the stored inventory is unknown.
            self._must_read = True
            try:
                self.metadata = clients.history.write_inventory(inventory, self.metadata)
            except Conflict, NotFound:
                if not attempts_left:
                    raise
            else:
                ledger.mark_stored(inventory)
                self._must_read = False
                break
        if refusal is not None:
            raise refusal

    def _confirm_ends(self, api: ApiClient, now: datetime) -> None:
        ledger = self.ledger
        if ledger.ended_halt():
            ledger.confirm_resume(self._read_pool(api), now)
        for uid, name in ledger.unconfirmed():
            returns = _reported_returns(api, uid, name) if ledger.may_lack_a_return(uid) else []
            if ledger.is_absent(uid) and api.get_nodeclaim(name) is None:
                ledger.confirm(uid, None, None, now, returns)
                continue
            # An attempt that ends with its node marks the NodeClaim before it leaves the NodePool, so the
            # NodePool is read first.
            pool = self._read_pool(api) if ledger.has_attempts(uid) else None
            found = api.get_nodeclaim(name)
            ledger.confirm(uid, None if found is None else _parse_claim(found), pool, now, returns)
        for uid, is_vague in ledger.undecided(now):
            events = _events_about(api, uid) if is_vague else []
            ledger.conclude(uid, [(str(e.get("reason")), str(e.get("note"))) for e in events])

    def _read_pool(self, api: ApiClient) -> Pool | None:
        found = api.get_nodepool(self.ledger.pool)
        return parse_optional(parse_nodepool, f"NodePool {self.ledger.pool}", found)

    def _create_records(self, clients: Clients) -> Refused | NotServed | None:
        """Create the records that are ready, and return the last refusal. Refused records stay due."""
        refusals: dict[str, Refused | NotServed] = {}
        for uid, record in self.ledger.records():
            if uid in refusals or len(refusals) == _MAX_REFUSALS:
                continue
            try:
                if clients.history.create_record(record):
                    clients.on_create()
            except (Refused, NotServed) as error:
                refusals[uid] = error
            else:
                self.ledger.mark_recorded(uid, record)
        return next(reversed(refusals.values()), None)

    def follow_deleted_pool(self, clients: Clients, now: datetime) -> bool:
        """Record the last nodes of a NodePool that no longer exists. Return False if the NodePool exists."""
        name = self.ledger.pool
        if self._read_pool(clients.api) is not None:
            return False
        left = clients.api.list_all(resources.NODECLAIMS, labels=f"{names.NODEPOOL_LABEL}={name}")
        claims = tuple(map(_parse_claim, left))
        gone = Pool(name, deleting=True)
        obs = observe(
            now, gone, policies=(), claims=claims, nodes=(), pods=(), settings=RotationSettings()
        )
        self.ledger.observe(obs, ())
        self._must_read = True
        self.write(clients, now)
        return True


def _parse_claim(found: Json) -> Claim:
    return parse_named(parse_nodeclaim, "NodeClaim", found)


def _reported_returns(api: ApiClient, uid: str, claim: str) -> list[Return]:
    """Return the time and the cause of each return that still has its Event."""
    return [
        Return(claim, "", at, cause=cause_in_returned_event(str(event.get("note"))))
        for event in _events_about(api, uid, f"reason={Reason.MOVE_RETURNED}")
        if isinstance(at := parse_timestamp(str(event.get("eventTime"))), datetime)
    ]


def _events_about(api: ApiClient, uid: str, *selectors: str) -> list[Json]:
    """Return the Events about a NodeClaim, or nothing without the permission."""
    fields = ",".join((f"regarding.uid={resources.escape_field_value(uid)}", *selectors))
    with suppress(Refused):
        found = api.list_all(resources.EVENTS, fields, _MAX_EVENTS, namespace=names.EVENT_NAMESPACE)
        return list(found)
    return []
