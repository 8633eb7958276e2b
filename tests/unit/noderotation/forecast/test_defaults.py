"""What `plan`, `status` and `check` say under a policy with only a selector and windows."""

import pytest

from hooks import names
from hooks.rotation.disruption.protection import PERMISSION_MISSING
from noderotation.forecast.defaults import minimal_policy
from noderotation.forecast.nightly import NIGHTLY_POLICY
from tests.support.forecast.advice import findings, said, with_template
from tests.support.forecast.dumps import (
    KEPT,
    NO_DRIFT,
    Object,
    at,
    deployment,
    minimal,
    node,
    ours,
    planned,
    pod,
    pool,
    run,
    starts,
)
from tests.support.forecast.suggestions import drifted, limited, nodes

FIXED = pool(replicas=2)
IN_PLACE = pool(marks={names.PATCHES_IN_PLACE: "default"})


def two_drifted() -> list[Object]:
    return [*map(drifted, nodes(2, "300h")), pod("web", "api-0"), pod("cart", "api-1")]


def test_a_node_is_due_a_week_before_it_expires() -> None:
    world = minimal(), pool(life="720h"), node("a", "200h", life="720h")
    assert starts(planned(*world)) == "a 4 02:00"
    assert "A node is due at age 23d, and it expires at age 30d." in said("check --all", *world)


@pytest.mark.parametrize("nodepool", [FIXED, IN_PLACE])
def test_karpenter_replaces_the_drifted_nodes_of_some_pools_in_the_window(nodepool: Object) -> None:
    world = minimal(), nodepool, *two_drifted()
    plan = planned(*world)
    assert plan["rotations"] == []
    assert [each["start"][:15] for each in plan["drifted"]][:1] == [at("2h")[:15]]
    assert len(plan["drifted"]) == 2
    assert plan["karpenterAlone"]["drifted"][0]["start"] == at("0s")
    assert findings(*world) == {}
    for command in ("status --all", "plan --all"):
        text = said(command, *world)
        assert "There is no way back" in text
        assert "rotateDrifted" not in text
    assert "Karpenter replaces them in the maintenance windows" in said("status", *world)
    assert said("plan --by 5h", *world).startswith("Yes")
    assert "only in the maintenance windows" in said("plan --by 1h", *world)


def test_karpenters_drift_waits_for_the_next_window_and_for_the_end_of_a_pause() -> None:
    short = planned(minimal("02:00-02:05"), FIXED, *two_drifted())
    assert [each["start"] for each in short["drifted"]] == [at("2h"), at("26h")]
    paused = pool(marks=ours(freeze=at("12h")), replicas=2)
    assert planned(minimal(), paused, *two_drifted())["drifted"][0]["start"] == at("26h")


def test_a_static_pool_whose_drift_the_user_blocks_is_told_to_remove_that_budget() -> None:
    text = said("status", minimal(), pool(replicas=2, disruption=NO_DRIFT), *two_drifted())
    assert "remove the disruption budget that blocks drift from NodePool api" in text
    assert "rotateDrifted" not in text


def test_a_static_pool_gets_recreate_for_age() -> None:
    (rotation,) = planned(minimal(), FIXED, node("a", "80h"))["rotations"]
    assert (rotation["mode"], rotation["start"]) == ("recreate", at("2h"))


def test_the_drifted_nodes_of_a_pool_with_listed_budgets_wait_for_the_window() -> None:
    world = minimal(), pool(disruption={"budgets": [{"nodes": "20%"}]}), *two_drifted()
    plan = planned(*world)
    assert (len(plan["rotations"]), {each["start"] for each in plan["drifted"]}) == (2, {None})
    assert plan["karpenterAlone"]["drifted"][0]["start"] == at("0s")
    assert "Remove budgets from the manifest" in said("status", *world)


def forced_on(nodepool: Object, **spec: object) -> list[str]:
    """Return when the plan drains a node that has been Drifted for a week, although its Pod is protected."""
    old = node("a", "600h", life="720h")
    since = {"type": "Drifted", "status": "True", "lastTransitionTime": at("-168h")}
    status = old["items"][0]["status"]
    status["conditions"] = [*status["conditions"], since]
    plan = planned(
        minimal("02:00-03:00", "UTC", **spec),
        nodepool,
        old,
        pod("db", "a", KEPT),
        flags="--for 14d",
    )
    return [each["start"] for each in plan["rotations"]]


