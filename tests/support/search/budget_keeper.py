"""Runs the hook's own ``BudgetKeeper`` in two steps, so that anything can happen before its patch lands.

The second step runs the keeper again from its beginning. The keeper finds the objects that it has read in the
first step, until it sends its patch. From then on, it finds the NodePool as it is.
"""

from collections.abc import Sequence
from datetime import timedelta
from enum import Enum
from functools import cache
from typing import Any, Final, NamedTuple, override

from structlog.testing import capture_logs

from hooks.cluster.errors import Unavailable
from hooks.cluster.resources import ROTATIONPOLICIES, Resource
from hooks.sync.budgets import BudgetKeeper
from hooks.sync.reverts import Reverts
from tests.support.api.live import Json
from tests.support.search.hands import Hands
from tests.support.search.observations import observation
from tests.support.search.state import Groups, PatchBudgets, State
from tests.support.search.things import Thing

LEASE: Final = timedelta(hours=7)
"""A block with this lease outlasts the clock of the search, and is due for renewal after an hour."""


class Fault(Enum):
    """What can befall a patch of the budgets. The values are the names of steps."""

    REFUSED = "a webhook fails the patch of the budgets"
    UNANSWERED = "the budgets are patched, but the API server's answer is lost"


class Kept(NamedTuple):
    """What the keeper has done."""

    stored: Thing | None
    """The NodePool after the patch, or None if no patch has landed."""
    ends_sync: bool
    annotations: tuple[tuple[str, str | None], ...]
    has_read: bool


class _Hands(Hands):
    def __init__(self, read: State, current: Thing | None, fault: Fault | None) -> None:
        super().__init__(read)
        self._current = current
        self._fault = fault
        self.stored: Thing | None = None

    @override
    def list_all(self, kind: Resource, *args: Any, **options: Any) -> list[Json]:
        if kind is ROTATIONPOLICIES:
            return [policy.obj for policy in [self.whole("policy")] if policy is not None]
        return super().list_all(kind, *args, **options)

    @override
    def patch_nodepool(self, name: str, ops: Sequence[Json]) -> Json:
        self._state = self._state._replace(pool=self._current)
        if self._fault is Fault.REFUSED:
            raise Unavailable("the webhook does not answer")
        self.stored = self._patched(self._current, ops)
        if self._fault is Fault.UNANSWERED:
            raise Unavailable("the connection was reset")
        return self.stored.obj


def budget_reads(state: State, request: Groups, shown_policy: Thing | None) -> PatchBudgets:
    """Return all that the keeper can see in a pass that begins now."""
    return PatchBudgets(request, shown_policy, state.pool, state.policy, state.phase, state.seconds)


@cache
def keep(reads: PatchBudgets, current: Thing | None, fault: Fault | None = None) -> Kept:
    """Return what the keeper does after these reads, if its patch meets the NodePool ``current``."""
    request = reads.request
    read = State(reads.pool, (), (), (), reads.policy, reads.phase, request, seconds=reads.seconds)
    api = _Hands(read, current, fault)
    obs = observation(read._replace(policy=reads.shown_policy), request)
    # No search removes the budgets often enough for `Reverts` to delay a patch.
    with capture_logs():
        outcome = BudgetKeeper(api, obs, LEASE, Reverts()).keep()
    return Kept(
        api.stored, outcome.is_patched, tuple(outcome.annotations.items()), bool(api.looked_at)
    )
