"""The promise that every stop of a move keeps the way back, judged at each patch and after each sync.

:mod:`tests.support.search.move_judge` verifies that a stopped move evicts no healthy Pod and deletes no node.
"""

from datetime import timedelta
from typing import Final

from hooks import names
from tests.support.api.live import Json
from tests.support.journeys.way_back import (
    OLD_NODE,
    is_healthy_or_back,
    is_protected,
    must_stop,
    time_between,
)
from tests.support.objects.workloads import app_of, is_ready
from tests.support.search.apps import is_detached, node_of, with_failed_pull
from tests.support.search.clock import now_of
from tests.support.search.move_judge import OLD, changes_image, record_of
from tests.support.search.promises import expect
from tests.support.search.safety_judge import SOAK
from tests.support.search.state import State, find
from tests.support.search.things import Thing

RECOVERY_TIMEOUT: Final = timedelta(minutes=4)
RETURN_TIME: Final = timedelta(minutes=5)
"""How long a return must wait for a Pod that is never scheduled."""


def read(state: State) -> State:
    """Return the state that remembers what a sync that begins now sees of the moved Pods."""
    if not state.move.had_worked:
        return state
    lacks_image = _down_after_failed_pull(state)
    # Another sync that is in flight can still act on what it has read.
    if state.old is not None or state.flight is not None:
        lacks_image |= state.move.lacks_image
    moved = (pod for pod in state.apps if pod.name in state.move.had_worked)
    is_needed = not all(_is_settled(state, pod) for pod in moved)
    # A Pod can crash after an earlier sync has rightly decided to end the move.
    if state.old is not None or "ended" in record_of(find(state.claims, OLD)):
        is_needed = is_needed and state.move.needs_way_back
    return state._replace(
        move=state.move._replace(needs_way_back=is_needed, lacks_image=lacks_image)
    )


def _down_after_failed_pull(state: State) -> frozenset[str]:
    """Return the workloads that have no Ready Pod, and whose moved Pod cannot reach the registry."""
    moved = (pod for pod in state.apps if pod.name in state.move.had_worked)
    failing = {str(app_of(pod.obj)) for pod in moved if with_failed_pull(pod) is pod}
    serving = {app_of(pod.obj) for pod in state.apps if is_ready(pod.obj)}
    return frozenset(failing - serving)


def _is_settled(state: State, pod: Thing) -> bool:
    record = record_of(find(state.claims, OLD))
    now = now_of(state)
    if "returned" in record:
        # The return has detached the Pod, and its replacement stands for it.
        replacements = (e for e in state.apps if e.name.startswith(f"{pod.name}-extra-"))
        pod = next(replacements, pod) if is_detached(pod) else pod
        return _has_finished_return(pod, record["returned"], now)
    is_canary = changes_image(state) and node_of(pod) == record.get("successor")
    return is_healthy_or_back(pod.obj, now, SOAK if is_canary else timedelta(0))


def _has_finished_return(pod: Thing, began: str, now: str) -> bool:
    # A Pod gets only one more try, and the scheduler chooses its node.
    if node_of(pod) and pod.obj["metadata"]["creationTimestamp"] > began:
        return True
    # A return awaits no soak. `move_judge.left` verifies that its record keeps the old node protected.
    return is_healthy_or_back(pod.obj, now, timedelta(0)) or time_between(began, now) > RETURN_TIME


def _can_go_back(state: State) -> bool:
    """Return whether a move is in progress whose NodePool, NodeClaim and records are intact."""
    claim = find(state.claims, OLD)
    if state.pool is None or state.pool.deleting or claim is None or claim.deleting:
        return False
    return bool(state.move.began) and not state.move.is_damaged


def node_patched(state: State, host: Thing) -> None:
    """Judge a Node that a sync is about to store."""
    if host.name == OLD_NODE and state.move.needs_way_back and _can_go_back(state):
        expect(holds=is_protected(host.obj), promise="stop: the old node lost its protection")


def claim_patched(state: State, claim: Thing) -> None:
    """Judge a NodeClaim that a sync is about to store or delete."""
    if claim.name != OLD or not _can_go_back(state):
        return
    assert state.pool is not None
    record = record_of(claim)
    if not record or "ended" in record:
        expect(
            holds=not state.move.needs_way_back,
            promise="stop: the move ended while a moved Pod needed its way back",
        )
    is_late = time_between(state.move.began, now_of(state)) > RECOVERY_TIMEOUT
    if is_late or state.pool.note(names.ABORT) == OLD:
        return
    stored = record_of(find(state.claims, OLD))
    failed = _failed_workloads(record) - _failed_workloads(stored)
    if failed or ("returned" in record and "returned" not in stored):
        expect(
            holds=bool(failed) and failed <= state.move.lacks_image,
            promise="stop: went back early without an abort, or an outage from a failed pull",
        )


def _failed_workloads(record: Json) -> set[str]:
    return {each["workload"][2] for each in record.get("workloads", ()) if "failed_at" in each}


def _state_of_claim(state: State) -> str | None:
    claim = find(state.claims, OLD)
    return None if claim is None else claim.note(names.STATE)


def synced(state: State, new: State) -> None:
    """Judge a whole sync during which nothing else has happened."""
    if not _can_go_back(state):
        return
    assert state.pool is not None
    if new == state:
        waiting = _down_after_failed_pull(state) - _failed_workloads(
            record_of(find(state.claims, OLD))
        )
        expect(holds=not waiting, promise="stop: a workload stays down after a failed pull")
    policy = None if state.policy is None else state.policy.obj
    if not must_stop(state.pool.obj, policy):
        return
    # After a crash just before the delete, one sync either restores the state `moving` or completes the
    # delete, which `judge.deleted` judges.
    has_moved_on = _state_of_claim(new) == "moving" or new.ours != state.ours
    if _state_of_claim(state) == "draining" and has_moved_on:
        return
    assert new.pool is not None
    # A sync that finds a new hold only stores it, which causes the next sync.
    if state.pool.note(names.HOLD) is None and new.pool.note(names.HOLD) is not None:
        return
    # So does a patch of the budgets or of their record.
    has_new_record = new.pool.note(names.MANAGED_BUDGETS) != state.pool.note(names.MANAGED_BUDGETS)
    if has_new_record or new.pool.obj["spec"] != state.pool.obj["spec"]:
        return
    host = find(new.nodes, OLD_NODE)
    assert host is not None
    is_open = not host.obj["spec"].get("unschedulable") or (OLD_NODE, "cordon") in new.planted
    expect(holds=is_open, promise="stop: the old node stays cordoned")
    is_withdrawn = new.pool.note(names.ACTIVE_ROTATION_STATE) is None
    expect(holds=new.move.is_over or is_withdrawn, promise="stop: not recorded")
