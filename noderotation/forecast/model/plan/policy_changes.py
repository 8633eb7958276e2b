"""List the single changes to a RotationPolicy that ``noderotation plan`` tests when nodes are late."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Final, NamedTuple

from hooks.rotation.model.durations import ZERO, format_manifest_duration
from hooks.rotation.model.policy import DEFAULT_POLICY, Jobs, Policy, Window
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.policy.schedule import failure_pause
from hooks.rotation.policy.windows import format_clock
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.nightly import NIGHTLY_POLICY

SHORT_OF_TIME: Final = frozenset({causes.WINDOWS_FULL, causes.NO_WINDOW, Reason.WORKLOAD_BUSY})
_QUEUED: Final = SHORT_OF_TIME | {Reason.EXCLUDED, Reason.FROZEN}
"""The causes that more rotations can remove. A node may expire in a holiday because it queued before it."""
_DUE_TOO_LATE: Final = _QUEUED | {causes.DUE_TOO_LATE}
"""The causes that an earlier start can remove."""
_JOBS: Final = frozenset[str]({Reason.JOB_PROTECTED, Reason.JOB_RUNNING})
_FAILURES: Final = frozenset({causes.ATTEMPTS_FAILED})
_STATIC: Final = frozenset[str]({Reason.STATIC_NODE_POOL})
TESTED_CAUSES: Final = _DUE_TOO_LATE | _JOBS | _FAILURES | _STATIC
"""The causes of a late node for which a change is tested."""

_MINUTES_PER_DAY: Final = 24 * 60
_EVERY_DAY: Final = frozenset(range(7))
_MAX_PARALLELISM: Final = 10
DEFAULT_SHARE: Final = NIGHTLY_POLICY.unavailable_percent
"""The default of ``surge.maxUnavailable``, in percent."""
SHORT_PAUSE: Final = timedelta(minutes=2)
SHORTEN_COOLDOWN: Final = f"set surge.cooldownAfter to {format_manifest_duration(SHORT_PAUSE)}"
SHARE_MORE: Final = f'set surge.maxUnavailable to "{DEFAULT_SHARE}%"'


class PolicyChange(NamedTuple):
    """One change to a RotationPolicy."""

    description: str
    """The change as an instruction, such as "set minRotationChances to 3"."""
    policy: Policy
    codes: frozenset[str] = _QUEUED
    """The causes of a late node that the change may remove."""
    affects_nodes: bool = False
    """Whether the change alters which Pods block a rotation, so that the nodes must be examined again."""


def changes_of(
    policy: Policy, assumed: Assumptions, pool_size: int, job_time: timedelta
) -> Iterator[PolicyChange]:
    """Yield the changes that may help a policy whose largest NodePool has ``pool_size`` nodes.

    ``job_time`` is the duration of the longest protected Job in the policy's NodePools.
    """
    yield from _timing_changes(policy, pool_size)
    yield from _window_changes(policy)
    yield from _failure_changes(policy, assumed.surge_time(policy))
    if policy.jobs is None or not policy.closes_ahead:
        jobs = replace(policy.jobs or Jobs(), close_before=job_time or Jobs().close_before)
        description = f"set jobs.closeBefore to {format_manifest_duration(jobs.close_before)}"
        if policy.jobs is None:
            description += " and jobs.enabled to true"
        yield PolicyChange(description, replace(policy, jobs=jobs), _JOBS, affects_nodes=True)
    elif (closed := max_closed_nodes(policy.jobs, pool_size)) < pool_size:
        jobs = replace(policy.jobs, max_closed=2 * closed, is_percentage=False)
        description = f"set jobs.maxClosedNodes to {jobs.max_closed}"
        yield PolicyChange(description, replace(policy, jobs=jobs), _JOBS)


def own_recreate_policy(policy: Policy) -> PolicyChange:
    """Return the change that gives one NodePool a copy of ``policy`` with the Recreate strategy."""
    return PolicyChange(
        "give this NodePool a separate RotationPolicy with `strategy: Recreate`",
        replace(
            policy,
            recreate=True,
            move_first=False,
            successor_pools=None,
            prefers_own_pool=True,
            # Karpenter alone chooses the new node, so the default will do.
            required=DEFAULT_POLICY.required,
            parallelism=1,
            parallelism_percent=0,
            unavailable_percent=0,
            pre_pull=None,
            deregistration_delay=ZERO,
        ),
        _STATIC,
        affects_nodes=True,
    )


def lacks_sharing(policy: Policy) -> bool:
    """Return whether the default ``surge.maxUnavailable`` would allow more than the policy does."""
    if policy.recreate:
        return False
    return policy.unavailable_percent < DEFAULT_SHARE


def ever_wider_windows(policy: Policy) -> Iterator[tuple[str, tuple[Window, ...]]]:
    """Yield instructions for longer or more maintenance windows, with their results, up to all hours."""
    single = list(_window_changes(policy))
    yield from ((change.description, change.policy.windows) for change in single)
    if single and single[0].codes == _QUEUED:
        longer = single[0]
        for change in _window_changes(longer.policy):
            first = "" if change.codes == _QUEUED else f"{longer.description}, "
            yield first + change.description, change.policy.windows
    always = Window(policy.windows[0].timezone, _EVERY_DAY, 0, _MINUTES_PER_DAY)
    if always not in policy.windows:
        yield "add a daily maintenance window from 00:00 to 24:00", (*policy.windows, always)


def _timing_changes(policy: Policy, pool_size: int) -> Iterator[PolicyChange]:
    if not policy.rotate_ahead:
        ahead = replace(policy, rotate_ahead=True)
        yield PolicyChange("set rotateAhead to true", ahead, _DUE_TOO_LATE)
    lanes = policy.for_nodes(pool_size).parallelism
    if not policy.recreate and lanes < _MAX_PARALLELISM:
        more = min(2 * lanes, _MAX_PARALLELISM)
        yield PolicyChange(f"set surge.parallelism to {more}", policy.with_parallelism(more))
    if lanes > 1 and lacks_sharing(policy):
        sharing = replace(policy, unavailable_percent=DEFAULT_SHARE)
        yield PolicyChange(SHARE_MORE, sharing, affects_nodes=True)
    if policy.age_threshold is None:
        count = policy.chances + 1
        yield PolicyChange(f"set minRotationChances to {count}", replace(policy, chances=count))
    else:
        age = timedelta(minutes=policy.age_threshold / 2 // timedelta(minutes=1))
        yield PolicyChange(
            f"set ageThreshold to {format_manifest_duration(age)}",
            replace(policy, age_threshold=age),
            _DUE_TOO_LATE,
        )
    if policy.cooldown_after > SHORT_PAUSE:
        yield PolicyChange(SHORTEN_COOLDOWN, replace(policy, cooldown_after=SHORT_PAUSE))


def _window_changes(policy: Policy) -> Iterator[PolicyChange]:
    longer = tuple(map(_double_length, policy.windows))
    if longer != policy.windows:
        ends = ", ".join(format_clock(window.end) for window in longer)
        description = f"extend maintenanceWindows to end at {ends}"
        yield PolicyChange(description, replace(policy, windows=longer))
    daily = tuple(replace(window, days=_EVERY_DAY) for window in policy.windows)
    if daily != policy.windows:
        yield PolicyChange(
            "list all seven days in maintenanceWindows",
            replace(policy, windows=daily),
            frozenset({causes.NO_WINDOW}),
        )


def _failure_changes(policy: Policy, provisioning: timedelta) -> Iterator[PolicyChange]:
    if provisioning > policy.ready_timeout:
        timeout = 2 * provisioning
        text = format_manifest_duration(timeout)
        fields = " and surge.retryBackoff" if timeout > policy.retry_backoff else ""
        yield PolicyChange(
            f"set surge.readyTimeout{fields} to {text}",
            replace(
                policy, ready_timeout=timeout, retry_backoff=max(timeout, policy.retry_backoff)
            ),
            _FAILURES,
        )
    if policy.retry_backoff > policy.ready_timeout:
        yield PolicyChange(
            f"set surge.retryBackoff to {format_manifest_duration(policy.ready_timeout)}",
            replace(policy, retry_backoff=policy.ready_timeout),
            _FAILURES,
        )
    if failure_pause(policy) > SHORT_PAUSE:
        yield PolicyChange(
            f"set surge.failurePause to {format_manifest_duration(SHORT_PAUSE)}",
            replace(policy, failure_pause=SHORT_PAUSE),
            _FAILURES,
        )


def _double_length(window: Window) -> Window:
    """Return the maintenance window at twice its length, or unchanged if that would be 24 hours or more."""
    length = (window.end - window.start) % _MINUTES_PER_DAY or _MINUTES_PER_DAY
    if 2 * length >= _MINUTES_PER_DAY:
        return window
    return replace(window, end=(window.end + length) % _MINUTES_PER_DAY or _MINUTES_PER_DAY)
