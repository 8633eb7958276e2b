"""Which of the places that fit a Pod the scheduler would take.

Owns the scores that tell Nodes apart in our worlds, with kube-scheduler's weights: preferred node
affinity, the Pod's own preferred anti-affinity, PreferNoSchedule taints, free room, and an even spread.
Other preferences between Pods, balance of resources and images are not modelled. Seen in kube-scheduler
v1.36.3 ``apis/config/v1/default_plugins.go`` (weights), ``framework/plugins/nodeaffinity``,
``tainttoleration``, ``noderesources/least_allocated.go``, ``podtopologyspread/scoring.go``,
``interpodaffinity/scoring.go``.
"""

import math
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from noderotation.simulator.cluster.controllers.podfacts import is_owned_by
from noderotation.simulator.cluster.objects import Obj, controller_ref, is_terminating
from noderotation.simulator.cluster.scheduling.nodeaffinity import matches_node, preferred_terms
from noderotation.simulator.cluster.scheduling.podaffinity import preferred_anti_affinity
from noderotation.simulator.cluster.scheduling.podselector import selected_by
from noderotation.simulator.cluster.scheduling.resources import requests_of
from noderotation.simulator.cluster.scheduling.snapshot import Place, Snapshot
from noderotation.simulator.cluster.scheduling.taints import tolerates

_BEST: Final = 100
_TAINTS, _AFFINITY, _SPREAD, _ANTI_AFFINITY = 3, 2, 2, 2
"""The weights; free room has 1."""

_HOSTNAME: Final = "kubernetes.io/hostname"
_BY_DEFAULT: Final = ((_HOSTNAME, 3), ("topology.kubernetes.io/zone", 5))
"""Topology keys and skews of the spread that a Pod of a workload has without asking for it."""


def best(pod: Obj, places: Sequence[Place], snapshot: Snapshot) -> list[Place]:
    """Return the places with the highest score, in their order; several when they are equal."""
    if len(places) <= 1:
        return list(places)
    affinity = _shares([_preference(pod, place) for place in places])
    clean = [_BEST - share for share in _shares([_disliked(pod, place) for place in places])]
    spread = _evenness(pod, places, snapshot)
    distance = _distance(pod, places, snapshot)
    scores = [
        _TAINTS * clean[index]
        + (_AFFINITY * affinity[index])
        + (_SPREAD * spread[index])
        + (_ANTI_AFFINITY * distance[index])
        + _free_room(pod, place, snapshot)
        for index, place in enumerate(places)
    ]
    return [place for place, score in zip(places, scores, strict=True) if score == max(scores)]


def _shares(values: Sequence[int]) -> list[int]:
    """Return each as a share of the greatest, in percent."""
    greatest = max(values)
    return [_BEST * value // greatest if greatest else 0 for value in values]


def _preference(pod: Obj, place: Place) -> int:
    return sum(
        weight
        for weight, term in preferred_terms(pod)
        if matches_node((term,), place.labels, place.name)
    )


def _disliked(pod: Obj, place: Place) -> int:
    effects = ("PreferNoSchedule",)
    return sum(1 for taint in place.taints if not tolerates(pod, (taint,), effects))


def _free_room(pod: Obj, place: Place, snapshot: Snapshot) -> int:
    """Return how empty a place would still be, in percent, cpu and memory alike."""
    needed, used = requests_of(pod), snapshot.used_at(place.name)
    shares = [
        (whole - used.get(name, 0) - needed.get(name, 0)) * _BEST // whole
        for name in ("cpu", "memory")
        if (whole := place.allocatable.get(name, 0)) > 0
    ]
    return int(sum(shares)) // len(shares) if shares else 0


def _distance(pod: Obj, places: Sequence[Place], snapshot: Snapshot) -> list[int]:
    """Return how well each place avoids the Pods that the Pod prefers to avoid, in percent."""
    penalties = [0] * len(places)
    for weight, term in preferred_anti_affinity(pod):
        key = term.topology_key
        counts = _counts(key, partial(term.means, snapshot=snapshot), snapshot)
        for index, place in enumerate(places):
            if key in place.labels:
                penalties[index] += weight * counts[place.labels[key]]
    worst = max(penalties)
    return _shares([worst - penalty for penalty in penalties])


def _evenness(pod: Obj, places: Sequence[Place], snapshot: Snapshot) -> list[int]:
    """Return how few of its like each place and its domains have, in percent."""
    crowds = [0.0] * len(places)
    for key, skew, alike in _spreads(pod):
        counts = _counts(key, alike, snapshot)
        weight = math.log(len({place.labels.get(key) for place in places}) + 2)
        for index, place in enumerate(places):
            if key in place.labels:
                crowds[index] += counts[place.labels[key]] * weight + skew - 1
    rounded = [round(crowd) for crowd in crowds]
    most, least = max(rounded), min(rounded)
    return [_BEST * (most + least - crowd) // most if most else _BEST for crowd in rounded]


def _spreads(pod: Obj) -> list[tuple[str, int, Callable[[Obj], bool]]]:
    """Return topology keys, skews, and which Pods count."""
    asked: list[Obj] = [
        one
        for one in (pod.get("spec") or {}).get("topologySpreadConstraints") or []
        if one.get("whenUnsatisfiable") == "ScheduleAnyway"
    ]
    if asked:
        return [(one["topologyKey"], int(one["maxSkew"]), selected_by(one, pod)) for one in asked]
    owner = controller_ref(pod)
    if owner is None:
        return []
    is_sibling = partial(is_owned_by, uid=owner["uid"])
    return [(key, skew, is_sibling) for key, skew in _BY_DEFAULT]


def _counts(key: str, alike: Callable[[Obj], bool], snapshot: Snapshot) -> Counter[str]:
    counts: Counter[str] = Counter()
    for place in snapshot.places.values():
        if key in place.labels:
            there = snapshot.pods_at(place.name)
            counts[place.labels[key]] += sum(
                1 for other in there if alike(other) and not is_terminating(other)
            )
    return counts
