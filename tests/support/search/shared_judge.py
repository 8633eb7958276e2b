"""The promises about a workload that several moves share, judged at each start, eviction and delete.

This module takes the place of :mod:`tests.support.search.move_judge` in a state that has ``shared`` facts,
and does not ask the software either. All of that state's ``apps`` belong to one Deployment.
"""

import json
from collections.abc import Iterable
from typing import Final

from hooks import names
from hooks.rotation.model.writes import EvictPods
from tests.support.journeys.way_back import is_protected
from tests.support.objects.workloads import is_ready
from tests.support.objects.world import DUE
from tests.support.search.apps import node_of, ready_at, reports_error, unready
from tests.support.search.deployments import replicas_of
from tests.support.search.evictions import after_eviction
from tests.support.search.move_judge import record_of
from tests.support.search.promises import LANES, expect
from tests.support.search.state import Flight, SharedFacts, State, find
from tests.support.search.things import Thing

SHARE: Final = 3
"""How many of the eight Pods may be on nodes in rotation, under ``maxUnavailable: 40%``."""
QUARTER: Final = 2


def _facts(state: State) -> SharedFacts:
    assert state.shared is not None
    return state.shared


def _is_original(pod: Thing) -> bool:
    return bool(pod.obj["metadata"]["creationTimestamp"] == DUE)


def _claim_of(state: State, pod: Thing) -> Thing | None:
    return find(state.claims, node_of(pod).removeprefix("node-"))


def _anchors(pool: Thing) -> dict[str, str]:
    """Return the prefix of the lane of each NodeClaim that is being rotated."""
    anchors = {pool.note(lane + names.ACTIVE_ROTATION): lane for lane in LANES}
    return {name: lane for name, lane in anchors.items() if name is not None}


def _others_that_went_back(pool: Thing | None, claim: Thing) -> list[str]:
    """Return the other NodeClaims with a return that the NodePool has recorded during the claim's attempt."""
    assert pool is not None
    returns = json.loads(pool.note(names.RETURNS) or "{}").get("moves", ())
    started = claim.note(names.STARTED_AT) or ""
    return [e["claim"] for e in returns if e["claim"] != claim.name and e["at"] >= started]


def read(state: State) -> State:
    """Return the state that remembers how many Pods a sync finds Ready before the first move."""
    if state.shared is None or any(record_of(claim) for claim in state.claims):
        return state
    ready = sum(is_ready(pod.obj) for pod in state.apps)
    return state._replace(shared=state.shared._replace(ready_before=ready))


# --- The share. ---


def _stays_within_share(state: State, claims: set[str], pods: Iterable[Thing]) -> None:
    there = sum(node_of(pod).removeprefix("node-") in claims for pod in pods)
    evicted = sum(claim in claims for claim, _ in _facts(state).evicted)
    expect(
        holds=len(claims) == 1 or there + evicted <= SHARE,
        promise="shared: more Pods are in rotation than the share allows",
    )


def started(state: State, new: Thing) -> None:
    """Judge an update of the NodePool that starts a rotation."""
    # A replacement can land on a node between a sync's reads and the update. `patched` counts those too.
    _stays_within_share(state, set(_anchors(new)), filter(_is_original, state.apps))


def patched(state: State, claim: Thing) -> State:
    """Judge a patch of a NodeClaim, and return the state that remembers whether its move has ended."""
    facts = _facts(state)
    record = record_of(claim)
    if not record:
        evicted = frozenset(each for each in facts.evicted if each[0] != claim.name)
        facts = facts._replace(evicted=evicted, over=facts.over - {claim.name})
    elif not record_of(find(state.claims, claim.name)):
        moving = {each.name for each in state.claims if record_of(each)}
        _stays_within_share(state, moving | {claim.name}, state.apps)
    if record.keys() & {"stopped", "returned", "ended"}:
        facts = facts._replace(over=facts.over | {claim.name})
    return state._replace(shared=facts)


# --- Evictions. ---


