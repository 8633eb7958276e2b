"""Checks that the settings of a RotationPolicy and a NodePool let each node be rotated before it expires.

The checks cover individual settings, the age at which a node becomes due, and whether each node is
guaranteed ``minRotationChances`` maintenance windows. :mod:`hooks.rotation.policy.throughput` has the
checks that depend on the number of nodes. Each message gives the values involved and says what to
change.
"""

from collections.abc import Iterable, Iterator
from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.codes import Code, Finding, fatal, warning
from hooks.rotation.model.durations import ZERO, format_human_duration, format_manifest_duration
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import ParsedDuration
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.schedule import Schedule, duration_or_none, max_rotation_time
from hooks.rotation.policy.unrotatable import RETIRED_ADVICE, STRANDED_ADVICE, is_retired

AUTO_MODE_MAX_LIFETIME: Final = timedelta(days=21)
"""The maximum lifetime of a node in EKS Auto Mode, including the time to drain the node."""
_RECOMMENDED_CHANCES: Final = 2
_ONE_CHANCE: Final = warning(
    Code.K_BELOW_TWO,
    "minRotationChances is 1, so a node that misses one maintenance window may expire "
    "before the next window. Set minRotationChances to 2.",
)
_NODES: Final = "nodes"
_RESOURCES_OF_EVERY_NODE: Final = frozenset({"cpu", "memory"})


def fatal_findings_of_policy(policy: Policy) -> Iterator[Finding]:
    """Yield an error for each setting that keeps the RotationPolicy from rotating nodes in any NodePool."""
    without_days = [index for index, window in enumerate(policy.windows) if not window.days]
    field = "spec.maintenanceWindows" + (f"[{without_days[0]}].days" if without_days else "")
    if len(without_days) == len(policy.windows):
        yield fatal(
            Code.NO_WINDOWS,
            "The maintenance windows never open. Add an entry with at least one day to "
            "maintenanceWindows.",
            field,
        )
    elif without_days:
        yield fatal(
            Code.NO_WINDOWS,
            f"{field} is empty, so that window never opens. List at least one day, for example "
            "[Tue, Thu].",
            field,
        )
    if policy.chances < 1:
        yield fatal(
            Code.K_BELOW_ONE,
            f"minRotationChances is {policy.chances}, but each node needs at least one maintenance "
            "window. Set minRotationChances to 1 or more (2 is recommended).",
            "spec.minRotationChances",
        )
    if policy.age_threshold is not None and policy.age_threshold <= ZERO:
        yield fatal(
            Code.OVERRIDE_NON_POSITIVE,
            f"ageThreshold is {format_human_duration(policy.age_threshold)}, but must be greater "
            "than zero. Set ageThreshold to a positive duration, or remove it.",
            "spec.ageThreshold",
        )


def fatal_findings_of_pool(policy: Policy, pool: Pool, schedule: Schedule) -> Iterator[Finding]:
    """Yield an error if the NodePool's ``expireAfter`` leaves too few maintenance windows to rotate a node.

    The error blocks new rotations in the NodePool. Call this function only if the policy's own settings
    passed :func:`fatal_findings_of_policy`.
    """
    lifetime = schedule.expire_after
    age = schedule.age_threshold
    if lifetime is None or age is None:
        return
    if policy.is_auto and age <= ZERO:
        yield fatal(
            Code.A_NON_POSITIVE, _non_positive_age_message(policy, pool, schedule, lifetime)
        )
    # With a fixed ageThreshold, one maintenance window must be guaranteed between that age and expiry.
    if policy.age_threshold is not None and schedule.chances is not None and schedule.chances < 1:
        yield fatal(
            Code.OVERRIDE_G_BELOW_ONE,
            f"Nodes of NodePool {pool.name} may expire before a maintenance window opens for "
            f"their rotation. The ageThreshold ({format_human_duration(age)}) is too close to the "
            f"NodePool's expireAfter ({format_human_duration(lifetime)}). "
            + _lower_age_advice(schedule, lifetime, 1),
        )


