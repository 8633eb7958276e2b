"""Tests nodes and Pods that work, but need longer to start than the policy's defaults allow."""

import re
from dataclasses import replace
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any, cast

import pytest

from hooks.rotation.checks.may_write.new_nodes import advise_more_time
from hooks.rotation.health.verdict import time_needed_to_start
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Crash
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from tests.support.moves.nights import (
    NEW_IMAGE,
    ZERO,
    agent,
    events,
    hosts,
    night,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.rotation.health_objects import LAST_WEEK, NOW, claim, reader_of
from tests.support.rotation.health_objects import pod as built_pod
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin import playing
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, Arrival, go
from tests.support.twin.measures import outages


def model_server(kind: str, download: timedelta, loading: timedelta) -> Arrival:
    """Return a single Pod whose init container downloads a model, which its container then loads."""

    def finish_download(pod: Object, now: datetime) -> None:
        run = {"exitCode": 0, "startedAt": stamp(now - download), "finishedAt": stamp(now)}
        pod["status"]["initContainerStatuses"] = [{"name": "fetch", "state": {"terminated": run}}]

    def create(it: App) -> None:
        init = [{"name": "fetch", "image": "fetch:1"}]
        ready_after = {READY_AFTER: go(download + loading)}
        it.deploy(1, it.template("2500m", ready_after, initContainers=init), kind)
        it.after(download + 2 * MINUTE, lambda: it.change_status(it.pods()[0], finish_download))

    return Arrival("model", create, ZERO)


@pytest.mark.long
@pytest.mark.parametrize(
    ("kind", "download", "loading"), [("Deployment", 35, 0), ("StatefulSet", 12, 25)]
)
def test_a_long_init_container_costs_one_restart(kind: str, download: int, loading: int) -> None:
    model = model_server(kind, download * MINUTE, loading * MINUTE)
    cluster = replace(with_features(), graceful_drain=False)
    run = night(model, NEW_IMAGE, like=cluster, until=3 * HOUR)
    assert not events(run, "MoveReturned")
    assert len(list(outages(run))) == 1
    assert seconds_down(run) < (download + loading + 2) * 60
    assert hosts(run, "model")
    assert not remaining_old_nodes(run)


@pytest.mark.long
@pytest.mark.parametrize(
    ("strategy", "joins", "starts", "timeout"),
    [("MoveFirst", 9, "8m", "15m"), ("Surge", 4, "30m", "15m"), ("Surge", 9, "1m", "5m")],
)
def test_the_advised_ready_timeout_renews_a_slow_node(
    monkeypatch: pytest.MonkeyPatch, strategy: str, joins: int, starts: str, timeout: str
) -> None:
    monkeypatch.setattr(playing, "PACE", replace(playing.PACE, register=joins * MINUTE))
    arrivals = (service("web", 2), agent(starts))
    cluster = with_features(strategy=strategy, surge={"readyTimeout": timeout})
    failed = night(*arrivals, like=cluster, until=90 * MINUTE)
    (advised,) = re.findall(
        r"set surge.readyTimeout to (\w+)", failed.messages("RotationFailed")[0]
    )
    run = night(*arrivals, like=with_features(cluster, surge={"readyTimeout": advised}))
    assert not events(run, "RotationFailed")
    assert not remaining_old_nodes(run)


@pytest.mark.parametrize(
    ("changes", "minutes"),
    [
        ({"ready_since": LAST_WEEK + 40 * MINUTE}, 40),
        ({"ready_since": LAST_WEEK + 90 * MINUTE}, 35),
        ({"ready_since": NOW}, 35),
        ({"ready_since": NOW, "last_crash": Crash("", 1, HOUR, NOW - 2 * MINUTE)}, 37),
    ],
    ids=["as it started", "after an early failed probe", "after a late one", "after a crash"],
)
def test_the_init_containers_count_whatever_has_happened_since(
    changes: dict[str, Any], minutes: int
) -> None:
    server = built_pod("model-0", init_time=35 * MINUTE, **changes)
    assert time_needed_to_start(server, believed=30 * MINUTE) == minutes * MINUTE


@pytest.mark.parametrize(("problem", "is_advised"), [("", True), ("CrashLoopBackOff", False)])
def test_more_time_is_advised_only_without_an_error(problem: str, is_advised: bool) -> None:
    old = claim("old", started_at=NOW - 16 * MINUTE)
    new = claim("new", NOW - 15 * MINUTE, instance_type="large")
    daemon = built_pod("agent-a", "new", ready=False, controller_kind="DaemonSet", problem=problem)
    obs = cast("Observation", SimpleNamespace(all_claims=(old, new), all_nodes=(), now=NOW))
    advice = advise_more_time(obs, reader_of(daemon, claims=[new]), old, 15 * MINUTE)
    assert advice.endswith("set surge.readyTimeout to 30m") is is_advised
