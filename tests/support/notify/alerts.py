"""Plays a night in which an alert fires at set times of the simulated clock."""

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from tests.support.loopback import Loopback
from tests.support.notify.nights import NIGHTLY, Night, TwoServers, night
from tests.support.seed_settings import surge_only
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster

OPENS = 2 * DAY + HOUR
"""The opening of the first window in which the nodes are due. The next window is their last."""


def cluster_of(*arrivals: Arrival, until: timedelta, **spec: object) -> Cluster:
    safety = {"holdWhile": [{"name": "alerts", "query": "ALERTS"}]}
    features = surge_only({"strategy": "MoveFirst", "safety": safety, **spec})
    return replace(NIGHTLY, arrivals=arrivals, duration=until, lifetime=3 * DAY, features=features)


def night_with_alert(
    cluster: Cluster,
    folder: Path,
    start: timedelta,
    lasts: timedelta = 9 * DAY,
    actions: Mapping[timedelta, Callable[[TwoServers], object]] | None = None,
) -> Night:
    def answer(at: timedelta) -> Mapping[str, object]:
        result = [{"metric": {"alertname": "ShopDown"}}] * (start <= at < start + lasts)
        return {"status": "success", "data": {"resultType": "vector", "result": result}}

    return night_with_answers(cluster, folder, answer, actions)


def night_with_answers(
    cluster: Cluster,
    folder: Path,
    answer: Callable[[timedelta], Mapping[str, object]],
    actions: Mapping[timedelta, Callable[[TwoServers], object]] | None = None,
) -> Night:
    """Play a night in which ``answer`` gives Prometheus's response at each time after Monday's midnight."""
    stages: list[TwoServers] = []

    def respond() -> bytes:
        return json.dumps(answer(stages[0].now() - MONDAY)).encode()

    with Loopback(respond) as prometheus:
        actions = {MINUTE: stages.append, **(actions or {})}
        return night(cluster, folder, actions, NODEROTATION_PROMETHEUS_URL=prometheus.url)