def warnings_of_policy(policy: Policy) -> Iterator[Finding]:
    """Yield warnings about settings of the RotationPolicy that are risky for any NodePool."""
    # Under `ageThreshold: calendar`, the NodePool decides whether that is a risk worth avoiding.
    if policy.chances == 1 and not policy.by_calendar:
        yield _ONE_CHANCE
    if policy.retry_backoff < policy.ready_timeout:
        yield warning(
            Code.RETRY_BACKOFF_SHORT,
            f"retryBackoff ({format_human_duration(policy.retry_backoff)}) is shorter than "
            f"readyTimeout ({format_human_duration(policy.ready_timeout)}), so a node whose "
            f"rotation keeps timing out is retried with little pause. Raise "
            "retryBackoff, or lower readyTimeout.",
        )
    estimate = policy.provisioning_estimate
    if estimate is not None and estimate > policy.ready_timeout:
        yield warning(
            Code.PROVISIONING_ESTIMATE_ABOVE_READY_TIMEOUT,
            f"provisioningEstimate ({format_human_duration(estimate)}) is longer than readyTimeout "
            f"({format_human_duration(policy.ready_timeout)}), so rotations are expected to time "
            "out before the new node is Ready. Raise readyTimeout, or lower provisioningEstimate.",
        )
    if policy.pre_pull is not None and policy.recreate:
        yield warning(
            Code.PRE_PULL_INEFFECTIVE,
            "prePull has no effect with strategy: Recreate, because no new node exists before the "
            "drain. Set prePull.enabled to false, or use the default strategy.",
        )
    elif policy.requires_pre_pull and policy.fallback:
        yield warning(
            Code.PRE_PULL_INEFFECTIVE,
            "prePull has failurePolicy: Fail, but surge.forcefulFallback drains a node that is about "
            "to expire without pulling any image. To never evict a Pod whose image cannot be "
            "pulled, set surge.forcefulFallback.enabled to false.",
        )
    if policy.deregistration_delay and policy.recreate:
        yield warning(
            Code.DEREGISTRATION_INEFFECTIVE,
            f"surge.deregistrationDelay ({format_human_duration(policy.deregistration_delay)}) has no "
            "effect with strategy: Recreate, because the wait begins when a successor is "
            "ready. Remove the field, or use the default strategy.",
        )
    elif policy.deregistration_delay > timedelta(hours=1):
        yield warning(
            Code.DEREGISTRATION_INEFFECTIVE,
            f"surge.deregistrationDelay ({format_human_duration(policy.deregistration_delay)}) is "
            "more than an hour, so drains may begin long after the maintenance window. Load balancers "
            "usually need a few minutes, so write a value such as 5m.",
        )
    # A move sends a Pod back that fails in another zone, and Recreate ignores the list.
    if names.ZONE_LABEL not in policy.required and not policy.move_first and not policy.recreate:
        yield warning(
            Code.ZONE_NOT_REPLICATED,
            f"surge.matchNodeRequirements.required does not list {names.ZONE_LABEL}. A Pod keeps "
            "its zone only for a PersistentVolume, a topology spread or an affinity, and cannot go "
            "back if it fails in another zone. Add that label, or use the default strategy.",
        )


def warnings_of_pool(policy: Policy, pool: Pool, claims: tuple[Claim, ...]) -> Iterator[Finding]:
    """Yield warnings about the NodePool's ``terminationGracePeriod`` and ``expireAfter``.

    None of these warnings depends on the maintenance windows.
    """
    grace = pool.termination_grace_period
    estimate = policy.drain_estimate
    # A move has its own time limits, and empties the node before Karpenter drains it. A Pod that would
    # block the drain forever is reported as DrainCannotEnd.
    if grace is None and not policy.move_first:
        yield warning(
            Code.TGP_UNSET,
            "The NodePool has no terminationGracePeriod, so a drain has no time limit. "
            "noderotation assumes 1h for the drain when it schedules rotations. Set "
            "terminationGracePeriod in the NodePool's template.",
        )
    elif isinstance(grace, timedelta) and estimate is not None and estimate > grace:
        yield warning(
            Code.DRAIN_ESTIMATE_ABOVE_TGP,
            f"drainEstimate ({format_human_duration(estimate)}) is longer than the NodePool's "
            f"terminationGracePeriod ({format_human_duration(grace)}), which is the time limit of "
            "every drain. Lower drainEstimate, or raise terminationGracePeriod.",
        )
    excess = _describe_excess_lifetime(pool, claims)
    if excess:
        yield warning(
            Code.HARD_CAP_EXCEEDED,
            f"EKS Auto Mode limits the lifetime of a node to 21d, but {excess}. Lower expireAfter "
            "or terminationGracePeriod.",
        )


