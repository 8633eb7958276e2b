"""Measures what the replacement of the nodes cost, with noderotation and with Karpenter alone.

One function measures both histories. It reads no annotation and no Event of noderotation.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

from hooks import names
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.verdict.history import Change, Moment, Object, replay
from noderotation.simulator.verdict.queries import World, is_leaving, is_ready, label, node_of

_INSTALLED: Final = (schedule.INSTALLED - schedule.BEGIN).total_seconds()
_FILLS_A_NODE: Final = frozenset(workload.name for workload in manifests.WORKLOADS)


@dataclass(slots=True)
class Figures:
    """The figures of one run. The last two cover the bad image, and the others the time before it."""

    drained_in_window: int = 0
    drained_without_replacement: int = 0
    unscheduled_pod_seconds: float = 0
    single_replica_down_seconds: float = 0
    nodes_created: int = 0
    replacement_seconds: float = 0
    """The time from the start of the first drain until the last old node was gone."""
    bad_image_drains: int = 0
    bad_image_unavailable_pods: int = 0
    """The highest number of Ready Pods that the workloads lacked at one time."""

    def figure_fields(self) -> dict[str, int]:
        """Return the figures as whole numbers."""
        return {
            "nodesDrainedInWindow": self.drained_in_window,
            "nodesDrainedWithoutReplacement": self.drained_without_replacement,
            "unscheduledPodSeconds": round(self.unscheduled_pod_seconds),
            "singleReplicaDownSeconds": round(self.single_replica_down_seconds),
            "nodesCreated": self.nodes_created,
            "replacementSeconds": round(self.replacement_seconds),
            "badImageNodesDrained": self.bad_image_drains,
            "badImageUnavailablePods": self.bad_image_unavailable_pods,
        }


@dataclass(frozen=True, slots=True)
class Comparison:
    """The figures of both runs."""

    noderotation: Figures
    karpenter_alone: Figures

    def comparison_fields(self) -> dict[str, Any]:
        """Return the member ``comparison`` of the demo's JSON output."""
        return {
            "noderotation": self.noderotation.figure_fields(),
            "karpenterAlone": self.karpenter_alone.figure_fields(),
        }


def measure(
    changes: Sequence[Change], windows: Sequence[schedule.Window] = schedule.WINDOWS
) -> Figures:
    """Return the figures of a history of the demo's cluster, from the time of the installation on."""
    figures = Figures()
    moments = replay(changes)
    _measure_replacement(_until_the_image_changes(moments), windows, figures)
    _measure_bad_image(_until_the_image_changes(moments), figures)
    return figures


def _until_the_image_changes(moments: Iterator[Moment]) -> Iterator[Moment]:
    for moment in moments:
        if (moment.change.kind, moment.change.type) == ("KWOKNodeClass", "MODIFIED"):
            return
        if moment.change.at >= _INSTALLED:
            yield moment


def _measure_replacement(
    moments: Iterator[Moment], windows: Sequence[schedule.Window], figures: Figures
) -> None:
    since, unscheduled, down = 0.0, 0, 0
    first_drain: float | None = None
    created: set[str] = set()
    for moment in moments:
        change, world = moment.change, moment.world
        figures.unscheduled_pod_seconds += unscheduled * (change.at - since)
        figures.single_replica_down_seconds += down * (change.at - since)
        since = change.at
        unscheduled = sum(not pod["spec"].get("nodeName") for pod in shop_pods(world))
        down = sum(lacking for wanted, lacking in shop_workloads(world) if wanted == 1)
        if change.kind != "NodeClaim" or change.name in created:
            continue
        if change.type == "ADDED":
            created.add(change.name)
        elif change.type == "DELETED":
            figures.replacement_seconds = change.at - (first_drain or change.at)
        elif _starts_a_drain(moment):
            first_drain = first_drain or change.at
            at = schedule.BEGIN + timedelta(seconds=change.at)
            figures.drained_in_window += any(window.start <= at < window.end for window in windows)
            if not _have_pods_moved(world, change.object):
                figures.drained_without_replacement += not _has_replacement(world, change.object)
    figures.nodes_created = len(created)


def _measure_bad_image(moments: Iterator[Moment], figures: Figures) -> None:
    for moment in moments:
        if _starts_a_drain(moment):
            claim = moment.change.object
            is_bad = claim.get("status", {}).get("imageID") == manifests.BAD_IMAGE
            # The successor that a returned Pod leaves behind is empty, so its deletion is no drain.
            if not (is_bad and _is_empty(moment.world, claim)):
                figures.bad_image_drains += 1
        unavailable = sum(lacking for _, lacking in shop_workloads(moment.world))
        figures.bad_image_unavailable_pods = max(figures.bad_image_unavailable_pods, unavailable)


def _starts_a_drain(moment: Moment) -> bool:
    change = moment.change
    return (
        change.kind == "NodeClaim" and is_leaving(change.object) and not is_leaving(moment.before)
    )


def _is_empty(world: World, claim: Object) -> bool:
    return all(pod["spec"].get("nodeName") != node_of(claim) for pod in shop_pods(world))


def _have_pods_moved(world: World, claim: Object) -> bool:
    """Return whether the shop runs with all of its Pods Ready, and with none on the NodeClaim's node."""
    lacking = [count for _, count in shop_workloads(world)]
    return bool(lacking) and not any(lacking) and _is_empty(world, claim)


def _has_replacement(world: World, claim: Object) -> bool:
    """Return whether a Ready node in the NodeClaim's zone is free to take the NodeClaim's Pods."""
    full = {
        pod["spec"].get("nodeName")
        for pod in shop_pods(world)
        if label(pod, "app") in _FILLS_A_NODE
    }
    return any(
        is_ready(node)
        and not node.get("spec", {}).get("unschedulable")
        and label(node, names.ZONE_LABEL) == label(claim, names.ZONE_LABEL)
        for (_, name), node in world["Node"].items()
        if name not in full and name != claim.get("status", {}).get("nodeName")
    )


def shop_pods(world: World) -> list[Object]:
    """Return the shop's Pods, without DaemonSet Pods and Pods that are being deleted."""
    pods = world["Pod"].values()
    return [pod for pod in pods if label(pod, "app") in manifests.APPS and not is_leaving(pod)]


def shop_workloads(world: World) -> Iterator[tuple[int, int]]:
    """Yield for each workload how many Pods it wants, and how many Ready Pods it lacks."""
    ready = [label(pod, "app") for pod in shop_pods(world) if is_ready(pod)]
    for (_, name), workload in (world["Deployment"] | world["StatefulSet"]).items():
        wanted = workload["spec"]["replicas"]
        yield wanted, max(0, wanted - ready.count(name))
