"""Tests what the commands predict and advise for Pods with the annotation ``move-in-window``."""

from typing import Any

import pytest

from hooks import names
from tests.support.forecast.dumps import (
    Object,
    budget,
    deployment,
    node,
    ours,
    planned,
    policy,
    pool,
    run,
    starts,
)
from tests.support.forecast.moves import MOVE_FIRST, PROBLEM, PROVEN, pods, prose
from tests.support.forecast.protected_database import BOTH, PROTECTED, database
from tests.support.forecast.status import status

EITHER_GRACE = pytest.mark.parametrize("grace", [None, "1h"], ids=["endless", "limited"])
BLOCKED = {"DrainCannotEnd", "DrainForced", "PodProtected"}
CORDON = {"key": "node.kubernetes.io/unschedulable", "operator": "Exists"}
ADVICE_TO_ADD = f'add the annotation {names.MOVE_IN_WINDOW}: "true"'
ADVICE_ON_CONSOLIDATION = "To keep Karpenter's consolidation from restarting"
STATEFULSET = {
    "apiVersion": "apps/v1",
    "kind": "StatefulSet",
    "metadata": {"name": "db", "namespace": "shop"},
    "spec": {"replicas": 1, "selector": {"matchLabels": {"app": "db"}}},
}


def codes(plan: Any) -> set[str]:
    return {each["code"] for each in plan["findings"]}


@EITHER_GRACE
def test_the_plan_is_that_of_an_unprotected_pod(grace: str | None) -> None:
    world = (MOVE_FIRST, pool(), node("a", "40h", grace=grace), *PROVEN)
    plan = planned(*world, database(BOTH))
    unprotected = planned(*world, database({}))
    assert starts(plan) == "a 2 02:00"
    assert (plan["rotations"], plan["outages"]) == (
        unprotected["rotations"],
        unprotected["outages"],
    )
    assert not codes(plan) & BLOCKED
    assert status(*world, database(BOTH))["skipped"] == []


@EITHER_GRACE
@pytest.mark.parametrize(
    ("rules", "nodepool", "left"),
    [
        (policy(), pool(), "40h"),
        (policy(strategy="Recreate"), pool(), "40h"),
        (MOVE_FIRST, pool(marks=ours(move_check=PROBLEM)), "40h"),
        (
            policy(
                "00:00-24:00",
                strategy="MoveFirst",
                safety={"onLastChance": "Expire"},
                surge={"forcefulFallback": {"enabled": True}},
            ),
            pool(),
            "10m",
        ),
    ],
    ids=["Surge", "Recreate", "no-permission", "fallback"],
)
def test_without_a_move_the_annotation_changes_nothing(
    rules: Object, nodepool: Object, left: str, grace: str | None
) -> None:
    world = (rules, nodepool, node("a", left, grace=grace), *PROVEN)
    plan = planned(*world, database(BOTH))
    assert plan["rotations"] == planned(*world, database(PROTECTED))["rotations"]
    assert plan["rotations"] != planned(*world, database({}))["rotations"]


@EITHER_GRACE
def test_a_pdb_that_allows_nothing_is_named_as_the_blocker(grace: str | None) -> None:
    world = (
        MOVE_FIRST,
        pool(),
        node("a", "40h", grace=grace),
        *PROVEN,
        database(BOTH),
        budget("db"),
    )
    assert codes(planned(*world)) & BLOCKED
    text = prose("plan --for 3d", *world)
    assert "PodDisruptionBudget db" in text
    assert "Remove the do-not-disrupt" not in text


@EITHER_GRACE
@pytest.mark.parametrize("flags", ["", "--all", "-o json"])
def test_a_protected_pod_is_advised_to_move_in_a_window(flags: str, grace: str | None) -> None:
    world = (MOVE_FIRST, pool(), node("a", "40h", grace=grace), *PROVEN, database(PROTECTED))
    assert ADVICE_TO_ADD in prose(f"plan --for 3d {flags}", *world).replace('\\"', '"')


