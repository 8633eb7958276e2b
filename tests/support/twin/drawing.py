"""Draws a cluster from a seed. The seed also decides the cluster's group."""

from dataclasses import replace
from datetime import timedelta
from functools import partial
from random import Random
from typing import NamedTuple

from tests.support.scenarios.stage import Object
from tests.support.twin import moving
from tests.support.twin.catalogue import (
    AWKWARD,
    BROKEN,
    FILLING,
    PLAIN,
    Entry,
    busy_ci,
)
from tests.support.twin.clusters import (
    BATCH_POOL,
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    SECOND_POOL,
    SYSTEM_POOL,
    Arrival,
    Cluster,
    Group,
    Period,
    go,
)
from tests.support.twin.incidents import (
    INCIDENTS,
    SOAK_INCIDENTS,
    bad_image_and_edits,
    template_edits,
)
from tests.support.twin.moving_incidents import BAD_IMAGES, OTHER_INCIDENTS
from tests.support.twin.ordinary import HEALTHY, UNTIDY, WEEK, weekly_images

_CALENDARS = (
    (EVERY_DAY, 4 * DAY),
    (EVERY_DAY, 7 * DAY),
    (("Mon", "Wed", "Fri"), 11 * DAY),
    (("Wed", "Sat"), 14 * DAY),
    (("Wed", "Sat"), 14 * DAY),
)
"""The days that have a window, and the nodes' ``expireAfter``. A pool for CI has the first calendar."""
_GROUPS = (
    *(Group.RANDOM_POLICY, Group.SURGE, Group.BAD_IMAGE, Group.ORDINARY),
    *(Group.STILL_INCIDENTS, Group.BAD_IMAGE, Group.BAD_IMAGE, Group.ORDINARY),
    *(Group.LISTED_BUDGETS, Group.LISTED_BUDGETS, Group.BAD_IMAGE, Group.ORDINARY),
    *(Group.STILL_INCIDENTS, Group.BAD_IMAGE, Group.INCIDENTS, Group.STILL_ORDINARY),
)
"""The groups of any sixteen consecutive seeds."""
_MOVING_GROUPS = (Group.ORDINARY, Group.BAD_IMAGE, Group.INCIDENTS, Group.LISTED_BUDGETS)
_SIZES = (2, 4, 8, 16)
_SURGE = {
    "strategy": "Surge",
    "rotateDrifted": False,
    "ageThreshold": "auto",
    "surge": {"maxUnavailable": 1},
}
"""What a user writes who wants only a surge before each expiry, one node at a time."""
_OUTAGE_REPAIRS = (HOUR, 2 * HOUR, 6 * HOUR)
_SHARE_WITH_DEFAULT_CONSOLIDATION = 0.75
_SHARE_OF_UNTIDY_APPS = 0.06
_SHARE_OF_MOVING_CLUSTERS_WITH_AN_UNTIDY_APP = 0.5
_INTERRUPTIONS_A_WEEK = 3
_LARGE_CALENDARS = (EVERY_DAY, EVERY_DAY, ("Mon", "Wed", "Fri"), ("Wed", "Sat"))
_LARGE_LIFETIME = 720 * HOUR
_ONLY_IN_SMALL_CLUSTERS = (busy_ci, template_edits, bad_image_and_edits)
"""These would add hundreds of Jobs or drains to a large cluster, which takes too long."""
_MILLICORES_OF_A_FULL_NODE = 3500


def group_of(seed: int) -> Group:
    return _GROUPS[seed % len(_GROUPS)]


class _Frame(NamedTuple):
    """The settings that depend on the size of a cluster."""

    days: tuple[str, ...]
    lifetime: timedelta
    observed: timedelta
    """How long the cluster runs after its last workload has arrived."""
    incidents: list[Entry]


