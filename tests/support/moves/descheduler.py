"""Plays the descheduler's plugin RemovePodsViolatingNodeTaints, as its Helm chart configures it."""

from collections.abc import Collection, Iterable
from contextlib import suppress
from datetime import timedelta
from functools import partial

from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.objects import is_terminating, name_of, namespace_of, uid_of
from noderotation.simulator.cluster.scheduling.taints import UNSCHEDULABLE
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App
from tests.support.twin.clusters import MINUTE, Arrival

PERIOD = 2 * MINUTE
_EVICTED_OWNERS = frozenset({"ReplicaSet", "StatefulSet", "Job"})


def pods_to_evict(
    nodes: Iterable[Object], pods: Iterable[Object], excluded: Collection[str] = ()
) -> list[Object]:
    """Return the workload Pods on Nodes with a NoSchedule taint. ``do-not-disrupt`` protects none."""
    tainted = {name_of(node) for node in nodes if _taint_keys(node).difference(excluded)}
    return [pod for pod in pods if pod["spec"].get("nodeName") in tainted and _is_evictable(pod)]


def _taint_keys(node: Object) -> set[str]:
    taints = node["spec"].get("taints") or ()
    keys = {taint["key"] for taint in taints if taint["effect"] == "NoSchedule"}
    return keys | {UNSCHEDULABLE} if node["spec"].get("unschedulable") else keys


def _is_evictable(pod: Object) -> bool:
    owners = {owner["kind"] for owner in pod["metadata"].get("ownerReferences") or ()}
    is_finished = pod.get("status", {}).get("phase") in {"Succeeded", "Failed"}
    return bool(owners & _EVICTED_OWNERS) and not is_terminating(pod) and not is_finished


def descheduler(first_run: timedelta, excluded: Collection[str] = ()) -> Arrival:
    """Return a descheduler that runs every two minutes, from ``first_run`` on."""

    def run(it: App) -> None:
        evictions = it._cluster._evictions  # noqa: SLF001
        for pod in pods_to_evict(it.api.find("Node"), it.api.find("Pod"), excluded):
            # A PDB or the graceful drain may refuse.
            with suppress(ApiError):
                evictions.for_karpenter(namespace_of(pod), name_of(pod), uid_of(pod))
        it.after(PERIOD, partial(run, it))

    return Arrival("descheduler", run, first_run)
