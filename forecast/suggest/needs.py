"""Work out what one NodePool needs: the mildest policy that suits it, and changes to the NodePool itself."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from fractions import Fraction
from math import ceil
from typing import Final

from forecast.model.fleet import Fleet
from forecast.model.job_ends import longest_protected_job
from forecast.model.nodes import without_surge_usage
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy, Window
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.feasibility import AUTO_MODE_MAX_LIFETIME
from hooks.rotation.policy.findings import fatal_findings
from hooks.rotation.policy.governance import resolve_governance
from hooks.rotation.policy.schedule import compute_schedule, duration_or_none
from hooks.rotation.policy.unrotatable import could_surge
from hooks.rotation.policy.windows import DAY
from hooks.rotation.successor.nodepool_limits import (
    instance_capacity,
    limits_blocking_successor,
    with_minimum_cpus,
)
from hooks.values import value_class

NAME: Final = "suggested"
"""The name of the first suggested policy. The names of the others begin with it."""
DEFAULT_WINDOW: Final = Window("UTC", frozenset(range(7)), 2 * 60, 6 * 60)
GIB: Final = 2**30
_OWN_NAME: Final = re.compile(rf"{NAME}(-recreate)?(-[0-9]+)?")


@value_class
class Request:
    """What the user has asked for with flags. None stands for a flag that was not given."""

    window: Window | None = None
    recreate: Collection[str] = ()
    """The NodePools that the user knows to be unable to get an extra node."""
    provisioning: timedelta | None = None
    drain: timedelta | None = None
    span: timedelta | None = None


@value_class
class Needs:
    """What one NodePool needs so that its nodes are rotated."""

    pool: Pool
    changed: Pool
    """The NodePool with the ``expireAfter`` and the limits that it needs."""
    base: Policy
    """The mildest policy for the NodePool, without a name and a selector."""
    chances: int
    """The best ``minRotationChances`` for the NodePool, or 0 if the NodePool cannot be rotated."""
    job_time: timedelta
    """The expected duration of the longest Job with do-not-disrupt, or zero if there is no such Job."""
    current: Policy | None
    """The policy that applies to the NodePool today."""

    @property
    def needs_longer_life(self) -> bool:
        """Whether no policy suits the NodePool until its ``expireAfter`` has been raised."""
        return self.changed.expire_after != self.pool.expire_after


def is_suggested(name: str) -> bool:
    """Return whether a RotationPolicy has a name that ``noderotation suggest`` gives to its policies."""
    return _OWN_NAME.fullmatch(name) is not None


def needs_of(fleet: Fleet, pool: Pool, request: Request, now: datetime) -> Needs:
    """Return the mildest policy for the NodePool, and the NodePool as that policy needs it to be."""
    obs = without_surge_usage(fleet.observation(pool, now))
    is_full = _exceeded_limits(fleet, obs, recreate=False) and not could_surge(obs.pool)
    recreate = (
        pool.static
        or pool.name in request.recreate
        or bool(is_full and not _exceeded_limits(fleet, obs, recreate=True))
    )
    current = resolve_governance(fleet.policies, pool.labels).policy
    base = _base_policy(current, request, now, recreate=recreate)
    if base.is_auto or not suits(base, pool, now):
        base = replace(base, age_threshold=None, by_calendar=True)
    changed = replace(pool, limits={**pool.limits, **_raised_limits(fleet, obs, recreate=recreate)})
    if not _best_chances(base, pool, now):
        changed = replace(changed, expire_after=_sufficient_lifetime(base, pool, now))
    chances = 0 if pool.built_in else _best_chances(base, changed, now)
    job_time = longest_protected_job(fleet, obs)
    return Needs(pool, changed if chances else pool, base, chances, job_time, current)


def suits(policy: Policy, pool: Pool, now: datetime) -> bool:
    """Return whether the policy has no fatal finding, and gives each node its windows after its first."""
    schedule = compute_schedule(policy, pool, now)
    age = schedule.age_threshold
    too_young = age is not None and (
        schedule.windows_in_life < policy.chances
        if policy.by_calendar
        else age < min(schedule.shortest, schedule.period)
    )
    return not too_young and not fatal_findings(policy, pool, schedule)


def rotates_too_often(policy: Policy, pool: Pool, now: datetime) -> bool:
    """Return whether ``ageThreshold: calendar`` makes nodes due in the first window after their creation."""
    schedule = compute_schedule(policy, pool, now)
    return schedule.expire_after is not None and schedule.windows_in_life <= policy.chances


def _best_chances(base: Policy, pool: Pool, now: datetime) -> int:
    keeps_age = base.age_threshold is not None
    if suits(base, pool, now) and (keeps_age or not rotates_too_often(base, pool, now)):
        return base.chances
    return 1 if suits(replace(base, chances=1), pool, now) else 0


def _base_policy(
    current: Policy | None, request: Request, now: datetime, *, recreate: bool
) -> Policy:
    """Return the settings of ``current`` that express the user's choices, and the defaults for the rest."""
    kept = current or DEFAULT_POLICY
    if is_suggested(kept.name):
        # These estimates already include the margin.
        kept = replace(kept, provisioning_estimate=None, drain_estimate=None)
    opens = kept.windows and all(window.days for window in kept.windows)
    provisioning = request.provisioning or kept.provisioning_estimate
    timeout = max(kept.ready_timeout, 2 * (provisioning or ZERO))
    return replace(
        kept,
        name="",
        selector=Selector(),
        uid="",
        generation=0,
        windows=kept.windows
        if opens and request.window is None
        else (request.window or DEFAULT_WINDOW,),
        exclusions=tuple(each for each in kept.exclusions if each.end > now),
        chances=DEFAULT_POLICY.chances,
        rotate_ahead=False,
        recreate=recreate,
        parallelism=1,
        fallback=False,
        cooldown_after=max(kept.cooldown_after, DEFAULT_POLICY.cooldown_after),
        ready_timeout=timeout,
        retry_backoff=max(kept.retry_backoff, timeout),
        provisioning_estimate=provisioning,
        drain_estimate=request.drain or kept.drain_estimate,
        safety=replace(kept.safety, enforce=True),
        pre_pull=None if recreate else kept.pre_pull,
    )


def _sufficient_lifetime(base: Policy, pool: Pool, now: datetime) -> timedelta:
    schedule = compute_schedule(base, pool, now)
    needed = ceil((schedule.window_lead + schedule.period + schedule.max_rotation_time) / DAY) * DAY
    if not pool.auto_mode:
        return needed
    grace = duration_or_none(pool.termination_grace_period) or ZERO
    return min(needed, AUTO_MODE_MAX_LIFETIME - grace)


def _exceeded_limits(fleet: Fleet, obs: Observation, *, recreate: bool) -> set[str]:
    return {
        name
        for claim in obs.claims
        if not claim.deleting
        for name in limits_blocking_successor(obs, fleet, claim, in_its_place=recreate)
    }


def _raised_limits(fleet: Fleet, obs: Observation, *, recreate: bool) -> Mapping[str, Fraction]:
    """Return the limits that must be raised, each with room for one more of the largest nodes."""
    sizes = [with_minimum_cpus(obs.pool, instance_capacity(claim)) for claim in obs.claims]
    limits = {}
    for name in sorted(_exceeded_limits(fleet, obs, recreate=recreate)):
        amount = obs.pool.used.get(name, 0) + max(size.get(name, 1) for size in sizes)
        unit = GIB if amount >= GIB else 1
        limits[name] = Fraction(ceil(max(amount, obs.pool.limits[name]) / unit) * unit)
    return limits
