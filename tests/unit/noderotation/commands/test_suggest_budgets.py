"""``suggest`` leaves the disruption budgets to the hook server, and says where that is not possible."""

import json
from typing import Any

import pytest

from hooks import names
from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from tests.support.api.things import POOLS
from tests.support.commands.applying import APPLY, OWN, PAUSE, cluster, empty, ordinary
from tests.support.commands.doctor_paths import POLICIES
from tests.support.commands.installed import Installed, put
from tests.support.commands.running import Run
from tests.support.forecast.advice import said
from tests.support.forecast.dumps import Object, policy, pool
from tests.support.forecast.suggestions import nodes
from tests.support.hook_calls.mergepatch import merged
from tests.support.recommended import RECOMMENDED_SPEC

pytestmark = pytest.mark.long

__all__ = ["cluster", "empty"]

RELEASED_SPEC = {key: value for key, value in RECOMMENDED_SPEC.items() if key != "manageBudgets"}
BUDGETS: Object = {"f:disruption": {"f:budgets": {}}}
LIFETIME: Object = {"f:template": {"f:spec": {"f:expireAfter": {}}}}
BY_AKS = {
    "labels": {"helm.toolkit.fluxcd.io/name": "karpenter-overlay-main-adapter-helmrelease"},
    "annotations": {names.HELM_RELEASE_NAME: "aks-managed-karpenter-overlay"},
}


@pytest.fixture
def managed(cluster: Installed) -> Installed:
    cluster.may_patch_nodepools = True
    return cluster


def owner(manager: str, operation: str, spec: Object) -> Object:
    return {"manager": manager, "operation": operation, "fieldsV1": {"f:spec": spec}}


def windows(installed: Installed) -> Any:
    (only,) = installed.stored(POLICIES).values()
    return only["spec"]["maintenanceWindows"]


def test_apply_writes_only_the_policy(managed: Installed, run: Run) -> None:
    done = run(*APPLY, "--yes")
    assert (done.exit_code, managed.written()) == (0, ["suggested"]), done.output
    spec = managed.stored(POLICIES)["suggested"]["spec"]
    assert merged(spec, RECOMMENDED_SPEC) == spec
    assert managed.budgets_of_user() == [OWN]
    assert managed.managed().keys() == {"drift"}
    assert "warning: 0, failed: 0" in done.stdout
    assert "nothing to change" in run(*APPLY, "--yes").stdout


def test_apply_removes_the_static_entries_once_the_others_are_in_place(
    managed: Installed, run: Run
) -> None:
    static = merged(ordinary(), {"spec": {"disruption": {"budgets": [OWN, DRIFT_BUDGET, PAUSE]}}})
    put(managed.server, static, policy("02:00-06:00", "Europe/Berlin", **RELEASED_SPEC))
    managed.keeps_budgets = False
    stopped = run(*APPLY, "--yes")
    assert (stopped.exit_code, managed.written()) == (1, ["nightly"])
    assert "NodePool api is not protected" in stopped.stderr
    assert managed.budgets() == [OWN, DRIFT_BUDGET, PAUSE]
    managed.keeps_budgets = True
    done = run(*APPLY, "--yes")
    assert (done.exit_code, managed.written()) == (0, ["nightly", "api"]), done.output
    assert managed.budgets_of_user() == [OWN]
    assert managed.managed().keys() == {"drift"}
    assert (
        "restored"
        not in managed.stored(POOLS)["api"]["metadata"]["annotations"][names.MANAGED_BUDGETS]
    )


def test_the_reserve_waits_for_the_drift_block(managed: Installed, run: Run) -> None:
    def lifetime() -> object:
        return managed.stored(POOLS)["api"]["spec"]["template"]["spec"]["expireAfter"]

    managed.keeps_budgets = False
    assert (run(*APPLY, "--yes", "--add-reserve").exit_code, lifetime()) == (1, "720h")
    managed.keeps_budgets = True
    assert (run(*APPLY, "--yes", "--add-reserve").exit_code, lifetime()) == (0, "1392h")
    assert "drift" in managed.managed()


