"""The advice of ``check``, ``plan`` and ``suggest`` names the real cause, and is safe to follow."""

import json
from typing import Any

import pytest

from tests.support.forecast.advice import (
    CAPACITY_TYPE,
    NO_CONSOLIDATION,
    findings,
    said,
    with_template,
)
from tests.support.forecast.dumps import (
    KEPT,
    NO_DRIFT,
    Object,
    at,
    budget,
    deployment,
    minimal,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.random_fleets import follow, named, specs
from tests.support.forecast.safety import job_pod
from tests.support.forecast.suggestions import drifted, limited, nodes, suggested
from tests.support.hook_calls.mergepatch import merged


def auto_mode(name: str) -> Object:
    made = with_template(pool(name), nodeClassRef={"group": "eks.amazonaws.com"})
    return with_template(made, terminationGracePeriod=None)


def test_drift_is_blocked_before_a_limit_is_raised_and_the_template_stays() -> None:
    world = with_template(limited("api", 2, -4), terminationGracePeriod=None), *nodes(2, "300h")
    _, apply, limits = suggested(*world, flags="--recreate api")["steps"]
    assert ("not protected" in apply["message"], "limits" in limits["commands"][0]) == (True, True)


@pytest.mark.parametrize(
    ("made", "code"),
    [
        (with_template(pool(), terminationGracePeriod=None), "TGPUnset"),
        (pool(life="24h"), "ANonPositive"),
        (with_template(auto_mode("api"), expireAfter="504h"), "HardCapExceeded"),
    ],
)
def test_advice_about_the_template_says_what_it_causes(made: Object, code: str) -> None:
    assert "drifts every node, so first block" in findings(policy(), made)[code]
    blocked = merged(made, {"spec": {"disruption": NO_DRIFT}})
    assert findings(policy(), blocked)[code].endswith("drifts every node.")


@pytest.mark.parametrize(
    ("life", "when"), [("336h", "near their expiry"), ("Never", "never reaches")]
)
def test_blocked_drift_without_rotate_drifted_is_a_finding(life: str, when: str) -> None:
    blocked = pool(life=life, disruption=NO_DRIFT)
    assert when in findings(policy(), blocked)["DriftedNodesStay"]
    assert findings(policy(rotateDrifted=True), blocked) == {}


def test_drifted_nodes_that_stay_are_reported_once() -> None:
    world = policy(), pool(disruption=NO_DRIFT), drifted(node("a", "300h"))
    assert run("check", *world).stdout.count("DriftedNodesStay") == 1


@pytest.mark.parametrize("existing", [[], [minimal()]])
def test_suggest_covers_drift_on_a_day_without_any(existing: list[Object]) -> None:
    after, _ = follow([*existing, pool(), *nodes(2, "300h")])
    plan = planned(*after, flags="--new-image")
    assert ([each["start"] for each in plan["drifted"]], len(plan["rotations"])) == ([None] * 2, 2)


def test_two_expiries_do_not_leave_twenty_nodes_to_karpenter() -> None:
    urgent = [drifted(node(f"old-{n}", "90m")) for n in range(2)]
    after, text = follow([pool(), *urgent, *map(drifted, nodes(20, "300h"))])
    assert "rotateDrifted" not in specs(after)["suggested"]
    assert "2 nodes will expire" in text


def test_a_long_grace_period_does_not_pause_consolidation_for_good() -> None:
    checked = json.loads(run("check -o json", policy("01:00-05:00"), auto_mode("api")).stdout)
    pause = checked["consolidationBudgets"][0]["budgets"][-1]
    assert (pause["schedule"], pause["duration"]) == ("0 1 * * *", "4h47m")


def test_every_command_says_that_a_built_in_nodepool_is_tried() -> None:
    world = auto_mode("general-purpose"), node("a", "100h", of="general-purpose", grace="24h")
    daily = policy(ageThreshold="calendar")
    text = said("check", daily, *world)
    assert all(
        part in text for part in ("tries to rotate", "does not support", "noderotation doctor")
    )
    assert "will not be rotated" not in text
    assert planned(daily, *world, flags="--for 5d")["rotations"]
    result = suggested(*world)
    assert (result["summary"]["missed"], result["nodePoolChanges"]) == (0, [])
    assert [each["code"] for each in result["findings"]] == ["BuiltInNodePool"]


def mixed(**disruption: object) -> Object:
    types = {"key": CAPACITY_TYPE, "operator": "In", "values": ["spot", "on-demand"]}
    return with_template(pool(disruption=disruption), requirements=[types])


@pytest.mark.parametrize(
    ("rules", "made", "is_found"),
    [
        (policy(), mixed(**NO_CONSOLIDATION), True),
        (policy(), mixed(consolidateAfter="Never"), True),
        (policy(), mixed(budgets=[{"nodes": "0", "reasons": ["Underutilized"]}]), True),
        (policy(), mixed(), False),
        (policy(), pool(disruption=NO_CONSOLIDATION), False),
        (minimal(), mixed(**NO_CONSOLIDATION), False),
    ],
)
def test_a_policy_that_never_returns_to_spot_is_a_finding(
    rules: Object, made: Object, *, is_found: bool
) -> None:
    assert ("CapacityTypeKept" in findings(rules, made)) is is_found


def test_a_fallback_nodepool_that_keeps_its_pods_is_a_finding() -> None:
    fallback, preferred = pool(weight=10, disruption=NO_CONSOLIDATION), pool("spot", weight=90)
    assert "prefers NodePool spot" in findings(policy(), fallback, preferred)["NodePoolKept"]
    tainted = with_template(preferred, taints=[{"key": "gpu", "effect": "NoSchedule"}])
    assert findings(policy(), fallback, tainted) == findings(policy(), pool(), preferred) == {}


@pytest.mark.parametrize("existing", [[], [policy()]])
def test_a_retired_nodepool_keeps_its_limit_of_zero(existing: list[Object]) -> None:
    world = [*existing, limited("api", 2, -8), *nodes(2, "100h")]
    # Either the policy has another strategy than MoveFirst, or no NodePool can take over.
    world += [pool("new")] if existing else []
    assert "limits" not in str(suggested(*world)["nodePoolChanges"])
    why = "only strategy: MoveFirst" if existing else "cannot move its Pods to any other NodePool"
    assert why in said("suggest", *world)
    for command in ("check", "plan --all") if existing else ():
        text = said(command, *world)
        assert ("default strategy, MoveFirst" in text, "Raise" in text) == (True, False)


def test_the_nodes_of_a_retired_nodepool_count_as_expiring() -> None:
    summary = suggested(policy(), limited("api", 2, -8), *nodes(2, "100h"), pool("new"))["summary"]
    assert summary["missed"] == summary["missedWithoutChanges"] > 0


@pytest.mark.parametrize("inactive", ["dryRun", "suspend"])
def test_no_limit_is_raised_while_it_alone_blocks_drift(inactive: str) -> None:
    stopped = merged(policy(), {"spec": {inactive: True}})
    world = stopped, limited("api", 2, -4), *map(drifted, nodes(2, "300h"))
    assert suggested(*world)["nodePoolChanges"] == []


def test_a_protected_job_does_not_make_other_nodepools_rotate_far_too_often() -> None:
    batch = pool("batch"), node("b", "200h", of="batch"), job_pod("b", "true", ran="5h")
    general = (node(f"api-{n}", f"{40 + 15 * n}h") for n in range(18))
    result = suggested(pool(), *general, *batch)
    before, after = (result["comparison"][key]["drains"] for key in ("withoutChanges", "suggested"))
    assert after < 1.5 * before


def test_the_time_for_a_new_image_leaves_out_the_blocked_nodes() -> None:
    world = policy(rotateDrifted=True), pool(disruption=NO_DRIFT), *nodes(3, "300h")
    text = said("plan --new-image", *world, pod("db", "api-0", KEPT))
    assert "rotates them within 2h40m, apart from 1 with blocked Pods (within " in text


def test_a_hold_gives_a_next_step_and_says_that_the_forecast_assumes_it_lasts() -> None:
    hold = {"name": "alerts", "since": at("-9h"), "at": at("-9h"), "series": "ALERTS{}"}
    holding = policy(safety={"holdWhile": [{"name": "alerts", "query": "ALERTS"}]})
    world = holding, pool(marks=ours(hold=json.dumps(hold))), node("a", "300h")
    assert "Forecasts assume that this hold lasts." in said("plan", *world)
    assert "Next step: End the incident that this series shows" in said("status", *world)


def scaled(fewest: int, **limit: object) -> list[Object]:
    target = {"kind": "Deployment", "name": "web"}
    autoscaler = {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web", "namespace": "shop"},
        "spec": {"scaleTargetRef": target, "minReplicas": fewest, "maxReplicas": 9},
    }
    pdb = budget("web") | {"spec": {"selector": {"matchLabels": {"app": "web"}}, **limit}}
    pods = [
        merged(pod("web", f"api-{n}"), {"metadata": {"labels": {"pod-template-hash": "5d8"}}})
        for n in range(6)
    ]
    return [pool(), *nodes(6, "100h"), deployment("web", replicas=6), *pods, pdb, autoscaler]


@pytest.mark.parametrize(
    ("world", "is_found"),
    [
        (scaled(2, minAvailable=2), True),
        (scaled(2, minAvailable="75%"), True),
        (scaled(3, minAvailable=2), False),
        (scaled(2, maxUnavailable=1), False),
    ],
)
def test_a_pdb_that_closes_at_the_autoscalers_minimum_is_a_finding(
    world: list[Object], *, is_found: bool
) -> None:
    fix = "Replace minAvailable by maxUnavailable: 1"
    for words in ("plan", "plan --namespace shop", "suggest"):
        assert (fix in said(words, policy(), *world)) is is_found, words


def test_the_setting_that_saves_nodes_from_a_holiday_is_named() -> None:
    holiday = [{"start": at("48h"), "end": at("300h")}]
    world = policy(exclusions=holiday), pool(), *nodes(11, "200h")
    assert "set surge.parallelism to 2" in said("plan", *world)
    (remedy, *_) = planned(*world, flags="--for 14d")["remedies"]
    assert (remedy["change"], remedy["lateAfter"]) == ("set surge.parallelism to 2", 0)


def test_strict_accepts_other_kinds_but_no_misspelt_one() -> None:
    node_class = {"apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass"}
    assert run("check --strict", policy(), pool(), named("default", node_class)).exit_code == 0
    assert (
        run("check --strict", policy(), pool(), pool("web") | {"kind": "Nodepool"}).exit_code == 1
    )


def test_check_names_the_strategy() -> None:
    assert "with the strategy MoveFirst" in said("check", policy(strategy="MoveFirst"), pool())


@pytest.mark.parametrize(("marks", "level"), [(None, "good"), (KEPT, "warning")])
def test_the_page_shows_no_nodepool_with_forced_pods_in_green(marks: Any, level: str) -> None:
    page = run("plan --for 3d -o html", policy(), pool(), node("a", "60h"), pod("web", "a", marks))
    assert ("1 drain will be blocked" in page.stdout) is (level == "warning")
    assert ("None will expire" in page.stdout) is (level == "good")
