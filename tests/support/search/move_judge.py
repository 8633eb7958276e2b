"""The promises of the MoveFirst strategy, judged at each eviction, each delete and at rest.

Like :mod:`tests.support.search.judge`, this module does not ask the software. It knows from ``State.move``
what a move has done, and does not trust the record on the NodeClaim for that.
"""

import json
from collections.abc import Iterable
from typing import Final

from hooks import names
from hooks.rotation.model.writes import EvictPods
from tests.support.api.live import Json
from tests.support.journeys.way_back import OLD_NODE
from tests.support.objects.rollouts import SINGLE, traces_of_restart
from tests.support.objects.workloads import app_of, is_ready
from tests.support.search.apps import ELSEWHERE, node_of, ready_at
from tests.support.search.clock import now_of
from tests.support.search.evictions import after_eviction, is_denied
from tests.support.search.promises import expect, ready
from tests.support.search.state import Job, MoveFacts, State, find
from tests.support.search.things import Thing

OLD: Final = "old"
"""Only this NodeClaim has Pods to move."""
_SCOUT_GOES_ALONE: Final = "move: a second Pod left before the scout was Ready"


def record_of(claim: Thing | None) -> Json:
    """Return the NodeClaim's record of its move, which is empty if it is missing or invalid."""
    try:
        record: Json = json.loads(claim.note(names.MOVE) or "{}") if claim else {}
    except ValueError:
        return {}
    return record


def _moves_first(state: State) -> bool:
    return state.policy is not None and state.policy.obj["spec"].get("strategy") == "MoveFirst"


def decided(state: State, jobs: Iterable[Job]) -> None:
    """Judge the evictions that a sync plans by the policy in its request, and by the Pods as they are."""
    for job in jobs:
        if not isinstance(job.write, EvictPods):
            continue
        for planned in job.write.pods:
            pod = find(state.apps, planned.name)
            assert pod is not None
            if node_of(pod) == OLD_NODE:
                _may_leave(state, pod)


def _successor(state: State) -> Thing | None:
    return find(state.nodes, record_of(find(state.claims, OLD)).get("successor"))


def _may_leave(state: State, pod: Thing) -> None:
    expect(holds=_moves_first(state), promise="move: evicted under another strategy")
    assert state.policy is not None
    is_held = "holdWhile" in state.policy.obj["spec"]["safety"]
    expect(holds=not is_held, promise="move: evicted although a query holds")
    successor = _successor(state)
    is_up = successor is not None and ready(successor) and not successor.obj["spec"].get("taints")
    expect(holds=is_up, promise="move: evicted while the successor takes no Pods")
    siblings = (each for each in _replicas(state, pod) if each is not pod)
    is_whole = all(is_ready(each.obj) for each in siblings) or is_denied(pod)
    # A PDB is the user's own limit for a degraded workload, and refuses such an eviction.
    is_whole = is_whole or bool(state.min_available)
    expect(holds=is_whole, promise="move: evicted the sibling of an unready Pod")


def evicted(state: State, pod: Thing) -> State:
    """Judge an eviction that the API server receives, and return the state after it."""
    return after_eviction(replaced(state, pod, pod.name), pod)


def replaced(state: State, pod: Thing, replacement: str) -> State:
    """Judge an eviction or a detach, and return the state that remembers the name of the replacement."""
    pool, claim = state.pool, find(state.claims, OLD)
    expect(holds=_is_decided(pool, claim), promise="move: evicted without a persisted decision")
    assert pool is not None
    if node_of(pod) == OLD_NODE:
        _leaves_the_old_node(state, pool, pod)
        facts = state.move
    else:
        _is_sent_back(state, pool, pod)
        facts = state.move._replace(sent_back=state.move.sent_back | {replacement})
    if not is_denied(pod):
        facts = facts._replace(replaced=facts.replaced | {replacement})
        if is_ready(pod.obj):
            facts = facts._replace(had_worked=facts.had_worked | {replacement}, needs_way_back=True)
    return state._replace(move=facts, unproven=state.unproven or changes_image(state))


def _is_decided(pool: Thing | None, claim: Thing | None) -> bool:
    if pool is None or pool.deleting or claim is None or claim.deleting:
        return False
    wanted = {
        names.ACTIVE_ROTATION: claim.name,
        names.ACTIVE_ROTATION_UID: claim.uid,
        names.ACTIVE_ROTATION_STATE: "draining",
        names.MOVES_FIRST: "true",
    }
    return wanted.items() <= pool.notes.items() and claim.note(names.STATE) == "moving"


def _leaves_the_old_node(state: State, pool: Thing, pod: Thing) -> None:
    expect(holds=pool.note(names.FREEZE) is None, promise="move: evicted under a freeze")
    expect(holds=pool.note(names.HOLD) is None, promise="move: evicted under a hold")
    expect(holds=pool.note(names.ABORT) != OLD, promise="move: evicted after an abort")
    expect(holds=not state.move.is_over, promise="move: evicted after the move had stopped")
    _keeps_the_pace(state, pod)