def draw_cluster(seed: int) -> Cluster:
    """Return the cluster of a seed."""
    group = group_of(seed)
    lot = _Lot(seed)
    draw = _draw_moving_cluster if group in _MOVING_GROUPS else _draw_still_cluster
    cluster = draw(lot, seed)
    cluster = replace(cluster.with_default_installation(), seed=seed, group=group, sizes=_SIZES)
    if group is Group.SURGE:
        return replace(cluster, features=_SURGE)
    if group is Group.RANDOM_POLICY:
        graceful_drain = lot.random() < 0.5
        return replace(
            cluster,
            features=_features(lot, cluster.lifetime),
            graceful_drain=graceful_drain,
            protect_last_replica=graceful_drain and lot.random() < 0.7,
        )
    return cluster


def with_good_image(cluster: Cluster) -> Cluster | None:
    """Return the same cluster with a good image instead of its bad one, or None if it gets no bad one."""
    situations = {each.situation for each in BAD_IMAGES}
    arrivals = [
        each._replace(situation=moving.good_image)
        if isinstance(each.situation, partial) and each.situation.func in situations
        else each
        for each in cluster.arrivals
    ]
    return None if arrivals == list(cluster.arrivals) else replace(cluster, arrivals=arrivals)


def _draw_moving_cluster(lot: _Lot, seed: int) -> Cluster:
    group = group_of(seed)
    lists_budgets = group is Group.LISTED_BUDGETS
    if lists_budgets:
        group = Group.BAD_IMAGE if seed % 2 else Group.ORDINARY
    return replace(
        _draw_moving(lot, group).with_default_consolidation(),
        outage_repair=lot.choice(_OUTAGE_REPAIRS),
        follows_status=group is not Group.ORDINARY,
        lists_budgets=lists_budgets,
    )


def _draw_moving(lot: _Lot, group: Group) -> Cluster:
    """Draw apps of about 20 CPUs at night and 50 by day. The first image comes at any hour, on any day."""
    first = lot.randrange(7) * DAY + 9 * HOUR
    lot.fill(2, moving.STEADY, first, 10 * MINUTE, SYSTEM_POOL)
    lot.fill(1, moving.STEADY, first, 10 * MINUTE)
    for _ in range(lot.randint(3, 4)):
        lot.add(lot.choice(moving.AUTOSCALED), first, 10 * MINUTE)
    lot.add(lot.choice(moving.BATCH), first, 10 * MINUTE, BATCH_POOL)
    for entry in lot.choices(moving.SICK, k=lot.randint(2, 3)):
        lot.add(entry, first, 10 * MINUTE, lot.choice((POOL, SYSTEM_POOL)))
    settled = first + DAY + 15 * HOUR
    observed = 5 * DAY
    if group is Group.ORDINARY:
        if lot.random() < _SHARE_OF_MOVING_CLUSTERS_WITH_AN_UNTIDY_APP:
            lot.add(lot.choice((*UNTIDY, Entry(moving.cache, {}))), first, 10 * MINUTE, SYSTEM_POOL)
        lot.add(Entry(moving.good_image, {}), settled, DAY)
        observed = WEEK + DAY
    elif group is Group.BAD_IMAGE:
        lot.add(lot.choice((BAD_IMAGES[0], *BAD_IMAGES)), settled, DAY)
    else:
        lot.add(lot.choice(_affordable(AWKWARD)), first, 10 * MINUTE, SYSTEM_POOL)
        lot.add(lot.choice((OTHER_INCIDENTS[-1], *OTHER_INCIDENTS)), settled, DAY)
    duration = lot.arrivals[-1].after + observed
    count = round(_INTERRUPTIONS_A_WEEK * (duration - first) / WEEK)
    moments = tuple((lot.random() * (duration - first), lot.random()) for _ in range(count))
    lot.add(Entry(moving.spot_interruptions, {"moments": (moments,)}), first, MINUTE)
    return Cluster(
        lot.arrivals,
        duration=duration,
        lifetime=_LARGE_LIFETIME,
        grace=lot.choice((HOUR, HOUR, DAY, None)),
        days=lot.choice((EVERY_DAY, EVERY_DAY, *_LARGE_CALENDARS)),
        spot_pools=moving.SPOT_POOLS,
    )


