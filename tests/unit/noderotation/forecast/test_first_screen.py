"""``noderotation plan`` prints one screen with the worst finding, the cost and the benefit."""

import json
import re

import pytest

from tests.support.forecast.dumps import KEPT, Object, budget, node, planned, pod, policy, pool, run
from tests.support.forecast.first_screen import crashing, exhausted, screen
from tests.support.forecast.safety import job_pod

pytestmark = pytest.mark.usefixtures("small_terminal")
WITH_AND_WITHOUT = pytest.mark.parametrize("policies", [[], [policy()]], ids=["alone", "planned"])


@pytest.fixture
def small_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


def sides(member: str, *objects: Object, flags: str = "") -> tuple[int, int]:
    total = planned(*objects, flags=flags)["comparison"]["total"]
    return total["karpenterAlone"][member], total["planned"][member]


def test_every_worse_measure_is_on_the_screen_in_the_digest_and_unfolded_on_the_page() -> None:
    reckless = policy(
        "10:00-16:00",
        strategy="Recreate",
        ageThreshold="20h",
        jobs={"enabled": False},
    )
    twin = pod("web", "a")
    twin["metadata"]["name"] = "web-twin"
    pods = (
        pod("web", "a"),
        twin,
        pod("till", "a", terminationGracePeriodSeconds=7200),
        job_pod("a", "", ran="30h"),
    )
    objects = reckless, pool(), node("a", "300h"), *pods
    total = planned(*objects)["comparison"]["total"]
    worse = sum(value > total["karpenterAlone"][key] for key, value in total["planned"].items())
    assert worse == 12
    for flags in ("", "--pool api"):
        assert screen(f"plan --for 3d {flags}", *objects).count(" worse") == worse
    assert run("plan --for 3d -o markdown", *objects).stdout.count(" worse") == worse
    page = run("plan --for 3d -o html", *objects).stdout
    assert page.partition('id="more-measures"')[0].count(">worse<") == worse


def test_the_cost_and_the_benefit_come_with_both_sides() -> None:
    objects = pool(), node("a", "34h"), pod("web", "a")
    text = screen("plan --for 3d", policy(ageThreshold="30h"), *objects)
    assert "Nodes replaced 1 2 +1 worse Pod evictions 1 2 +1 worse Extra node-hours" in text
    assert "0.17 0.5 +0.33 worse BENEFIT Nodes that expire 1 0 -1 better" in text
    alone = screen("plan --for 3d", *objects)
    assert "1 node replacement, 1 Pod eviction and 0.17 extra node-hours" in alone


@WITH_AND_WITHOUT
def test_the_worst_finding_is_chosen_by_harm(policies: list[Object]) -> None:
    bare = pod("debug", "d")
    bare["metadata"]["ownerReferences"] = []
    harms = {
        "SingleReplica": [node("e", "30h"), *(pod(f"app{n}", "e") for n in range(9))],
        "PodWithoutOwner": [node("d", "35h"), bare],
        "DrainForced": [node("c", "40h"), pod("forced", "c", KEPT)],
        "DrainCannotEnd": [node("b", "45h", grace=None), pod("held", "b"), budget("held")],
        "DrainStuck": [node("a", "-5h", deleted="-5h")],
    }
    objects = [*policies, pool()]
    for code, added in harms.items():
        objects += added
        worst = planned(*objects)["worstFinding"]
        assert worst["code"] == code
        assert f"Worst finding ({code}): {worst['message']}" in screen("plan --for 3d", *objects)
    assert "1 node is stuck draining now" in run("plan --for 3d -o html", *objects).stdout


@pytest.mark.parametrize(("grace", "expected"), [("8h", (0, 1)), ("1h", (1, 0))])
def test_a_drain_is_in_working_hours_if_its_pods_stop_then(
    grace: str, expected: tuple[int, int]
) -> None:
    objects = policy(), pool(), node("a", "62h", grace=grace), pod("prometheus", "a", KEPT)
    assert sides("drainsInWorkingHours", *objects) == expected


@WITH_AND_WITHOUT
@pytest.mark.parametrize("healthy", [0, 1])
def test_a_crashing_replica_makes_a_drain_stuck(policies: list[Object], healthy: int) -> None:
    nodes = node("a", "30h", grace=None), node("b", "300h", grace=None)
    pods = (pod if healthy else crashing)("web", "a"), crashing("web", "b")
    objects = *policies, pool(), *nodes, *pods, exhausted("web", healthy)
    text = screen("plan --for 3d --workload shop/web", *objects)
    assert "The drain is stuck for as long as PodDisruptionBudget web" in text
    assert ("is down" in text, f"2 Pods ({healthy} Ready)" in text) == (False, True)
    assert "never ends" in screen("plan --for 3d --node a", *objects)
    assert planned(*objects)["outages"] == []


def test_a_pdb_can_allow_the_eviction_of_crashing_pods() -> None:
    lenient = exhausted("web", 0, unhealthyPodEvictionPolicy="AlwaysAllow")
    objects = pool(), node("a", "30h", grace=None), crashing("web", "a"), crashing("web", "b")
    assert sides("blockedDrains", policy(), *objects, lenient) == (0, 0)


def test_a_replica_that_is_not_ready_still_counts_as_a_replica() -> None:
    plan = planned(pool(), node("a", "30h"), pod("web", "a"), crashing("web", "b"))
    assert [outage["replicas"] for outage in plan["outages"]] == [2]
    assert "SingleReplica" not in json.dumps(plan)


