"""Estimate when a running Pod that is meant to finish, such as the Pod of a Job, will finish."""

from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.may_move.jobs import awaited_pods
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped, parse_duration
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Jobs
from hooks.rotation.policy.windows import HORIZON
from noderotation.forecast.model.engine.fleet import Fleet

_HOUR: Final = timedelta(hours=1)
SHORTEST_REST: Final = timedelta(hours=1)
"""How long a Job is assumed to keep running, at least, if nothing is known about its end."""
_ENDLESS_JOB_AGE: Final = timedelta(days=3)
_ENDLESS_POD_AGE: Final = timedelta(hours=12)
"""The ages from which the Pod of a Job, and any other awaited Pod, is taken for a service."""


def protection_period(pod: Pod) -> timedelta | None:
    """Return the duration in the Pod's ``do-not-disrupt`` annotation, or None if it has no duration."""
    try:
        period = parse_duration(pod.do_not_disrupt) if pod.do_not_disrupt else ZERO
    except ValueError:
        return None
    return period if period > ZERO else None


def latest_end(fleet: Fleet, pod: Pod) -> datetime | None:
    """Return when ``activeDeadlineSeconds`` of the Pod or of its Job stops the Pod, or None if unset."""
    keys = (pod.namespace, "Pod", pod.name), (pod.namespace, "Job", pod.controller_name)
    limits = (fleet.run_limits.get(key) for key in keys[: 1 + (pod.controller_kind == "Job")])
    return min(filter(None, limits), default=None)


def expected_end(fleet: Fleet, pod: Pod, now: datetime, rest: timedelta | None) -> datetime:
    """Return when the Pod is assumed to finish. ``rest`` is the user's estimate of the remaining time.

    Without an estimate, the Pod runs until its ``activeDeadlineSeconds``. Without that field too, the Pod
    runs until its timed ``do-not-disrupt`` ends, or else for as long again as it has already run. The result
    is NEVER for a Pod that looks like a service, because the end would recede with each new forecast.
    """
    # A service has no time limit, and has run for as long as a streaming worker does.
    if rest is None and latest_end(fleet, pod) is None:
        age = now - pod.started
        endless_age = _ENDLESS_JOB_AGE if pod.controller_kind == "Job" else _ENDLESS_POD_AGE
        if age >= endless_age and age >= (protection_period(pod) or ZERO):
            return NEVER
    return _finite_end(fleet, pod, now, rest)


def may_be_endless(pod: Pod, now: datetime) -> bool:
    """Return whether an awaited Pod may be a service. Only the young Pod of a Job is trusted to finish."""
    is_old = now - pod.started > _ENDLESS_POD_AGE
    return is_old or pod.controller_kind != "Job"


def _finite_end(fleet: Fleet, pod: Pod, now: datetime, rest: timedelta | None) -> datetime:
    limit = latest_end(fleet, pod)
    period = protection_period(pod)
    if rest is None and limit is None:
        age = now - min(pod.started, now)
        rest = period - age if period and period > age else max(age, SHORTEST_REST)
    ends = filter(None, (limit, None if rest is None else add_clamped(now, rest)))
    return max(min(ends), now + timedelta(seconds=1))


def longest_protected_job(
    fleet: Fleet, obs: Observation, rest: timedelta | None = None
) -> timedelta:
    """Return the assumed duration of the NodePool's longest Job with ``do-not-disrupt``, in whole hours.

    This is a suitable ``jobs.closeBefore``. The result is zero if the NodePool runs no such Job.
    """
    pods = (
        pod for c in obs.claims for pod in awaited_pods(Jobs(), fleet.pods_on(c.node_name), obs.now)
    )
    durations = (
        _finite_end(fleet, pod, obs.now, rest) - min(pod.started, obs.now)
        for pod in pods
        if pod.do_not_disrupt
    )
    return -(-min(max(durations, default=ZERO), HORIZON) // _HOUR) * _HOUR