def _draw_still_cluster(lot: _Lot, seed: int) -> Cluster:
    group = group_of(seed)
    cluster = _draw_ordinary(lot) if group is Group.STILL_ORDINARY else _draw_incidents(lot, seed)
    cluster = replace(
        cluster,
        outage_repair=lot.choice(_OUTAGE_REPAIRS),
        follows_status=group is Group.STILL_INCIDENTS and Random(f"{seed} status").random() < 0.5,
    )
    if lot.random() < _SHARE_WITH_DEFAULT_CONSOLIDATION:
        return cluster.with_default_consolidation()
    return replace(cluster, consolidation=lot.choice(("WhenEmpty", "WhenEmptyOrUnderutilized")))


def _draw_ordinary(lot: _Lot) -> Cluster:
    """Draw apps that fill 8 to 14 nodes with four CPUs, and run for two weeks after a new image."""
    first = lot.randrange(7) * DAY + 9 * HOUR
    lot.fill(lot.randint(8, 14), HEALTHY, first, 10 * MINUTE)
    for _ in range(len(lot.arrivals)):
        if lot.random() < _SHARE_OF_UNTIDY_APPS:
            lot.add(lot.choice(UNTIDY), first, 10 * MINUTE)
    lot.add(Entry(weekly_images, {}), first + 2 * DAY, DAY)
    return Cluster(
        lot.arrivals,
        duration=lot.arrivals[-1].after + 2 * WEEK,
        lifetime=_LARGE_LIFETIME,
        grace=lot.choice((HOUR, HOUR, DAY, None)),
        days=lot.choice(_LARGE_CALENDARS),
    )


