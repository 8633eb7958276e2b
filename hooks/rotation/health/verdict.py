"""Gives the one verdict on a Pod, which moves, verifications, the trial and healing all use.

**A Pod is healthy, starting or failing, and a failure points to its workload, its surroundings or its node's
revision.** The verdict depends only on the Pod, the time, and the :class:`Terms` that the caller knows.

For example, a new Pod runs without an error, but is not Ready. It is starting for ``recoveryTimeout``, and
then fails because of the revision. With a missing Secret, it would fail at once, for its own fault.

What the verdict is for a Pod that:

- is Ready, however often it has restarted: healthy.
- is not Ready yet, and reports no error: starting, and then a failure of the revision.
- is not Ready after restarts whose cause its status hides, or has no valid status: starting, and then a
  failure that points to nothing.
- has no node: starting, and then a failure of the surroundings.
- lacks an image, Secret or ConfigMap that is "not found": failing, for the workload's own fault.
- cannot pull its image for another reason: failing, because of the surroundings.
- is rejected by the runtime, has relapsed, was evicted by its kubelet or has lost that, or has crashed and
  not yet run twice as long as before: failing, because of the revision.

Two cases override those, and point to the workload. A Pod whose predecessor had crashed more than once, the
last time within a day (for a move, an hour), is healthy while it is Ready. A Pod that has a new version, or
fails on an old node too, keeps its verdict.

A predecessor's start of over three hours is ignored. So is one of over twice ``recoveryTimeout``, if a move
takes the workload's only Pod down. The time that its init containers ran always counts, up to three hours.
"""

import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.durations import NEVER, ZERO, add_clamped, known
from hooks.rotation.model.pods import STARTING_REASONS, Pod, once_per_pod
from hooks.rotation.model.verdicts import Cause, Sign, State, Verdict

MAX_STARTUP: Final = timedelta(hours=3)
"""The longest start that is believed, from a Pod's past or from its probes."""
LONG_RUN: Final = timedelta(hours=1)
"""A container that has run for this long was in no crash loop. Healthy ones also crash now and then."""
LONGEST_BACKOFF: Final = timedelta(minutes=5)
"""The longest time for which the kubelet delays the restart of a crashed container."""
_LONGEST_SUSPICION: Final = timedelta(days=1)
"""The longest time after a restart for which another crash is expected. By then, every load has recurred."""
_UNSTEADY_AFTER_A_CRASH: Final = timedelta(days=1)
"""How long a repeated crash marks a Pod as unsteady. It covers a Pod that crashes under each day's load."""
_FIRST_BACKOFF: Final = timedelta(seconds=10)
_DOUBLINGS: Final = 5
"""How often the back-off doubles before it reaches its limit."""
_SHORTEST_RUN: Final = timedelta(minutes=1)
"""A Pod that fails sooner after its start has never worked."""
_KUBELET_DELAY: Final = timedelta(seconds=10)
"""How long a working kubelet takes to report a change."""

_MISSING_OBJECT: Final = re.compile(
    r"InvalidImageName|(ErrImagePull|ImagePullBackOff|CreateContainerConfigError)"
    r".*(not found|manifest unknown|couldn't find key)"
)
"""What the kubelet reports for an image tag, a Secret or a ConfigMap that exists for no node."""
_UNUSABLE_IMAGE: Final = re.compile(
    r"no match for platform|media ?type|failed to extract|no space left", re.IGNORECASE
)
"""What the kubelet reports for an image that the registry has, but that this node cannot use."""
_FAILED_PULLS: Final = frozenset({"ErrImagePull", "ImagePullBackOff", "RegistryUnavailable"})
_SIGNS_OF_A_START: Final = frozenset(
    {Sign.NO_STATUS, Sign.UNSCHEDULED, Sign.NOT_RUNNING, Sign.NOT_READY}
)


@dataclass(frozen=True, slots=True)
class Terms:
    """What the verdict needs to know, and the Pod does not show."""

    timeout: timedelta
    """The policy's ``recoveryTimeout``."""
    time_to_start: timedelta = ZERO
    """The time for a start without an error, if that is longer than ``timeout``."""
    was_unsteady: bool = False
    """Whether :func:`is_unsteady` was true for the Pod's predecessor."""
    is_slow_anywhere: bool = False
    """Whether a Pod of the workload has been just as unready after a return to its old node."""
    is_new_version: bool = False
    flaps_since: datetime = NEVER
    """When the Pod first relapsed, if it has been unable to complete a soak since."""
    has_healthy_neighbour: bool = False
    """Whether another workload Pod is healthy on the Pod's node."""
    changes_revision: bool = True
    """Whether the Pod's node differs from its predecessor's node."""