def _keeps_the_pace(state: State, pod: Thing) -> None:
    # A node can vanish between a sync's reads and its evictions. `decided` also counts that node's Pods.
    awaited = {app_of(each.obj) for each in _awaited(state) if node_of(each) != ELSEWHERE}
    # No workload has eight Pods, of which two could be missing.
    is_in_pace = app_of(pod.obj) not in awaited or is_denied(pod)
    expect(holds=is_in_pace, promise="move: two Pods of a workload are missing")
    # Every move has a scout.
    if not any(node_of(each) != OLD_NODE and ready_at(each) for each in state.apps):
        expect(holds=awaited <= {app_of(pod.obj)}, promise=_SCOUT_GOES_ALONE)
    # Any workload on a new node shows that the image works.
    arrived = [
        each for each in state.apps if node_of(each).startswith("node-new") and ready_at(each)
    ]
    if changes_image(state) and not arrived and not state.lived_on:
        is_alone = awaited <= {app_of(pod.obj)}
        expect(holds=is_alone, promise=_SCOUT_GOES_ALONE)


def changes_image(state: State) -> bool:
    """Return whether the old node has another image than new nodes, which report none."""
    claim = find(state.claims, OLD)
    return claim is not None and "imageID" in claim.obj["status"]


def _is_sent_back(state: State, pool: Thing, pod: Thing) -> None:
    is_replacement = pod.obj["metadata"]["creationTimestamp"] >= state.move.began
    has_failed = is_replacement and not is_ready(pod.obj)
    expect(holds=has_failed, promise="move: evicted a Pod off another node that has not failed")
    is_recorded = OLD_NODE in _nodes_of_returns(pool)
    expect(holds=is_recorded, promise="move: sent a Pod back before the return was persisted")
    expect(holds=pod.name not in state.move.sent_back, promise="move: sent a Pod back twice")


def patched(state: State, claim: Thing) -> State:
    """Judge a patch of a NodeClaim, and return the state that remembers how far its move has got."""
    if claim.name != OLD:
        return state
    if claim.note(names.MOVE) is None:
        return state._replace(move=MoveFacts())
    before, endings = (
        record_of(each).keys() & {"stopped", "returned", "ended"}
        for each in (find(state.claims, OLD), claim)
    )
    expect(holds=before <= endings, promise="move: an old record has replaced a return or an end")
    began = state.move.began or now_of(state)
    is_over = state.move.is_over or bool(endings)
    return state._replace(move=state.move._replace(began=began, is_over=is_over))


def deleted(state: State, claim: Thing) -> None:
    """Judge the delete of a NodeClaim whose Pods were to be moved first."""
    expect(holds=bool(record_of(claim)), promise="move: deleted without a record of the move")
    expect(holds=not state.move.is_over, promise="move: deleted after the move had stopped")
    moved = [pod for pod in state.apps if pod.name in state.move.replaced]
    is_missing = bool(_awaited(state)) or not all(is_ready(pod.obj) for pod in moved)
    expect(holds=not is_missing, promise="move: deleted while a replacement is missing")


def may_stay_protected(state: State, host: Thing) -> bool:
    """Return whether the Node has Pods that a recorded return protects, and no cordon or taint of ours."""
    if state.pool is None or state.pool.deleting or not _moves_first(state):
        return False
    is_shut = host.note(names.CORDONED) is not None or host.note(names.CLOSED_AT) is not None
    has_moved_pods = any(node_of(pod) == host.name and ready_at(pod) for pod in state.apps)
    if has_moved_pods and host.name in _nodes_of_returns(state.pool, "successor"):
        return not is_shut
    return host.name in _nodes_of_returns(state.pool) and not is_shut


def left(state: State) -> list[str]:
    """Return what a move has left in a cluster that is at rest, although it should be gone."""
    found = []
    claim, host = find(state.claims, OLD), find(state.nodes, OLD_NODE)
    if claim is None or claim.deleting or host is None:
        return []
    if claim.note(names.MOVE) is not None or claim.note(names.STATE) == "moving":
        found.append("the record of a move")
    if state.deployment is not None and find(state.apps, f"{SINGLE}-of-{OLD}") is not None:
        found += traces_of_restart(state.deployment.obj)
    if may_stay_protected(state, host) and host.note(names.DO_NOT_DISRUPT) is None:
        found.append("the old node of a return without do-not-disrupt")
    return found


def waits_for_the_scheduler(state: State) -> bool:
    """Return whether a Pod has been found to be late in this very second. It is sent back a little later."""
    records = (claim.note(names.MOVE) or "" for claim in state.claims)
    return any(f'"failed_at":"{now_of(state)}"' in record for record in records)


def _nodes_of_returns(pool: Thing, role: str = "node") -> list[str]:
    return [each[role] for each in json.loads(pool.note(names.RETURNS) or "{}").get("moves", ())]


def _awaited(state: State) -> list[Thing]:
    """Return the Pods that replace a Pod of the old node, and have never been Ready."""
    new = (pod for pod in state.apps if ready_at(pod) is None)
    return [pod for pod in new if pod.name in state.move.replaced or app_of(pod.obj) == SINGLE]


def _replicas(state: State, pod: Thing) -> list[Thing]:
    return [other for other in state.apps if app_of(other.obj) == app_of(pod.obj)]