def test_flags_that_are_not_given_keep_the_policys_values(managed: Installed, run: Run) -> None:
    run(*APPLY, "--yes", "--days=Mon-Fri", "--start=20:00", "--end=23:00")
    before = windows(managed)
    (window,) = before
    done = run(*APPLY, "--yes")
    assert (windows(managed), "nothing to change" in done.stdout) == (before, True)
    run("suggest", "--apply", "--yes", "--start=21:00", "--end=23:00")
    assert windows(managed) == [window | {"start": "21:00"}]
    assert len(managed.budgets()) == 2


def test_a_temporary_stop_does_not_pass_for_protection(managed: Installed, run: Run) -> None:
    put(managed.server, merged(ordinary(), {"spec": {"disruption": {"budgets": [{"nodes": "0"}]}}}))
    assert run(*APPLY, "--yes").exit_code == 0
    assert managed.budgets_of_user() == [{"nodes": "0"}]
    assert managed.managed().keys() == {"drift"}


@pytest.mark.parametrize(
    ("metadata", "tool"),
    [
        ({"managedFields": [owner("HashiCorp", "Update", LIFETIME)]}, "Terraform"),
        ({"managedFields": [owner("kustomize-controller", "Apply", LIFETIME)]}, "Flux"),
        (BY_AKS, ""),
        (BY_AKS | {"managedFields": [owner("helm-controller", "Update", LIFETIME | BUDGETS)]}, ""),
        (
            {
                "labels": {"kustomize.toolkit.fluxcd.io/name": "pools"},
                "managedFields": [
                    owner("kustomize-controller", "Apply", {"f:limits": {"f:cpu": {}}}),
                    owner("kubectl-edit", "Update", LIFETIME),
                ],
            },
            "",
        ),
    ],
)
def test_the_owner_of_the_field_decides_who_edits_it(
    managed: Installed, run: Run, metadata: Object, tool: str
) -> None:
    put(managed.server, ordinary(**metadata))
    done = run(*APPLY, "--yes", "--add-reserve")
    assert "drift" in managed.managed()
    assert ("api" in managed.written(), "in Git:" in done.stdout) == (not tool, bool(tool))
    assert not tool or f"{tool} manages NodePool api" in done.stdout


@pytest.mark.parametrize(
    "metadata",
    [
        {"managedFields": [owner("pulumi-kubernetes-5f0c", "Apply", LIFETIME)]},
        {"managedFields": [owner("kubectl", "Apply", LIFETIME)]},
        {
            "annotations": {
                names.LAST_APPLIED: '{"spec":{"template":{"spec":{"expireAfter":"720h"}}}}'
            }
        },
    ],
)
def test_a_field_that_any_tool_applies_is_only_printed(
    managed: Installed, run: Run, metadata: Object
) -> None:
    put(managed.server, ordinary(**metadata))
    done = run(*APPLY, "--yes", "--add-reserve")
    assert (done.exit_code, managed.written()) == (3, ["suggested"])
    assert "+       expireAfter: 1392h" in done.stdout


def test_a_user_of_git_gets_no_kubectl_patch(managed: Installed, run: Run) -> None:
    by_flux = owner("kustomize-controller", "Apply", BUDGETS | LIFETIME)
    put(managed.server, ordinary(managedFields=[by_flux]))
    text = " ".join(run("suggest", "--all").output.replace("#", "").split())
    assert "In Git, for NodePool api (Flux): {spec: {disruption: {budgets: [" in text
    assert (
        "In Git, for NodePool api (Flux): {spec: {template: {spec: {expireAfter: 1392h}}}}" in text
    )
    assert '"expireAfter"' not in text
    assert '"budgets"' not in text
    assert "and then remove budgets from the manifest" in text
    steps = json.loads(run("suggest", "-o", "json").stdout)["steps"]
    assert ("In Git" in steps[0]["message"], steps[0]["commands"]) == (True, [])


