"""Says when a drift block that nobody renews will end, and how to end it now."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.rotation.disruption.budgets import active_until, drift_budgets_of
from hooks.rotation.disruption.gap import Gap
from hooks.rotation.disruption.managed import Obstacle
from hooks.rotation.model.disruption import BudgetPurpose
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import InvalidPolicy, Policy

END_NOW: Final = "To end the block now, remove it with `kubectl edit nodepool`."
_NO_VALID_POLICY: Final = (
    "No disruption budgets are written while the RotationPolicy is invalid or conflicts with another.",
    "Run `noderotation check`, and correct the policy.",
)
_NOT_SELECTED: Final = (
    "No RotationPolicy selects the NodePool, so its drift block is not renewed.",
    "If that is a mistake, restore the policy, or correct its nodePoolSelector.",
)


def block_end(pool: Pool, now: datetime) -> datetime | None:
    """Return when the hook server's drift block runs out, or None if the NodePool has no active one."""
    own = pool.disruption.own_for(BudgetPurpose.DRIFT)
    return None if own is None else active_until(own.manifest, now)


def is_blocked_by_user(pool: Pool) -> bool:
    """Return whether the user's own disruption budgets block drift at all times."""
    return drift_budgets_of(replace(pool.disruption, budgets=pool.disruption.of_user)).always_block


def gap_without_rotate_drifted(pool: Pool, policy: Policy, now: datetime) -> Gap | None:
    """Return the gap of a NodePool whose policy has dropped ``rotateDrifted``."""
    why = (
        f"RotationPolicy {policy.name} has rotateDrifted: false, so the drift block is not renewed."
    )
    advice = (
        "If that is a mistake, remove that field. Otherwise manageBudgets: false removes all of"
        " noderotation's budgets."
    )
    return _unblocked(pool, Obstacle.CANNOT_ROTATE, why, advice, now)


def gap_without_policy(
    pool: Pool, selecting: Sequence[Policy | InvalidPolicy], now: datetime
) -> Gap | None:
    """Return the gap of a NodePool without one valid policy, if its drift was or is meant to be blocked."""
    was_blocked = any(each.purpose is BudgetPurpose.DRIFT for each in pool.disruption.recorded)
    is_meant = was_blocked or any(isinstance(e, Policy) and e.rotate_drifted for e in selecting)
    if pool.deleting or not is_meant:
        return None
    if selecting:
        return _unblocked(pool, Obstacle.NO_POLICY, *_NO_VALID_POLICY, now)
    # Once the block has ended, the NodePool is Karpenter's like any other without a policy.
    if block_end(pool, now) is None:
        return None
    return _unblocked(pool, Obstacle.NO_POLICY, *_NOT_SELECTED, now)


def _unblocked(pool: Pool, obstacle: Obstacle, why: str, advice: str, now: datetime) -> Gap | None:
    """Return the gap of a NodePool whose drift block is not renewed, unless the user blocks drift too."""
    if is_blocked_by_user(pool):
        return None
    end = block_end(pool, now)
    gap = Gap(obstacle, drift=True, consolidation=False, why=why, advice=advice, drift_from=end)
    return with_way_to_end_block(gap)


def gaps_while_stopped(pools: Iterable[Pool], now: datetime) -> dict[str, Gap]:
    """Return the gap of each NodePool whose drift block runs out because the hook server is not running."""
    return {
        pool.name: Gap(
            Obstacle.NOT_WRITTEN,
            drift=True,
            consolidation=False,
            why="Nothing renews the drift block while noderotation is not running.",
            advice="After an uninstall, `noderotation sweep --unblock-drift` ends the block now.",
            drift_from=end,
        )
        for pool in pools
        if (end := block_end(pool, now)) is not None and not is_blocked_by_user(pool)
    }


def with_way_to_end_block(gap: Gap) -> Gap:
    """Return the gap with advice on how to end its drift block, if that is still active."""
    if gap.drift and gap.drift_from is not None:
        return replace(gap, advice=f"{gap.advice} {END_NOW}")
    return gap
