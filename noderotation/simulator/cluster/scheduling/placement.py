"""Whether a Pod may be at a place, and why not, in the words of kube-scheduler.

Owns the order of the checks; the first one that refuses is the reason that is told. Dynamic
resources are not modelled, and nothing is scored. Seen in kube-scheduler v1.36.3:
``apis/config/v1/default_plugins.go`` (the order), ``framework/plugins/*`` (the reasons),
``schedule_one.go`` (the Nodes that are not looked at), ``framework/types.go`` (FitError).
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.scheduling.hostports import PORTS_TAKEN, are_taken, host_ports
from noderotation.simulator.cluster.scheduling.nodeaffinity import (
    matches_node,
    named_nodes,
    node_terms,
)
from noderotation.simulator.cluster.scheduling.podaffinity import AFFINITY_UNMET, PodAffinity
from noderotation.simulator.cluster.scheduling.resources import ZERO, lacking, requests_of, subtract
from noderotation.simulator.cluster.scheduling.snapshot import Place, Snapshot, place_of
from noderotation.simulator.cluster.scheduling.taints import tolerates, tolerates_unschedulable
from noderotation.simulator.cluster.scheduling.topologyspread import NO_DOMAIN, Spread
from noderotation.simulator.cluster.scheduling.volumes import OUT_OF_REACH

__all__ = ["Fitting", "Place", "Snapshot", "node_terms", "place_of", "refusal", "tolerates"]

UNSCHEDULABLE_NODE: Final = "node(s) were unschedulable"
TAINTED: Final = "node(s) had untolerated taint(s)"
UNSELECTED: Final = "node(s) didn't match Pod's node affinity/selector"
NOT_NAMED: Final = "node(s) didn't satisfy plugin(s) [NodeAffinity]"
TOO_MANY_PODS: Final = "Too many pods"
NO_NODES: Final = "no nodes available to schedule pods"


class FitResult(NamedTuple):
    """Why a Pod may not be at a place; no reasons mean that it may."""

    reasons: tuple[str, ...] = ()
    is_final: bool = False
    """Whether it would be the same without the Pods that are there."""


class Fitting:
    """One Pod that is held against places; other Pods were counted once, when it was made."""

    def __init__(self, pod: Obj, snapshot: Snapshot) -> None:
        """Look at a Pod, and at all that is at the snapshot's places."""
        self._pod = pod
        self._snapshot = snapshot
        self._requests = requests_of(pod)
        self._terms = node_terms(pod)
        self._named = named_nodes(pod)
        self._ports = host_ports(pod)
        self._volumes = snapshot.volumes.of(pod)
        self._spread = Spread(pod, snapshot)
        self._pod_affinity = PodAffinity(pod, snapshot)

    def refusals(self, place: Place) -> tuple[str, ...]:
        """Return why the Pod may not be at a place: empty when it may, several when much lacks."""
        return self.result(place).reasons

    def result(self, place: Place) -> FitResult:
        """Return the refusals, and whether the Pods that are there have to do with them."""
        unwelcome = self._unwelcome(place)
        if unwelcome is not None:
            return FitResult((unwelcome,), is_final=True)
        there = self._snapshot.pods_at(place.name)
        if self._ports and are_taken(self._ports, there):
            return FitResult((PORTS_TAKEN,))
        free = subtract(place.allocatable, self._snapshot.used_at(place.name))
        missing = lacking(self._requests, free)
        if missing:
            too_small = any(
                name != "pods" and self._requests[name] > place.allocatable.get(name, ZERO)
                for name in missing
            )
            return FitResult(tuple(_insufficient(name) for name in missing), too_small)
        if self._volumes:
            why = self._snapshot.volumes.refusal(self._volumes, place.name, place.labels, there)
            if why:
                return FitResult((why,), why == OUT_OF_REACH)
        why = self._spread.refusal(place) or self._pod_affinity.refusal(place)
        return FitResult() if why is None else FitResult((why,), why in {NO_DOMAIN, AFFINITY_UNMET})

    def _unwelcome(self, place: Place) -> str | None:
        if self._named is not None and place.name not in self._named:
            return NOT_NAMED
        if place.unschedulable and not tolerates_unschedulable(self._pod):
            return UNSCHEDULABLE_NODE
        if not tolerates(self._pod, place.taints):
            return TAINTED
        if not matches_node(self._terms, place.labels, place.name):
            return UNSELECTED
        return None


def refusal(pod: Obj, place: Place, snapshot: Snapshot) -> str | None:
    """Return why a Pod may not be at a place of a snapshot, None when it fits."""
    return ", ".join(Fitting(pod, snapshot).refusals(place)) or None


def unavailable(refusals: Mapping[str, Iterable[str]]) -> str:
    """Return the scheduler's message about a Pod that fits nowhere, from the reasons by place."""
    if not refusals:
        return NO_NODES
    counts = Counter(reason for reasons in refusals.values() for reason in reasons)
    told = sorted(f"{count} {reason}" for reason, count in counts.items())
    return f"0/{len(refusals)} nodes are available: {', '.join(told)}."


def _insufficient(resource: str) -> str:
    return TOO_MANY_PODS if resource == "pods" else f"Insufficient {resource}"