def test_the_drift_deadline_counts_only_while_the_node_could_be_rotated() -> None:
    running = ours(drift_since=at("-200h"))
    assert forced_on(pool(marks=running, life="720h")) == [at("2h")]
    # noderotation has just been installed or upgraded.
    assert forced_on(pool(life="720h")) == [at("122h")]
    assert forced_on(pool(marks=running | ours(freeze=at("48h")), life="720h")) == [at("170h")]
    holiday = [{"start": at("24h"), "end": at("72h")}]
    assert forced_on(pool(life="720h"), exclusions=holiday) == [at("194h")]


@pytest.mark.parametrize(
    ("stop", "expected"),
    [
        ({"nodes": "0"}, []),
        ({"nodes": "0", "schedule": "0 0 1 11 *", "duration": "72h"}, ["170h"]),
        ({"nodes": "0", "reasons": ["Drifted"]}, ["2h"]),
    ],
)
def test_no_pod_is_forced_while_the_user_stops_karpenter(stop: Object, expected: list[str]) -> None:
    marks = ours(drift_since=at("-200h"))
    stopped = pool(marks=marks, life="720h", disruption={"budgets": [stop]})
    assert forced_on(stopped) == list(map(at, expected))


@pytest.mark.parametrize(
    "own",
    [
        limited("api", 2, 0),
        pool(limits={"cpu": 0}),
        with_template(pool(), taints=[{"key": "gpu", "effect": "NoSchedule"}]),
    ],
    ids=["full", "retired", "tainted"],
)
def test_another_pool_takes_the_pods_that_their_own_cannot(own: Object) -> None:
    world = minimal(), own, pool("spare"), *two_drifted()
    assert len(planned(*world)["rotations"]) == 2
    assert "Successors of NodePool api may be in other NodePools" in said("plan --all", *world)
    assert "taint" not in said("status --all", *world)


def test_a_pool_with_room_keeps_its_pods() -> None:
    assert "other NodePools" not in said(
        "plan --all", minimal(), pool(), pool("spare"), *two_drifted()
    )


def test_status_names_what_is_off_before_any_node_is_drifted() -> None:
    world = pool(), node("a", "300h")
    assert "Protections are off" not in said("status", minimal(), *world)
    text = said("status", minimal(strategy="Surge", drift={"deadline": "Never"}), *world)
    assert "Protections are off in RotationPolicy nightly. With strategy: Surge, Pods that" in text
    assert "With drift.deadline: Never" in text


def test_status_names_a_missing_graceful_drain_only_if_the_dump_would_have_it() -> None:
    world = minimal(), pool(), node("a", "300h"), deployment("noderotation-hooks")
    assert "With no graceful drain" in said("status", *world)
    assert "graceful drain" not in said("status", *world, deployment(names.EVICTION_SERVER))


def test_status_names_a_declined_permission() -> None:
    refused = pool(marks={names.BUDGETS_REFUSED: PERMISSION_MISSING})
    text = said("status --all", minimal(), refused, node("a", "300h"))
    assert "Protections are off in the installation. With no permission to patch NodePools" in text


def test_only_a_setting_that_the_user_has_written_is_reported_as_ignored() -> None:
    assert findings(minimal(strategy="Surge", rotateDrifted=False), pool()) == {}
    world = minimal(safety={"workloadChecks": "Warn"}), pool(), node("a", "300h")
    assert run("check", *world).exit_code == 0
    for command in ("check", "status"):
        assert "workloadChecks: Warn has no effect" in said(command, *world)


def test_the_policy_that_the_model_proposes_has_the_defaults() -> None:
    assert minimal_policy() == NIGHTLY_POLICY


def test_a_limit_of_0_allows_no_rotation_even_if_the_sizes_of_the_nodes_are_unknown() -> None:
    claim = node("a", "50h")["items"][0]
    plan = planned(minimal(), pool(limits={"cpu": "0"}), claim)
    assert (plan["rotations"], [each["nodeClaim"] for each in plan["missed"]]) == ([], ["a"])
