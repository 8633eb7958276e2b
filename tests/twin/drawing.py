"""Draws a cluster from a seed. Odd seeds have the default policy, and even seeds have random features."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from functools import partial
from random import Random

from tests.scenarios.stage import Object
from tests.twin.catalogue import AWKWARD, INCIDENTS, PLAIN, Entry, busy_ci
from tests.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster, Period

_CALENDARS = (
    (EVERY_DAY, 4 * DAY),
    (EVERY_DAY, 7 * DAY),
    (("Mon", "Wed", "Fri"), 11 * DAY),
    (("Wed", "Sat"), 14 * DAY),
    (("Wed", "Sat"), 14 * DAY),
)
"""The days that have a window, and the nodes' ``expireAfter``. A pool for CI has the first calendar."""


def draw_cluster(seed: int) -> Cluster:
    """Return the cluster of a seed. It runs for two node lifetimes after its last workload has arrived."""
    lot = Random(seed)
    entries = lot.choices(PLAIN, k=2) + lot.choices(AWKWARD, k=lot.randint(1, 3))
    is_for_ci = any(each.situation is busy_ci for each in entries)
    days, lifetime = _CALENDARS[0] if is_for_ci else lot.choice(_CALENDARS)

    def arrival(number: int, entry: Entry, earliest: timedelta, span: timedelta) -> Arrival:
        values = {key: lot.choice(choices) for key, choices in entry.choices.items()}
        name = f"{entry.situation.__name__.replace('_', '-')}-{number}"
        after = earliest + lot.randrange(span // MINUTE) * MINUTE
        return Arrival(name, partial(entry.situation, **values), after)

    first = lot.randrange(7) * DAY
    arrivals = [arrival(number, each, first, 2 * DAY) for number, each in enumerate(entries)]
    settled = max(each.after for each in arrivals) + 6 * HOUR
    if lot.random() < 0.4:
        arrivals.append(arrival(len(entries), lot.choice(INCIDENTS), settled, lifetime))
    grace = lot.choice((10 * MINUTE, HOUR, HOUR, HOUR, DAY if lifetime > 7 * DAY else HOUR, None))
    cluster = Cluster(
        arrivals,
        duration=settled + 2 * lifetime + (grace or HOUR),
        lifetime=lifetime,
        grace=grace,
        consolidation=lot.choice(("WhenEmpty", "WhenEmptyOrUnderutilized")),
        days=days,
        graceful_drain=lot.random() < 0.5,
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
