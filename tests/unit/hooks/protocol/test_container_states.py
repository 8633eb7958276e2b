"""Tests what the parser makes of the container states that kubelets report."""

from datetime import UTC, datetime, timedelta
from typing import Any

from hooks.protocol.core import parse_pod
from hooks.rotation.model.pods import STARTING_REASONS, Crash, Pod

MINUTE = timedelta(minutes=1)
CREATED = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)


def at(minute: int) -> str:
    return f"2026-11-29T20:{minute:02}:00Z"


def pod_with(*statuses: dict[str, Any], created: str | None = at(0)) -> Pod:
    metadata = {"name": "web-1", "creationTimestamp": created}
    return parse_pod({"metadata": metadata, "status": {"containerStatuses": list(statuses)}})


def killed(name: str, state: dict[str, Any], started: str = at(1)) -> dict[str, Any]:
    last = {"reason": "OOMKilled", "exitCode": 137, "startedAt": started, "finishedAt": at(9)}
    return {"name": name, "restartCount": 2, "state": state, "lastState": {"terminated": last}}


def test_a_restarted_container_reports_its_last_termination() -> None:
    pod = pod_with(killed("web", {"running": {"startedAt": at(10)}}))
    description = "container web last terminated with OOMKilled (exit code 137)"
    assert pod.last_crash == Crash(description, 2, 8 * MINUTE, CREATED + 10 * MINUTE)


def test_a_container_that_waits_for_its_restart_goes_before_one_that_runs_again() -> None:
    running = killed("proxy", {"running": {"startedAt": at(10)}})
    crash = pod_with(running, killed("web", {"waiting": {"reason": "CrashLoopBackOff"}})).last_crash
    assert crash is not None
    assert (crash.description.split()[1], crash.restarted) == ("web", None)


def test_an_init_container_that_has_succeeded_in_the_end_has_not_crashed() -> None:
    assert pod_with(killed("init", {"terminated": {"exitCode": 0}})).last_crash is None


def test_a_container_that_could_not_start_has_not_run_since_1970() -> None:
    crash = pod_with(killed("web", {"waiting": {}}, "1970-01-01T00:00:00Z")).last_crash
    assert crash is not None
    assert crash.ran == 9 * MINUTE


def test_a_restart_counts_even_if_the_kubelet_has_lost_the_last_run() -> None:
    status = {"name": "web", "restartCount": 1, "state": {"running": {"startedAt": at(5)}}}
    expected = Crash("container web was restarted", 1, 5 * MINUTE, CREATED + 5 * MINUTE)
    assert pod_with(status).last_crash == expected


def test_a_restart_without_any_time_is_not_reported() -> None:
    assert pod_with({"name": "web", "restartCount": 1}, created=None).last_crash is None


def test_an_error_is_quoted_before_a_container_that_is_only_starting() -> None:
    starting = {"state": {"waiting": {"reason": "ContainerCreating"}}}
    failing = {"state": {"waiting": {"reason": "CreateContainerError", "message": "no"}}}
    assert pod_with(starting).problem in STARTING_REASONS
    assert pod_with(starting, failing).problem == "CreateContainerError: no"
