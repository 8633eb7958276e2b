"""Runs a hand-written cluster with nightly windows, and names the days of its week."""

from dataclasses import replace
from datetime import timedelta

from tests.support.twin.clusters import DAY, EVERY_DAY, Arrival, Cluster
from tests.support.twin.playing import play
from tests.support.twin.situations import surging
from tests.support.twin.timeline import Timeline

THURSDAY, FRIDAY = 3 * DAY, 4 * DAY
NIGHTLY = Cluster((), duration=5 * DAY, lifetime=4 * DAY, days=EVERY_DAY, graceful_drain=True)


def run_of(*arrivals: Arrival, like: Cluster = NIGHTLY, until: timedelta = 5 * DAY) -> Timeline:
    """Return the run under a policy that only surges for age, apart from what it writes."""
    return play(surging(replace(like, arrivals=arrivals, duration=until)))
