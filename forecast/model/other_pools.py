"""Find out whether other NodePools can provide a node's successor (``surge.successorNodePools``).

The forecast does not predict which of them Karpenter chooses. A freeze ends by itself, so a frozen NodePool
counts here, although the hook server cannot use it yet.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime
from typing import Final

from forecast.model.fleet import Fleet
from hooks.rotation.checks.successor_pools import (
    Policies,
    choose_pools,
    selected_pools,
    why_unusable,
)
from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.moves import Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import pods_with_volumes
from hooks.rotation.move.repairs import can_be_avoided, superseded
from hooks.rotation.policy.feasibility import warnings_of_pool
from hooks.rotation.policy.unrotatable import is_at_limit, is_retired
from hooks.rotation.successor.pod_constraints import combine_pod_constraints
from hooks.rotation.successor.taints import first_untolerated_taint

STRANDED_ADVICE: Final = (
    "The NodePool has a limit of 0. Make sure that surge.successorNodePools selects another NodePool"
    " that has room, is neither halted nor frozen, and suits the Pods' node selectors and tolerations."
)


def has_room_elsewhere(
    policy: Policy, pool: Pool, policies: Policies, pools: Iterable[Pool]
) -> bool:
    """Return whether the policy selects another NodePool that can add a node, whatever the Pods need."""
    if pool.static or pool.move_problem:
        return False
    for other in selected_pools(policy, pools):
        if other.name == pool.name or why_unusable(other, policies, NEVER):
            continue
        if not is_at_limit(other):
            return True
    return False


def headroom_findings(
    policy: Policy, pool: Pool, policies: Policies, pools: Iterable[Pool]
) -> Iterator[Finding]:
    """Yield the NoHeadroom warning that the NodePool's own findings leave out because of the field."""
    if policy.successor_pools is None or has_room_elsewhere(policy, pool, policies, pools):
        return
    for finding in warnings_of_pool(replace(policy, successor_pools=None), pool, ()):
        if finding.code == Code.NO_HEADROOM:
            message = STRANDED_ADVICE if is_retired(pool) else finding.message
            others = "No other NodePool in surge.successorNodePools can provide a successor."
            yield warning(Code.NO_HEADROOM, f"{others} {message}")


def pools_taking_over(fleet: Fleet, obs: Observation, policy: Policy, claim: Claim) -> list[Pool]:
    """Return the other NodePools that suit the node's Pods, and have room for its successor."""
    if policy.successor_pools is None or obs.pool.static:
        return []
    node = fleet.node(claim.node_name) or Node(claim.node_name)
    pods = pods_with_volumes(fleet, claim.node_name)
    choice = choose_pools(replace(obs, now=NEVER), fleet, policy, claim, node, pods)
    return [pool for pool in choice if pool.name != obs.pool.name and not is_at_limit(pool)]


def why_stranded(fleet: Fleet, claim: Claim, pod: Pod) -> str:
    """Return why a Pod of a retired NodePool gets no new node, as a phrase after its name, or else "".

    Karpenter considers all NodePools for an evicted Pod, whatever the policy selects.
    """
    own = fleet.node_pools.get(claim.pool)
    if own is None or not is_retired(own):
        return ""
    if pod.runs_to_completion or pod.unreadable or not pod.controller_kind:
        return ""
    node = fleet.node(claim.node_name) or Node(claim.node_name)
    volumes = tuple(fleet.volume(pod, volume) for volume in pod.volumes)
    # For these rules, a rotation keeps the zone or the instance type as a precaution. Karpenter need not.
    pod = replace(
        pod, volumes=volumes, affinity=(), anti_affinity=(), spread=(), claims_devices=False
    )
    requirement = ""
    for other in fleet.pools():
        if is_retired(other) or other.deleting:
            continue
        # A taint explains less than a selector, because that NodePool is probably meant for other Pods.
        if taint := first_untolerated_taint(pod, other.taints):
            requirement = (
                requirement or f"does not tolerate the taint {taint} of NodePool {other.name}"
            )
            continue
        problem = combine_pod_constraints(other, node, [pod])
        if not isinstance(problem, str):
            return ""
        requirement = problem.removeprefix(f"Pod {pod.key} ").partition(". ")[0]
    phrase = f"can run only in NodePool {own.name} (limit of 0)"
    return f"{phrase}, because it {requirement}" if requirement else phrase


def first_unfrozen(pools: Iterable[Pool], now: datetime) -> datetime | None:
    """Return from when one of the NodePools is not frozen, or None if there are no NodePools."""
    ends = (pool.freeze if isinstance(pool.freeze, datetime) else now for pool in pools)
    return min(ends, default=None)


def returns_at(pool: Pool, now: datetime) -> Returns:
    """Return the NodePool's returns as :mod:`hooks.rotation.upkeep.returns` will have them at ``now``."""
    moves = (superseded(e) if can_be_avoided(pool, e, now) else e for e in pool.returns.moves)
    return Returns(tuple(moves))
