"""``suggest`` leaves the disruption budgets to the hook server, and says where that is not possible."""

import json
from typing import Any

import pytest

from hooks import names
from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from tests.support.commands.applying import APPLY, OWN, cluster, empty, full, ordinary
from tests.support.commands.doctor_paths import POLICIES
from tests.support.commands.installed import Installed, put
from tests.support.commands.running import Run
from tests.support.forecast.advice import said
from tests.support.forecast.dumps import Object, minimal, pool
from tests.support.forecast.suggestions import nodes
from tests.support.hook_calls.mergepatch import merged
from tests.support.objects.stored_budgets import stored_budget

pytestmark = pytest.mark.long

__all__ = ["cluster", "empty"]

BUDGETS: Object = {"f:disruption": {"f:budgets": {}}}
LIMITS: Object = {"f:limits": {"f:cpu": {}}}
BY_AKS = {
    "labels": {"helm.toolkit.fluxcd.io/name": "karpenter-overlay-main-adapter-helmrelease"},
    "annotations": {names.HELM_RELEASE_NAME: "aks-managed-karpenter-overlay"},
}


def owner(manager: str, operation: str, spec: Object) -> Object:
    return {"manager": manager, "operation": operation, "fieldsV1": {"f:spec": spec}}


def windows(installed: Installed) -> Any:
    (only,) = installed.stored(POLICIES).values()
    return only["spec"]["maintenanceWindows"]


def test_flags_that_are_not_given_keep_the_policys_values(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes", "--days=Mon-Fri", "--start=20:00", "--end=23:00")
    before = windows(cluster)
    (window,) = before
    done = run(*APPLY, "--yes")
    assert (windows(cluster), "nothing to change" in done.stdout) == (before, True)
    run("suggest", "--apply", "--yes", "--start=21:00", "--end=23:00")
    assert windows(cluster) == [window | {"start": "21:00"}]
    assert len(cluster.budgets()) == 2


def test_a_temporary_stop_does_not_pass_for_protection(cluster: Installed, run: Run) -> None:
    put(
        cluster.server,
        merged(ordinary(), {"spec": {"disruption": {"budgets": [stored_budget("0")]}}}),
    )
    assert run(*APPLY, "--yes").exit_code == 0
    assert cluster.budgets_of_user() == [stored_budget("0")]
    assert cluster.managed().keys() == {"drift"}


@pytest.mark.parametrize(
    ("metadata", "tool"),
    [
        ({"managedFields": [owner("HashiCorp", "Update", LIMITS)]}, "Terraform"),
        ({"managedFields": [owner("kustomize-controller", "Apply", LIMITS)]}, "Flux"),
        (BY_AKS, ""),
        (BY_AKS | {"managedFields": [owner("helm-controller", "Update", LIMITS | BUDGETS)]}, ""),
        (
            {
                "labels": {"kustomize.toolkit.fluxcd.io/name": "pools"},
                "managedFields": [
                    owner("kustomize-controller", "Apply", {"f:weight": {}}),
                    owner("kubectl-edit", "Update", LIMITS),
                ],
            },
            "",
        ),
    ],
)
def test_the_owner_of_the_field_decides_who_edits_it(
    cluster: Installed, run: Run, metadata: Object, tool: str
) -> None:
    put(cluster.server, full(**metadata))
    done = run(*APPLY, "--yes")
    assert "drift" in cluster.managed()
    assert ("api" in cluster.written(), "in Git:" in done.stdout) == (not tool, bool(tool))
    assert not tool or f"{tool} manages NodePool api" in done.stdout


@pytest.mark.parametrize(
    "metadata",
    [
        {"managedFields": [owner("pulumi-kubernetes-5f0c", "Apply", LIMITS)]},
        {"managedFields": [owner("kubectl", "Apply", LIMITS)]},
        {"annotations": {names.LAST_APPLIED: '{"spec":{"limits":{"cpu":"8"}}}'}},
    ],
)
def test_a_field_that_any_tool_applies_is_only_printed(
    cluster: Installed, run: Run, metadata: Object
) -> None:
    put(cluster.server, full(**metadata))
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written()) == (3, ["suggested"])
    assert '+     cpu: "12"' in done.stdout