def warnings_of_limits(policy: Policy, pool: Pool, *, room_elsewhere: bool) -> Iterator[Finding]:
    """Yield a warning if the NodePool's ``limits`` allow no successor, and no other NodePool provides one."""
    has_choice = policy.successor_pools is not None
    if has_choice and room_elsewhere:
        return
    exhausted = sorted(_exhausted_limits(pool))
    if is_retired(pool):
        message = STRANDED_ADVICE if has_choice else RETIRED_ADVICE
    elif exhausted and not policy.recreate:
        message = (
            f"The NodePool has reached its limit for {', '.join(exhausted)}, so Karpenter cannot "
            "provision a successor. Raise spec.limits in the NodePool."
        )
    else:
        return
    if has_choice:
        message = f"No other NodePool can provide a successor. {message}"
    yield warning(Code.NO_HEADROOM, message)


def warnings_of_age(policy: Policy, schedule: Schedule) -> Iterator[Finding]:
    """Yield warnings if the policy rotates nodes too young, or too close to their expiry."""
    lifetime = schedule.expire_after
    age = schedule.age_threshold
    chances = schedule.chances
    # A node that misses its window before maxAge already has another one. With fewer windows, a second
    # chance is impossible, or replaces each node in its first window.
    has_spare = not schedule.windows_in_reserve and schedule.windows_in_life > _RECOMMENDED_CHANCES
    if policy.by_calendar and policy.chances == 1 and has_spare:
        yield _ONE_CHANCE
    if policy.by_calendar and lifetime is not None and schedule.windows_in_life < policy.chances:
        needed = format_manifest_duration(schedule.window_lead + schedule.max_rotation_time)
        yield warning(
            Code.TOO_FEW_WINDOWS,
            f"With an expireAfter of {format_human_duration(lifetime)}, some nodes have only {chances} of "
            f"the {policy.chances} maintenance windows that minRotationChances requires. A node without "
            f"a window expires. Raise expireAfter above {needed}, or add windows.",
        )
    if not policy.by_calendar and age is not None and age < schedule.period:
        # With this expireAfter, a new node lives through the time between two windows before it is due.
        enough = schedule.window_lead + schedule.max_rotation_time + schedule.period
        too_short = lifetime is not None and lifetime < enough
        yield low_age_threshold_warning(policy, age, schedule.period, enough if too_short else None)
    if policy.age_threshold is None or lifetime is None or chances is None:
        return
    # A high explicit ageThreshold leaves nodes too few maintenance windows before the nodes expire.
    if chances < policy.chances:
        yield warning(
            Code.OVERRIDE_G_BELOW_K,
            f"The ageThreshold ({format_human_duration(policy.age_threshold)}) is too close to "
            f"the NodePool's expireAfter ({format_human_duration(lifetime)}). Between those two "
            f"ages, a node is guaranteed only {chances} of the {policy.chances} maintenance "
            "windows that minRotationChances requires. "
            + _lower_age_advice(schedule, lifetime, policy.chances),
        )


def warnings_of_max_age(policy: Policy, schedule: Schedule) -> Iterator[Finding]:
    """Yield warnings if ``maxAge`` is too short for the windows, or too close to ``expireAfter``."""
    max_age = policy.max_age
    if max_age is None:
        return
    if schedule.max_age_threshold == ZERO:
        yield warning(
            Code.MAX_AGE_TOO_SHORT,
            f"maxAge ({format_human_duration(max_age)}) is too short for the maintenance windows. Nodes "
            "are rotated in the first window after their creation, and can still exceed maxAge. Raise "
            f"maxAge above {format_manifest_duration(schedule.shortest_max_age)}, or add windows.",
            "spec.maxAge",
        )
    expire_after = schedule.expire_after
    # Both limits agree, so the nodes keep maxAge, and get their minRotationChances before they expire.
    if max_age == expire_after:
        return
    if expire_after is not None and not schedule.windows_in_reserve:
        effect = (
            "A node that misses its last window before maxAge may get no other before it expires."
        )
        if max_age > expire_after:
            effect = "Nodes expire by that age, so maxAge has no effect."
        yield warning(
            Code.MAX_AGE_WITHOUT_RESERVE,
            f"maxAge ({format_human_duration(max_age)}) leaves no reserve before the NodePool's "
            f"expireAfter ({format_human_duration(expire_after)}). {effect} "
            "To fix this, lower maxAge, or remove it.",
            "spec.maxAge",
        )


