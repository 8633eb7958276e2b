"""Predict when the nodes that a user named in ``noderotation rotate`` are rotated, and what blocks them.

The estimate comes from the same simulation as ``plan`` and ``status``. It assumes that no rotation attempt
fails at random.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from datetime import datetime

from forecast.model import causes
from forecast.model.fleet import Fleet
from forecast.model.linked_pools import linked_pools
from forecast.model.plan import initial_states_of
from forecast.model.simulated_node import Assumptions, SimulatedNode
from forecast.model.simulation import simulate_until
from hooks.rotation.checks.hazards import blocking_hazard
from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.findings import findings
from hooks.rotation.policy.governance import Governance, GovernanceKind, resolve_governance
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.unrotatable import unrotatable_findings
from hooks.rotation.policy.windows import HORIZON
from hooks.rotation.reports.held_by import policy_held_by, pool_held_by
from hooks.rotation.state.halt import describe_halt, halt_of
from hooks.values import value_class


@value_class
class RequestEstimate:
    """A prediction of when the rotations that a user requested will be done, and of what delays them.

    ``done_by`` is None if no completion time can be predicted.
    """

    obstacles: tuple[str, ...] = ()
    # If this time is set, all obstacles are temporary, and the time includes the wait for them.
    done_by: datetime | None = None
    notes: tuple[str, ...] = ()
    """The kinds of objects that the estimate could not take into account, one sentence for each."""


def estimate_request(
    fleet: Fleet, pool: Pool, asked: Collection[str], now: datetime
) -> RequestEstimate:
    """Predict when the NodeClaims named in ``asked`` will be rotated, and list anything that blocks them.

    The cluster objects in ``fleet`` must already have the annotations that request these rotations.
    """
    governance = resolve_governance(fleet.policies, pool.labels)
    policy = governance.policy
    if policy is None:
        return RequestEstimate((_explain_missing_policy(governance),))

    def is_requested(node: SimulatedNode) -> bool:
        return node.claim.name in asked

    pauses = (
        *policy_held_by(policy, now, suspended=fleet.suspended),
        *pool_held_by(pool, policy, now),
    )
    initial_states = initial_states_of(fleet, now, linked_pools(fleet, pool, now))
    nodes = [node for state in initial_states for node in state.lives if is_requested(node)]
    lasting_obstacles = (*_blocking_findings(pool, policy, now), *_never_rotated(nodes))
    # The full description of a halt also names the workloads and the images.
    halt = halt_of(pool, policy)
    obstacles = (
        *(() if halt is None else (describe_halt(pool.name, halt),)),
        *(causes.as_sentence(pause.why) for pause in pauses if pause.word != "halted"),
        *lasting_obstacles,
        *_skipped_for_pods(nodes, policy, now),
    )
    leaving = sorted(set(asked) - {node.claim.name for node in nodes})
    if leaving and not pool.deleting:
        obstacles += (f"These NodeClaims are already being deleted: {format_name_list(leaving)}.",)
    if halt or lasting_obstacles or not nodes or any(pause.until is None for pause in pauses):
        return RequestEstimate(obstacles)
    # Nobody knows when a protected Job finishes, and a promise must not rest on the plan's guess.
    if any(node.load.awaits_jobs for node in nodes):
        return RequestEstimate(obstacles)
    results = simulate_until(initial_states, now, Assumptions(span=HORIZON), is_requested)
    nodes = [node for node in results.get(pool.name, nodes) if is_requested(node)]
    late = sorted(node.claim.name for node in nodes if node.missed)
    if late:
        why = f"These NodeClaims will expire before they can be rotated: {format_name_list(late)}."
        return RequestEstimate((*obstacles, why))
    ends = [node.rotation.end for node in nodes if node.rotation and node.rotation.end]
    if len(ends) < len(nodes):
        why = (
            "Some of the requested nodes will not be rotated within a year. Run `noderotation plan`"
            " to see why."
        )
        return RequestEstimate((*obstacles, why))
    return RequestEstimate(obstacles, max(ends))


def _explain_missing_policy(governance: Governance) -> str:
    """Return a message that explains why no RotationPolicy applies to the NodePool."""
    policies = " and ".join(governance.names)
    if governance.kind is GovernanceKind.CONFLICT:
        return (
            f"RotationPolicies {policies} select the NodePool with equally specific selectors, so"
            " none of them applies. Make one nodePoolSelector more specific."
        )
    if governance.kind is GovernanceKind.INVALID:
        return f"RotationPolicy {policies} is invalid. Run `noderotation check` to see why."
    return (
        "No RotationPolicy selects the NodePool. Apply a RotationPolicy whose nodePoolSelector"
        " matches the NodePool's labels."
    )


def _blocking_findings(pool: Pool, policy: Policy, now: datetime) -> Iterator[str]:
    """Yield a message for each configuration problem that keeps the NodePool's nodes from being rotated."""
    for finding in findings(Timetable(policy, pool, now), (), now):
        if finding.severity == "fatal" or finding.code == Code.NO_HEADROOM:
            yield finding.message
    yield from (
        finding.message
        for finding in unrotatable_findings(policy, pool)
        if finding.code not in {ObjectCode.DRIFT_OUTSIDE_WINDOWS, ObjectCode.RECREATE_UNNEEDED}
    )
    if pool.static and policy.fallback and not policy.recreate:
        yield (
            "The NodePool has a fixed number of nodes (spec.replicas), so no replacement node "
            "can be added first. Because surge.forcefulFallback is enabled, each node is "
            "drained shortly before it expires."
        )


def _skipped_for_pods(
    nodes: Sequence[SimulatedNode], policy: Policy, now: datetime
) -> Iterator[str]:
    """Yield a message for each of the ``nodes`` that is skipped because its drain would harm a Pod."""
    for node in nodes:
        hazards = () if node.skip_cause else node.load.hazards_at(now)
        hazard = blocking_hazard(hazards, policy, node.claim, now, last_chance=False)
        if hazard is not None:
            yield f"NodeClaim {node.claim.name} is skipped for now. {causes.with_period(hazard.detail)}"


def _never_rotated(nodes: Sequence[SimulatedNode]) -> Iterator[str]:
    """Yield one message for each lasting reason to skip some of the ``nodes``, such as do-not-disrupt.

    The message gives the reason and the names of the affected NodeClaims.
    """
    skipped = defaultdict(list)
    for node in nodes:
        if node.skip_cause is not None:
            skipped[node.skip_cause.code].append(node.claim.name)
    for code, claims in skipped.items():
        listed = format_name_list(sorted(claims))
        yield f"These NodeClaims cannot be rotated because {causes.meaning(code)}: {listed}."
