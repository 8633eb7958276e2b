"""Finds the Pods that a rotation waits for under ``spec.jobs``."""

from __future__ import annotations

from collections.abc import Iterable

from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.selectors import matches
from hooks.rotation.successor.pod_requests import FINISHED_PHASES


def is_awaited(jobs: Jobs, pod: Pod) -> bool:
    """Return whether the Pod is unfinished, and belongs to a Job or matches ``podSelector``."""
    # A Pod that tolerates Karpenter's taint is not evicted. It still counts, because it dies with the node.
    if pod.phase in FINISHED_PHASES or pod.deleting:
        return False
    # These Pods stay for as long as their node does, so even a broad selector must not match them.
    if pod.is_daemon or pod.mirror or pod.surge_for is not None:
        return False
    selected = jobs.selector is not None and matches(jobs.selector, pod.labels)
    return selected or pod.controller_kind == "Job"


def awaited_pods(jobs: Jobs, pods: Iterable[Pod]) -> list[Pod]:
    """Return those of a node's Pods that must finish before its rotation, sorted by namespace and name."""
    return sorted((pod for pod in pods if is_awaited(jobs, pod)), key=lambda pod: pod.key)
