"""The promises about the managed disruption budgets, judged at each patch, each eviction and at rest.

Like :mod:`tests.support.search.judge`, this module does not ask the software. It knows from
``State.budgets`` which entries the hook server has added, and does not read that from the NodePool's
record.
"""

import json
import re
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from tests.support.api.live import Json
from tests.support.search.budget_edits import budgets_in
from tests.support.search.clock import now_of
from tests.support.search.promises import LANES, expect
from tests.support.search.state import BudgetFacts, Flight, State
from tests.support.search.things import Thing

BLOCK: Final = ["Drifted"]
PAUSE: Final = ["Underutilized"]
KARPENTERS_DEFAULT: Final = [{"nodes": "10%"}]
RENEWED_LEASE: Final = timedelta(hours=6)
"""How long a block lasts at least, if its lease of seven hours is renewed after a seventh of that time."""


def _manages(policy: Thing | None) -> bool | None:
    value: bool | None = None if policy is None else policy.obj["spec"].get("manageBudgets")
    return value


def _added(state: State) -> list[Json]:
    """Return the entries that the hook server has added. If their record is damaged, they are the user's."""
    assert state.budgets is not None
    assert state.pool is not None
    is_intact = state.pool.note(names.MANAGED_BUDGETS) == state.budgets.record
    return json.loads(state.budgets.added) if is_intact else []


def _own(state: State) -> list[Json]:
    assert state.pool is not None
    return [each for each in _added(state) if each in budgets_in(state.pool)]


def _without(budgets: Iterable[Json], removed: Iterable[Json]) -> list[Json]:
    remaining = list(budgets)
    for each in removed:
        if each in remaining:
            remaining.remove(each)
    return remaining


def _time_left(budgets: Iterable[Json], reasons: list[str], state: State) -> timedelta:
    """Return for how long the timed entries keep Karpenter from disrupting nodes for these reasons."""
    now = datetime.fromisoformat(now_of(state))
    longest = timedelta(0)
    for each in budgets:
        if (each["nodes"], each.get("reasons")) != ("0", reasons) or "schedule" not in each:
            continue
        minute, hour, day, month = map(int, each["schedule"].split()[:4])
        start = now.replace(month=month, day=day, hour=hour, minute=minute, second=0)
        duration = re.fullmatch(r"(?:(\d+)h)?(\d+)m0s", each["duration"])
        assert duration is not None
        end = start + timedelta(hours=int(duration[1] or 0), minutes=int(duration[2]))
        if start <= now:
            longest = max(longest, end - now)
    return longest


def patched(state: State, policy: Thing | None, new: Thing) -> State:
    """Judge a patch of the budgets by the policy that its sync has read, and remember what it has added."""
    assert state.pool is not None
    of_user = _without(budgets_in(state.pool), _own(state))
    stored = budgets_in(new)
    # With an empty list, Karpenter would disrupt all nodes at once.
    if not of_user and stored == KARPENTERS_DEFAULT:
        of_user = stored
    expect(
        holds=bool(stored) or not budgets_in(state.pool), promise="budgets: the list was emptied"
    )
    expect(holds=stored[: len(of_user)] == of_user, promise="budgets: a user's entry was changed")
    added = stored[len(of_user) :]
    is_single = [each.get("reasons") for each in added] in ([], [BLOCK], [PAUSE], [BLOCK, PAUSE])
    is_new = all(each not in of_user for each in added)
    expect(holds=is_single and is_new, promise="budgets: an entry was duplicated")
    # Without a policy, the block stays until it runs out.
    if _manages(policy) is not False and _time_left(budgets_in(state.pool), BLOCK, state):
        is_blocked = bool(_time_left(stored, BLOCK, state))
        expect(holds=is_blocked, promise="budgets: the block of drift was lifted")
    facts = BudgetFacts(json.dumps(added), new.note(names.MANAGED_BUDGETS))
    return state._replace(budgets=facts)


def refused(state: State) -> State:
    """Return the state that remembers a refused patch, which stops no rotation."""
    assert state.budgets is not None
    return state._replace(budgets=state.budgets._replace(is_refused=True))


def disrupted(state: State, flight: Flight) -> None:
    """Judge an eviction, or the delete of a rotated NodeClaim."""
    if state.budgets is None or state.budgets.is_refused or not _manages(flight.policy):
        return
    assert state.pool is not None
    # A user can remove the pause after the sync has seen it. `synced` verifies that it returns.
    budgets = (*budgets_in(state.pool), *json.loads(state.budgets.added))
    is_paused = bool(_time_left(budgets, PAUSE, state))
    expect(holds=is_paused, promise="budgets: evicted without a pause of consolidation")


def synced(state: State, new: State) -> None:
    """Judge a state in which a whole sync changes nothing."""
    pool = state.pool
    if state.budgets is None or new != state or pool is None or pool.deleting:
        return
    if _manages(state.policy) is False:
        expect(holds=not _own(state), promise="budgets: an entry outlasts manageBudgets: false")
    if not _manages(state.policy):
        return
    is_blocked = _time_left(budgets_in(pool), BLOCK, state) >= RENEWED_LEASE
    expect(holds=is_blocked, promise="budgets: the block of drift is missing or not renewed")
    # A drain that only waits can do so for days.
    busy = (lane for lane in LANES if pool.note(lane + names.WAITING) is None)
    is_rotating = any(pool.note(lane + names.ACTIVE_ROTATION) for lane in busy)
    if is_rotating or pool.note(names.FREEZE) is not None:
        is_paused = bool(_time_left(budgets_in(pool), PAUSE, state))
        expect(holds=is_paused, promise="budgets: consolidation is not paused")


def left(state: State) -> list[str]:
    """Return what is left of the budgets in a NodePool that has been at rest for hours."""
    pool = state.pool
    if state.budgets is None or pool is None or pool.deleting:
        return []
    found = [key for key in pool.notes if key == names.BUDGETS_REFUSED]
    is_stopped = pool.note(names.FREEZE) or pool.note(names.VERIFICATION_FAILED)
    if not is_stopped and any(each["reasons"] == PAUSE for each in _own(state)):
        found.append("the pause of consolidation")
    return found
