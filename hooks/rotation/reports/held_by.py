"""Describes what prevents rotations from starting even in a maintenance window, such as a user's pause.

The descriptions come from the start checks of a NodePool. A sync stops at the first check that fails, but the
RotationPolicy status and the ``check`` and ``rotate`` commands show every current obstacle.
"""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.rotation.checks.may_start.candidate import PoolSituation
from hooks.rotation.checks.may_start.start import POOL_CHECKS
from hooks.rotation.model.blockers import HeldBy
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import NO_POLICY, InvalidPolicy, Policy

_BLANK_POOL: Final = Pool("")


def policy_held_by(policy: Policy, now: datetime, *, suspended: bool) -> list[HeldBy]:
    """Return each setting, such as a dry run, that blocks new rotations in all NodePools of the policy.

    ``suspended`` is whether an administrator has paused rotations in the whole cluster.
    """
    found = _held_by(_BLANK_POOL, policy, now, suspended=suspended)
    # Obstacles that end by themselves come last.
    return sorted((each for each in found if each.of_policy), key=lambda e: e.until is not None)


def pool_held_by(pool: Pool, policy: Policy | InvalidPolicy, now: datetime) -> Iterator[HeldBy]:
    """Yield each reason why the NodePool itself blocks new rotations, such as a pause or a halt."""
    if pool.deleting:
        yield HeldBy("deletion", "the NodePool is being deleted")
    if pool.health_unknown is not None:
        yield HeldBy(
            "healthUnknown", f"a health check failed with {pool.health_unknown.message[:500]!r}"
        )
    if isinstance(policy, InvalidPolicy):
        # Whether the failures would halt the NodePool depends on the policy's failureThreshold.
        policy = NO_POLICY
    if policy.move_first and pool.move_problem:
        why = (
            "noderotation may not move Pods. Only a node in its last window is rotated, as with Surge."
            f" The cause is {pool.move_problem[:700]!r}"
        )
        yield HeldBy("moveNotPermitted", why)
    # A halt still blocks the nodes that `rotate --now` leaves out.
    found = _held_by(replace(pool, rotate_now=None), policy, now, suspended=False)
    yield from (each for each in found if not each.of_policy)


def _held_by(pool: Pool, policy: Policy, now: datetime, *, suspended: bool) -> Iterator[HeldBy]:
    situation = PoolSituation(
        now, pool, policy, lane=pool.lane(1), suspended=suspended, still_drains=None
    )
    for check in POOL_CHECKS:
        blocker = check.run(situation)
        if blocker is None:
            continue
        if blocker.held_by is not None:
            yield blocker.held_by
        elif not check.routine:
            yield HeldBy(blocker.counted_as, blocker.reason.traits.meaning, blocker.until)
