"""The promises of workload safety, judged at each start, each delete and each change of a halt.

Like :mod:`tests.support.search.judge`, this module does not ask the software. It knows from ``State.moved``
which Pods a rotation has evicted, and does not trust the records on the NodePool for that.
"""

import json
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from tests.support.objects.rollouts import restart_of
from tests.support.objects.workloads import app_of, is_ready
from tests.support.objects.world import DUE, YOUNG
from tests.support.search.apps import ELSEWHERE, node_of, ready_at, unready
from tests.support.search.clock import now_of
from tests.support.search.detaching import has_surplus
from tests.support.search.promises import LANES, LIFE, expect, ready
from tests.support.search.state import State, find
from tests.support.search.things import Thing

SOAK: Final = timedelta(minutes=5)
NEXT_WINDOW: Final = datetime.fromisoformat("2026-11-30T18:00:00Z")
"""A node that expires before this time has its last chance in the window of the search."""
SETBACKS: Final = (names.VERIFICATION_FAILED, names.UNRECOVERED)


def is_halted(pool: Thing) -> bool:
    """Return whether the NodePool is halted. Every policy of the search halts at the first failure."""
    return pool.note(names.VERIFICATION_FAILED) is not None


def must_stay_closed(state: State, pool: Thing, host: Thing) -> bool:
    """Return whether the Node is only closed, and a halt, a return or a running Job is the reason."""
    is_only_closed = host.note(names.CLOSED_AT) is not None and host.note(names.SURGE_FOR) is None
    if state.policy is None or not is_only_closed or host.note(names.CORDONED) is not None:
        return False
    returns = json.loads(pool.note(names.RETURNS) or "{}").get("moves", ())
    if any(each.get("faulty") == host.name for each in returns):
        return True
    if is_halted(pool):
        # `synced` judges each Node that the halt adds to this list.
        is_faulty = host.name in json.loads(str(pool.note(names.VERIFICATION_FAILED))).get(
            "closed", ()
        )
        return is_faulty and host.note(names.DO_NOT_DISRUPT_OWNED) is None
    return pool.note(names.FREEZE) is None and any(node_of(pod) == host.name for pod in state.jobs)


def deleted(state: State, pool: Thing, claim: Thing, lane: str) -> State:
    """Judge the delete of a rotated NodeClaim, and return the state that remembers the evicted Pods."""
    expect(holds=not is_halted(pool), promise="halt: deleted in a halted pool")
    kills = any(node_of(pod) == claim.obj["status"]["nodeName"] for pod in state.jobs)
    expect(holds=not kills, promise="jobs: drained a Job before its last chance")
    created = claim.obj["metadata"]["creationTimestamp"]
    is_due = created < YOUNG or _condition(claim, "Drifted").get("status") == "True"
    expect(holds=is_due, promise="drift: deleted a node that is no longer due")
    here = [pod for pod in state.apps if node_of(pod) == claim.obj["status"]["nodeName"]]
    # No workload has more than two Pods, so the drain would leave none of them Ready.
    siblings = (other for pod in here if is_ready(pod.obj) for other in _replicas(state, pod))
    # An unready Pod does not hold up its own node, and the second Pod of a restart is a spare one.
    # So is the replacement of a detached Pod that has been given back.
    counted = (pod for pod in siblings if pod not in here and restart_of(pod.obj) is None)
    down = [pod for pod in counted if not is_ready(pod.obj)]
    if len(down) > has_surplus(state):
        _may_force(state, datetime.fromisoformat(created) + LIFE, down)
    if _changes_image(claim):
        _waits_for_the_canary(state)
    # A rotation counts the Ready Pods when it decides to delete. The judge does not know that moment, so
    # it follows only workloads whose Pods have been Ready all along.
    steady = {
        (lane, pod.name)
        for pod in here
        if all(is_ready(each.obj) and ready_at(each) == DUE for each in _replicas(state, pod))
    }
    # A Pod that has always been Ready on the old node proves that node's revision.
    unproven = bool(here) and (_changes_image(claim) or all(ready_at(pod) != DUE for pod in here))
    return state._replace(moved=state.moved | steady, unproven=state.unproven or unproven)


def _may_force(state: State, expiry: datetime, down: list[Thing]) -> None:
    """Require that Karpenter would also drain the node while the Pods ``down`` are not Ready."""
    expect(
        holds=expiry < NEXT_WINDOW,
        promise="health: drained a degraded workload before its last chance",
    )
    now = datetime.fromisoformat(now_of(state))
    since = max(ready_at(pod) or pod.obj["metadata"]["creationTimestamp"] for pod in down)
    lasting = now - datetime.fromisoformat(since) >= timedelta(days=7)
    expect(
        holds=lasting,
        promise="health: forced a blocker that may end before the expiry",
    )


def _waits_for_the_canary(state: State) -> None:
    """Require that no earlier drain onto the new image is unfinished, unless that image is proven."""
    now = datetime.fromisoformat(now_of(state))
    runs_since = [
        datetime.fromisoformat(ready_at(pod) or "")
        for pod in state.apps
        if is_ready(pod.obj) and _is_on_healthy_new_node(state, pod)
    ]
    # A workload that has landed on a new node by chance counts from the creation of that node.
    landed = [host.value.created for host in state.nodes if host.name in state.lived_on]
    if any(now - since >= SOAK for since in (*runs_since, *landed)) or not state.moved:
        return
    recovering = any(_is_recovering(state, name) for _, name in state.moved)
    expect(holds=not recovering, promise="canary: two nodes drained onto an unproven image")
    expect(holds=not runs_since, promise="canary: drained before the soak was over")