def low_age_threshold_warning(
    policy: Policy, age: timedelta, period: timedelta, expire_after: timedelta | None = None
) -> Finding:
    """Build the warning that the policy rotates nodes too young, and therefore very often.

    ``age`` is the age at which nodes are rotated, and ``period`` is the longest interval between
    maintenance windows. If ``expire_after`` is given, the warning recommends that value.
    """
    settings = []
    if expire_after is not None:
        settings.append(f"expireAfter to {format_manifest_duration(expire_after)} or more")
    if policy.age_threshold is not None:
        settings.append(f"ageThreshold to {format_manifest_duration(period)} or more")
    advice = f"Raise {' and '.join(settings)}, or add windows"
    if policy.age_threshold is None and policy.chances > _RECOMMENDED_CHANCES:
        advice += ", or lower minRotationChances"
    return warning(
        Code.A_VERY_AGGRESSIVE,
        f"Nodes are replaced very often. They become due at the age of {format_human_duration(age)}, "
        "which is less than the longest time between maintenance windows "
        f"({format_human_duration(period)}). {advice}.",
    )


def short_leads(
    policy: Policy, schedule: Schedule, claims: Iterable[Claim]
) -> Iterator[tuple[Claim, Finding]]:
    """Yield each NodeClaim that expires too soon to be guaranteed enough windows, with its warning."""
    for claim in claims:
        lifetime = duration_or_none(claim.expire_after)
        if lifetime is not None and has_short_lead(policy, schedule, claim):
            yield claim, _short_lead(policy, schedule, claim, lifetime)


def _short_lead(policy: Policy, schedule: Schedule, claim: Claim, lifetime: timedelta) -> Finding:
    needed, for_one_window = _needed_lives(policy, schedule, claim)
    goal = f"the windows that minRotationChances ({policy.chances}) asks for"
    consequence = "The node may expire before it is rotated."
    advice = "add windows"
    # With a fixed ageThreshold, there must also be one window between that age and expiry.
    if lifetime < for_one_window:
        goal = "that a maintenance window opens in time to rotate the node"
        needed = for_one_window
    elif policy.age_threshold is not None:
        consequence = "Changing ageThreshold would not give this node more windows."
    if policy.age_threshold is not None and lifetime <= policy.age_threshold:
        consequence = "The node will expire before it is old enough to be rotated."
        advice = "lower ageThreshold"
    return warning(
        Code.SHORT_LEAD,
        f"The expireAfter of NodeClaim {claim.name} ({format_human_duration(lifetime)}) is too "
        f"short. It must exceed {format_human_duration(needed)} to guarantee {goal}. "
        f"{consequence} Raise expireAfter in the NodePool (this affects only new nodes), or "
        f"{advice}.",
    )


def has_short_lead(policy: Policy, schedule: Schedule, claim: Claim) -> bool:
    """Return whether the NodeClaim expires too soon to be guaranteed enough maintenance windows.

    The NodeClaim needs ``minRotationChances`` windows in its lifetime, and one window after it reaches the
    age ``ageThreshold``.
    """
    # This check is cheaper than short_leads(), which also builds a message.
    lifetime = duration_or_none(claim.expire_after)
    if lifetime is None or claim.deleting or schedule.period <= ZERO:
        return False
    needed, for_one_window = _needed_lives(policy, schedule, claim)
    return lifetime <= needed or lifetime < for_one_window


def _needed_lives(policy: Policy, schedule: Schedule, claim: Claim) -> tuple[timedelta, timedelta]:
    """Return the ``expireAfter`` for ``minRotationChances`` windows, and for one after a fixed age."""
    longest = max_rotation_time(policy, claim.termination_grace_period)
    age = policy.age_threshold
    # A derived threshold already allows for that one window.
    return schedule.window_lead + longest, ZERO if age is None else age + schedule.period + longest