def _draw_incidents(lot: _Lot, seed: int) -> Cluster:
    frame = _draw_large(lot) if seed % 9 == 5 else _draw_small(lot)
    lifetime = frame.lifetime
    grace = lot.choice((10 * MINUTE, HOUR, HOUR, HOUR, DAY if lifetime > 7 * DAY else HOUR, None))
    settled = max(each.after for each in lot.arrivals) + 6 * HOUR
    for pool in dict.fromkeys([each.pool for each in lot.arrivals]):
        lot.add_incident(frame.incidents, settled, lifetime, pool)
    start = MONDAY + (settled.days + lot.randint(1, lifetime.days)) * DAY
    exclusion = Period(start, start + lot.randint(1, lifetime.days * 2 // 3) * DAY)
    return Cluster(
        lot.arrivals,
        duration=settled + frame.observed + (grace or HOUR),
        lifetime=lifetime,
        grace=grace,
        days=frame.days,
        exclusion=lot.choice((None, None, None, exclusion)),
    )


class _Lot(Random):
    """The random numbers of one cluster, and the arrivals that have been drawn so far."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.arrivals: list[Arrival] = []
        self._for_soak_incidents = Random(f"{seed} soak incidents")

    def add(self, entry: Entry, earliest: timedelta, span: timedelta, pool: str = POOL) -> Object:
        """Draw the parameters of an entry and the time of its arrival. Return the parameters."""
        values = {key: self.choice(choices) for key, choices in entry.choices.items()}
        self._append(entry, values, earliest + self.randrange(span // MINUTE) * MINUTE, pool)
        return values

    def add_incident(
        self, incidents: list[Entry], earliest: timedelta, span: timedelta, pool: str
    ) -> None:
        """Add one of these incidents or of ``SOAK_INCIDENTS``, each with the same chance.

        The latter have random numbers of their own, so they change no cluster that does not get one.
        """
        self.add(self.choice(incidents), earliest, span, pool)
        lot = self._for_soak_incidents
        entry = lot.choice([*incidents, *SOAK_INCIDENTS])
        if entry in SOAK_INCIDENTS:
            values = {key: lot.choice(choices) for key, choices in entry.choices.items()}
            self._append(entry, values, self.arrivals.pop().after, pool)

    def _append(self, entry: Entry, values: Object, after: timedelta, pool: str) -> None:
        name = f"{entry.situation.__name__.replace('_', '-')}-{len(self.arrivals)}"
        self.arrivals.append(Arrival(name, partial(entry.situation, **values), after, pool))

    def fill(
        self,
        nodes: int,
        entries: list[Entry],
        earliest: timedelta,
        span: timedelta,
        pool: str = POOL,
    ) -> None:
        """Add services until they fill so many nodes with four CPUs."""
        millicores = 0
        while millicores < (nodes - 0.5) * _MILLICORES_OF_A_FULL_NODE:
            values = self.add(self.choice(entries), earliest, span, pool)
            millicores += values["replicas"] * int(values["cpu"].removesuffix("m"))


def _draw_small(lot: _Lot) -> _Frame:
    """Draw three to five workloads, which run for two node lifetimes."""
    entries = lot.choices(PLAIN, k=2) + lot.choices(AWKWARD, k=lot.randint(1, 3))
    first = lot.randrange(7) * DAY
    for entry in entries:
        lot.add(entry, first, 2 * DAY)
    is_for_ci = any(each.situation is busy_ci for each in entries)
    days, lifetime = _CALENDARS[0] if is_for_ci else lot.choice(_CALENDARS)
    return _Frame(days, lifetime, 2 * lifetime, INCIDENTS)


def _draw_large(lot: _Lot) -> _Frame:
    """Draw the workloads of 10 to 20 full nodes with four CPUs, which run for a lifetime and five days."""
    first = lot.randrange(7) * DAY
    # The nodes are nearly of one age, or they were added over weeks.
    growth = lot.choice((DAY, 7 * DAY, 21 * DAY))
    pools = (POOL, SECOND_POOL)
    nodes = lot.randint(9, 14)
    for pool, share in zip(pools, (nodes - nodes // 3, nodes // 3), strict=True):
        lot.fill(share, FILLING, first, growth, pool)
    awkward = lot.choices(_affordable(AWKWARD), k=lot.randint(2, 3))
    broken = lot.choices(BROKEN, k=lot.randint(2, 3))
    for entry in (*awkward, *broken):
        lot.add(entry, first, growth, lot.choice(pools))
    days = lot.choice(_LARGE_CALENDARS)
    return _Frame(days, _LARGE_LIFETIME, _LARGE_LIFETIME + 5 * DAY, _affordable(INCIDENTS))


def _affordable(entries: list[Entry]) -> list[Entry]:
    return [each for each in entries if each.situation not in _ONLY_IN_SMALL_CLUSTERS]


def _features(lot: Random, lifetime: timedelta) -> Object:
    features: Object = {
        "ageThreshold": lot.choice(("auto", "calendar", "calendar")),
        "minRotationChances": lot.choice((1, 2, 2)),
        "rotateAhead": lot.random() < 0.4,
        "rotateDrifted": lot.random() < 0.4,
        "manageBudgets": lot.random() < 0.5,
        "strategy": lot.choices(("MoveFirst", "Surge", "Recreate"), weights=(5, 4, 1))[0],
        "prePull": {"enabled": lot.random() < 0.2},
        "surge": {
            "maxUnavailable": lot.choice((1, "10%")),
            "parallelism": lot.choice((1, 2, 4)),
            "cordon": lot.choice(("AtOnce", "WhenReady")),
            "cooldownAfter": lot.choice(("0s", "2m", "10m")),
            "deregistrationDelay": lot.choice(("0m", "0m", "3m", "5m")),
            "forcefulFallback": {"enabled": lot.random() < 0.2},
        },
        "safety": {"failureThreshold": lot.choice((1, 1, 2)), "detachPods": lot.random() < 0.5},
    }
    if features["rotateDrifted"]:
        features["drift"] = {
            "soak": lot.choice(("0s", "20h")),
            "deadline": lot.choice(("Never", "120h")),
            "repairOutsideWindows": lot.random() < 0.5,
        }
    if lifetime > WEEK and lot.random() < 0.5:
        features["maxAge"] = go(lifetime - 2 * DAY)
    jobs = {"closeBefore": lot.choice(("1h", "3h")), "maxClosedNodes": lot.choice((1, "50%"))}
    return features | ({"jobs": jobs} if lot.random() < 0.4 else {})
