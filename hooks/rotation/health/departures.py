"""Finds the Pods that have left the old node during a rotation, before noderotation has evicted any.

The cordon makes a descheduler evict Pods, and some operators move theirs. Those Pods reach the new nodes
because of the rotation, so they count as moved.
"""

from collections.abc import Container, Sequence
from dataclasses import replace
from typing import NamedTuple

from hooks.rotation.health.controllers import is_restarted, members_on, read_health
from hooks.rotation.health.recovery import moved_pods
from hooks.rotation.health.versions import has_same_version, joined_versions
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader, ReadFailure
from hooks.rotation.model.records import VerificationRecord, Workload


class Departure(NamedTuple):
    """A workload that has lost Pods on the old node since the rotation started."""

    workload: Workload
    """The controller, with the number of Ready Pods that it had at the start."""
    pods: Sequence[Pod]
    """The replacements, or else the Pods that are still terminating. There is at least one."""


def find_departures(
    reader: Reader, record: VerificationRecord, old_node: str, new_nodes: Container[str]
) -> list[Departure]:
    """Return those of the recorded workloads whose Pods have left the old node, or are leaving it.

    ``new_nodes`` names the successor, and the Nodes that Karpenter has launched since the start.
    """
    found = []
    # The Pods of a Job come and go by themselves.
    for workload in (each for each in record.workloads if not each.finite):
        try:
            pods = _departed_pods(reader, record, workload, old_node, new_nodes)
        except ReadFailure:
            # As at the start, a workload that cannot be read is not awaited.
            continue
        if pods:
            found.append(Departure(workload, pods))
    return found


def _departed_pods(
    reader: Reader,
    record: VerificationRecord,
    workload: Workload,
    old_node: str,
    new_nodes: Container[str],
) -> list[Pod]:
    here = members_on(reader, workload, old_node)
    health = read_health(reader, workload)
    is_short = health.ready < min(workload.ready, health.size)
    has_left = all(pod.deleting for pod in here)
    # The Pods of a large workload are listed only if something is amiss.
    pods = moved_pods(reader, record, workload) if has_left or is_short else health.pods
    new = [pod for pod in pods if pod.may_replace(old_node, record.started)]
    # A release replaces Pods whatever becomes of their node.
    replacements = [pod for pod in new if has_same_version(pod, record)]
    if has_left:
        departed = replacements
    elif is_short:
        # A Pod that fails on another old node has replaced one that this rotation did not disturb.
        departed = [pod for pod in replacements if pod.node_name in new_nodes]
    else:
        # The graceful drain answers an eviction with a restart, during which the old Pod stays Ready.
        departed = replacements if is_restarted(reader, workload, here) else []
    if departed or new or not is_short:
        return departed
    # A StatefulSet creates the replacement only when the old Pod has stopped.
    return [pod for pod in here if pod.deleting]


def with_departed_workloads(
    record: VerificationRecord, at_start: VerificationRecord, departures: Sequence[Departure]
) -> VerificationRecord:
    """Return the record with the departed workloads, and with what was known about them at the start."""
    workloads = {each.identity: each for each in record.workloads}
    workloads |= {each.workload.identity: each.workload for each in departures}
    return replace(
        record,
        workloads=tuple(workloads[identity] for identity in sorted(workloads)),
        versions=joined_versions((*record.versions.split(","), *at_start.versions.split(","))),
        startups=tuple(sorted((dict(record.startups) | dict(at_start.startups)).items())),
        unsteady=tuple(dict.fromkeys((*record.unsteady, *at_start.unsteady))),
    )