@WITH_AND_WITHOUT
def test_nodes_that_are_stuck_draining_are_counted_and_named(policies: list[Object]) -> None:
    objects = [*policies, pool(), node("x", "200h"), node("y", "200h")]
    for days in (9, 12, 15):
        name, ago = f"old-{days}", f"-{days * 24}h"
        objects += (
            node(name, ago, grace=None, deleted=ago),
            pod(f"db{days}", name),
            budget(f"db{days}"),
        )
    plan, status = screen("plan", *objects), screen("status", *objects)
    assert re.search(r"with 5 nodes|api 5 ", plan)
    for days in (9, 12, 15):
        assert f"old-{days} for {days}d (blocked by PDB shop/db{days})" in plan
        assert (
            f"for {days}d, blocked by Pod shop/db{days}-old-{days} (PodDisruptionBudget db{days}"
            in status
        )
    for flags in ("--node old-9", "--workload shop/db9"):
        assert "has been draining for 9d" in screen(f"plan {flags}", *objects)
    assert [each["code"] for each in planned(*objects)["findings"]].count("DrainStuck") == 3


def test_a_long_wait_for_a_job_is_named_without_advice_to_kill_the_job() -> None:
    objects = pool(), node("a", "-3h", grace="8h", deleted="-3h"), job_pod("a")
    status = screen("status", *objects)
    assert ("forces the drain within 5h" in status, "remove" in status) == (True, False)
    assert planned(*objects)["worstFinding"] is None


def test_a_drain_that_has_just_begun_is_not_stuck() -> None:
    plan = planned(pool(), node("a", "-1m", deleted="-1m"), pod("web", "a"))
    assert (plan["worstFinding"], "being removed: a." in " ".join(plan["notes"])) == (None, True)


@pytest.mark.parametrize(
    ("spec", "objects", "minutes", "evictions"),
    [
        ({}, [pod("web", "a")], (10, 15), (1, 1)),
        ({"strategy": "Recreate"}, [pod("web", "a")], (10, 10), (1, 1)),
        ({}, [pod("web", "a", KEPT)], (0, 65), (1, 1)),
        ({}, [pod("web", "a", KEPT), pod("till", "a")], (60, 65), (2, 2)),
        ({"jobs": {"closeBefore": "90m"}}, [job_pod("a", "")], (10, 105), (0, 0)),
    ],
)
def test_what_one_replacement_costs(
    spec: Object, objects: list[Object], minutes: tuple[int, int], evictions: tuple[int, int]
) -> None:
    world = policy(**spec), pool(), node("a", "44h"), *objects
    assert tuple(seconds // 60 for seconds in sides("extraNodeSeconds", *world)) == minutes
    assert sides("evictions", *world) == evictions


def test_an_endless_drain_and_a_failed_attempt_cost_node_time() -> None:
    stuck = node("a", "70h", grace=None), pod("web", "a", KEPT), pod("till", "a")
    assert sides("extraNodeSeconds", policy(), pool(), *stuck) == (7200, 7200)
    failing = "--failure-rate 1 --for 140m"
    assert sides("extraNodeSeconds", policy(), pool(), node("a", "44h"), flags=failing) == (0, 901)


def test_the_cost_names_the_node_whose_blocked_drain_causes_most_of_it() -> None:
    stuck = node("a", "30h", grace=None), pod("web", "a", KEPT), pod("till", "a")
    assert "(mostly while a and its replacement overlap)" in screen("plan --for 3d", pool(), *stuck)


def test_the_headline_adds_up_to_the_table_under_an_invalid_policy() -> None:
    text = screen("plan --for 20d", policy(ageThreshold="soon"), pool(), node("a", "44h"))
    assert "1 node will expire before being rotated, not counting 1 future node." in text


def test_the_change_is_the_difference_of_the_numbers_shown() -> None:
    text = screen("plan --for 3d --provisioning 10m", policy(), pool(), node("a", "44h"))
    assert "0.17 0.33 +0.16 worse" in text


def test_a_node_that_no_pod_leaves_has_no_successor_to_count() -> None:
    world = policy(), pool(), node("a", "30h", grace=None), pod("a", "a"), budget("a")
    text = screen("plan --for 30d", *world)
    assert ("better" in text, "has 0 rotations and 1 replacement" in text) == (False, True)


def test_the_screen_counts_the_expiries_in_an_exclusion() -> None:
    sale = {"start": "2026-11-02T00:00:00Z", "end": "2026-11-06T00:00:00Z", "reason": "Sale"}
    world = policy(exclusions=[sale]), pool(), node("a", "30h"), node("b", "300h")
    assert '1 node in NodePool api will expire during the exclusion "Sale".' in screen(
        "plan", *world
    )
    assert "1 node in NodePool api will" in screen("plan", *world, pool("unaffected"))
    assert "raise --for" in screen("plan --for 1d", *world)


def test_the_advice_names_the_node_in_its_command() -> None:
    text = screen("plan", policy(), pool(), node("kept", "30h", marks=KEPT))
    assert "kubectl annotate node kept karpenter.sh/do-not-disrupt-" in text


def test_policies_that_select_nothing_are_pointed_out() -> None:
    other = policy(nodePoolSelector={"matchLabels": {"other": "yes"}})
    assert screen("plan", other, pool(), node("a", "30h")).startswith(
        "RotationPolicy nightly selects other=yes, but no NodePool"
    )
