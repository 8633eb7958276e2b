"""Parsing of what the kubelet reports about the starts and the crashes of containers."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from hooks.protocol.core_shapes import PodSpec, PodStatus, ResourceStatus
from hooks.rotation.model.durations import NEVER, ZERO, elapsed, parse_timestamp
from hooks.rotation.model.pods import STARTING_REASONS, Crash

_DEFAULT_FAILURE_THRESHOLD: Final = 3
_DEFAULT_PERIOD_SECONDS: Final = 10
_MAX_PROBE_SECONDS: Final = 10**9


def waiting_reason(states: Iterable[ResourceStatus]) -> str:
    """Return the reason and the message of a container that is waiting, or "". An error comes first."""
    waits = ((state.get("state") or {}).get("waiting") for state in states)
    reasons = (": ".join(filter(None, (w.get("reason"), w.get("message")))) for w in waits if w)
    return min(reasons, key=lambda reason: reason in STARTING_REASONS, default="")


def last_crash(states: Iterable[ResourceStatus], pod_created: str | None) -> Crash | None:
    """Return the crash of the container that was restarted last, or None if no container has crashed."""
    crashes = [crash for state in states if (crash := _crash_of(state, pod_created))]
    return max(crashes, key=lambda crash: crash.restarted or NEVER, default=None)


def _crash_of(status: ResourceStatus, pod_created: str | None) -> Crash | None:
    last_run = (status.get("lastState") or {}).get("terminated") or {}
    restarts = status.get("restartCount") or 0
    if not last_run and not restarts:
        return None
    state = status.get("state") or {}
    # An init container that has succeeded in the end will not run again.
    if (state.get("terminated") or {}).get("exitCode") == 0:
        return None
    started_at = (state.get("running") or {}).get("startedAt")
    # The kubelet loses the last run when the container is garbage-collected.
    began = _first_time(last_run.get("startedAt"), pod_created)
    ended = _first_time(last_run.get("finishedAt"), started_at, pod_created)
    if began is None or ended is None:
        return None
    how = "was restarted"
    if last_run:
        reason = last_run.get("reason") or "no reason"
        how = f"last terminated with {reason} (exit code {last_run.get('exitCode')})"
    restarted = (_first_time(started_at) or ended) if "running" in state else None
    description = f"container {status.get('name')} {how}"
    has_exited = bool(last_run) and last_run.get("reason") != "OOMKilled"
    return Crash(
        description,
        restarts,
        elapsed(began, ended),
        restarted,
        has_cause=bool(last_run),
        exited_at=ended if has_exited else None,
    )


def _first_time(*texts: str | None) -> datetime | None:
    times = map(parse_timestamp, texts)
    # The runtime reports the start of a container that it could not start as the year 1970.
    return next((at for at in times if isinstance(at, datetime) and at.timestamp() > 0), None)


def running_since(states: Iterable[ResourceStatus]) -> datetime | None:
    """Return when the last of the running containers started, or None if none is running."""
    runs = ((state.get("state") or {}).get("running") for state in states)
    return max(
        filter(None, (_first_time(run.get("startedAt")) for run in runs if run)), default=None
    )


def init_time(status: PodStatus) -> timedelta:
    """Return how long the init containers that have succeeded ran. They run one after the other."""
    total = ZERO
    for container in status.get("initContainerStatuses") or ():
        run = (container.get("state") or {}).get("terminated") or {}
        began = _first_time(run.get("startedAt"))
        ended = _first_time(run.get("finishedAt"))
        if run.get("exitCode") == 0 and began is not None and ended is not None:
            total += elapsed(began, ended)
    return total


def probe_time(spec: PodSpec) -> timedelta:
    """Return how long the Pod's probes allow its slowest container to start."""
    seconds = 0
    for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ())):
        if (probe := container.get("startupProbe") or container.get("readinessProbe")) is not None:
            tries = probe.get("failureThreshold") or _DEFAULT_FAILURE_THRESHOLD
            period = probe.get("periodSeconds") or _DEFAULT_PERIOD_SECONDS
            seconds = max(seconds, (probe.get("initialDelaySeconds") or 0) + tries * period)
    return timedelta(seconds=min(seconds, _MAX_PROBE_SECONDS))


def idle_since(spec: PodSpec, status: PodStatus, created: str | None) -> datetime | None:
    """Return since when a Pending Pod has run no container other than sidecars, or None if it runs one."""
    if status.get("phase") != "Pending":
        return None
    sidecars = {
        container.get("name")
        for container in spec.get("initContainers") or ()
        if container.get("restartPolicy") == "Always"
    }
    # A Pod without any status of its containers may have been scheduled only a moment ago.
    fallback = created if status.get("containerStatuses") else None
    times = [parse_timestamp(status.get("startTime") or fallback)]
    for container in (
        *(status.get("initContainerStatuses") or ()),
        *(status.get("containerStatuses") or ()),
    ):
        if container.get("name") in sidecars:
            continue
        state = container.get("state") or {}
        if state.get("running") is not None:
            return None
        # An init container may have worked for hours, so the wait counts from its end.
        times.append(parse_timestamp((state.get("terminated") or {}).get("finishedAt")))
    return max((time for time in times if isinstance(time, datetime)), default=None)
