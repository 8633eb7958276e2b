"""Finds the Pods that a rotation lets finish before it drains their node."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.durations import ALWAYS, NEVER, add_clamped, format_timestamp
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import FINISHED_PHASES, STARTING_REASONS, Pod
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.selectors import matches

_PATIENCE_WITH_ERROR: Final = timedelta(minutes=5)
"""How long a Pod may fail to start, as in ImagePullBackOff. The kubelet retries within this time."""
_PATIENCE_WITHOUT_ERROR: Final = timedelta(hours=1)
"""How long a Pod may take to start. A slow image pull looks the same as a volume that never mounts."""
_SUSPICIOUS_AGE: Final = timedelta(days=3)
"""The age from which an awaited Pod may be a service that never finishes."""


def cannot_start(pod: Pod, now: datetime) -> bool:
    """Return whether the Pod is stuck before the start of its work, so that an eviction loses nothing."""
    if pod.idle_since is None:
        return False
    has_error = pod.problem not in STARTING_REASONS
    patience = _PATIENCE_WITH_ERROR if has_error else _PATIENCE_WITHOUT_ERROR
    return now - pod.idle_since >= patience


def is_expected_to_finish(pod: Pod, now: datetime) -> bool:
    """Return whether the Pod runs to completion, and is running or still starting."""
    return pod.runs_to_completion and not cannot_start(pod, now)


def is_awaited(jobs: Jobs, pod: Pod, now: datetime) -> bool:
    """Return whether the Pod is unfinished, and runs to completion or matches ``podSelector``."""
    # A Pod that tolerates Karpenter's taint is not evicted. It still counts, because it dies with the node.
    if pod.is_leaving:
        return False
    if _stays_with_its_node(pod):
        return False
    if pod.declines_wait or cannot_start(pod, now):
        return False
    selected = jobs.selector is not None and matches(jobs.selector, pod.labels)
    return selected or pod.runs_to_completion


def _stays_with_its_node(pod: Pod) -> bool:
    # Even a broad selector must not match these Pods.
    return pod.belongs_to_its_node or pod.surge_for is not None


def cut_short_until(pod: Pod, claim: Claim) -> datetime:
    """Return until when a drain would cut a Terminating Pod's own grace period short, or ALWAYS."""
    grace = claim.termination_grace_period
    if not isinstance(grace, timedelta) or pod.ends_by == NEVER:
        return ALWAYS
    gone = pod.phase in FINISHED_PHASES or _stays_with_its_node(pod)
    return ALWAYS if gone else add_clamped(pod.ends_by, -grace)


def awaited_pods(jobs: Jobs, pods: Iterable[Pod], now: datetime) -> list[Pod]:
    """Return those of a node's Pods that must finish before its rotation, sorted by namespace and name."""
    return sorted((pod for pod in pods if is_awaited(jobs, pod, now)), key=lambda pod: pod.key)


def describe_wait(pod: str, started: datetime, now: datetime) -> str:
    """Return a clause that says that the awaited Pod ``namespace/name`` is still running."""
    if now - started < _SUSPICIOUS_AGE:
        return f"Pod {pod} has not finished"
    return f"Pod {pod} has not finished (if it never will, label it {names.AWAIT_LABEL}=false)"


def describe_endless_wait(pod: str, started: datetime, now: datetime) -> str:
    """Return a Warning's message if the awaited Pod ``namespace/name`` has run for days, or else ""."""
    if now - started < _SUSPICIOUS_AGE:
        return ""
    namespace, _, name = pod.partition("/")
    return (
        f"The node's rotation is waiting for a Pod that may never finish. Pod {pod} started at"
        f" {format_timestamp(started)}. To let the drain evict the Pod, run `kubectl label pod"
        f" --namespace {namespace} {name} {names.AWAIT_LABEL}=false`, and add that label to the Pod's"
        " template."
    )
