"""What becomes of a request to renew nodes: what is in its way, and by when it will be done.

Owns that estimate, which takes each rotation to go well and to last as long as the policy expects.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import datetime

from hooks import names
from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import Claim, Observation, Policy
from hooks.rotation.policy.chances import open_spans
from hooks.rotation.policy.due import is_due, order_key
from hooks.rotation.policy.feasibility import listed
from hooks.rotation.policy.findings import findings
from hooks.rotation.policy.governance import Governance, Kind, govern
from hooks.rotation.policy.schedule import Schedule, derive, failure_pause
from hooks.rotation.policy.unrotatable import unrotatable
from hooks.rotation.policy.windows import HORIZON
from hooks.rotation.reports.held_by import policy_holds, pool_holds


@dataclass(frozen=True, slots=True)
class Outlook:
    """With ``done_by``, all obstacles end by themselves, and it counts them."""

    obstacles: tuple[str, ...] = ()
    done_by: datetime | None = None


def outlook(obs: Observation, asked: Collection[str]) -> Outlook:
    """The outlook of the claims with these names; ``obs.nodes`` are all Nodes of the pool."""
    governance = govern(obs.policies, obs.pool.labels)
    policy = governance.policy
    if policy is None:
        return Outlook((_not_governed(governance),))
    schedule = derive(policy, obs.pool, obs.now)
    holds = (
        *policy_holds(policy, obs.now, suspended=obs.suspended),
        *pool_holds(obs.pool, policy, obs.now),
    )
    opted_out = {node.name for node in obs.nodes if node.opted_out}
    mine = [claim for claim in obs.claims if claim.name in asked]
    lasting = (*_findings(obs, policy, schedule), *_passed_over(mine, opted_out))
    obstacles = (*(hold.why for hold in holds), *lasting)
    if lasting or not mine or any(hold.until is None for hold in holds):
        return Outlook(obstacles)
    last = max(map(order_key, mine))
    queue = [
        claim
        for claim in sorted(obs.claims, key=order_key)
        if order_key(claim) <= last
        and claim.ready
        and not (claim.deleting or claim.node_name in opted_out)
    ]
    for start in _starts(obs, policy, schedule):
        # Whoever is due by then with an earlier deadline goes first, asked for or not.
        due = (
            one
            for one in queue
            if one.name in asked or is_due(policy, obs.pool, one, schedule, start)
        )
        chosen = next(due, None)
        if chosen is None or chosen is queue[-1]:
            return Outlook(obstacles, start + schedule.t_rot_est)
        queue.remove(chosen)
    return Outlook((*obstacles, "the windows that are left in the coming year don't suffice"))


def _not_governed(governance: Governance) -> str:
    policies = " and ".join(governance.names)
    if governance.kind is Kind.CONFLICT:
        return f"policies {policies} select the NodePool with equally many constraints"
    if governance.kind is Kind.INVALID:
        return f"its policy {policies} is invalid: noderotation check says why"
    return "no policy selects the NodePool: apply a RotationPolicy that matches its labels"


def _findings(obs: Observation, policy: Policy, schedule: Schedule) -> Iterator[str]:
    for found in findings(policy, obs.pool, (), schedule, obs.now):
        if found.severity == "fatal" or found.code == Code.NO_HEADROOM:
            yield found.message
    yield from (
        found.message
        for found in unrotatable(policy, obs.pool)
        if found.code != ObjectCode.DRIFT_OUTSIDE_WINDOWS
    )
    if obs.pool.static and policy.fallback and not policy.recreate:
        yield "a static NodePool (spec.replicas) gives up a node only just before its deadline"


def _passed_over(claims: list[Claim], opted_out: set[str]) -> Iterator[str]:
    kept = sorted(claim.name for claim in claims if claim.node_name in opted_out)
    if kept:
        yield f"opted out by {names.DO_NOT_DISRUPT} on the Node: {listed(kept)}"
    unready = sorted(claim.name for claim in claims if not claim.ready)
    if unready:
        yield f"passed over while not Ready: {listed(unready)}"


def _starts(obs: Observation, policy: Policy, schedule: Schedule) -> Iterator[datetime]:
    """When rotations can start within a year, if no lane waits for another's workloads."""
    pool = obs.pool
    pauses = (
        (pool.last_rotation_at, policy.cooldown_after),
        (pool.last_failure_at, failure_pause(policy)),
        (obs.now if pool.delete_decided else None, schedule.service),
    )
    ends = (shifted(since, pause) for since, pause in pauses if isinstance(since, datetime))
    at = max(end for end in (obs.now, pool.freeze, *ends) if isinstance(end, datetime))
    for span in open_spans(policy, obs.now, obs.now + HORIZON):
        at = max(at, span.start)
        while at < span.end:
            yield from [at] * policy.parallelism
            at += schedule.service
