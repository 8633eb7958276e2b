"""Finds since when a workload has lacked Ready Pods.

The conditions of the unready Pods show that, until a rotation replaces those Pods. A workload in which only
the leader is Ready would then always seem to have failed recently. A rotation therefore records the time on
its NodePool when it starts.
"""

from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.controllers import controller_of, read_health, workloads_of_pods
from hooks.rotation.model.durations import ALWAYS, NEVER, known
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.records import Shortage, Workload
from hooks.rotation.successor.pod_requests import reschedulable_pods

_MIN_AGE: Final = timedelta(days=1)
"""The age from which a shortage is recorded. Most shortages are Pods that are just starting."""


def short_since(reader: Reader, workload: Workload) -> datetime:
    """Return since when the workload has lacked Ready Pods: NEVER if unknown, and ALWAYS if it lacks none."""
    health = read_health(reader, workload)
    missing = health.size - health.ready
    if missing <= 0:
        return ALWAYS
    # Nothing shows since when a Pod has been missing.
    pods = health.pods if len(health.pods) >= health.size else ()
    times = (known(pod.ready_since) or pod.created for pod in pods if not pod.ready)
    last_loss = known(max(times, default=NEVER)) or NEVER
    recorded = (
        each.since
        for pool in reader.pools()
        for each in pool.shortages.workloads
        if each.workload == workload.title and missing <= each.missing and last_loss <= each.until
    )
    since = min((last_loss, *recorded))
    # A Deployment's condition also outlasts a rollout.
    controller = controller_of(reader, workload)
    return since if controller is None else min(since, controller.unavailable_since)


def shortages_on(reader: Reader, node: str, now: datetime, until: datetime) -> Iterator[Shortage]:
    """Yield the old shortages of the Node's workloads, for a drain that replaces their Pods by ``until``."""
    pods = (pod for pod in reschedulable_pods(reader.pods_on(node)) if not pod.runs_to_completion)
    for workload in workloads_of_pods(pods):
        # Without a record, the shortage only becomes lasting later.
        with suppress(ReadError):
            if ALWAYS < (since := short_since(reader, workload)) <= now - _MIN_AGE:
                health = read_health(reader, workload)
                yield Shortage(workload.title, health.size - health.ready, since, until)
