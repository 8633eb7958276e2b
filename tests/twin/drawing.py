"""Draws a cluster from a seed. Odd seeds have the default policy, and even seeds have random features."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from functools import partial
from random import Random
from typing import NamedTuple

from tests.scenarios.stage import Object
from tests.twin.catalogue import (
    AWKWARD,
    BROKEN,
    FILLING,
    PLAIN,
    REPAIRS,
    Entry,
    autoscaled,
    busy_ci,
    daily_job,
    nightly_job,
    pipeline,
    rescaled,
    rollouts,
    runner,
)
from tests.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    SECOND_POOL,
    Arrival,
    Cluster,
    Period,
)
from tests.twin.incidents import INCIDENTS, bad_image_and_edits, template_edits

_CALENDARS = (
    (EVERY_DAY, 4 * DAY),
    (EVERY_DAY, 7 * DAY),
    (("Mon", "Wed", "Fri"), 11 * DAY),
    (("Wed", "Sat"), 14 * DAY),
    (("Wed", "Sat"), 14 * DAY),
)
"""The days that have a window, and the nodes' ``expireAfter``. A pool for CI has the first calendar."""
_CONSOLIDATION = ("WhenEmpty", "WhenEmptyOrUnderutilized")
_LARGE_CALENDARS = (EVERY_DAY, EVERY_DAY, ("Mon", "Wed", "Fri"), ("Wed", "Sat"))
_LARGE_LIFETIME = 720 * HOUR
_ONLY_IN_SMALL_CLUSTERS = (busy_ci, template_edits, bad_image_and_edits)
"""These would add hundreds of Jobs or drains to a large cluster, which takes too long."""
_NIGHTLY = (autoscaled, daily_job, nightly_job, pipeline, rescaled, rollouts, runner)
"""Workloads that change every night."""
_MILLICORES_OF_A_FULL_NODE = 3500


def is_large(seed: int) -> bool:
    """Return whether the seed's cluster has two NodePools, and nodes that live for 720 hours."""
    return seed % 16 in {15, 0}


class _Frame(NamedTuple):
    """The settings that depend on the size of a cluster."""

    days: tuple[str, ...]
    lifetime: timedelta
    observed: timedelta
    """How long the cluster runs after its last workload has arrived."""
    consolidation: str
    incidents: list[Entry]


