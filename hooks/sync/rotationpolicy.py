"""The sync hook that computes the status of a RotationPolicy.

The hook has no child objects, and a healthy policy's status depends only on the objects in the request. When
Metacontroller writes the status, that triggers one more sync, which returns the same status.

Unknown values are omitted instead of being set to null. The API server drops nulls, so the stored
status would never match the response.
"""

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta

from hooks.protocol.common_fields import READY
from hooks.protocol.policy_request import PolicyRequest, parse_policy_sync
from hooks.rotation.model.durations import format_go_duration, format_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.reports.ready_condition import CONDITION_TRUE, group_selected_pools
from hooks.rotation.reports.status import PolicyStatus, PoolStatus, status_of
from hooks.rotation.reports.trouble_conditions import UNPROTECTED
from hooks.sync.nodepool import to_seconds


def sync(
    body: bytes,
    now: datetime,
    *,
    suspended: bool = False,
    summarize: Callable[[PolicyRequest, datetime], timedelta | None] | None = None,
    list_pools: Callable[[], tuple[Pool, ...]] = tuple,
) -> bytes:
    """Compute a RotationPolicy's status from Metacontroller's sync request, and return the JSON response.

    ``now`` must be timezone-aware. ``summarize`` emits the summary of a window, and returns how soon it
    needs another sync. ``list_pools`` is called only if the policy may have lost a NodePool. Raise
    ShapeError if the request body is invalid.
    """
    request = parse_policy_sync(body)
    pools = {pool.name: pool for pool in request.pools}
    if _may_have_lost_a_pool(request):
        pools = {pool.name: pool for pool in list_pools()} | pools
    status = status_of(
        request.policy,
        request.policies,
        tuple(pools.values()),
        request.conditions.get(READY),
        now,
        suspended=suspended,
        troubles=request.conditions,
    )
    if summarize is not None and (delay := summarize(request, now)):
        status = replace(status, resync_after=min(status.resync_after, delay))
    return render(status, request.last_sync)


def _may_have_lost_a_pool(request: PolicyRequest) -> bool:
    """Return whether a NodePool that the request lacks may have the drift block of this policy."""
    if isinstance(request.policy, Policy) and not request.policy.manage_budgets:
        return False
    if UNPROTECTED in request.conditions:
        return True
    governed = group_selected_pools(request.policy, request.policies, request.pools).governed
    return not governed or len(governed) < request.matched


def render(status: PolicyStatus, last_sync: datetime | None = None) -> bytes:
    """Return the RotationPolicy sync response for a status as JSON. Equal statuses give identical bytes.

    The response replaces the whole status, so it repeats ``last_sync``, which the NodePool syncs write.
    """
    response: dict[str, object] = {
        "status": _without_none(
            observedGeneration=status.generation,
            lastSyncAt=_format_optional_time(last_sync),
            matchedNodePools=status.matched,
            rotatingNodePools=status.rotating,
            windowOpen=status.window_open,
            nextWindow=_format_optional_time(status.next_window),
            heldBy=",".join(status.held_by) or None,
            pools=[_pool_status(pool) for pool in status.pools],
            conditions=_conditions(status),
        ),
        "children": [],
        "resyncAfterSeconds": to_seconds(status.resync_after),
    }
    return json.dumps(response, separators=(",", ":"), ensure_ascii=False).encode()


def _conditions(status: PolicyStatus) -> list[dict[str, str]]:
    ready = status.ready
    # Ready stays first, because users read it as `.status.conditions[0]`.
    conditions = [_condition(READY, ready.status, ready.reason.value, ready.message, ready.since)]
    for kind, each in status.troubles.items():
        conditions.append(_condition(kind, CONDITION_TRUE, each.reason, each.message, each.since))
    return conditions


def _condition(
    kind: str, status: str, reason: str, message: str, since: datetime
) -> dict[str, str]:
    return {
        "type": kind,
        "status": status,
        "reason": reason,
        "message": message,
        "lastTransitionTime": format_timestamp(since),
    }


def _pool_status(pool: PoolStatus) -> dict[str, object]:
    return _without_none(
        name=pool.name,
        phase=pool.phase.value,
        nodeClaim=pool.node_claim,
        rotations=[{"nodeClaim": claim, "phase": phase} for claim, phase in pool.rotations] or None,
        ageThreshold=None if pool.age_threshold is None else format_go_duration(pool.age_threshold),
        capacity=pool.capacity,
        lastRotationAt=_format_optional_time(pool.last_rotation_at),
        findings=list(pool.findings) or None,
        verifying=pool.verifying or None,
        canary=pool.canary,
        halted=pool.halted or None,
        driftLoop=pool.drift_loop or None,
        rotateNowUntil=_format_optional_time(pool.rotate_now_until),
        returnedNodes=pool.returned_nodes or None,
    )


def _format_optional_time(at: datetime | None) -> str | None:
    return None if at is None else format_timestamp(at)


def _without_none(**fields: object) -> dict[str, object]:
    return {name: value for name, value in fields.items() if value is not None}
