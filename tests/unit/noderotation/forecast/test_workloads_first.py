"""``plan`` opens with the workloads that go down, and gives each namespace its own list of changes."""

import json

import pytest

from tests.support.forecast.dumps import (
    KEPT,
    Object,
    budget,
    deployment,
    node,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.first_screen import screen


@pytest.fixture(autouse=True)
def small_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


def in_namespace(made: Object, namespace: str) -> Object:
    return made | {"metadata": made["metadata"] | {"namespace": namespace}}


DATABASE = pod("db", "a")
DATABASE["metadata"]["ownerReferences"] = [
    {"kind": "StatefulSet", "name": "db", "controller": True}
]
SINGLES = [each for n in range(5) for each in (pod(f"app{n}", "b"), deployment(f"app{n}"))]
WORLD = (pool(), node("a", "30h"), node("b", "60h"), DATABASE, *SINGLES)


def test_the_first_words_compare_the_workloads_that_go_down() -> None:
    assert screen("plan --for 3d", *WORLD).startswith("6 workloads will go down in the next 3d: ")
    without = "6 workloads will go down in the next 3d, against 6 with Karpenter alone"
    protected = "1 workload will go down in the next 3d, against 6 with Karpenter alone: StatefulSet shop/db."
    assert screen("plan --for 3d", policy(), *WORLD).startswith(without)
    for policies in ([], [policy()]):
        assert screen("plan --for 3d --graceful-drain", *policies, *WORLD).startswith(protected)


def test_deployments_do_not_get_a_statefulsets_advice() -> None:
    worst = json.loads(run("plan --for 3d -o json", policy(), *WORLD).stdout)["worstFinding"]
    assert (worst["code"], "4 more workloads" in worst["message"]) == ("SingleReplica", True)
    assert "try --graceful-drain" in worst["advice"]


def test_a_namespace_gets_all_its_changes_and_no_others() -> None:
    many = [pod(f"app{n}", "b") for n in range(5, 30)]
    foreign = in_namespace(pod("till", "b", KEPT), "other")
    healthy = pod("web", "a"), pod("web", "b"), budget("web", 1)
    strict = pod("ledger", "a"), pod("ledger", "b"), budget("ledger")
    world = policy(), *WORLD, *many, foreign, *healthy, *strict
    text = " ".join(run("plan --for 3d -n shop", *world).stdout.split())
    assert text.startswith("In namespace shop, 32 of 33 workloads need a change.")
    assert all(f"shop/app{n}-5d8 has only one replica" in text for n in range(30))
    assert ("till" in text, "web" in text) == (False, False)
    assert text.count("Change the PDB or the replicas") == text.count("Run two replicas") == 1
    changes = json.loads(run("plan --for 3d -n other -o json", *world).stdout)["selection"][
        "changes"
    ]
    assert [each["code"] for each in changes] == ["DrainForced", "SingleReplica"]


def test_a_namespace_on_nodes_that_never_expire_gets_its_list_too() -> None:
    forever = node("a", "300h", grace=None)
    forever["items"][0]["spec"]["expireAfter"] = "Never"
    strict = pod("ledger", "a"), pod("ledger", "b"), budget("ledger")
    world = pool(life="Never"), forever, DATABASE, pod("till", "a"), *strict
    changes = json.loads(run("plan -n shop -o json", *world).stdout)["selection"]["changes"]
    codes = {each["code"] for each in changes}
    assert codes == {"DrainCannotEnd", "SingleReplica", "SingleStatefulPod"}


def test_the_exit_status_depends_only_on_the_nodes_of_the_namespace() -> None:
    doomed = node("c", "1h"), in_namespace(pod("till", "c"), "other")
    statuses = [
        run(f"plan -n {name}", policy(), *WORLD, *doomed).exit_code for name in ("shop", "other")
    ]
    assert statuses == [0, 1]


def test_a_namespace_qualifies_a_workload() -> None:
    world = *WORLD, in_namespace(DATABASE, "other")
    assert screen("plan -n other --workload db", *world).startswith("StatefulSet other/db")


def test_an_unknown_namespace_is_refused_with_the_closest_names() -> None:
    done = run("plan -n shpo", *WORLD)
    assert (done.exit_code, "'shop'" in done.stderr) == (2, True)
