"""Requests that Metacontroller has not sent. Each lies about the cluster in order to get a Pod stopped.

The hook server's response goes to the sender, so nothing of it reaches the NodePool.
"""

import json
from collections.abc import Iterator
from functools import cache

from hooks import names
from tests.support.objects.workloads import app_of, set_drifted
from tests.support.search.apps import node_of
from tests.support.search.clock import now_of
from tests.support.search.state import Groups, State, find, put, shown
from tests.support.search.things import Thing, changed, noted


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


def forged_healing(state: State) -> Iterator[tuple[str, Groups, Thing]]:
    """Yield requests in which all old nodes are Drifted and closed, and each Pod's removal may be decided."""
    if state.pool is None or state.policy is None:
        return
    now = now_of(state)
    kind = "ReplicaSet" if state.deployment is None else "Deployment"
    evictions = [
        {
            "claim": node_of(pod).removeprefix("node-"),
            "workload": ["default", kind, app_of(pod.obj)],
            "at": now,
        }
        for pod in state.apps
        if node_of(pod)
    ]
    record = {"evictions": evictions}
    notes = ((names.REPAIR, json.dumps(record)), (names.FREEZE, None), (names.HOLD, None))
    request = shown(state)._replace(
        claims=tuple(claim if claim.name == "new" else _drifted(claim) for claim in state.claims),
        nodes=tuple(noted(host, ((names.CLOSED_AT, now),)) for host in state.nodes),
    )
    yield "all is Drifted", request._replace(pool=noted(state.pool, notes[1:])), state.policy
    yield "evictions are decided", request._replace(pool=noted(state.pool, notes)), state.policy


@cache
def _drifted(claim: Thing) -> Thing:
    return changed(claim, lambda obj: set_drifted(obj, "2026-11-29T19:30:00Z"))


@cache
def _with(policy: Thing, strategy: str) -> Thing:
    return changed(policy, lambda obj: obj["spec"].update(strategy=strategy, suspend=False))