def judge(pod: Pod, now: datetime, terms: Terms) -> Verdict:
    """Return whether the Pod is healthy, starting or failing, since when, and what the cause points to."""
    sign = sign_of(pod, now, terms)
    if sign is Sign.READY:
        return Verdict(pod, State.HEALTHY, sign, pod.last_change, NEVER)
    # Each restart changes the Ready condition, so that does not show when a crash loop began.
    is_loop = sign is Sign.CRASHING and pod.last_crash is not None and pod.last_crash.restarts > 1
    troubled_since = pod.created if is_loop or pod.phase == "Pending" else pod.last_change
    since = known(troubled_since) or now
    deadline = _deadline(pod, sign, since, terms)
    is_starting = sign in _SIGNS_OF_A_START and now < deadline
    state = State.STARTING if is_starting else State.FAILING
    return Verdict(pod, state, sign, since, deadline, _cause_of(pod, sign, terms))


# --- The sign. The first rule that applies is the reason for the verdict. ---


def sign_of(pod: Pod, now: datetime, terms: Terms) -> Sign:
    """Return the reason for the Pod's verdict."""
    if not pod.has_status:
        return Sign.NO_STATUS
    if not pod.node_name:
        return Sign.UNSCHEDULED
    if _is_lost(pod, now):
        return Sign.LOST
    if pod.ready:
        return _sign_of_ready_pod(pod, now, terms)
    return _reported_error(pod) or _sign_without_error(pod, now, terms)


def _is_lost(pod: Pod, now: datetime) -> bool:
    """Return whether the kubelet has evicted the Pod, or has died with it."""
    if not pod.unready:
        return False
    if not pod.deleting:
        return pod.phase == "Failed"
    # A Pod that fails while it shuts down has only been deleted.
    if pod.last_change >= pod.ends_by - pod.grace:
        return False
    return pod.phase == "Failed" or now - pod.ends_by > _KUBELET_DELAY


def _sign_of_ready_pod(pod: Pod, now: datetime, terms: Terms) -> Sign:
    # No more can be expected of the Pod than of its predecessor.
    if terms.was_unsteady:
        return Sign.READY
    if _may_crash_again(pod, now, terms.timeout):
        return Sign.CRASHING
    if pod.last_change > terms.flaps_since:
        return Sign.RELAPSED
    return Sign.READY


def _reported_error(pod: Pod) -> Sign | None:
    reason = pod.problem.partition(":")[0]
    if reason in STARTING_REASONS:
        return None
    if reason == "CrashLoopBackOff":
        return Sign.CRASHING
    if _UNUSABLE_IMAGE.search(pod.problem):
        return Sign.START_ERROR
    if _MISSING_OBJECT.match(pod.problem):
        return Sign.MISSING_OBJECT
    return Sign.PULL_FAILED if reason in _FAILED_PULLS else Sign.START_ERROR


def _sign_without_error(pod: Pod, now: datetime, terms: Terms) -> Sign:
    if _may_crash_again(pod, now, terms.timeout):
        return Sign.CRASHING
    if _time_until_unready(pod):
        return Sign.RELAPSED
    if pod.phase == "Pending" and pod.running_since is None:
        return Sign.NOT_RUNNING
    return Sign.NOT_READY


def _may_crash_again(pod: Pod, now: datetime, timeout: timedelta) -> bool:
    """Return whether a container has crashed, and has not yet run twice as long as before."""
    crash = pod.last_crash
    if crash is None or crash.ran / max(crash.restarts, 1) > LONG_RUN:
        return False
    if crash.restarted is None:
        return True
    # A single crash that has not repeated by now is over.
    if crash.restarts <= 1 and now - max(crash.restarted, pod.last_change) >= timeout:
        return False
    return now - crash.restarted < min(2 * crash.ran, _LONGEST_SUSPICION)


def _time_until_unready(pod: Pod) -> timedelta:
    """Return how long after its start the Pod turned unready, or zero if it has never been Ready."""
    if pod.phase == "Pending" or not pod.unready:
        return ZERO
    # The kubelet first sets the Ready condition to False when it accepts the Pod.
    span = pod.ready_since - pod.started
    return span if span > _KUBELET_DELAY else ZERO


# --- The times and the cause. ---


def _deadline(pod: Pod, sign: Sign, since: datetime, terms: Terms) -> datetime:
    deadline = add_clamped(since, terms.timeout)
    # After a single crash, a slow Pod needs its time once more.
    is_starting_again = pod.restarts == 1 and not pod.ready and not pod.problem
    if sign in _SIGNS_OF_A_START or is_starting_again:
        deadline = max(deadline, add_clamped(since, terms.time_to_start))
    is_probed = is_starting_again or not sign.is_error
    if is_probed and pod.probe_time and pod.running_since is not None:
        probe_ends = add_clamped(pod.running_since, pod.probe_time)
        deadline = max(deadline, min(probe_ends, add_clamped(since, MAX_STARTUP)))
    return deadline


