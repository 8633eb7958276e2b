"""Which expiries count as a missed last window, although the window has not closed."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.model.selectors import Selector
from hooks.rotation.reports.expiries import expiry_events
from tests.support.rotation.observations import observed

NOW = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
MINUTE, LIFE = timedelta(minutes=1), timedelta(days=14)
POLICY = Policy("api", Selector(), (Window("UTC", frozenset(range(7)), 18 * 60, 22 * 60),))
MORNINGS = replace(POLICY, windows=(Window("UTC", frozenset(range(7)), 6 * 60, 9 * 60),))
EXPIRED = Claim("old", "1", NOW - LIFE, expire_after=LIFE, deleting_since=NOW)


def test_nodes_that_expire_in_the_same_hour_share_one_event() -> None:
    later = Claim("next", "2", NOW + MINUTE - LIFE, expire_after=LIFE, deleting_since=NOW + MINUTE)
    (first,) = expiry_events(observed(NOW, Pool("api"), [POLICY], [EXPIRED]))
    (second,) = expiry_events(observed(NOW + MINUTE, Pool("api"), [POLICY], [later]))
    assert first.name == second.name
    assert first.notice is not None
    assert "rotate them: old." in first.note


@pytest.mark.parametrize(
    ("policy", "claim", "minutes"),
    [
        (MORNINGS, EXPIRED, 0),
        (replace(POLICY, dry_run=True), EXPIRED, 0),
        (POLICY, EXPIRED, 31),
        (POLICY, replace(EXPIRED, state=ClaimState.DRAINING), 0),
        (POLICY, replace(EXPIRED, deleting_since=NOW - MINUTE), 0),
        (POLICY, replace(EXPIRED, deleting_since=None), 0),
    ],
    ids=["closed window", "dry run", "long ago", "rotated", "deleted earlier", "not deleted"],
)
def test_other_ends_are_not_reported(policy: Policy, claim: Claim, minutes: int) -> None:
    assert expiry_events(observed(NOW + minutes * MINUTE, Pool("api"), [policy], [claim])) == []
