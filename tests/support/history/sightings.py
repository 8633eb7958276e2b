"""Builds what a sync has seen of a NodePool, for the tests of the ledger."""

from datetime import UTC, datetime, timedelta

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.model.selectors import Selector
from tests.support.rotation.observations import observed

POLICY = Policy("all", Selector(), (Window("UTC", frozenset(range(7)), 0, 1440),))
POOL = Pool("api", "pool-uid", expire_after=timedelta(days=30))


def at(seconds: float) -> datetime:
    return datetime(2026, 3, 1, tzinfo=UTC) + timedelta(seconds=seconds)


CLAIM = Claim("api-a", "uid-a", at(-60), node_name="a", pool="api", expire_after=timedelta(days=30))


def seen(seconds: float, *claims: Claim, pool: Pool = POOL) -> Observation:
    return observed(at(seconds), pool, (POLICY,), claims)
