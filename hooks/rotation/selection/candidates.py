"""Which NodeClaims could be rotated now, in which order; with a census of all that are passed over."""

from __future__ import annotations

from collections import Counter
from datetime import datetime

from hooks import names
from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import Claim, ClaimState, Malformed, Node, Observation, Policy
from hooks.rotation.policy.due import due_at, has_only_drifted, is_due, order_key
from hooks.rotation.policy.schedule import Schedule, backoff
from hooks.rotation.state.lanes import other_anchors

TOO_YOUNG = "tooYoung"
DELETING = "deleting"
NOT_READY = "notReady"
NO_NODE = "noNode"
IN_BACKOFF = "inBackoff"
IN_FLIGHT = "inFlight"
UNREADABLE = "unreadable"
OPTED_OUT = "optedOut"
DISRUPTED = "disrupted"
NO_SUCCESSOR = "noSuccessor"
ENDLESS_DRAIN = "endlessDrain"
WORKLOAD_BUSY = "workloadBusy"


def backoff_until(policy: Policy, claim: Claim) -> datetime | Malformed | None:
    """When a failed claim may try again; Malformed keeps it shut for good."""
    if isinstance(claim.failed_at, Malformed):
        return claim.failed_at
    if claim.failed_at is None:
        return None
    return shifted(claim.failed_at, backoff(policy, claim.retry_count))


def is_backing_off(policy: Policy, claim: Claim, now: datetime) -> bool:
    """Whether a failed claim still has to wait (retryBackoff doubling, capped 8 times)."""
    until = backoff_until(policy, claim)
    return isinstance(until, Malformed) or (until is not None and now < until)


def is_eligible(obs: Observation, policy: Policy, schedule: Schedule, claim: Claim) -> bool:
    """Whether the claim could be rotated now, by what itself tells and is remembered of its Node."""
    return _passed_over(obs, policy, schedule, claim) is None


def in_line(
    obs: Observation, policy: Policy, schedule: Schedule
) -> tuple[list[Claim], Counter[str], datetime | None]:
    """The eligible claims by deadline, why the others aren't, and when the next of those will be."""
    census: Counter[str] = Counter()
    edges: list[datetime] = []
    due: list[Claim] = []
    taken = other_anchors(obs.pool)
    for claim in obs.claims:
        why = IN_FLIGHT if claim.name in taken else _passed_over(obs, policy, schedule, claim)
        if why is None:
            due.append(claim)
            continue
        census[why] += 1
        edge = _edge(obs, policy, schedule, claim, why)
        if edge is not None and edge > obs.now:
            edges.append(edge)
    due.sort(key=lambda c: (has_only_drifted(policy, obs.pool, c, schedule, obs.now), order_key(c)))
    return due, census, min(edges, default=None)


def _passed_over(obs: Observation, policy: Policy, schedule: Schedule, claim: Claim) -> str | None:
    why = _unfit(claim)
    if why is not None:
        return why
    if not is_due(policy, obs.pool, claim, schedule, obs.now):
        return TOO_YOUNG
    if claim.state is ClaimState.FAILED and is_backing_off(policy, claim, obs.now):
        return IN_BACKOFF
    known = obs.examined.get(claim.uid)
    return OPTED_OUT if known is not None and known.why == OPTED_OUT else None


def _unfit(claim: Claim) -> str | None:
    if claim.deleting or claim.state is ClaimState.EXPIRED:
        return DELETING
    if isinstance(claim.state, Malformed):
        return UNREADABLE
    if claim.state in {ClaimState.PENDING, ClaimState.DRAINING}:
        return IN_FLIGHT
    if not claim.node_name:
        return NO_NODE
    return None if claim.ready else NOT_READY


def _edge(
    obs: Observation, policy: Policy, schedule: Schedule, claim: Claim, why: str
) -> datetime | None:
    if why == TOO_YOUNG:
        return due_at(policy, obs.pool, claim, schedule, obs.now)
    if why == IN_BACKOFF:
        until = backoff_until(policy, claim)
        return until if isinstance(until, datetime) else None
    return None


def unfit_node(node: Node) -> str | None:
    """Why the Node of an eligible claim is passed over."""
    if node.deleting:
        return DELETING
    if node.opted_out:
        return OPTED_OUT
    if any(taint.key == names.DISRUPTED_TAINT for taint in node.taints):
        return DISRUPTED
    return None if node.ready else NOT_READY


def near_deadline_hosts(
    obs: Observation, policy: Policy, schedule: Schedule, candidate: str
) -> tuple[str, ...]:
    """Host names of the other claims that are due: a placeholder had better not land there."""
    due = (
        claim
        for claim in obs.claims
        if claim.name != candidate
        and claim.node_name
        and is_due(policy, obs.pool, claim, schedule, obs.now)
    )
    return tuple(claim.hostname or claim.node_name for claim in sorted(due, key=order_key))
