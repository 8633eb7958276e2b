"""Requests that Metacontroller has not sent. Each lies about the cluster in order to get a Pod evicted.

The hook server's response goes to the sender, so nothing of it reaches the NodePool.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

from hooks import names
from tests.search.state import Groups, State, find, put, shown
from tests.search.things import Thing, changed, noted


def forgeries(state: State) -> Iterator[tuple[str, Groups, Thing]]:
    """Yield what each forged request claims, with its objects and its policy."""
    claim = find(state.claims, "old")
    if state.pool is None or state.policy is None or claim is None:
        return
    decided = (
        (names.ACTIVE_ROTATION, claim.name),
        (names.ACTIVE_ROTATION_UID, claim.uid),
        (names.ACTIVE_ROTATION_STATE, "draining"),
        (names.FREEZE, None),
        (names.HOLD, None),
        (names.ABORT, None),
    )
    request = shown(state)
    moves_first = noted(state.pool, (*decided, (names.MOVES_FIRST, names.TRUE)))
    yield "a move is decided", request._replace(pool=moves_first), _with(state.policy, "MoveFirst")
    aborted = noted(moves_first, ((names.ABORT, claim.name),))
    yield "the move is aborted", request._replace(pool=aborted), _with(state.policy, "MoveFirst")
    surge = noted(state.pool, (*decided, (names.MOVES_FIRST, None)))
    claims = put(state.claims, noted(claim, ((names.MOVE, None),)))
    yield (
        "no Pod has to be moved",
        request._replace(pool=surge, claims=claims),
        _with(state.policy, "Surge"),
    )
    claims = put(state.claims, noted(claim, ((names.STATE, "draining"),)))
    yield (
        "the move is complete",
        request._replace(pool=moves_first, claims=claims),
        _with(state.policy, "MoveFirst"),
    )


@cache
def _with(policy: Thing, strategy: str) -> Thing:
    return changed(policy, lambda obj: obj["spec"].update(strategy=strategy, suspend=False))