def test_a_user_of_git_gets_no_kubectl_patch(cluster: Installed, run: Run) -> None:
    put(cluster.server, full(managedFields=[owner("kustomize-controller", "Apply", LIMITS)]))
    text = " ".join(run("suggest", "--all").output.replace("#", "").split())
    assert 'In Git, for NodePool api (Flux): {spec: {limits: {cpu: "12"}}}' in text
    assert "kubectl patch" not in text
    last = json.loads(run("suggest", "-o", "json").stdout)["steps"][-1]
    assert ("In Git" in last["message"], last["commands"]) == (True, [])


def test_a_user_of_kubectl_apply_is_told_to_change_the_file_too(
    cluster: Installed, run: Run
) -> None:
    put(cluster.server, full(managedFields=[owner("kubectl", "Apply", LIMITS)]))
    text = run("suggest", "--all").output
    assert '"cpu":"12"' in text
    assert "Also in the manifest of NodePool api: {spec: {limits: {cpu" in text


def test_a_second_run_keeps_a_block_from_before_the_installation(
    cluster: Installed, run: Run
) -> None:
    put(
        cluster.server,
        merged(ordinary(), {"spec": {"disruption": {"budgets": [OWN, DRIFT_BUDGET]}}}),
    )
    for _ in range(2):
        assert run(*APPLY, "--yes").exit_code == 0
        assert cluster.budgets_of_user() == [OWN, DRIFT_BUDGET]


def test_budgets_that_git_lists_stay_and_are_named(cluster: Installed, run: Run) -> None:
    put(cluster.server, ordinary(managedFields=[owner("kustomize-controller", "Apply", BUDGETS)]))
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written(), cluster.budgets()) == (0, ["suggested"], [OWN])
    assert "The manifest that kustomize-controller applies lists" in " ".join(done.stdout.split())


def test_doctor_fails_if_the_hook_server_keeps_no_budgets(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    cluster.may_patch_nodepools = False
    put(cluster.server, ordinary("later"))
    done = run("doctor", "-o", "json")
    failed = [each for each in json.loads(done.stdout)["checks"] if each["status"] == "failed"]
    assert [(each["check"], each["nodePool"]) for each in failed] == [
        ("hook-server-permissions", None),
        ("protection", "later"),
    ]
    assert "manageBudgets.enabled=true" in failed[0]["fix"]
    assert "not protected" in failed[1]["message"]


def auto_mode(name: str, node_class: str, **labels: str) -> list[Object]:
    reference = {"group": "eks.amazonaws.com", "kind": "NodeClass", "name": node_class}
    change = {
        "metadata": {"labels": labels},
        "spec": {"template": {"spec": {"nodeClassRef": reference}}},
    }
    return [merged(pool(name), change), *nodes(1, "202h", of=name)]


def test_a_built_in_nodepool_is_not_protected() -> None:
    objects = auto_mode("general-purpose", "default", **{"app.kubernetes.io/managed-by": "eks"})
    text = said("suggest", *objects)
    assert "NodePool general-purpose is not protected" in text
    assert "Create a NodePool of your own" in text
    assert "Drains in working hours" not in text
    for command in ("status", "plan", "check"):
        assert "not protected" in said(command, minimal(), *objects)


@pytest.mark.parametrize(
    ("node_class", "annotations"), [("mine", {}), ("default", {names.LAST_APPLIED: "{}"})]
)
def test_the_name_alone_makes_no_nodepool_built_in(node_class: str, annotations: Object) -> None:
    own, *machines = auto_mode("general-purpose", node_class)
    text = said("suggest", merged(own, {"metadata": {"annotations": annotations}}), *machines)
    assert "is not protected" not in text
    assert "BuiltInNodePool" not in text
    assert "Drains in working hours" in text
