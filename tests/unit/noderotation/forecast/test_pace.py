"""Large NodePools get a new image within a week, and the commands say so if they do not."""

import json
from typing import Any

import pytest

from tests.support.forecast.dumps import (
    NO_DRIFT,
    Object,
    at,
    budget,
    deployment,
    node,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.large_fleet import large_fleet
from tests.support.forecast.suggestions import prose, settings, suggested

pytestmark = pytest.mark.long

DAY = 86400


def wide_pool(size: int, pdb: int | None = None) -> list[Object]:
    """Return a NodePool on each of whose nodes one Deployment has two Pods."""
    objects = [pool(life="Never", disruption=NO_DRIFT), deployment("web", replicas=2 * size)]
    for number in range(size):
        name = f"n{number}"
        made = node(name, "300h")
        made["items"][0]["spec"]["expireAfter"] = "Never"
        objects.append(made)
        for copy in "ab":
            one = pod("web", name)
            one["metadata"]["name"] += copy
            one["metadata"]["labels"]["pod-template-hash"] = "5d8"
            objects.append(one)
    spare = pdb or size // 5
    status = {"expectedPods": 2 * size, "desiredHealthy": 2 * size - spare}
    status |= {"currentHealthy": 2 * size, "disruptionsAllowed": spare}
    return [*objects, budget("web", spare) | {"status": status}]


def new_image(*objects: Object, span: str = "7d") -> Any:
    return json.loads(run(f"plan --new-image --for {span} -o json", *objects).stdout)


@pytest.mark.parametrize(("size", "days"), [(200, "daily"), (90, "Tue,Sat")])
def test_the_suggested_policy_rolls_an_image_out_within_a_week(size: int, days: str) -> None:
    world = wide_pool(size)
    result = suggested(*world, flags=f"--days {days}")
    assert len(new_image(*world, *result["policies"])["rotations"]) == size
    assert 0 < result["nextImage"]["secondsByNodePool"]["api"] < 7 * DAY
    assert "reaches all nodes within" in result["nextImage"]["message"]


def test_suggest_names_what_an_existing_policy_lacks_for_a_week() -> None:
    slow = policy("02:00-06:00", strategy="MoveFirst", rotateDrifted=True)
    said = prose(run("suggest", *wide_pool(100), slow).stderr)
    assert "days in NodePool api" in said
    assert (
        'set surge.parallelism and surge.maxUnavailable to "10%" in RotationPolicy nightly' in said
    )


def test_suggest_says_so_if_a_pdb_allows_only_one_lane() -> None:
    image = suggested(*wide_pool(100, pdb=1))["nextImage"]
    assert image["secondsByNodePool"]["api"] > 7 * DAY
    assert "To need a week at most" in image["message"]
    assert "surge.cooldownAfter" in image["message"]
    assert "/web allows 1 disruption" in image["message"]


@pytest.mark.parametrize(
    ("share", "pdb", "is_named"), [("25%", 1, True), ("25%", 8, False), (1, 1, False)]
)
def test_plan_names_a_pdb_only_if_it_is_what_leaves_lanes_unused(
    share: int | str, pdb: int, *, is_named: bool
) -> None:
    rules = policy(rotateDrifted=True, surge={"parallelism": 4, "maxUnavailable": share})
    said = prose(run("plan --new-image", *wide_pool(16, pdb=pdb), rules).output)
    assert ("cannot rotate 4 nodes at once" in said) is is_named


def test_a_deadline_is_met_by_sharing_a_deployment_rather_than_by_drains_at_noon() -> None:
    rules = policy("02:00-06:00", rotateDrifted=True)
    said = prose(run("plan --new-image --by 2d", *wide_pool(50), rules).output)
    assert 'surge.maxUnavailable to "10%"' in said
    assert "surge.parallelism" in said
    assert "maintenanceWindows" not in said


@pytest.mark.parametrize(("share", "lanes"), [(1, 1), ("13%", 2), ("25%", 4), ("100%", 4)])
def test_the_forecast_rotates_as_many_nodes_at_once_as_the_share_allows(
    share: int | str, lanes: int
) -> None:
    surge = {"parallelism": "50%", "maxUnavailable": share}
    rules = policy("02:00-12:00", rotateDrifted=True, surge=surge)
    planned = new_image(*wide_pool(16, pdb=8), rules, span="1d")["rotations"]
    at_once = (sum(e["start"] <= each["start"] < e["end"] for e in planned) for each in planned)
    assert (len(planned), max(at_once)) == (16, lanes)


def test_check_counts_the_lanes_of_each_nodepool() -> None:
    rules = policy(surge={"parallelism": "10%"})
    checked = json.loads(run("check -o json", *wide_pool(45), rules).stdout)
    assert [each["capacity"] for each in checked["pools"]] == [4 * 3]


@pytest.mark.parametrize(("closed", "is_named"), [("10%", True), (3, False)])
def test_plan_names_the_limit_that_keeps_ci_runners_coming(
    closed: int | str, *, is_named: bool
) -> None:
    world = [pool(disruption=NO_DRIFT), policy(rotateDrifted=True, jobs={"maxClosedNodes": closed})]
    for name in "abc":
        runner = pod("runner", name, restartPolicy="Never")
        runner["metadata"]["ownerReferences"][0]["kind"] = "EphemeralRunner"
        runner["status"]["startTime"] = at("-5h")
        world += [node(name, "300h"), runner]
    assert ("jobs.maxClosedNodes" in run("plan --new-image", *world).output) is is_named
    assert "if their Jobs finish" in suggested(*world)["nextImage"]["message"]


def test_each_policy_for_six_nodepools_is_needed_and_named_for_its_nodepools() -> None:
    result = suggested(*large_fleet(), flags="--for 3d")
    assert {each["nodePool"]: each["policy"] for each in result["nodePools"]} == {
        "gpu": "suggested",
        "web": "suggested",
        "batch": "suggested-batch",
        "data": "suggested",
        "general": "suggested",
        "system": "suggested",
    }
    assert [list(each) for each in settings(result)] == [[], ["rotateAhead", "jobs"]]
