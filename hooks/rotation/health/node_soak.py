"""Finds since when the Pods of a node have been healthy, which is the time that ``drift.soak`` counts.

A node that runs only the Pods of Metacontroller and noderotation has not soaked. Jobs do not count, nor
does a workload that has a fault of its own, was degraded before the node existed, or fails on an old node
too.
"""

from datetime import datetime

from hooks.rotation.health.controllers import read_health, runs_rotations, workload_of
from hooks.rotation.health.revisions import claim_of_node
from hooks.rotation.health.shortages import short_since
from hooks.rotation.health.siblings import fails_on_old_node_too
from hooks.rotation.health.verdict import LONG_RUN, Terms, judge, startup_time
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Cause, Verdict
from hooks.rotation.successor.pod_requests import reschedulable_pods


def healthy_since(reader: Reader, claim: Claim, safety: Safety, now: datetime) -> datetime:
    """Return the end of the last trouble that the node may have caused, or NEVER if it lasts."""
    terms = Terms(safety.recovery_timeout)
    since = claim.created
    try:
        pods = reschedulable_pods(reader.pods_on(claim.node_name))
        # Alone, these Pods show nothing about the users' workloads.
        if pods and all(map(runs_rotations, pods)):
            return NEVER
        for pod in pods:
            workload = workload_of(pod)
            if pod.deleting or workload is None or workload.finite:
                continue
            verdict = judge(pod, now, terms)
            if verdict.is_healthy:
                since = max(since, _end_of_last_break(pod))
            elif verdict.is_failing and not _has_other_cause(
                reader, claim, workload, verdict, terms, now
            ):
                return NEVER
    except ReadTimeoutError:
        raise
    except ReadError:
        # The soak then adds one node at a time.
        return NEVER
    return since


def _end_of_last_break(pod: Pod) -> datetime:
    """Return when a healthy Pod has last recovered. Pods that fail under load recover every night."""
    crash = pod.last_crash
    # Healthy apps also crash now and then, but not twice within an hour.
    if crash is not None and crash.restarts > 1 and crash.ran < LONG_RUN:
        return pod.last_change or ALWAYS
    # A release replaces Pods all day, so an ordinary start is no break.
    return ALWAYS if startup_time(pod) is not None else pod.last_change or ALWAYS


def _has_other_cause(
    reader: Reader, claim: Claim, workload: Workload, verdict: Verdict, terms: Terms, now: datetime
) -> bool:
    """Return whether the Pod would fail on any node."""
    if verdict.cause is Cause.WORKLOAD:
        return True
    if ALWAYS < short_since(reader, workload) < claim.created:
        return True

    def is_old(node: str) -> bool:
        other = claim_of_node(reader, reader.node(node))
        return other is not None and other.drifted and other.created < claim.created

    siblings = [judge(pod, now, terms) for pod in read_health(reader, workload).pods]
    return fails_on_old_node_too(verdict, siblings, is_old, claim.created)