def decided(state: State, flight: Flight) -> None:
    """Judge the evictions of healthy Pods that a lane plans, by what has been true since its pass began."""
    for write in (job.write for job in flight.jobs):
        if not isinstance(write, EvictPods) or not write.pods[0].was_ready:
            continue
        claim = find(state.claims, write.claim)
        assert claim is not None
        expect(
            holds=not _others_that_went_back(flight.seen.pool, claim),
            promise="shared: evicted after another move had gone back",
        )
        still_unready = {pod.name for pod in unready(state)}
        pods = [pod for pod in flight.seen.apps if pod.name in still_unready]
        replacements = [pod for pod in pods if not is_ready(pod.obj) and not _is_original(pod)]
        # The Pod of a move that has ended only makes the workload degraded.
        moved = {name for of, name in _facts(state).evicted if find(state.claims, of)}
        fails = any(reports_error(pod) for pod in replacements if pod.name in moved)
        expect(holds=not fails, promise="shared: evicted while a moved Pod fails")
        missing = len({*replacements, *(pod for pod in pods if pod.uid in flight.evicted)})
        expect(
            holds=missing + min(write.count, len(write.pods)) <= QUARTER,
            promise="shared: more than a quarter of the Pods would be missing",
        )


def evicted(state: State, pod: Thing) -> State:
    """Judge an eviction that the API server receives, and return the state after it."""
    pool, claim, facts = state.pool, _claim_of(state, pod), _facts(state)
    assert pool is not None
    if not is_ready(pod.obj) and not _is_original(pod):
        is_return = pool.note(names.RETURNS) is not None
        expect(holds=is_return, promise="shared: sent a Pod back before a return was persisted")
        facts = facts._replace(sent_back=facts.sent_back | {pod.name})
        return after_eviction(state, pod)._replace(shared=facts)
    is_moving = claim is not None and claim.note(names.STATE) == "moving"
    expect(holds=is_moving, promise="shared: evicted a Pod off a node without a move")
    assert claim is not None
    lane = _anchors(pool).get(claim.name)
    is_decided = lane is not None and pool.note(lane + names.ACTIVE_ROTATION_STATE) == "draining"
    expect(holds=is_decided, promise="shared: evicted without a persisted decision")
    is_aborted = pool.note(f"{lane}{names.ABORT}") == claim.name
    is_stopped = is_aborted or pool.note(names.FREEZE) is not None or claim.name in facts.over
    expect(holds=not is_stopped, promise="shared: evicted after the move had stopped")
    facts = facts._replace(
        evicted=facts.evicted | {(claim.name, pod.name)}, sent_back=facts.sent_back - {pod.name}
    )
    return after_eviction(state, pod)._replace(shared=facts)


# --- The old nodes. ---


def deleted(state: State, claim: Thing) -> None:
    """Judge the delete of an old NodeClaim."""
    facts = _facts(state)
    is_advancing = bool(record_of(claim)) and claim.name not in facts.over
    expect(holds=is_advancing, promise="shared: deleted without a move, or after it had stopped")
    expect(
        holds=not _others_that_went_back(state.pool, claim),
        promise="shared: deleted after another move had gone back",
    )
    failed_by_themselves = sum(map(_is_original, unready(state)))
    wanted = min(facts.ready_before, replicas_of(state.deployment) - failed_by_themselves)
    expect(
        holds=sum(is_ready(pod.obj) for pod in state.apps) >= wanted,
        promise="shared: deleted before the workload had its Ready Pods again",
    )


def node_patched(state: State, host: Thing) -> None:
    """Judge a Node that a sync is about to store."""
    claim = find(state.claims, host.name.removeprefix("node-"))
    if state.shared is None or state.pool is None or state.pool.deleting or claim is None:
        return
    # A Pod gets only one more try, and the scheduler chooses its node.
    moved = {name for of, name in state.shared.evicted if of == claim.name} - state.shared.sent_back
    is_needed = any(ready_at(pod) is None for pod in state.apps if pod.name in moved)
    if is_needed and not claim.deleting:
        expect(holds=is_protected(host.obj), promise="shared: an old node lost its protection")


def synced(state: State, new: State) -> None:
    """Judge a state in which a whole sync changes nothing."""
    if state.shared is None or new != state or state.pool is None or state.pool.deleting:
        return
    for claim in state.claims:
        if not claim.deleting and record_of(claim) and _others_that_went_back(state.pool, claim):
            host = find(state.nodes, f"node-{claim.name}")
            assert host is not None
            is_open = host.note(names.CORDONED) is None
            expect(
                holds=claim.name in state.shared.over and is_open,
                promise="shared: a move continues after another has gone back",
            )
