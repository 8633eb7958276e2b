"""A manifest after a dump, or beside ``--context``, is treated as if it had been applied."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.forecast.dumps import (
    EXAMPLE,
    NO_DRIFT,
    Object,
    at,
    budget,
    deployment,
    dump,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.overlays import edit, on_files, said, stored, template
from tests.support.forecast.served import invoke_on, serving
from tests.support.hook_calls.mergepatch import merged


def labelled_node(name: str, arch: str) -> Object:
    made = node(name, "300h")
    made["items"][0]["metadata"]["labels"]["kubernetes.io/arch"] = arch
    return made


NODES = (labelled_node("a", "amd64"), labelled_node("b", "arm64"))
CLUSTER = (stored(pool()), *NODES)


def drifted(plan: Any) -> list[str]:
    return sorted(each["nodeClaim"] for each in plan["karpenterAlone"].get("drifted", ()))


def test_a_shorter_life_drifts_the_nodes_and_applies_to_their_replacements(tmp_path: Path) -> None:
    files = {"dump": CLUSTER, "edit": [template(expireAfter="48h")]}
    plan = json.loads(on_files(tmp_path, "plan --for 3d -o json", **files).stdout)
    assert drifted(plan) == ["a", "b"]
    assert [each["nodeClaim"] for each in plan["karpenterAlone"]["expiries"]] == ["a+1", "b+1"]
    note = (
        "changes NodePool api: spec.template.spec.expireAfter becomes '48h'. That drifts 2 nodes."
    )
    for command in ("plan", "suggest"):
        assert note in said(on_files(tmp_path, command, **files)).replace("# ", "")
    assert "2 of 2 nodes are Drifted" in said(
        on_files(tmp_path, "check", **files, rules=[policy()])
    )


def allowing(*values: str) -> Object:
    return template(
        requirements=[{"key": "kubernetes.io/arch", "operator": "In", "values": values}]
    )


@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (pool(), []),
        (template(expireAfter="20160m"), []),
        (template(taints=[]), []),
        (edit(pool(), limits={"cpu": "1000"}), []),
        (allowing("amd64", "arm64"), []),
        (allowing("arm64"), ["a"]),
        (template(terminationGracePeriod=None), ["a", "b"]),
        (edit(pool(), template={"metadata": {"labels": {"team": "x"}}}), ["a", "b"]),
        (edit(pool(), template={"metadata": {"labels": {"worker": ""}}}), ["a", "b"]),
        (merged(pool(life="48h"), {"metadata": {"namespace": "karpenter"}}), ["a", "b"]),
        (stored(pool(life="48h")), ["a", "b"]),
    ],
)
def test_only_what_karpenter_takes_for_drift_drifts(manifest: Object, expected: list[str]) -> None:
    assert drifted(planned(*CLUSTER, manifest)) == expected


def test_a_later_dump_of_the_same_cluster_is_no_edit() -> None:
    later = merged(stored(pool(life="48h")), {"metadata": {"generation": 2}})
    assert drifted(planned(*CLUSTER, later)) == []


def test_the_state_of_the_nodepool_survives_and_the_first_rotation_is_a_canary() -> None:
    paused = stored(pool(marks={"noderotation.io/freeze": at("30h")}, disruption=NO_DRIFT))
    plan = planned(policy(rotateDrifted=True), paused, *NODES, pod("web", "a"), pool(life="340h"))
    assert (plan["rotations"][0]["start"], plan["rotations"][0]["canary"]) == (at("50h"), True)


@pytest.mark.parametrize("applied", [False, True])
def test_an_omitted_field_is_removed_only_if_kubectl_apply_has_set_it(*, applied: bool) -> None:
    old = stored(pool(disruption=NO_DRIFT), applied=applied)
    plan = planned(old, *NODES, pool(life="48h"))
    assert all(each["start"] for each in plan["karpenterAlone"]["drifted"]) is applied
    assert ("removes the disruption budget that blocks drift" in str(plan["notes"])) is applied


def test_a_whole_policy_replaces_the_stored_one_and_a_part_is_merged() -> None:
    world = stored(policy(suspend=True)), pool(), node("a", "40h")
    assert planned(*world, policy("03:00-04:00"))["rotations"][0]["start"] == at("3h")
    assert planned(*world, edit(policy(), rotateAhead=True))["rotations"] == []
    assert planned(*world, edit(policy(), suspend=None))["rotations"][0]["start"] == at("2h")


def test_helm_values_replace_a_stored_policy(tmp_path: Path) -> None:
    values = {"policies": {"nightly": policy()["spec"]}}
    files = {
        "dump": [
            merged(stored(policy(), applied=True), {"spec": {"suspend": True}}),
            pool(),
            node("a", "40h"),
        ],
        "values": [values],
    }
    assert json.loads(on_files(tmp_path, "plan --for 3d -o json", **files).stdout)["rotations"]


@pytest.mark.parametrize(("healthy", "blocked"), [(2, 0), (1, 1)])
def test_a_changed_pdb_gets_a_new_status_from_its_real_pods(healthy: int, blocked: int) -> None:
    counts = {"expectedPods": 2, "currentHealthy": healthy, "desiredHealthy": 2}
    strict = stored(budget("web")) | {"status": {"disruptionsAllowed": 0, **counts}}
    world = pool(), node("a", "40h"), pod("web", "a"), pod("web", "b"), strict
    total = planned(*world, budget("web", 1))["comparison"]["total"]
    assert total["karpenterAlone"]["blockedDrains"] == blocked


def test_a_new_pdb_that_needs_all_pods_blocks_the_drain() -> None:
    new = budget("web") | {"spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}}
    plan = planned(pool(), node("a", "40h"), pod("web", "a"), new)
    assert plan["worstFinding"]["code"] == "DrainForced"


@pytest.mark.parametrize(
    ("manifest", "field", "value"),
    [
        (template(expireAfter="14d"), "spec.template.spec.expireAfter", "'14d'"),
        (edit(pool(), expireAfter="336h"), "spec.expireAfter", "spec.template.spec"),
        (edit(pool(), limits={"cpu": "lots"}), "spec.limits.cpu", "'lots'"),
        (edit(pool(), replicas=3), "spec.replicas", "3"),
        (edit(pool(), disruption={"budgets": [{"nodes": "few"}]}), "budgets[0]", '"few"'),
        (template(nodeClassRef=None), "spec.template.spec.nodeClassRef", "is required"),
        (edit(pool(), disruption={"budgets": [{"reasons": ["Drift"]}]}), "reasons", "'Drift'"),
        (edit(pool(), disruption={"budgets": ["20%"]}), "budgets", "'20%'"),
        (edit(pool(), weight=500), "spec.weight", "500"),
        (template(nodeClassRef={"kind": "NodeClass"}), "nodeClassRef.kind", "'NodeClass'"),
        (budget("web") | {"apiVersion": "policy/v1beta1"}, "apiVersion", "'policy/v1beta1'"),
        (edit(budget("new"), maxUnavailable="abc"), "spec.maxUnavailable", "'abc'"),
        (edit(deployment("web"), replicas=-3), "spec.replicas", "-3"),
        (edit(policy(), surge={"parallelism": 0}), "spec.surge.parallelism", "0"),
        (edit(budget("web"), minAvailable=1), "spec.maxUnavailable", "is 0"),
        (edit(budget("web"), maxUnavailable="one"), "spec.maxUnavailable", "'one'"),
        (edit(deployment("web"), replicas="two"), "spec.replicas", "'two'"),
    ],
)
def test_an_invalid_result_is_refused(
    tmp_path: Path, manifest: Object, field: str, value: str
) -> None:
    others = map(stored, (policy(), budget("web"), deployment("web")))
    done = on_files(tmp_path, "plan", dump=(*CLUSTER, *others), edit=[manifest])
    assert (done.exit_code, done.stdout) == (2, "")
    assert all(part in said(done) for part in ("edit.json", field, value)), done.output


def test_the_status_of_zeros_that_kubectl_create_writes_is_ignored() -> None:
    new = budget("web", 1) | {"status": {"currentHealthy": 0, "disruptionsAllowed": 0}}
    plan = planned(pool(), node("a", "40h"), pod("web", "a"), pod("web", "b"), new)
    assert plan["comparison"]["total"]["karpenterAlone"]["blockedDrains"] == 0


def test_check_still_reports_an_invalid_policy_as_a_finding() -> None:
    done = run("check", stored(policy()), pool(), policy(minRotationChances="two"))
    assert (done.exit_code, "PolicyInvalid" in done.stdout) == (1, True)


def test_a_manifest_that_changes_no_node_is_pointed_out() -> None:
    node_class = edit(pool("default")) | {
        "apiVersion": "karpenter.k8s.aws/v1",
        "kind": "EC2NodeClass",
    }
    nowhere = budget("web") | {"metadata": {"name": "web"}}
    notes = " ".join(planned(*CLUSTER, pool("apu"), node_class, nowhere)["notes"])
    assert "PodDisruptionBudget web has no effect. Give it a metadata.namespace." in notes
    assert "adds NodePool apu, which has no nodes" in notes
    assert "If the nodes drift, use `plan --new-image`" in notes


@pytest.mark.parametrize("name", ["default", "new"])
def test_a_nodepools_file_may_include_its_node_class(name: str) -> None:
    node_class = edit(pool(name)) | {"apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass"}
    changed = edit(pool(), template={"spec": {"nodeClassRef": {"name": name}}})
    text = said(run("plan --all", policy(), *CLUSTER, changed, node_class))
    assert "Cannot tell" not in text
    assert f"assumes that EC2NodeClass {name} drifts no node. If it does, add --new-image" in text


def test_a_manifest_before_the_dump_is_told_where_to_go() -> None:
    assert "put it after the dump" in said(run("plan", pool(life="48h"), *CLUSTER))


def test_the_example_cluster_takes_a_manifest_too(tmp_path: Path) -> None:
    shorter = edit(pool("shop"), template={"spec": {"expireAfter": "336h"}})
    assert "That drifts 6 nodes" in said(on_files(tmp_path, f"plan {EXAMPLE}", edit=[shorter]))


@pytest.mark.parametrize("command", ["plan", "suggest", "check", "status -f"])
@pytest.mark.parametrize("same_names", [True, False])
def test_two_clusters_are_refused(tmp_path: Path, command: str, *, same_names: bool) -> None:
    dns = merged(deployment("coredns"), {"metadata": {"namespace": "kube-system"}})
    first = (policy(), *CLUSTER, stored(dns))
    second = [stored(pool(), "2")] if same_names else [stored(pool("web"), "2"), stored(dns, "2")]
    done = on_files(tmp_path, command, prod=first, staging=second)
    assert (done.exit_code, done.stdout) == (2, "")
    assert all(part in said(done) for part in ("two clusters", "prod.json", "staging.json"))


def test_files_beside_a_context_are_applied_to_that_cluster(tmp_path: Path) -> None:
    (file := tmp_path / "edit.json").write_text(dump(template(expireAfter="48h"), policy()))
    with serving((pool(), *NODES)) as server:
        words = f"{file} --context test --at {at('0s')} -o json"
        plan = json.loads(invoke_on(server, tmp_path, f"plan --for 1d {words}").stdout)
        checked = json.loads(invoke_on(server, tmp_path, f"check {words}").stdout)
        file.write_text(dump(template(expireAfter="2d")))
        refused = invoke_on(server, tmp_path, f"plan {words}")
    assert (drifted(plan), plan["comparison"]["total"]["planned"] is None) == (["a", "b"], False)
    assert "KarpenterReplacesDrifted" in [each["code"] for each in checked["findings"]]
    assert (refused.exit_code, "'2d'" in refused.stderr) == (2, True)


def test_a_dump_beside_a_context_needs_no_cluster() -> None:
    assert run("plan --context nowhere", *CLUSTER).stdout == run("plan", *CLUSTER).stdout


def test_a_manifest_alone_is_told_how_to_reach_a_cluster() -> None:
    assert "add --context NAME" in said(run("plan", policy()))


def test_a_new_image_drifts_every_node() -> None:
    assert drifted(planned(*CLUSTER, flags="--new-image")) == ["a", "b"]
    covered = policy(rotateDrifted=True), pool(disruption=NO_DRIFT), *NODES
    rotations = planned(*covered, flags="--new-image")["rotations"]
    assert [(each["reason"], each["start"][:13]) for each in rotations] == [
        ("Drifted", at("2h")[:13])
    ] * 2
    assert planned(*covered)["rotations"] == []