@EITHER_GRACE
@pytest.mark.parametrize("annotations", [{}, PROTECTED], ids=["PDB", "PDB and do-not-disrupt"])
def test_a_single_statefulset_under_a_closed_pdb_is_advised_to_use_the_annotations(
    annotations: Object, grace: str | None
) -> None:
    world = (MOVE_FIRST, pool(), node("a", "40h", grace=grace), *PROVEN)
    text = prose("plan --for 3d", *world, STATEFULSET, database(annotations), budget("db"))
    assert "give its PodDisruptionBudget maxUnavailable: 1" in text
    assert f'{names.DO_NOT_DISRUPT}: "true" and {names.MOVE_IN_WINDOW}: "true"' in text


@pytest.mark.parametrize(
    ("rules", "others"),
    [
        (policy(), [database(PROTECTED)]),
        (MOVE_FIRST, [database(PROTECTED, tolerations=[CORDON])]),
        (MOVE_FIRST, [database(PROTECTED, restartPolicy="Never")]),
    ],
    ids=["Surge", "tolerates-the-cordon", "runs-to-completion"],
)
def test_no_advice_is_given_where_the_annotation_would_not_help(
    rules: Object, others: list[Object]
) -> None:
    text = prose("plan --for 3d --all", rules, pool(), node("a", "40h"), *PROVEN, *others)
    assert "shop/db-a-0" in text
    assert names.MOVE_IN_WINDOW not in text


@EITHER_GRACE
def test_another_value_is_quoted(grace: str | None) -> None:
    mistaken = database(BOTH | {names.MOVE_IN_WINDOW: "True"})
    world = (MOVE_FIRST, pool(), node("a", "40h", grace=grace), *PROVEN, mistaken)
    assert "is 'True' but must be \"true\"" in prose("plan --for 3d --all", *world)


@pytest.mark.parametrize("flags", ["", "--all", "-o json", "--workload shop/db"])
def test_a_single_stateful_pod_is_advised_to_keep_consolidation_away(flags: str) -> None:
    world = (MOVE_FIRST, pool(), node("a", "40h"), *PROVEN, database({}))
    assert ADVICE_ON_CONSOLIDATION in prose(f"plan --for 3d {flags}", *world)


@pytest.mark.parametrize(
    ("rules", "nodepool", "only"),
    [
        (policy(), pool(), database({})),
        (MOVE_FIRST, pool(), database(BOTH)),
        (MOVE_FIRST, pool(), database({}, tolerations=[CORDON])),
        (MOVE_FIRST, pool(disruption={"consolidationPolicy": "WhenEmpty"}), database({})),
    ],
    ids=["Surge", "annotated", "tolerates-the-cordon", "no-consolidation"],
)
def test_no_other_single_pod_gets_that_advice(
    rules: Object, nodepool: Object, only: Object
) -> None:
    text = prose("plan --for 3d --all", rules, nodepool, node("a", "40h"), *PROVEN, only)
    assert "SingleStatefulPod" in text
    assert ADVICE_ON_CONSOLIDATION not in text


@pytest.mark.parametrize("command", ["plan", "status"])
@pytest.mark.parametrize("detaches", [True, False])
def test_a_surge_policy_learns_that_detach_pods_needs_move_first(
    command: str, detaches: bool
) -> None:
    web = pods("web", "a", 2)
    for each in web:
        each["metadata"]["labels"]["pod-template-hash"] = "5d8"
    counts = {"expectedPods": 2, "currentHealthy": 2, "desiredHealthy": 2, "disruptionsAllowed": 0}
    strict = budget("web") | {"status": counts}
    strict["spec"] = {"minAvailable": 2, "selector": strict["spec"]["selector"]}
    rules = policy(safety={"detachPods": detaches})
    world = (rules, pool(), node("a", "40h"), deployment("web", replicas=2), strict, *web)
    text = " ".join(run(command, *world).stdout.split())
    assert ("use the default strategy, MoveFirst" in text) == detaches, text
