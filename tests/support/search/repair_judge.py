"""The promises about the eviction of dead Pods, judged at each eviction and at rest.

Like :mod:`tests.support.search.judge`, this module does not ask the software.
"""

import json
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.writes import CloseNode, EvictDeadPod
from tests.support.api.live import Json
from tests.support.objects.workloads import is_ready
from tests.support.search.apps import node_of, ready_at
from tests.support.search.clock import now_of
from tests.support.search.evictions import after_eviction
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
        expect(holds=not is_stopped, promise="repair: evicted although the policy stops rotations")
        drifted = (claim for claim in request.claims if is_drifted(claim) and not claim.deleting)
        hosts = {f"node-{e.name}" for e in drifted if e.name not in _anchors(request.pool)}
        expect(holds=hosts <= closed, promise="repair: evicted while a Drifted node was open")


def evicted(state: State, pod: Thing) -> State:
    """Judge an eviction that the API server receives, and return the state after it."""
    since = ready_at(pod) or pod.obj["metadata"]["creationTimestamp"]
    lasted = datetime.fromisoformat(now_of(state)) - datetime.fromisoformat(since)
    is_dead = not is_ready(pod.obj) and lasted >= RECOVERY_TIMEOUT
    expect(holds=is_dead, promise="repair: evicted a Pod that is not dead")
    name = node_of(pod).removeprefix("node-")
    pool = state.pool
    assert pool is not None
    is_recorded = any(each["claim"] == name for each in _recorded(pool))
    expect(holds=is_recorded, promise="repair: evicted without a persisted decision")
    is_outdated = is_drifted(find(state.claims, name))
    expect(holds=is_outdated, promise="repair: evicted from a node that is not Drifted")
    expect(holds=name not in _anchors(pool), promise="repair: evicted from the way back")
    is_paused = pool.deleting or pool.note(names.FREEZE) or pool.note(names.HOLD)
    expect(holds=not is_paused, promise="repair: evicted in a pool that is paused or goes")
    return after_eviction(state, pod)


def may_stay_closed(state: State, pool: Thing, host: Thing) -> bool:
    """Return whether the Node is Drifted, has lost a dead Pod, and is only closed."""
    name = host.name.removeprefix("node-")
    has_lost_a_pod = any(each["claim"] == name for each in _recorded(pool))
    is_only_closed = host.note(names.SURGE_FOR) is None and host.note(names.CORDONED) is None
    is_suspect = has_lost_a_pod and is_drifted(find(state.claims, name))
    return state.policy is not None and is_suspect and is_only_closed
