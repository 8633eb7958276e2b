"""A NodePool whose node is due, and one change for each check that then blocks the start."""

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from hooks import names
from hooks.rotation.model.holds import Hold
from hooks.rotation.model.moves import Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Exclusion, Policy, Window
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.trial import Halt, Trial
from tests.support.objects.lanes import with_lane
from tests.support.rotation.observations import SUSPENDED

NOW = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
HOUR = timedelta(hours=1)
EVENING = Window("UTC", frozenset(range(7)), 18 * 60, 22 * 60)
MORNING = Window("UTC", frozenset(range(7)), 6 * 60, 9 * 60)
POLICY = Policy("api", Selector(), (EVENING,), chances=1, fallback=True)
OLD = Claim(
    "old", "u-old", NOW - 10 * 24 * HOUR, node_name="node-old", pool="api", ready=True,
    expire_after=20 * 24 * HOUR, termination_grace_period=HOUR, due_requested=True,
)  # fmt: skip
LEAVES = Claim("gone", "u-gone", NOW - 9 * 24 * HOUR, deleting_since=NOW, state=ClaimState.DRAINING)
POOL = Pool("api", "u-api", expire_after=20 * 24 * HOUR, termination_grace_period=HOUR)
MOVE = VerificationRecord(
    "earlier", NOW - HOUR, (Workload("shop", "Deployment", "web", 2),), completed=NOW
)
CANARY = replace(MOVE, canary=True)
Change = Callable[[Observation], Observation]


def _policy(**changes: Any) -> Change:
    return lambda obs: replace(obs, policies=(replace(POLICY, **changes),))


def _pool(**changes: Any) -> Change:
    return lambda obs: replace(obs, pool=replace(obs.pool, **changes))


def _lane(number: int = 1, **changes: Any) -> Change:
    return lambda obs: replace(obs, pool=with_lane(obs.pool, number, **changes))


def _with_two_returns(obs: Observation) -> Observation:
    returns = Returns((Return("a", "node-a", NOW - HOUR), Return("b", "node-b", NOW - HOUR / 2)))
    return _policy(move_first=True)(_pool(returns=returns)(obs))


SHUT: list[tuple[Reason, Change]] = [
    (Reason.FATAL_FINDING, _policy(chances=0)),
    (Reason.SUSPENDED, lambda obs: replace(obs, settings=SUSPENDED)),
    (Reason.SUSPENDED, _policy(suspend=True)),
    (Reason.MALFORMED_STATE, _pool(invalid_records=((names.VERIFICATION_FAILED, "{"),))),
    (Reason.HALTED, _pool(halt=Halt(1, NOW, Trial(NOW)))),
    (Reason.FROZEN, _pool(freeze=NOW + HOUR)),
    (Reason.ON_HOLD, _pool(hold=Hold("alerts", NOW, NOW, "up{}"))),
    (Reason.OUTSIDE_WINDOW, _policy(windows=(MORNING,))),
    (Reason.EXCLUDED, _policy(exclusions=(Exclusion(NOW - HOUR, NOW + HOUR),))),
    (Reason.DRAINING, lambda obs: replace(obs, claims=(*obs.claims, LEAVES))),
    (Reason.COOLING_DOWN, _lane(last_rotation_at=NOW - timedelta(minutes=1))),
    (Reason.AWAITING_REPLACEMENT, _lane(verifying=MOVE)),
    (Reason.AWAITING_CANARY, _lane(2, verifying=CANARY)),
    (Reason.FAILURE_PAUSE, _pool(last_failure_at=NOW - timedelta(minutes=1))),
    (Reason.REPEATED_RETURNS, _with_two_returns),
    (Reason.NODE_POOL_NOT_READY, _pool(not_ready="NodeClass is not ready")),
    (Reason.DRY_RUN, _policy(dry_run=True)),
]
"""Of each gate, in their order, something that shuts it."""
