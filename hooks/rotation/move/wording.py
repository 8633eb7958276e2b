"""Describes what a move is waiting for, and why a workload's Pods could not be moved."""

from __future__ import annotations

from collections.abc import Container, Sequence
from datetime import datetime, timedelta

from hooks.rotation.health.recovery import quote_cause
from hooks.rotation.model.durations import format_go_duration
from hooks.rotation.model.eviction import refusing_budgets
from hooks.rotation.model.reader import Reader, budgets_of
from hooks.rotation.move.progress import Progress


def describe_wait(workloads: Sequence[Progress]) -> str:
    """Return what the move has been waiting for the longest, as words that follow "waiting for"."""
    waiting = [each for each in workloads if each.record.since is not None]
    waiting.sort(key=lambda each: (not each.outstanding, each.record.since))
    first = next(iter(waiting or workloads))
    title = first.record.workload.title
    if not first.outstanding:
        return f"the eviction of Pod {first.to_move[0].key} of {title}"
    if not first.failing:
        return f"{title} to replace its Pod"
    return f"Pod {first.failing[0].key} of {title} to become Ready"


def describe_failure(reader: Reader, late: Sequence[Progress], now: datetime) -> str:
    """Return sentences that name the first of the late workloads, and that quote the cause."""
    first = late[0]
    workload = first.record.workload
    waited = format_go_duration(timedelta(seconds=(now - (first.record.since or now)).seconds))
    hosts = [pod.node_name for pod in first.failing if pod.node_name]
    where = f" on Node {hosts[0]}" if hosts else ""
    sentences = [f"The new Pod of {workload.title} was not Ready{where} after {waited}."]
    if cause := quote_cause(reader, workload, first.failing):
        sentences.append(f"{cause}.")
    if advice := _advise(reader, first):
        sentences.append(advice)
    if len(late) > 1:
        sentences.append(f"In all, {len(late)} workloads were late.")
    return " ".join(sentences)


def _advise(reader: Reader, late: Progress) -> str:
    """Return what the user must do if the workload's own settings are in the way, or ""."""
    if not late.missing:
        if any(pod.has_start_error or pod.restarts for pod in late.failing):
            return ""
        return "If its Pods cannot overlap, give the Deployment the strategy Recreate."
    for pod in late.failing:
        if budgets := refusing_budgets(pod, budgets_of(reader, (pod,))):
            return (
                f"PodDisruptionBudget {budgets[0].name} keeps Pod {pod.key} from going back. Delete the"
                " Pod, and set unhealthyPodEvictionPolicy: AlwaysAllow."
            )
    return ""


def describe_refusal(reader: Reader, workload: Progress, waited: str, kept: Container[str]) -> str:
    """Return a clause that names a Pod that could not be evicted, followed by the cause if that is known."""
    pod = workload.to_move[0]
    refused = f"Pod {pod.key} could not be evicted within {waited}"
    if pod.key in kept:
        return f"{refused}. The Pod's database has not failed over"
    if workload.is_restarted:
        cause = (
            quote_cause(reader, workload.record.workload, ()) or "Check the Deployment's rollout"
        )
        return f"{refused}. The graceful drain could not start a second Pod. {cause}"
    budgets = refusing_budgets(pod, budgets_of(reader, (pod,)))
    if budgets:
        return f"{refused}. PodDisruptionBudget {budgets[0].name} allows no disruption"
    if workload.ready < workload.size:
        title = workload.record.workload.title
        return f"{refused}. {title} has only {workload.ready} of {workload.size} Pods Ready"
    return f"{refused}. Check whether an admission webhook denies the eviction"


def return_advice(pool: str) -> str:
    """Return what the user can do after a move in the NodePool has gone back, without the final period."""
    return f"Fix the cause. To allow an attempt in any window, run `noderotation resume {pool}`"