def draw_cluster(seed: int) -> Cluster:
    """Return the cluster of a seed."""
    lot = _Lot(seed)
    frame = _draw_large(lot) if is_large(seed) else _draw_small(lot)
    lifetime = frame.lifetime
    grace = lot.choice((10 * MINUTE, HOUR, HOUR, HOUR, DAY if lifetime > 7 * DAY else HOUR, None))
    settled = max(each.after for each in lot.arrivals) + 6 * HOUR
    for pool in dict.fromkeys([each.pool for each in lot.arrivals]):
        if lot.random() < 0.5:
            lot.add(lot.choice(frame.incidents), settled, lifetime, pool)
    cluster = Cluster(
        lot.arrivals,
        duration=settled + frame.observed + (grace or HOUR),
        lifetime=lifetime,
        grace=grace,
        consolidation=frame.consolidation,
        days=frame.days,
        graceful_drain=lot.random() < (0.8 if seed % 2 else 0.5),
        seed=seed,
    )
    if seed % 2:
        return cluster
    start = MONDAY + (settled.days + lot.randint(1, lifetime.days)) * DAY
    exclusion = Period(start, start + lot.randint(1, lifetime.days * 2 // 3) * DAY)
    return replace(
        cluster,
        features=_features(lot),
        exclusion=lot.choice((None, exclusion)),
        protect_last_replica=cluster.graceful_drain and lot.random() < 0.7,
    )


class _Lot(Random):
    """The random numbers of one cluster, and the arrivals that have been drawn so far."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.arrivals: list[Arrival] = []

    def add(self, entry: Entry, earliest: timedelta, span: timedelta, pool: str = POOL) -> Object:
        """Draw the parameters of an entry and the time of its arrival. Return the parameters."""
        values = {key: self.choice(choices) for key, choices in entry.choices.items()}
        name = f"{entry.situation.__name__.replace('_', '-')}-{len(self.arrivals)}"
        after = earliest + self.randrange(span // MINUTE) * MINUTE
        self.arrivals.append(Arrival(name, partial(entry.situation, **values), after, pool))
        return values


def _draw_small(lot: _Lot) -> _Frame:
    """Draw three to five workloads, which run for two node lifetimes."""
    entries = lot.choices(PLAIN, k=2) + lot.choices(AWKWARD, k=lot.randint(1, 3))
    first = lot.randrange(7) * DAY
    for entry in entries:
        lot.add(entry, first, 2 * DAY)
    is_for_ci = any(each.situation is busy_ci for each in entries)
    days, lifetime = _CALENDARS[0] if is_for_ci else lot.choice(_CALENDARS)
    return _Frame(days, lifetime, 2 * lifetime, lot.choice(_CONSOLIDATION), INCIDENTS)


def _draw_large(lot: _Lot) -> _Frame:
    """Draw the workloads of 10 to 20 full nodes, which run for a lifetime and the longest repair."""
    first = lot.randrange(7) * DAY
    # The nodes are nearly of one age, or they were added over weeks.
    growth = lot.choice((DAY, 7 * DAY, 21 * DAY))
    pools = (POOL, SECOND_POOL)
    nodes = lot.randint(9, 14)
    for pool, share in zip(pools, (nodes - nodes // 3, nodes // 3), strict=True):
        millicores = 0
        while millicores < (share - 0.5) * _MILLICORES_OF_A_FULL_NODE:
            values = lot.add(lot.choice(FILLING), first, growth, pool)
            millicores += values["replicas"] * int(values["cpu"].removesuffix("m"))
    awkward = lot.choices(_affordable(AWKWARD), k=lot.randint(2, 3))
    broken = lot.choices(BROKEN, k=lot.randint(2, 3))
    for entry in (*awkward, *broken):
        lot.add(entry, first, growth, lot.choice(pools))
    consolidation = lot.choice(_CONSOLIDATION)
    # After each change of a Pod, Karpenter would simulate the removal of every node, which takes too long.
    if any(each.situation in _NIGHTLY for each in awkward):
        consolidation = "WhenEmpty"
    days, observed = lot.choice(_LARGE_CALENDARS), _LARGE_LIFETIME + max(REPAIRS) + DAY
    return _Frame(days, _LARGE_LIFETIME, observed, consolidation, _affordable(INCIDENTS))


def _affordable(entries: list[Entry]) -> list[Entry]:
    return [each for each in entries if each.situation not in _ONLY_IN_SMALL_CLUSTERS]


def _features(lot: Random) -> Object:
    features = {
        "ageThreshold": lot.choice(("auto", "calendar", "calendar")),
        "minRotationChances": lot.choice((1, 2, 2)),
        "rotateAhead": lot.random() < 0.4,
        "rotateDrifted": lot.random() < 0.4,
        "strategy": "Recreate" if lot.random() < 0.1 else "Surge",
        "prePull": {"enabled": lot.random() < 0.2},
        "surge": {
            "parallelism": lot.choice((1, 2, 4)),
            "cordon": lot.choice(("AtOnce", "WhenReady")),
            "cooldownAfter": lot.choice(("0s", "2m", "10m")),
            "deregistrationDelay": lot.choice(("0m", "0m", "3m", "5m")),
            "forcefulFallback": {"enabled": lot.random() < 0.2},
        },
        "safety": {"failureThreshold": lot.choice((1, 1, 2))},
    }
    jobs = {"closeBefore": lot.choice(("1h", "3h")), "maxClosedNodes": lot.choice((1, "50%"))}
    return features | ({"jobs": jobs} if lot.random() < 0.4 else {})
