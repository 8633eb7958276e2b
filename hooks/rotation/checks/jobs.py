"""Finds the Pods that a rotation lets finish before it drains their node."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.selectors import matches
from hooks.rotation.successor.pod_requests import FINISHED_PHASES


def is_awaited(jobs: Jobs, pod: Pod) -> bool:
    """Return whether the Pod is unfinished, and runs to completion or matches ``podSelector``."""
    # A Pod that tolerates Karpenter's taint is not evicted. It still counts, because it dies with the node.
    if pod.phase in FINISHED_PHASES or pod.deleting:
        return False
    if _stays_with_its_node(pod):
        return False
    selected = jobs.selector is not None and matches(jobs.selector, pod.labels)
    return selected or pod.runs_to_completion


def _stays_with_its_node(pod: Pod) -> bool:
    # Even a broad selector must not match these Pods.
    return pod.is_daemon or pod.mirror or pod.surge_for is not None


def cut_short_until(pod: Pod, claim: Claim) -> datetime | None:
    """Return until when a drain would cut a Terminating Pod's own grace period short, or None."""
    grace = claim.termination_grace_period
    end = pod.ends_by
    if not isinstance(grace, timedelta) or not isinstance(end, datetime):
        return None
    gone = pod.phase in FINISHED_PHASES or _stays_with_its_node(pod)
    return None if gone else add_clamped(end, -grace)


def awaited_pods(jobs: Jobs, pods: Iterable[Pod]) -> list[Pod]:
    """Return those of a node's Pods that must finish before its rotation, sorted by namespace and name."""
    return sorted((pod for pod in pods if is_awaited(jobs, pod)), key=lambda pod: pod.key)
