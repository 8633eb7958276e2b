"""What can happen next, by name: the steps of passes, and what befalls those who make them.

What must be able to happen for a rotation to go well costs nothing; each disturbance costs one,
and the search is exhaustive up to a number of them. Leaves what goes on around the passes to
:mod:`tests.support.search.around`.
"""

from collections.abc import Iterator
from functools import cache, partial
from itertools import combinations

from tests.support.search import passes
from tests.support.search.around import Move, Rules, cluster, helpful, operators, reprieves
from tests.support.search.budget_keeper import Fault
from tests.support.search.forgeries import forged_healing, forgeries
from tests.support.search.state import (
    ANSWERED,
    NO_RESULTS,
    WRITING,
    Flight,
    Groups,
    PatchBudgets,
    State,
    shown,
)
from tests.support.search.things import Thing


def moves(state: State, rules: Rules, *, free: bool = False) -> Iterator[Move]:
    """All that can happen now; with ``free`` some that cost something are left out unseen."""
    yield from _passes(state, free=free)
    if not free:
        yield from _mishaps(state)
    if not free and state.old is None:
        for claims, request, policy in _forgeries(state, rules):
            forge = partial(passes.begin_forged, state, request, policy)
            yield Move(f"a forged request says that {claims}", 1, forge)
    yield from helpful(state)
    yield from reprieves(state)
    if not free or _may_be_undone(state.pool, state.nodes, state.policy, rules):
        yield from cluster(state)
        yield from operators(state, rules)


def _forgeries(state: State, rules: Rules) -> Iterator[tuple[str, Groups, Thing]]:
    if rules.forges_healing:
        yield from forged_healing(state)
    if rules.other_strategies:
        yield from forgeries(state)
    if rules.without_budgets is not None and state.pool is not None:
        yield "manageBudgets is false", shown(state), rules.without_budgets


@cache
def _may_be_undone(
    pool: Thing | None, nodes: tuple[Thing, ...], policy: Thing | None, rules: Rules
) -> bool:
    state = State(pool, (), nodes, (), policy, 0, Groups(None, (), (), ()))
    return any(move.cost == 0 for move in (*cluster(state), *operators(state, rules)))


def _passes(state: State, *, free: bool) -> Iterator[Move]:
    flight = state.flight
    if state.old is not None:
        yield Move(f"the old pass writes: {_next_write(state.old)}", 0,
                   partial(passes.write_old, state, state.old))  # fmt: skip
    if flight is None:
        yield from _begin(state, free=free)
    elif flight.stage is WRITING:
        yield Move(f"the pass writes: {_next_write(flight)}", 0,
                   partial(passes.write_on, state, flight))  # fmt: skip
    elif flight.stage is ANSWERED:
        yield Move("the NodePool is updated", 0, partial(passes.update, state, flight))
    else:
        yield Move("attachments are applied", 0, partial(passes.attach, state, flight))


def _next_write(flight: Flight) -> str:
    return type(flight.jobs[0].write).__name__


def _begin(state: State, *, free: bool) -> Iterator[Move]:
    """A pass on any mixture of the groups as they are and as they were."""
    now, was = shown(state), state.before
    differing = [name for name in Groups._fields if getattr(now, name) != getattr(was, name)]
    for size in range(1 if free else len(differing) + 1):
        for stale in combinations(differing, size):
            request = now._replace(**{name: getattr(was, name) for name in stale})
            if request.pool is not None:
                lag = f", {' and '.join(stale)} one version back" if stale else ""
                cost = 1 if stale else 0
                yield Move(f"a pass begins{lag}", cost, partial(passes.begin, state, request))
    # No result outlasts a phase of the clock, but the search lets it, and so covers more than can happen.
    if not free and now.pool is not None and state.remembered != NO_RESULTS:
        begin = partial(passes.begin, state, now, remembers=True)
        yield Move("a pass begins with remembered results", 1, begin)


def _mishaps(state: State) -> Iterator[Move]:
    flight, old = state.flight, state.old
    busy = flight is not None and flight.stage is WRITING
    if flight is not None and not busy:
        yield Move("the answer is lost", 1, partial(state._replace, flight=None))
    if busy or old is not None:
        stays = None if busy else flight
        yield Move("the hook dies", 1, partial(state._replace, flight=stays, old=None))
    if flight is not None and flight.stage is WRITING and old is None:
        yield Move("the pass times out", 1, partial(state._replace, flight=None, old=flight))
    if flight is not None and busy and isinstance(flight.jobs[0].write, PatchBudgets):
        for fault in Fault:
            yield Move(fault.value, 1, partial(passes.write_on, state, flight, fault))
