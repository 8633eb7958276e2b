"""Tests what the commands say about NodePools whose successors may be in other NodePools."""

import json
from datetime import timedelta

import pytest

from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.records import Revision
from hooks.rotation.model.trial import Trial
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.state.records import to_annotation
from tests.support.forecast.advice import (
    CAPACITY_TYPE,
    NO_CONSOLIDATION,
    findings,
    said,
    with_template,
)
from tests.support.forecast.dumps import (
    NO_DRIFT,
    NOW,
    Object,
    at,
    budget,
    minimal,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.moves import moving
from tests.support.forecast.random_fleets import follow, specs
from tests.support.forecast.suggestions import (
    drifted,
    governing,
    labelled,
    limited,
    nodes,
    suggested,
)
from tests.support.hook_calls.mergepatch import merged

ARCH = "kubernetes.io/arch"
ZONE = "topology.kubernetes.io/zone"
SHOP = {"matchLabels": {"team": "shop"}}
RETIRED = limited("api", 2, -8)
FULL = limited("api", 2, 0)
NODES = [*nodes(2, "60h"), pod("web", "api-0"), pod("web", "api-1")]
NEW = labelled(pool("new"), team="shop")
TAINTED = with_template(NEW, taints=[{"key": "gpu", "effect": "NoSchedule"}])


def choosing(selector: Object, *required: str, **spec: object) -> Object:
    surge = {
        "successorNodePools": selector,
        "matchNodeRequirements": {"required": [ARCH, *required]},
    }
    return policy("02:00-06:00", "UTC", strategy="MoveFirst", surge=surge, **spec)


def only(capacity_type: str, made: Object) -> Object:
    rule = {"key": CAPACITY_TYPE, "operator": "In", "values": [capacity_type]}
    return with_template(made, requirements=[rule])


ANY_POOL = choosing({})
SPOT = only("spot", labelled(pool("spot", weight=90), team="shop"))
ON_DEMAND = only("on-demand", pool(disruption=NO_CONSOLIDATION))


def test_a_selector_without_a_usable_nodepool_is_a_finding() -> None:
    assert "team=shop" in findings(choosing(SHOP), pool())["NoSuccessorNodePool"]
    assert "NoSuccessorNodePool" in said("plan --all", choosing(SHOP), pool(), *NODES)
    assert findings(choosing(SHOP)) == findings(choosing(SHOP), pool(), NEW) == {}


def test_the_field_must_cover_the_preferred_nodepool() -> None:
    for rules in (policy(), minimal()):
        assert "surge.successorNodePools" in findings(rules, ON_DEMAND, SPOT)["NodePoolKept"]
    assert findings(choosing(SHOP), ON_DEMAND, SPOT) == {}
    assert list(findings(choosing(SHOP), ON_DEMAND, NEW, pool("b", weight=5))) == ["NodePoolKept"]


def test_a_required_capacity_type_defeats_the_field() -> None:
    world = only("on-demand", pool()), SPOT
    assert (
        "prefers NodePool spot" in findings(choosing({}, CAPACITY_TYPE), *world)["CapacityTypeKept"]
    )
    # The requirement is dropped if no selected NodePool allows the old value.
    assert findings(choosing(SHOP, CAPACITY_TYPE), *world) == {}


@pytest.mark.long
@pytest.mark.parametrize("own", [RETIRED, FULL], ids=["retired", "full"])
@pytest.mark.parametrize(
    ("others", "has_room"),
    [([NEW], True), ([], False), ([limited("new", 1, 0), *nodes(1, "300h", "new")], False)],
)
def test_limits_block_unless_another_nodepool_has_room(
    own: Object, others: list[Object], *, has_room: bool
) -> None:
    world = ANY_POOL, own, *NODES, *others
    assert ("NoHeadroom" not in findings(*world)) is has_room
    assert ("leave no room" not in said("check --all", *world)) is has_room
    assert planned(*world)["summary"]["missed"] == (0 if has_room else 2)
    assert ("shows them as nodes of api" in said("plan --all", *world)) is has_room
    requested = merged(own, {"metadata": {"annotations": ours(due_before=at("0s"))}})
    answer = said("plan --by 24h", ANY_POOL, requested, *NODES, *others)
    assert answer.startswith("Yes: both nodes" if has_room else "No")


def test_pods_that_no_other_nodepool_suits_keep_their_nodes() -> None:
    world = RETIRED, TAINTED, *NODES
    assert planned(ANY_POOL, *world)["summary"]["missed"] == 2
    assert "node selectors and tolerations" in said("plan --all", ANY_POOL, *world)
    assert "cannot move its Pods to any other NodePool" in said("suggest", *world)


def test_a_retired_nodepool_waits_for_the_end_of_the_others_freeze() -> None:
    plan = planned(ANY_POOL, RETIRED, pool("new", ours(freeze=at("27h"))), *NODES)
    assert (plan["rotations"][0]["start"], plan["summary"]["missed"]) == (at("27h"), 0)


def test_a_successor_in_another_nodepool_ends_the_drift_soak() -> None:
    trial = Trial(NOW - timedelta(hours=22), nodes=("new-0",), pool="new")
    own = pool(marks=ours(trial=to_annotation(trial)), disruption=NO_DRIFT)
    rules = choosing({}, rotateDrifted=True, drift={"soak": "20h"})
    plan = planned(rules, own, *map(drifted, nodes(3, "300h")), NEW, *nodes(1, "314h", "new"))
    assert [each["start"] < at("6h") for each in plan["rotations"]] == [True] * 3


@pytest.mark.parametrize(("other", "first"), [("new", [at("26h")]), ("", [])])
def test_another_nodepools_bad_image_costs_only_one_night(other: str, first: list[str]) -> None:
    failures = tuple(
        FailedWorkload(key, points_to=Cause.REVISION, is_rejected=True) for key in "ab"
    )
    entry = Return("api-0", "api-0", NOW, failures=failures, revision=Revision("bad"), pool=other)
    own = pool(marks=ours(returns=to_annotation(Returns((entry,))), due_before=at("0s")))
    plan = planned(ANY_POOL, own, NEW, *nodes(1, "300h"))
    assert [each["start"] for each in plan["rotations"]] == first


def test_status_shows_a_successor_in_another_nodepool() -> None:
    _, own, old, _, *pods = moving()
    world = ANY_POOL, own, old, node("new", "335h56m", of="new"), *pods
    assert "The new node is NodeClaim new of NodePool new." in said("status", *world, NEW)
    (rotation,) = json.loads(run("status api -o json", *world, NEW).stdout)["pools"][0]["rotations"]
    assert (rotation["successor"], rotation["successorNodePool"]) == ("new", "new")
    assert "has stopped" in said("status", *world, pool("new", ours(freeze=at("1h"))))


@pytest.mark.parametrize("pools", [(ON_DEMAND, SPOT), (RETIRED, NEW), (FULL, SPOT)])
def test_suggest_gives_the_choice_only_to_weighted_nodepools(
    pools: tuple[Object, Object],
) -> None:
    after, _ = follow([*pools, *NODES])
    surges = {name: specs(after)[own].get("surge") for name, own in governing(*after).items()}
    expected: object = {"successorNodePools": {}} if SPOT in pools else None
    assert all(each == expected for each in surges.values())
    assert "api" in surges
    assert specs(after, "NodePool")["api"].get("limits") == pools[0]["spec"].get("limits")
    assert not findings(*after)
    assert planned(*after)["summary"]["missed"] == 0
    assert specs(follow(after)[0]) == specs(after)


@pytest.mark.parametrize("selector", [{}, SHOP])
@pytest.mark.parametrize("other", [NEW, SPOT])
def test_suggest_keeps_the_users_selector_and_zone(selector: Object, other: Object) -> None:
    rules = choosing(selector, ZONE)
    (written,) = suggested(rules, ON_DEMAND, other, *NODES)["policies"]
    for field in ("successorNodePools", "matchNodeRequirements"):
        assert written["spec"]["surge"][field] == rules["spec"]["surge"][field]


def test_suggest_stops_requiring_the_capacity_type() -> None:
    after, summary = follow([policy(strategy="MoveFirst"), ON_DEMAND, SPOT, *NODES])
    (spec,) = specs(after).values()
    assert spec["surge"]["matchNodeRequirements"]["required"] == [ZONE, ARCH]
    assert "surge.successorNodePools: {}" in summary
    assert findings(*after) == {}


@pytest.mark.parametrize(
    ("existing", "flags"),
    [([policy()], ""), ([], "--recreate api"), ([ANY_POOL], "--recreate api")],
)
def test_suggest_gives_the_field_to_no_other_strategy(existing: list[Object], flags: str) -> None:
    after, _ = follow([*existing, ON_DEMAND, SPOT, *NODES], flags)
    (other,) = (
        each for each in specs(after).values() if each.get("strategy", "MoveFirst") != "MoveFirst"
    )
    assert "successorNodePools" not in other.get("surge", {})
    assert "ZoneNotReplicated" not in findings(*after)


@pytest.mark.parametrize(("own", "warns"), [(pool(), True), (RETIRED, False)])
def test_a_retired_nodepool_does_not_pass_on_its_image(own: Object, *, warns: bool) -> None:
    (old,) = nodes(1, "300h")
    old["items"][0]["status"]["imageID"] = "ami-1"
    text = said("plan --rotate-image ami-1 --by 24h", ANY_POOL, own, NEW, old)
    assert ("will probably get the same image" in text) is warns


@pytest.mark.parametrize("rules", [ANY_POOL, policy()])
def test_the_advice_for_one_node_keeps_a_limit_of_zero(rules: Object) -> None:
    text = said("plan --node api-0", rules, RETIRED, TAINTED, *NODES)
    assert "The NodePool has a limit of 0" in text
    assert "Raise spec.limits" not in text


def pinned_to(name: str) -> list[Object]:
    selector = {"karpenter.sh/nodepool": name}
    return [*nodes(2, "60h"), *(pod("web", on, nodeSelector=selector) for on in ("api-0", "api-1"))]


@pytest.mark.long
@pytest.mark.parametrize("rules", [[ANY_POOL], [policy()], []])
@pytest.mark.parametrize(
    ("others", "requirement"),
    [([NEW, *pinned_to("api")], "karpenter.sh/nodepool=api"), ([TAINTED, *NODES], "taint gpu")],
)
def test_pods_that_only_a_retired_nodepool_can_run_do_not_come_back(
    rules: list[Object], others: list[Object], requirement: str
) -> None:
    world = *rules, RETIRED, *others
    assert [each["end"] for each in planned(*world)["outages"]] == [None]
    for command in ("plan", "plan --workload shop/web-5d8", "plan -n shop", "suggest"):
        text = said(command, *world)
        assert "does not come back" in text
        assert requirement in text
        assert "leave that to Karpenter" not in text


def test_karpenter_moves_evicted_pods_to_a_nodepool_that_the_policy_does_not_select() -> None:
    assert "does not come back" not in said("plan --all", policy(), RETIRED, NEW, *NODES)


def test_a_pod_that_does_not_come_back_keeps_its_pdb_closed() -> None:
    text = said("plan -n shop", ANY_POOL, RETIRED, NEW, *pinned_to("api"), budget("web", 1))
    assert "PodDisruptionBudget web blocks" in text
    assert "Change the PDB" not in text


@pytest.mark.parametrize(
    ("own", "span", "is_emptied"),
    [(RETIRED, "30d", True), (RETIRED, "1h", False), (FULL, "30d", False)],
)
def test_the_plan_says_where_the_pods_go_and_when_none_is_left(
    own: Object, span: str, *, is_emptied: bool
) -> None:
    text = said(f"plan --all --pool api --for {span}", ANY_POOL, own, NEW, SPOT, *NODES)
    assert "(by weight: spot, new)" in text
    assert ("is empty after the drain on Tue 2026-11-03" in text) is is_emptied
