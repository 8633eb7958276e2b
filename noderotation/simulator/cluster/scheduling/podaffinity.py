"""Affinity and anti-affinity between Pods.

Owns the three checks of the scheduler's plugin InterPodAffinity; preferred terms are only scores.
Seen in kube-scheduler v1.36.3 ``framework/plugins/interpodaffinity/filtering.go`` and
``framework/types.go`` (AffinityTerm).
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from noderotation.simulator.cluster.objects import Obj, labels_of, namespace_of
from noderotation.simulator.cluster.scheduling.podselector import pod_selector
from noderotation.simulator.cluster.scheduling.snapshot import Place, Snapshot
from noderotation.simulator.cluster.selectors import Selector, selector_from

AFFINITY_UNMET: Final = "node(s) didn't match pod affinity rules"
ANTI_AFFINITY_UNMET: Final = "node(s) didn't match pod anti-affinity rules"
OTHERS_ANTI_AFFINITY_UNMET: Final = "node(s) didn't satisfy existing pods anti-affinity rules"
_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"


@dataclass(frozen=True, slots=True)
class AffinityTerm:
    """Some Pods of some namespaces, within one domain of a topology."""

    topology_key: str
    selector: Selector | None
    namespaces: frozenset[str]
    namespace_selector: Selector | None

    def means(self, pod: Obj, snapshot: Snapshot) -> bool:
        """Tell whether a Pod is one of those."""
        if self.selector is None or not self.selector.matches(labels_of(pod)):
            return False
        namespace = namespace_of(pod)
        return namespace in self.namespaces or (
            self.namespace_selector is not None
            and self.namespace_selector.matches(snapshot.labels_of_namespace(namespace))
        )


def affinity_terms(pod: Obj, kind: str) -> tuple[AffinityTerm, ...]:
    """Return the required terms of ``podAffinity`` or ``podAntiAffinity``."""
    return tuple(_term(term, pod) for term in _required(pod, kind))


def preferred_anti_affinity(pod: Obj) -> list[tuple[int, AffinityTerm]]:
    """Return the preferred terms of ``podAntiAffinity``, each with its weight."""
    affinity: Obj = (pod.get("spec") or {}).get("affinity") or {}
    preferred: list[Obj] = (affinity.get("podAntiAffinity") or {}).get(_PREFERRED) or []
    return [(int(one["weight"]), _term(one["podAffinityTerm"], pod)) for one in preferred]


def _required(pod: Obj, kind: str) -> list[Obj]:
    affinity: Obj = (pod.get("spec") or {}).get("affinity") or {}
    return (affinity.get(kind) or {}).get(_REQUIRED) or []


class PodAffinity:
    """What the Pods that are there mean to one more Pod."""

    def __init__(self, pod: Obj, snapshot: Snapshot) -> None:
        """Count, once for all places."""
        self._wanted = affinity_terms(pod, "podAffinity")
        self._shunned = affinity_terms(pod, "podAntiAffinity")
        self._near: Counter[tuple[str, str]] = Counter()
        self._bad: Counter[tuple[str, str]] = Counter()
        self._others: Counter[tuple[str, str]] = Counter()
        for place in snapshot.places.values():
            for other in snapshot.pods_at(place.name):
                self._count(pod, other, place, snapshot)
        self._may_be_first = all(term.means(pod, snapshot) for term in self._wanted)

    def refusal(self, place: Place) -> str | None:
        """Return why a Pod may not be at a place, None when it may."""
        if not self._has_company(place.labels):
            return AFFINITY_UNMET
        if any(self._bad[pair] for pair in _pairs(self._shunned, place.labels)):
            return ANTI_AFFINITY_UNMET
        if self._others and any(self._others[pair] for pair in place.labels.items()):
            return OTHERS_ANTI_AFFINITY_UNMET
        return None

    def _count(self, pod: Obj, other: Obj, place: Place, snapshot: Snapshot) -> None:
        if self._wanted and all(term.means(other, snapshot) for term in self._wanted):
            self._near.update(_pairs(self._wanted, place.labels))
        for term in self._shunned:
            if term.means(other, snapshot):
                self._bad.update(_pairs((term,), place.labels))
        labels = labels_of(pod).items()
        for theirs in _required(other, "podAntiAffinity"):
            # Most terms are about another workload, which shows without parsing them.
            wanted = (theirs.get("labelSelector") or {}).get("matchLabels") or {}
            if wanted.items() <= labels and (term := _term(theirs, other)).means(pod, snapshot):
                self._others.update(_pairs((term,), place.labels))

    def _has_company(self, labels: Mapping[str, str]) -> bool:
        if any(term.topology_key not in labels for term in self._wanted):
            return False
        if all(self._near[pair] for pair in _pairs(self._wanted, labels)):
            return True
        # The first of Pods that want to be together would otherwise wait for ever.
        return not self._near and self._may_be_first


def _pairs(terms: tuple[AffinityTerm, ...], labels: Mapping[str, str]) -> list[tuple[str, str]]:
    keys = (term.topology_key for term in terms)
    return [(key, labels[key]) for key in keys if key in labels]


def _term(term: Obj, pod: Obj) -> AffinityTerm:
    namespaces: list[str] = term.get("namespaces") or []
    others: Obj | None = term.get("namespaceSelector")
    if not namespaces and others is None:
        namespaces = [namespace_of(pod)]
    return AffinityTerm(
        topology_key=term.get("topologyKey", ""),
        selector=pod_selector(term, pod),
        namespaces=frozenset(namespaces),
        namespace_selector=None if others is None else selector_from(others),
    )