def started(state: State, pool: Thing, lane: str) -> None:
    """Judge the start of a rotation in a lane. ``pool`` is the NodePool before the start."""
    expect(holds=not is_halted(pool), promise="halt: started in a halted pool")
    # After the accepted race of `judge.deleted`, the outcome of a rotation and its record can be lost.
    recovering = any(own == lane and _is_recovering(state, name) for own, name in state.moved)
    expect(
        holds=not recovering or bool(state.raced),
        promise="recovery: a lane was reused before its workloads had recovered",
    )


def updated(state: State, pool: Thing, new: Thing) -> State:
    """Judge an update of the NodePool, and return the state without the Pods of rotations that failed."""
    if not state.moved or all(new.note(key) in {None, pool.note(key)} for key in SETBACKS):
        return state
    busy = (names.VERIFYING, names.ACTIVE_ROTATION)
    unfinished = {lane for lane in LANES if any(new.note(lane + key) for key in busy)}
    return state._replace(moved=frozenset(each for each in state.moved if each[0] in unfinished))


def synced(state: State, new: State) -> None:
    """Judge how a whole sync, during which nothing else has happened, begins, changes or ends a halt."""
    if not state.apps or state.pool is None or new.pool is None:
        return
    was, now = (
        json.loads(p.note(names.VERIFICATION_FAILED) or "{}") for p in (state.pool, new.pool)
    )
    down = list(unready(state))
    if now and not was:
        fails = bool(down) or not all(map(ready, state.nodes))
        evidence = len(down) > 1 or (state.unproven and fails)
        expect(holds=evidence, promise="halt: began without evidence against the new nodes")
    if was and not now:
        running = {app_of(pod.obj) for pod in state.apps if is_ready(pod.obj)}
        victims = {name for _, _, name, *_ in was.get("workloads", ())}
        expect(holds=victims <= running, promise="halt: ended while a workload was down")
    failing = {node_of(pod) for pod in unready(state)} | {
        n.name for n in state.nodes if not ready(n)
    }
    # The node that has caused the halt by turning NotReady may be Ready again by now.
    if now.get("failure") == "NodeNotReady":
        failing.update(now["trial"]["nodes"])
    blamed = set(now.get("closed", ())) - set(was.get("closed", ()))
    expect(holds=blamed <= failing, promise="halt: closes a healthy node")


def patched(state: State, host: Thing) -> None:
    """Judge a Node that a sync has just patched."""
    busy = any(node_of(pod) == host.name for pod in state.jobs)
    if busy and host.note(names.CLOSED_AT) is not None:
        protected = host.note(names.DO_NOT_DISRUPT) == names.TRUE
        expect(holds=protected, promise="jobs: Karpenter may consolidate a closed node")


def may_be_unproven(state: State, claim: Thing) -> bool:
    """Return ``State.unproven`` after the drain. Karpenter can carry out a delete that is decided."""
    return state.unproven or (claim.uid in state.decided and _changes_image(claim))


def without_recovered(state: State, node: str) -> frozenset[tuple[str, str]]:
    """Return ``State.moved`` without the Pods that had recovered on a Node that is now gone."""
    gone = {p.name for p in state.apps if node_of(p) == node and not _is_recovering(state, p.name)}
    return frozenset(each for each in state.moved if each[1] not in gone)


def left(state: State) -> list[str]:
    """Return what workload safety has left on a NodePool that is at rest, although it should be gone."""
    pool = state.pool
    if pool is None or pool.deleting:
        return []
    found = [key for key in pool.notes if key.endswith(names.VERIFYING)]
    healthy = all(is_ready(pod.obj) for pod in state.apps) and all(map(ready, state.nodes))
    # Pods that have left the NodePool say nothing about its nodes.
    here = all(node_of(pod) != ELSEWHERE for pod in state.apps)
    # Nor does it clear a bad image that a detached Pod, which has been given back, works on its old node.
    is_cleared = healthy and here and not state.has_bad_image
    if is_halted(pool) and is_cleared and state.policy is not None:
        found.append("a halt, although every Pod and Node is Ready")
    return found


def _condition(thing: Thing, kind: str) -> dict[str, str]:
    return next((each for each in thing.obj["status"]["conditions"] if each["type"] == kind), {})


def _replicas(state: State, pod: Thing) -> list[Thing]:
    return [other for other in state.apps if app_of(other.obj) == app_of(pod.obj)]


def _is_recovering(state: State, name: str) -> bool:
    """Return whether an evicted Pod is still on its old node, or its replacement has never been Ready."""
    pod = find(state.apps, name)
    return pod is not None and ready_at(pod) in {None, DUE}


def _changes_image(claim: Thing) -> bool:
    # New nodes report no image.
    return "imageID" in claim.obj["status"]


def _is_on_healthy_new_node(state: State, pod: Thing) -> bool:
    host, claim = find(state.nodes, node_of(pod)), find(state.claims, node_of(pod)[len("node-") :])
    if host is None or claim is None or claim.deleting or _changes_image(claim):
        return False
    return ready(host) and not host.obj["spec"].get("taints")
