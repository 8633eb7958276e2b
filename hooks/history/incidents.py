"""Derives failed verifications, halts, holds and evictions of dead Pods from a NodePool's annotations.

A node's record is written when the node is gone, which is before its rotation is verified. The verdict is
therefore kept in the NodeInventory.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks import names
from hooks.history.attempts import MAX_MESSAGE
from hooks.history.model import DEAD_PODS_EVICTED, HALTED, ON_HOLD, VERIFICATION_FAILED, Incident
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.records import Workload
from hooks.rotation.model.writes import EmitEvent, EvictDeadPod
from hooks.rotation.state.halt import describe_failure, halt_of, name_workloads

MAX_INCIDENTS: Final = 100
_MAX_OF_A_TYPE: Final = 30
"""A flapping query or a sick app must not push the halts out of the inventory."""
_MAX_WORKLOADS: Final = 10


def incidents_in(
    pool: Pool, policy: Policy | None, decisions: Sequence[Decision]
) -> Iterator[Incident]:
    """Yield the incidents that the NodePool's annotations show now."""
    if pool.hold is not None:
        yield Incident(ON_HOLD, pool.hold.since, "", pool.hold.cause[:MAX_MESSAGE])
    writes = [write for each in decisions for write in each.writes]
    if pool.last_eviction > ALWAYS and any(isinstance(w, EvictDeadPod) for w in writes):
        yield _evicted(pool, pool.last_eviction)
    for claim in {each.claim for each in pool.unrecovered.broken}:
        broken = [each for each in pool.unrecovered.broken if each.claim == claim]
        workloads = [each.workload for each in broken]
        cause = next((f" {each.cause}." for each in broken if each.cause), "")
        what = f"{name_workloads(workloads)} did not recover after NodeClaim {claim} was rotated."
        yield _failed(broken[0].started, claim, what + cause, workloads)
    if (failures := pool.halt) is None:
        return
    failed = _failed(failures.at, failures.claim, describe_failure(failures), failures.workloads)
    yield failed
    if policy is not None and halt_of(pool, policy):
        events = (write for write in writes if isinstance(write, EmitEvent))
        why = next((each.note for each in events if each.reason == names.ROTATION_RESUMED), "")
        yield replace(failed, type=HALTED, message="", resume_message=why)


def _failed(at: datetime, claim: str, message: str, workloads: Sequence[Workload]) -> Incident:
    titles = tuple(each.title for each in workloads[:_MAX_WORKLOADS])
    return Incident(
        VERIFICATION_FAILED, at.replace(microsecond=0), claim, message[:MAX_MESSAGE], titles
    )


def _evicted(pool: Pool, at: datetime) -> Incident:
    latest = [each for each in pool.evictions if each.at == at]
    workloads = list({each.workload.identity: each.workload for each in latest}.values())
    claims = format_name_list(sorted({each.claim for each in latest}), 3)
    message = f"Dead Pods of {name_workloads(workloads)} were evicted from the Drifted NodeClaim {claims}."
    return replace(_failed(at, "", message, workloads), type=DEAD_PODS_EVICTED)


def is_halt_over(pool: Pool, policy: Policy | None) -> bool:
    """Return whether the NodePool is known not to be halted. A halt outlasts a missing policy."""
    return pool.halt is None or (policy is not None and halt_of(pool, policy) is None)


def merge_incidents(views: Iterable[Incident]) -> tuple[Incident, ...]:
    """Return the newest incidents, oldest first, with all views of the same incident joined into one."""
    failed: dict[str, Incident] = {}
    halts: list[Incident] = []
    frequent: dict[str, dict[datetime, Incident]] = {ON_HOLD: {}, DEAD_PODS_EVICTED: {}}
    for each in sorted(views, key=lambda e: (e.at, len(e.workloads), e.message)):
        if each.type in frequent:
            frequent[each.type].setdefault(each.at, each)
        elif each.type != HALTED:
            failed[each.node_claim or each.at.isoformat()] = each
        elif halts and each.at <= (halts[-1].resumed_at or NEVER):
            # A failure during a halt, such as that of another NodePool, begins no second halt.
            known = halts[-1]
            halts[-1] = replace(
                known,
                resumed_at=min(filter(None, (known.resumed_at, each.resumed_at)), default=None),
                resume_message=max(known.resume_message, each.resume_message),
            )
        else:
            halts.append(each)
    latest = (e for group in frequent.values() for e in list(group.values())[-_MAX_OF_A_TYPE:])
    merged = sorted(
        (*failed.values(), *halts, *latest),
        key=lambda e: (e.at, e.type == HALTED, e.node_claim),
    )
    return tuple(merged[-MAX_INCIDENTS:])