def _cause_of(pod: Pod, sign: Sign, terms: Terms) -> Cause:
    if _is_own_fault(sign, terms):
        return Cause.WORKLOAD
    if sign in {Sign.PULL_FAILED, Sign.UNSCHEDULED}:
        return Cause.SURROUNDINGS
    # The Pod may be recovering from its restarts, and nothing shows what has caused them.
    is_unexplained = pod.last_crash is not None and not pod.last_crash.has_cause
    if sign is Sign.NO_STATUS or (sign is Sign.NOT_READY and pod.restarts > 1 and is_unexplained):
        return Cause.UNKNOWN
    # Any node can be lost.
    if not terms.has_healthy_neighbour and sign is not Sign.LOST:
        return Cause.REVISION
    # A Pod that waits without an error can lack a volume's Secret, which only its Events show.
    if pod.phase == "Pending" and not sign.is_error:
        return Cause.UNKNOWN
    # The node works for other Pods, so it is suspect only if it differs from the old node.
    return Cause.REVISION if terms.changes_revision else Cause.UNKNOWN


def _is_own_fault(sign: Sign, terms: Terms) -> bool:
    if sign is Sign.MISSING_OBJECT or terms.is_new_version:
        return True
    if sign in {Sign.CRASHING, Sign.RELAPSED}:
        return terms.was_unsteady
    return sign is Sign.NOT_READY and terms.is_slow_anywhere


# --- What a Pod shows about its past. ---


def is_unsteady(
    pod: Pod, now: datetime, timeout: timedelta, recently: timedelta = _UNSTEADY_AFTER_A_CRASH
) -> bool:
    """Return whether a Ready Pod has crashed again ``recently``, or has been unready within ``timeout``."""
    crash = pod.last_crash
    # A single crash needs no excuse, because it never counts. Nor does it explain a crash loop.
    if crash is not None and crash.restarts > 1 and now - (crash.restarted or now) < recently:
        return True
    return now - pod.ready_since < timeout and startup_time(pod) is None


@once_per_pod
def startup_time(pod: Pod) -> timedelta | None:
    """Return how long a Ready Pod took to become Ready once it had a node, or None if that is unknown.

    A Pod that was unready for a moment soon after its start looks like one that has started slowly.
    """
    restarted = None if pod.last_crash is None else pod.last_crash.restarted
    starts = filter(None, (known(pod.created), known(pod.started), restarted))
    took = pod.ready_since - max(starts, default=NEVER)
    return took if pod.ready and ZERO <= took <= MAX_STARTUP else None


def time_needed_to_start(pod: Pod, believed: timedelta = MAX_STARTUP) -> timedelta:
    """Return how long a Ready Pod's replacement can be expected to start, or zero if that is unknown.

    The times of the init containers are certain. The rest of the start counts only up to ``believed``.
    """
    init = min(pod.init_time, MAX_STARTUP)
    rest = startup_time(pod) or ZERO
    # After a crash, that time counts from the container's restart, for which no init container runs.
    if pod.last_crash is None:
        rest = max(rest - init, ZERO)
    return min(init + rest, MAX_STARTUP) if rest <= believed else init


def failing_since(verdict: Verdict) -> datetime:
    """Return when a Pod that is not healthy began to fail. For a crash loop, that is an estimate."""
    pod = verdict.pod
    crash = pod.last_crash
    latest = known(pod.last_change) or verdict.since
    if crash is None or crash.ran >= LONG_RUN or verdict.sign is not Sign.CRASHING:
        return latest
    # Each restart changes the Ready condition, so only their number shows how long the loop has lasted.
    doublings = min(crash.restarts, _DOUBLINGS)
    waited = _FIRST_BACKOFF.total_seconds() * (2**doublings - 1)
    waited += LONGEST_BACKOFF.total_seconds() * (crash.restarts - doublings)
    lasted = waited + crash.ran.total_seconds() * crash.restarts
    age = (latest - pod.created).total_seconds()
    return latest - timedelta(seconds=min(lasted, age))


def has_worked(verdict: Verdict) -> bool:
    """Return whether a failing Pod had worked on its node, as opposed to failing from its start."""
    pod = verdict.pod
    if time_to_fail(pod) >= _SHORTEST_RUN:
        return True
    return pod.last_crash is not None and failing_since(verdict) - pod.started >= LONGEST_BACKOFF


def time_to_fail(pod: Pod) -> timedelta:
    """Return how long a failing Pod had worked, or zero if it has never worked."""
    return _time_until_unready(pod) if pod.last_crash is None else pod.last_crash.ran
