"""Tests that ``plan`` advises only changes that it has simulated, and that following the advice helps."""

from typing import Any

import pytest

from tests.support.forecast.dumps import Object, node, planned, pod, policy, pool, run
from tests.support.forecast.safety import NIGHT, job_pod


def remedies(plan: Any) -> dict[tuple[str, str], int]:
    return {(each["nodePool"], each["change"]): each["lateAfter"] for each in plan["remedies"]}


def advice(plan: Any) -> set[str]:
    return {each["advice"] for each in plan["missed"]}


def crowded(name: str, count: int = 4, left: str = "20h") -> list[Object]:
    return [pool(name), *(node(f"{name}-{n}", left, of=name) for n in range(count))]


def test_the_advice_is_the_most_effective_tested_change() -> None:
    plan = planned(policy(), *crowded("api"))
    assert advice(plan) == {'In RotationPolicy "nightly", set surge.parallelism to 2.'}


def test_parallelism_is_not_advised_for_nodes_that_share_a_workload() -> None:
    pods = [pod("web", f"api-{n}") for n in range(4)]
    plan = planned(policy(), *crowded("api"), *pods)
    assert plan["remedies"]
    assert "parallelism" not in str(plan["remedies"]) + str(advice(plan))


def test_without_a_change_that_helps_the_advice_is_more_hours() -> None:
    plan = planned(policy(), *crowded("api", left="1h"))
    (text,) = advice(plan)
    assert (plan["remedies"], text.startswith("Add or lengthen")) == ([], True)


def test_a_change_is_advised_only_for_a_cause_of_which_it_saves_a_node() -> None:
    world = policy(), *crowded("api"), node("before-the-window", "1h")
    advised = {each["reason"]: each["advice"] for each in planned(*world)["missed"]}
    assert advised["NoWindow"].startswith("Add or lengthen")
    assert "set surge.parallelism to 2" in advised["WindowsFull"]
    text = run("plan --all --for 3d", *world).stdout
    assert "noderotation suggest" not in text + str(advised)
    assert text.count("If you set surge.parallelism to 2") == 1
    assert "will be 1 instead of 2 in the whole NodePool." in text


def test_a_change_that_harms_another_pool_of_the_policy_is_not_advised() -> None:
    burst, more_chances = crowded("api", 8, "140h"), ("api", "set minRotationChances to 3")
    assert more_chances in remedies(planned(policy(), *burst, flags="--for 7d"))
    short_lived = pool("short", life="60h")
    assert more_chances not in remedies(planned(policy(), *burst, short_lived, flags="--for 7d"))


@pytest.mark.long
def test_six_overloaded_pools_of_150_nodes_get_remedies() -> None:
    pools = [each for n in range(6) for each in crowded(f"p{n}", 25, "100h")]
    plan = planned(policy(), *pools, flags="--for 30d")
    assert {name for name, _ in remedies(plan)} == {f"p{n}" for n in range(6)}
    assert "too many nodes" not in str(plan["notes"])


@pytest.mark.long
def test_a_note_names_the_pools_that_are_too_large_to_test() -> None:
    plan = planned(policy(), *crowded("api", 1001))
    assert "too many nodes to test policy changes for these NodePools: api." in str(plan["notes"])


def test_a_static_pool_is_advised_to_get_a_policy_of_its_own() -> None:
    world = pool(replicas=1), node("a", "20h"), *crowded("web", 1)
    plan = planned(policy(), *world)
    change = "give this NodePool a separate RotationPolicy with `strategy: Recreate`"
    assert remedies(plan) == {("api", change): 0}
    assert "has the default strategy" in run("check --all", policy(), *world).stdout
    for_all = planned(policy(strategy="Recreate"), *world)
    assert [(f["code"], f["nodePool"]) for f in for_all["findings"]] == [
        ("RecreateUnneeded", "web")
    ]


def test_more_closed_nodes_are_advised_when_jobs_set_the_pace() -> None:
    jobs = [job_pod(f"api-{n}", "true") for n in range(4)]
    plan = planned(policy(NIGHT, jobs={"closeBefore": "12h"}), *crowded("api", left="44h"), *jobs)
    assert ("api", "set jobs.maxClosedNodes to 2") in remedies(plan)


def test_a_longer_timeout_is_advised_for_slow_nodes() -> None:
    plan = planned(policy(), *crowded("api", 1), flags="--provisioning 20m")
    assert remedies(plan) == {("api", "set surge.readyTimeout and surge.retryBackoff to 40m"): 0}
