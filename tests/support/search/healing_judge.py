"""The promises of healing, judged at each eviction, deletion and detach of a dead Pod, and at rest.

Like :mod:`tests.support.search.judge`, this module does not ask the software.
"""

import json
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.healing import Removal
from hooks.rotation.model.writes import CloseNode, EvictDeadPod
from tests.support.api.live import Json
from tests.support.objects.workloads import is_ready
from tests.support.search.apps import node_of, ready_at
from tests.support.search.clock import now_of
from tests.support.search.detaching import after_detach, is_refused
from tests.support.search.evictions import after_eviction
from tests.support.search.hands import Effect
from tests.support.search.promises import LANES, expect
from tests.support.search.state import Groups, Job, State, find
from tests.support.search.things import Thing

RECOVERY_TIMEOUT: Final = timedelta(minutes=5)


def is_drifted(claim: Thing | None) -> bool:
    conditions = () if claim is None else claim.obj["status"]["conditions"]
    return any(each["type"] == "Drifted" and each["status"] == "True" for each in conditions)


def _recorded(pool: Thing) -> list[Json]:
    """Return the NodePool's evictions that have not been in vain."""
    evictions = json.loads(pool.note(names.REPAIR) or "{}").get("evictions", ())
    return [each for each in evictions if not each.get("in_vain")]


def _anchors(pool: Thing) -> set[str | None]:
    return {pool.note(lane + names.ACTIVE_ROTATION) for lane in LANES}


def decided(state: State, request: Groups, jobs: Iterable[Job]) -> None:
    """Judge the evictions that a sync plans by its request and its policy."""
    closed = {host.name for host in request.nodes if host.note(names.CLOSED_AT)}
    for write in (job.write for job in jobs):
        if isinstance(write, CloseNode):
            closed.add(write.node)
        if not isinstance(write, EvictDeadPod):
            continue
        assert request.pool is not None
        assert state.policy is not None
        spec = state.policy.obj["spec"]
        is_stopped = spec.get("suspend") or "holdWhile" in spec["safety"]
        expect(holds=not is_stopped, promise="healing: evicted although the policy stops rotations")
        drifted = (claim for claim in request.claims if is_drifted(claim) and not claim.deleting)
        hosts = {f"node-{e.name}" for e in drifted if e.name not in _anchors(request.pool)}
        expect(holds=hosts <= closed, promise="healing: evicted while a Drifted node was open")
        pod = find(state.apps, write.name)
        assert pod is not None
        # Nothing is known against the node of a Pod that has worked there, until a sibling works elsewhere.
        has_evidence = ready_at(pod) is None or any(is_ready(each.obj) for each in state.apps)
        expect(
            holds=has_evidence
            or write.removal is Removal.DETACH
            or not spec["safety"]["detachPods"],
            promise="healing: stopped a Pod that could have recovered",
        )


def removed(state: State, write: EvictDeadPod, effect: Effect) -> State:
    """Judge a removal that the API server receives, and return the state after it."""
    if effect.deleted_app is not None:
        return _deleted(state, write, effect.deleted_app)
    for pod in effect.evicted_pods:
        _is_dead_and_decided(state, write, pod, "evicted")
        state = after_eviction(state, pod)
    for pod in effect.patched_pods:
        _is_dead_and_decided(state, write, pod, "detached")
        may_detach = state.policy is not None and state.policy.obj["spec"]["safety"]["detachPods"]
        expect(holds=may_detach, promise="healing: detached a Pod without detachPods")
        state, _ = after_detach(state, pod)
    return state


def _deleted(state: State, write: EvictDeadPod, pod: Thing) -> State:
    _is_dead_and_decided(state, write, pod, "deleted")
    is_kept = is_refused(pod, state.apps, state.min_available)
    expect(holds=is_kept, promise="healing: deleted a Pod that no PDB keeps")
    return after_eviction(state, pod)


def _is_dead_and_decided(state: State, write: EvictDeadPod, pod: Thing, taken: str) -> None:
    expect(holds=pod.uid == write.uid, promise=f"healing: {taken} a Pod with another UID")
    expect(holds=not is_ready(pod.obj), promise=f"healing: {taken} a Ready Pod")
    since = ready_at(pod) or pod.obj["metadata"]["creationTimestamp"]
    lasted = datetime.fromisoformat(now_of(state)) - datetime.fromisoformat(since)
    expect(holds=lasted >= RECOVERY_TIMEOUT, promise=f"healing: {taken} a Pod that is not dead")
    name = node_of(pod).removeprefix("node-")
    pool = state.pool
    assert pool is not None
    is_recorded = any(each["claim"] == name for each in _recorded(pool))
    expect(holds=is_recorded, promise=f"healing: {taken} without a persisted decision")
    is_outdated = is_drifted(find(state.claims, name))
    expect(holds=is_outdated, promise=f"healing: {taken} from a node that is not Drifted")
    expect(holds=name not in _anchors(pool), promise=f"healing: {taken} from the way back")
    is_paused = pool.deleting or pool.note(names.FREEZE) or pool.note(names.HOLD)
    expect(holds=not is_paused, promise=f"healing: {taken} in a pool that is paused or goes")


def may_stay_closed(state: State, pool: Thing, host: Thing) -> bool:
    """Return whether the Node is Drifted, has lost a dead Pod, and is only closed."""
    name = host.name.removeprefix("node-")
    has_lost_a_pod = any(each["claim"] == name for each in _recorded(pool))
    is_only_closed = host.note(names.SURGE_FOR) is None and host.note(names.CORDONED) is None
    is_suspect = has_lost_a_pod and is_drifted(find(state.claims, name))
    return state.policy is not None and is_suspect and is_only_closed