def _non_positive_age_message(
    policy: Policy, pool: Pool, schedule: Schedule, lifetime: timedelta
) -> str:
    """Return the error message for a NodePool whose nodes would be due for rotation as soon as they exist."""
    period = schedule.period
    count = policy.chances
    needed = format_manifest_duration(schedule.window_lead + schedule.max_rotation_time)
    advice = [f"Raise expireAfter above {needed}"]
    spare = lifetime - schedule.max_rotation_time
    windows_can_help = spare > ZERO and not schedule.continuous
    if windows_can_help:
        advice.append(
            f"add windows so that they open less than {format_human_duration(spare / count)} apart"
        )
    feasible = -(-spare // period) - 1
    if 1 <= feasible < count:
        advice.append(f"lower minRotationChances to {feasible}")
    if windows_can_help:
        advice.append("set ageThreshold to calendar, which uses the windows that each node has")
    return (
        f"The expireAfter of NodePool {pool.name} ({format_human_duration(lifetime)}) is too "
        f"short for the maintenance windows. A node must live through {count} window(s) "
        f"(minRotationChances), and windows open up to {format_human_duration(period)} apart. The "
        f"rotation itself can take another {format_human_duration(schedule.max_rotation_time)}. "
        f"{', or '.join(advice)}."
    )


def _lower_age_advice(schedule: Schedule, lifetime: timedelta, count: int) -> str:
    """Return advice on which settings to change so that each node gets ``count`` maintenance windows."""
    highest = lifetime - schedule.max_rotation_time - count * schedule.period
    if highest > ZERO:
        return (
            f"Lower ageThreshold to {format_manifest_duration(highest)} or less, or set it to auto."
        )
    # No positive ageThreshold is low enough, so expireAfter (`lifetime`) or the windows must change.
    needed = lifetime - highest
    return f"Raise expireAfter above {format_manifest_duration(needed)}, or add windows."


def _describe_excess_lifetime(pool: Pool, claims: tuple[Claim, ...]) -> str:
    """Return the part of a warning that says where node lifetimes exceed EKS Auto Mode's limit of 21 days.

    An example is "existing NodeClaims a, b". Return an empty string if all lifetimes are within the limit,
    or if the NodePool does not use Auto Mode.
    """
    if not pool.auto_mode:
        return ""
    if pool.expire_after is None:
        return "expireAfter is Never in the NodePool's template"
    total = _lifetime_with_drain(pool.expire_after, pool.termination_grace_period)
    if total > AUTO_MODE_MAX_LIFETIME:
        return (
            f"expireAfter and terminationGracePeriod add up to {format_human_duration(total)} in "
            "the NodePool's template"
        )
    # Existing NodeClaims keep the values that they were created with, so check the NodeClaims even though
    # the template is within the limit.
    too_long = sorted(
        claim.name
        for claim in claims
        if _lifetime_with_drain(claim.expire_after, claim.termination_grace_period)
        > AUTO_MODE_MAX_LIFETIME
    )
    if not too_long:
        return ""
    return (
        "expireAfter and terminationGracePeriod add up to more in the existing NodeClaims "
        f"{format_name_list(too_long)}"
    )


def _lifetime_with_drain(expire_after: ParsedDuration, grace: ParsedDuration) -> timedelta:
    lifetime = duration_or_none(expire_after)
    return ZERO if lifetime is None else lifetime + (duration_or_none(grace) or ZERO)


def _exhausted_limits(pool: Pool) -> Iterator[str]:
    """Yield the name of each resource, such as ``cpu``, whose NodePool limit does not allow another node."""
    for resource, limit in pool.limits.items():
        used = pool.used.get(resource, 0)
        # A zero limit on a resource that no node uses, such as GPUs, only rules out other instance
        # types. It does not prevent another node like the existing ones.
        is_relevant = used > 0 or resource in _RESOURCES_OF_EVERY_NODE
        if used + 1 > limit if resource == _NODES else is_relevant and used >= limit:
            yield resource