def test_a_user_of_kubectl_apply_is_told_to_change_the_file_too(
    managed: Installed, run: Run
) -> None:
    put(managed.server, ordinary(managedFields=[owner("kubectl", "Apply", LIFETIME)]))
    text = run("suggest", "--all").output
    assert '"expireAfter":"1392h"' in text
    assert "Also in the manifest of NodePool api: {spec: {template: {spec: {expireAfter" in text


def test_a_reserve_that_lets_all_nodes_grow_older_says_so(managed: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    put(
        managed.server,
        merged(ordinary("later"), {"spec": {"template": {"spec": {"expireAfter": "336h"}}}}),
    )
    text = " ".join(run(*APPLY, "--yes", "--add-reserve").stdout.split())
    assert "The nodes of NodePool later now expire before maxAge" in text


def test_a_second_run_keeps_a_block_from_before_the_installation(
    managed: Installed, run: Run
) -> None:
    put(
        managed.server,
        merged(ordinary(), {"spec": {"disruption": {"budgets": [OWN, DRIFT_BUDGET]}}}),
    )
    for _ in range(2):
        assert run(*APPLY, "--yes").exit_code == 0
        assert managed.budgets_of_user() == [OWN, DRIFT_BUDGET]


def test_budgets_that_git_lists_are_printed_for_git(managed: Installed, run: Run) -> None:
    put(managed.server, ordinary(managedFields=[owner("kustomize-controller", "Apply", BUDGETS)]))
    done = run(*APPLY, "--yes")
    assert (done.exit_code, managed.written(), managed.budgets()) == (3, ["suggested"], [OWN])
    assert '+     - {nodes: "0", reasons: [Drifted]}' in done.stdout
    assert "The manifest that kustomize-controller applies lists" in " ".join(done.stdout.split())


def test_doctor_fails_if_the_hook_server_keeps_no_budgets(managed: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    managed.may_patch_nodepools = False
    put(managed.server, ordinary("later"))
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
        assert "not protected" in said(command, policy(**RECOMMENDED_SPEC), *objects)


@pytest.mark.parametrize(
    ("node_class", "annotations"), [("mine", {}), ("default", {names.LAST_APPLIED: "{}"})]
)
def test_the_name_alone_makes_no_nodepool_built_in(node_class: str, annotations: Object) -> None:
    own, *machines = auto_mode("general-purpose", node_class)
    text = said("suggest", merged(own, {"metadata": {"annotations": annotations}}), *machines)
    assert "is not protected" not in text
    assert "BuiltInNodePool" not in text
    assert "Drains in working hours" in text


@pytest.mark.parametrize("has_policy", [True, False])
def test_the_users_own_pauses_stay(managed: Installed, run: Run, has_policy: bool) -> None:
    by_day = PAUSE | {"schedule": "0 8 * * *", "duration": "9h20m"}
    own = [OWN, DRIFT_BUDGET, PAUSE, by_day]
    put(managed.server, merged(ordinary(), {"spec": {"disruption": {"budgets": own}}}))
    if has_policy:
        put(managed.server, policy("02:00-06:00", "Europe/Berlin", **RELEASED_SPEC))
    assert run(*APPLY, "--yes").exit_code == 0
    assert managed.budgets_of_user() == ([OWN, by_day] if has_policy else own)


def test_the_pause_for_earlier_windows_is_removed_too(managed: Installed, run: Run) -> None:
    static = merged(ordinary(), {"spec": {"disruption": {"budgets": [OWN, DRIFT_BUDGET, PAUSE]}}})
    put(managed.server, static, policy("12:00-14:00", "Europe/Berlin", **RELEASED_SPEC))
    assert run(*APPLY, "--yes").exit_code == 0
    assert (managed.budgets_of_user(), list(managed.managed())) == ([OWN], ["drift"])
