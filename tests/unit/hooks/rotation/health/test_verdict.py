"""Tests the verdict on a Pod, and the soak."""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from hooks.protocol.core import parse_pod_leniently
from hooks.rotation.health.soak import has_relapsed, soak_end
from hooks.rotation.health.verdict import Terms, has_worked, is_unsteady, judge
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.pods import Crash, Pod
from hooks.rotation.model.verdicts import Cause, Sign
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, pod
from tests.support.rotation.moved import STARTED, crashed, moved, stuck

HALF_AN_HOUR = 30 * MINUTE
OLD_CRASH = Crash("", 3, MINUTE, NOW - 10 * MINUTE)


def starting(minutes: int, **changes: Any) -> Pod:
    """Return a Pod that has been running for that long, and has never been Ready."""
    at = NOW - minutes * MINUTE
    times: dict[str, Any] = dict.fromkeys(
        ("created", "started", "ready_since", "running_since"), at
    )
    return moved("db-0", ready=False, **times | changes)


def in_words(pod: Pod, **terms: Any) -> str:
    terms.setdefault("timeout", 15 * MINUTE)
    verdict = judge(pod, NOW, Terms(**terms))
    return (
        f"{verdict.state} {verdict.sign} {verdict.cause}" if verdict.is_failing else verdict.state
    )


@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        (moved("db-0"), "healthy"),
        (crashed("db-0", restarts=400, ran=1, ago=3), "healthy"),
        (crashed("db-0", restarts=400, ran=3000, ago=1500), "healthy"),
        (crashed("db-0", ago=15), "failing Crashing revision"),
        (crashed("db-0", ago=17), "healthy"),
        (starting(14), "starting"),
        (starting(15), "failing NotReady revision"),
        (starting(15, restarts=3, last_crash=OLD_CRASH), "failing NotReady revision"),
        (
            starting(15, restarts=3, last_crash=replace(OLD_CRASH, has_cause=False)),
            "failing NotReady unknown",
        ),
        (starting(29, probe_time=HALF_AN_HOUR), "starting"),
        (starting(30, probe_time=HALF_AN_HOUR), "failing NotReady revision"),
        (starting(40, probe_time=HALF_AN_HOUR, running_since=NOW - 20 * MINUTE), "starting"),
        (starting(181, probe_time=timedelta(days=9999)), "failing NotReady revision"),
        (
            starting(16, probe_time=HALF_AN_HOUR, phase="Pending", running_since=None),
            "failing NotRunning revision",
        ),
        (starting(1, problem="CrashLoopBackOff"), "failing Crashing revision"),
        (starting(1, last_crash=Crash("", 0, MINUTE, None)), "failing Crashing revision"),
        (starting(9, ready_since=NOW), "failing Relapsed revision"),
        (stuck("db-0"), "failing StartError revision"),
        (stuck("db-0", "ErrImagePull: db:1: not found"), "failing MissingObject workload"),
        (stuck("db-0", "ErrImagePull: 403 Forbidden"), "failing PullFailed surroundings"),
        (
            stuck("db-0", "ErrImagePull: no match for platform: not found"),
            "failing StartError revision",
        ),
        (stuck("db-0", "", node=""), "failing Unscheduled surroundings"),
    ],
)
def test_the_verdict_on_the_only_pod_of_a_new_node(pod: Pod, expected: str) -> None:
    assert in_words(pod) == expected


def test_what_a_workload_does_on_any_node_points_to_the_workload() -> None:
    assert in_words(crashed("db-0"), was_unsteady=True) == "healthy"
    assert in_words(crashed("db-0", ready=False), was_unsteady=True) == "failing Crashing workload"
    assert in_words(starting(15), was_unsteady=True) == "failing NotReady revision"
    assert in_words(starting(15), is_slow_anywhere=True) == "failing NotReady workload"
    assert in_words(stuck("db-0"), is_slow_anywhere=True) == "failing StartError revision"
    assert in_words(stuck("db-0"), is_new_version=True) == "failing StartError workload"


@pytest.mark.parametrize(
    "status",
    [
        None,
        {},
        "Running",
        {"phase": "Unknown"},
        {"phase": "Running"},
        {"phase": "Running", "conditions": 7},
        {"phase": "Running", "conditions": [{"type": "Ready", "status": "maybe"}]},
    ],
    ids=str,
)
def test_a_pod_without_a_valid_status_is_never_healthy_and_no_evidence(status: object) -> None:
    metadata = {"name": "db-0", "creationTimestamp": "2026-01-01T00:00:00Z"}
    pod = parse_pod_leniently({"metadata": metadata, "spec": {"nodeName": "new"}, "status": status})
    verdict = judge(pod, NOW, Terms(15 * MINUTE, was_unsteady=True))
    assert (verdict.is_healthy, verdict.sign, verdict.cause) == (
        False,
        Sign.NO_STATUS,
        Cause.UNKNOWN,
    )


@pytest.mark.parametrize(
    ("probes", "seconds"),
    [
        ({}, 0),
        ({"startupProbe": {"failureThreshold": 180}}, 1800),
        ({"startupProbe": {"initialDelaySeconds": 5, "periodSeconds": 60}}, 185),
        ({"readinessProbe": {"initialDelaySeconds": 1200}}, 1230),
        ({"startupProbe": {"periodSeconds": 2**31, "failureThreshold": 2**31}}, 10**9),
        ({"startupProbe": {"periodSeconds": -1}}, 0),
    ],
)
def test_the_probes_give_the_time_to_start(probes: dict[str, object], seconds: int) -> None:
    pod = parse_pod_leniently({"metadata": {"name": "db-0"}, "spec": {"containers": [{}, probes]}})
    assert pod.probe_time == timedelta(seconds=seconds)


@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        (crashed("db-0", ago=23 * 60, created=LAST_WEEK, started=LAST_WEEK), True),
        (crashed("db-0", ago=25 * 60, created=LAST_WEEK, started=LAST_WEEK, restarts=10), False),
        (pod("db-0", ready_since=NOW - MINUTE), True),
        (moved("db-0", ready_since=NOW - MINUTE), False),
    ],
)
def test_only_recent_trouble_makes_a_pod_unsteady(pod: Pod, expected: bool) -> None:
    assert is_unsteady(pod, NOW, 15 * MINUTE) is expected


@pytest.mark.parametrize(("restarts", "expected"), [(3, True), (12, False)])
def test_a_quick_crash_loop_has_worked_if_it_began_long_after_the_start(
    restarts: int, expected: bool
) -> None:
    looping = crashed("db-0", restarts=restarts, ran=0, ready=False, problem="CrashLoopBackOff")
    assert has_worked(judge(looping, NOW, Terms(15 * MINUTE))) is expected


def test_a_relapse_restarts_the_soak() -> None:
    def end(*pods: Pod) -> datetime:
        return soak_end([judge(each, NOW, Terms(15 * MINUTE)) for each in pods], 5 * MINUTE)

    assert end(moved("db-0")) == STARTED + 5 * MINUTE
    assert end(moved("db-0"), moved("db-1", ready_since=NOW)) == NOW + 5 * MINUTE
    assert end(moved("db-0"), crashed("db-1")) == NEVER


@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        (starting(15), True),
        (starting(1), False),
        (moved("db-0"), False),
        (moved("db-0", ready_since=NOW), True),
        (stuck("db-0", "ErrImagePull: db:1: not found"), False),
    ],
)
def test_a_relapse_is_noticed_even_between_two_syncs(pod: Pod, expected: bool) -> None:
    assert has_relapsed(judge(pod, NOW, Terms(15 * MINUTE)), NOW - 10 * MINUTE) is expected
