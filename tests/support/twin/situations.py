"""Helpers for tests that write one cluster by hand."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial

from tests.support.seed_settings import surge_only
from tests.support.twin import catalogue
from tests.support.twin.apps import LARGE
from tests.support.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, Arrival, Cluster, Setup
from tests.support.twin.measures import measure
from tests.support.twin.playing import play
from tests.support.twin.timeline import Timeline
from tests.support.twin.verdict import breaches

NEVER = 1000 * DAY
NO_SOAK = {"soak": "0s"}
NO_DETACH = {"detachPods": False}


def app(situation: Callable[..., None], after: timedelta = 14 * HOUR, **values: object) -> Arrival:
    return Arrival(situation.__name__.replace("_", "-"), partial(situation, **values), after)


def singles(count: int, cpu: str = LARGE) -> list[Arrival]:
    situation = partial(catalogue.single, cpu=cpu)
    return [Arrival(f"{cpu}-{n}", situation, 15 * HOUR + 5 * n * MINUTE) for n in range(count)]


def minimal(*arrivals: Arrival, until: timedelta, **features: object) -> Cluster:
    """Return a cluster with the default installation, whose policy has nightly windows and ``features``."""
    cluster = Cluster(
        arrivals, duration=until, lifetime=30 * DAY, days=EVERY_DAY, features=features
    )
    return cluster.with_default_installation().with_default_consolidation()


def surging(cluster: Cluster) -> Cluster:
    """Return the cluster with a policy that only surges for age, apart from what it writes."""
    return replace(cluster, features=surge_only(cluster.features))


def judged(cluster: Cluster) -> Timeline:
    """Return the run with noderotation, which has kept the rules of the twin test."""
    ours = play(cluster)
    # The rules read the other run only to judge a forced Pod.
    alone = play(cluster, Setup.ALONE) if any(stop.forced for stop in ours.stops) else ours
    assert breaches(ours, alone) == []
    return ours


def surged(cluster: Cluster) -> Timeline:
    return judged(surging(cluster))


def counts(run: Timeline, *names: str) -> tuple[int, ...]:
    return tuple(map(measure(run).__getitem__, names))
