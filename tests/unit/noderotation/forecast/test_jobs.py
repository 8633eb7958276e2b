"""Tests what ``plan`` and ``status`` say about NodePools with ``spec.jobs``."""

from typing import Any

import pytest

from tests.support.forecast.dumps import (
    Object,
    at,
    closed,
    node,
    planned,
    policy,
    pool,
    run,
    starts,
)
from tests.support.forecast.safety import NIGHT, A, job_pod, missed
from tests.support.forecast.status import status

JOBS = {"closeBefore": "90m"}


def closings(plan: Any) -> list[str]:
    return [each.get("closedAt", "")[11:16] for each in plan["rotations"]]


@pytest.mark.parametrize("protection", ["", "true"])
def test_a_node_with_a_job_is_closed_ahead_of_its_turn(protection: str) -> None:
    objects = policy(NIGHT, jobs=JOBS), pool(), A, node("b", "45h"), job_pod("a", protection)
    plan = planned(*objects)
    assert (starts(plan), closings(plan)) == ("a 2 02:00, b 2 02:25", ["00:30", ""])
    assert (plan["summary"]["closedHours"], missed(plan)) == (1.8, {})
    text = run("plan --all --for 3d", *objects).stdout
    assert "no new Pods from Mon 02 Nov 00:30 UTC" in text
    local = run(
        "plan --all --for 3d", policy("03:00-07:00", "Europe/Berlin", jobs=JOBS), *objects[1:]
    )
    assert "no new Pods from Mon 02 Nov 01:30 CET" in local.stdout
    assert "closes 1 node to new Pods, for 1.8 hours in total. It assumes" in text


@pytest.mark.parametrize(("limit", "second"), [(1, "03:45"), (2, "02:25")])
def test_max_closed_nodes_limits_the_pace(limit: int, second: str) -> None:
    nodes = A, node("b", "45h"), job_pod("a", ""), job_pod("b", "")
    plan = planned(policy(NIGHT, jobs=JOBS | {"maxClosedNodes": limit}), pool(), *nodes)
    assert starts(plan) == f"a 2 02:00, b 2 {second}"


@pytest.mark.parametrize(("protection", "expired"), [("", {}), ("true", {"a": "JobProtected"})])
def test_a_job_that_cannot_finish_in_time_meets_the_last_chance(
    protection: str, expired: dict[str, str]
) -> None:
    plan = planned(policy(NIGHT, jobs={"closeBefore": "100h"}), pool(), A, job_pod("a", protection))
    assert missed(plan) == expired
    assert [each["lastChance"] for each in plan["rotations"]] == ([] if expired else [True])


def test_rotate_ahead_allows_for_the_time_that_nodes_are_closed() -> None:
    nodes = [each for name in "abcd" for each in (node(name, "140h"), job_pod(name, ""))]
    ahead = policy(rotateAhead=True, jobs={"closeBefore": "1h"})
    plan = planned(ahead, pool(), *nodes, flags="--for 7d")
    assert [each["lastChance"] for each in plan["rotations"]] == [False] * 4


def test_without_the_setting_the_output_has_no_new_member() -> None:
    objects = policy(NIGHT), pool(), A, job_pod("a", "")
    assert "closed" not in str(planned(*objects)) + str(status(*objects).keys())


def test_the_status_lists_a_closed_node_with_the_pods_that_it_waits_for() -> None:
    objects = policy(NIGHT, jobs=JOBS), pool(), closed("20m"), job_pod("a", "")
    assert status(*objects)["closed"] == [
        {"node": "a", "nodeClaim": "a", "since": at("-20m"), "awaitedPods": ["shop/report-a"]}
    ]
    text = " ".join(run("status", *objects).stdout.split())
    assert "no new Pods for 20m" in text
    assert "Pod shop/report-a" in text


def test_the_switch_in_the_jobs_section_is_valid() -> None:
    done = run("check", policy(jobs={"enabled": True}), pool())
    assert (done.exit_code, "enabled" in done.output) == (0, False)


@pytest.mark.parametrize(("left", "closing"), [("44h", "30m"), ("100h", "49h13m1s")])
def test_the_status_shows_the_closings_that_the_plan_has(left: str, closing: str) -> None:
    objects = policy(NIGHT, jobs=JOBS), pool(), node("a", left), job_pod("a", "")
    planned_at = planned(*objects, flags="--for 5d")["rotations"][0]["closedAt"]
    assert planned_at == at(closing)
    assert status(*objects)["plannedClosings"] == [
        {"node": "a", "nodeClaim": "a", "at": planned_at}
    ]
    assert "stops taking new Pods in " in run("status --all", *objects).stdout


@pytest.mark.parametrize(("ran", "flags"), [("288h", ""), ("0s", "--job-time 1000d")])
@pytest.mark.parametrize(("protection", "expired"), [("", {}), ("true", {"a": "JobProtected"})])
def test_closing_does_not_shorten_a_running_job(
    ran: str, flags: str, protection: str, expired: dict[str, str]
) -> None:
    job = job_pod("a", protection, ran=ran)
    plan = planned(policy(NIGHT, jobs=JOBS), pool(), A, job, flags=flags)
    assert missed(plan) == expired
    assert "JobInterrupted" in [each["code"] for each in plan["findings"]]


def test_a_job_on_a_closed_node_can_outlast_close_before() -> None:
    objects = policy(NIGHT, jobs={"closeBefore": "4h"}), pool(), closed("2h"), job_pod("a", "")
    assert starts(planned(*objects, flags="--job-time 3h")) == "a 2 03:00"


def test_closing_is_not_advised_for_a_job_that_outlasts_its_node() -> None:
    expire = policy(NIGHT, safety={"onLastChance": "Expire"})
    text = run("plan --all --for 3d", expire, pool(), A, job_pod("a", "", ran="288h")).stdout
    assert "1 node will expire" in text
    assert "set jobs.closeBefore to" not in text


@pytest.mark.parametrize("jobs", [JOBS, {"closeBefore": "0s"}])
def test_a_job_that_cannot_start_is_neither_awaited_nor_interrupted(jobs: Object) -> None:
    job = job_pod("a", "", ran="72h")
    state = {"waiting": {"reason": "ImagePullBackOff"}}
    job["status"] |= {"phase": "Pending", "containerStatuses": [{"name": "app", "state": state}]}
    plan = planned(policy(NIGHT, jobs=jobs), pool(), A, job)
    assert (starts(plan), closings(plan), missed(plan)) == ("a 2 02:00", [""], {})
    assert "JobInterrupted" not in [each["code"] for each in plan["findings"]]
    job["metadata"]["annotations"]["karpenter.sh/do-not-disrupt"] = "true"
    assert missed(planned(policy(NIGHT, jobs=jobs), pool(), A, job)) == {}


def test_the_status_says_how_to_exempt_a_pod_that_never_finishes_and_the_plan_follows() -> None:
    job = job_pod("a", "", ran="960h")
    due = policy(NIGHT), pool(), node("a", "20h")
    assert "noderotation.io/await=false" in run("status", *due, job).stdout
    job["metadata"]["labels"]["noderotation.io/await"] = "false"
    assert starts(planned(policy(NIGHT), pool(), A, job)) == "a 2 02:00"
