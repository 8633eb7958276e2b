"""Assume what the hook server does to the disruption budgets, once manifests have reached the cluster."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from hooks.rotation.disruption.budgets import blocks_drift
from hooks.rotation.disruption.managed import Policies, obstacle_to_writing
from hooks.rotation.disruption.protection import will_block_drift
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.policy.governance import resolve_governance


def with_expected_budgets(
    pool: Pool, policies: Policies, now: datetime, *, is_proposal: bool
) -> Pool:
    """Return the NodePool as the hook server will keep it. A renewed drift block counts as permanent.

    Objects from a cluster show what the hook server has really done, so they stay as they are, unless
    ``is_proposal`` says that the NodePools or the policies have been changed for the forecast.
    """
    policy = resolve_governance(policies, pool.labels).policy
    is_handwritten = not pool.uid or (policy is not None and not policy.uid)
    if not (is_proposal or is_handwritten):
        return pool
    disruption = pool.disruption
    if policy is not None and obstacle_to_writing(pool, policy, now) is None:
        disruption = replace(disruption, is_expected=True)
    elif disruption.managed is not None and (policy is None or not policy.manage_budgets):
        disruption = replace(disruption, budgets=disruption.of_user, managed=None)
    is_held = any(map(blocks_drift, disruption.budgets)) or will_block_drift(pool, policy, now)
    return replace(pool, disruption=disruption, drift_is_held=is_held)
