"""The status of a policy shows what blocks its NodePools."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hooks import names
from hooks.protocol.stored import parse_stored
from hooks.rotation.checks.may_start.start import POOL_CHECKS, PoolCheck
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.selectors import Selector
from hooks.rotation.reports.status import status_of
from tests.support.rotation.observations import SUSPENDED, observed

NOW = datetime(2026, 12, 1, tzinfo=UTC)
DAY, MINUTE = timedelta(days=1), timedelta(minutes=1)
POLICY = Policy("nightly", Selector(), (Window("UTC", frozenset(range(7)), 120, 180),))
POOL = Pool("api", expire_after=30 * DAY)
SEEN = observed(NOW, POOL, (POLICY,))


def _pool(**changes: Any) -> Observation:
    return replace(SEEN, pool=replace(POOL, **changes))


@pytest.mark.parametrize(
    ("seen", "word", "says"),
    [
        (replace(SEEN, settings=SUSPENDED), "NODEROTATION_SUSPEND", "is suspended"),
        (
            _pool(freeze=NOW + DAY),
            "freeze",
            "paused until 2026-12-02T00:00:00Z",
        ),
        (
            _pool(**parse_stored(Pool, {names.FREEZE: "true"})),
            "freeze",
            "noderotation.io/freeze has the invalid value 'true'",
        ),
        (
            _pool(**parse_stored(Pool, {names.LAST_FAILURE_AT: ""})),
            "last-failure-at",
            "noderotation.io/last-failure-at has the invalid value ''",
        ),
        (_pool(not_ready="no subnets"), "notReady", "no subnets"),
        (_pool(deleting=True), "deletion", "being deleted"),
    ],
)
def test_the_status_shows_a_hold(seen: Observation, word: str, says: str) -> None:
    status = status_of(
        POLICY, (POLICY,), (seen.pool,), None, NOW, suspended=seen.settings.suspended
    )
    assert (status.held_by, status.ready.status) == ((word,), "True")
    assert says in status.ready.message


@pytest.mark.parametrize(("routine", "shown"), [(False, ("driftLoop",)), (True, ())])
def test_a_new_check_is_shown_by_its_reason_unless_it_is_routine(
    monkeypatch: pytest.MonkeyPatch, shown: tuple[str, ...], *, routine: bool
) -> None:
    check = PoolCheck(lambda _: StartBlocker(Reason.DRIFT_LOOP, NOW + MINUTE), routine=routine)
    monkeypatch.setattr("hooks.rotation.reports.held_by.POOL_CHECKS", (*POOL_CHECKS, check))
    status = status_of(POLICY, (POLICY,), (POOL,), None, NOW)
    assert status.held_by == shown
    assert (Reason.DRIFT_LOOP.traits.meaning in status.ready.message) is not routine
    assert (status.resync_after == MINUTE) is not routine


def test_the_status_is_made_anew_when_a_freeze_ends() -> None:
    pools = (replace(POOL, freeze=NOW + MINUTE),)
    assert status_of(POLICY, (POLICY,), pools, None, NOW).resync_after == MINUTE
    assert status_of(POLICY, (POLICY,), pools, None, NOW + MINUTE).held_by == ()


def test_nodes_that_did_not_join_hold_only_what_has_no_successor() -> None:
    pools, recreate = (replace(POOL, not_registering="none joins"),), replace(POLICY, recreate=True)
    assert status_of(POLICY, (POLICY,), pools, None, NOW).held_by == ()
    assert status_of(recreate, (recreate,), pools, None, NOW).held_by == ("notReady",)
