"""Describes what prevents rotations from starting even in a maintenance window, such as a user's pause.

The RotationPolicy status and the ``check`` and ``rotate`` commands use these descriptions to show every
current obstacle. The descriptions are only for display: :mod:`hooks.rotation.checks.start` decides whether
a rotation starts.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.start import provisioning_problem
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.policy.due import active_exclusion
from hooks.rotation.state.halt import halt_of

SUSPEND_SETTING: Final = "NODEROTATION_SUSPEND"
CLUSTER_SUSPENDED: Final = f"the hook server is suspended ({SUSPEND_SETTING} is true)"


@dataclass(frozen=True, slots=True)
class HeldBy:
    """An obstacle that prevents rotations from starting, such as a suspended RotationPolicy."""

    # The obstacle's name in the policy's `status.heldBy`.
    word: str
    # A clause that describes the obstacle, without a capital letter or a full stop.
    why: str
    # When the obstacle ends, or None if the obstacle has no end time.
    until: datetime | None = None


def policy_held_by(policy: Policy, now: datetime, *, suspended: bool) -> Iterator[HeldBy]:
    """Yield each setting, such as a dry run, that blocks new rotations in all NodePools of the policy.

    ``suspended`` is whether an administrator has paused rotations in the whole cluster.
    """
    # `suspended` is the hook server's NODEROTATION_SUSPEND setting.
    if suspended:
        yield HeldBy(SUSPEND_SETTING, CLUSTER_SUSPENDED)
    if policy.suspend:
        yield HeldBy("suspend", f"RotationPolicy {policy.name} is suspended (spec.suspend)")
    if policy.dry_run:
        yield HeldBy("dryRun", f"RotationPolicy {policy.name} is in dry-run mode (spec.dryRun)")
    exclusion = active_exclusion(policy, now)
    if exclusion is not None:
        end = format_timestamp(exclusion.end)
        why = f"RotationPolicy {policy.name} has an exclusion (spec.exclusions) until {end}"
        yield HeldBy("exclusion", why, exclusion.end)


def pool_held_by(pool: Pool, policy: Policy | InvalidPolicy, now: datetime) -> Iterator[HeldBy]:
    """Yield each reason why the NodePool itself blocks new rotations, such as a pause or a halt."""
    if pool.deleting:
        yield HeldBy("deletion", "the NodePool is being deleted")
    resume = f"`noderotation resume {pool.name}`"
    if pool.invalid_records and (not isinstance(policy, Policy) or policy.safety.enforce):
        key = pool.invalid_records[0][0]
        why = f"the NodePool's annotation {key} is invalid (run {resume} to remove the annotation)"
        yield HeldBy("invalidRecord", why)
    if isinstance(policy, Policy) and halt_of(pool, policy) is not None:
        advice = f"fix the node image or the NodePool's spec.template, or run {resume}"
        why = f"workloads or the new node were unhealthy after an earlier rotation (to continue, {advice})"
        yield HeldBy("halted", why)
    if isinstance(pool.freeze, datetime) and now < pool.freeze:
        why = f"the NodePool is frozen until {format_timestamp(pool.freeze)} (annotation {names.FREEZE})"
        yield HeldBy("freeze", why, pool.freeze)
    for key, stamp in (
        ("freeze", pool.freeze),
        ("last-rotation-at", pool.last_rotation_at),
        ("last-failure-at", pool.last_failure_at),
    ):
        if isinstance(stamp, Malformed):
            advice = "write a time such as 2030-01-31T09:00:00Z, or remove the annotation"
            annotation = f"the NodePool's annotation {names.PREFIX}{key}"
            yield HeldBy(key, f"{annotation} has the invalid value {stamp.text[:64]!r} ({advice})")
    problem = provisioning_problem(pool, recreate=isinstance(policy, Policy) and policy.recreate)
    if problem is not None:
        not_ready = f"the NodePool is not Ready (Karpenter reports {problem[:200]!r})"
        yield HeldBy("notReady", not_ready if pool.not_ready else problem)
