"""The hook server and the commands agree on who owns a field of a NodePool."""

import json

import pytest

from hooks import names
from hooks.protocol.disruption import parse_disruption
from hooks.rotation.model.disruption import BudgetPurpose, ManagedBudgets, OwnBudget
from hooks.rotation.state.records import to_annotation
from noderotation.forecast.ownership import manager_of_fields
from tests.support.forecast.dumps import Object, pool
from tests.support.hook_calls.mergepatch import merged
from tests.support.scenarios.managed_budgets import DEFAULT
from tests.support.scenarios.ownership import BUDGETS, EVERYTHING, EXPIRE_AFTER, owned

OURS = OwnBudget(BudgetPurpose.DRIFT, "55 8 10 11 *", "168h5m0s")
RECORD = {names.MANAGED_BUDGETS: to_annotation(ManagedBudgets((OURS,)))}
DAMAGED: Object = {"annotations": {names.MANAGED_BUDGETS: "{"}}
RESERVE: Object = {"spec": {"template": {"spec": {"expireAfter": "1392h"}}}}


def last_applied(manifest: Object) -> Object:
    created = owned("kubectl-client-side-apply", EXPIRE_AFTER, "Update")
    return created | {"annotations": {names.LAST_APPLIED: json.dumps(manifest)}}


def stored(metadata: Object, *budgets: object) -> Object:
    nodepool = pool(disruption={"budgets": list(budgets or [DEFAULT])})
    return dict(merged(nodepool, {"metadata": {"uid": "u", **metadata}}))


@pytest.mark.parametrize(
    ("nodepool", "tool"),
    [
        (stored(owned("Terraform", EVERYTHING) | {"annotations": RECORD}, OURS.manifest), ""),
        (stored(owned("any", BUDGETS) | {"annotations": RECORD}, DEFAULT, OURS.manifest), ""),
        (stored(owned("Terraform", EVERYTHING) | DAMAGED, DEFAULT, OURS.manifest), ""),
        # The NodePool was edited before noderotation was installed.
        (stored(owned("Terraform", EVERYTHING)), ""),
        (stored(owned("Terraform", EVERYTHING) | {"annotations": RECORD}), "Terraform"),
        (stored(owned("Terraform", EVERYTHING), {"nodes": "2"}), "Terraform"),
        (stored(owned("Terraform", BUDGETS)), "Terraform"),
        (stored(owned("our-own-tool", BUDGETS)), "our-own-tool"),
        (stored(owned("kubectl-edit", BUDGETS, "Update")), ""),
    ],
)
def test_who_lists_the_budgets(nodepool: Object, tool: str) -> None:
    assert parse_disruption(nodepool).listed_by == tool
    assert manager_of_fields(nodepool, {"spec": {"disruption": {"budgets": []}}}) == tool


@pytest.mark.parametrize(
    ("metadata", "tool"),
    [
        (owned("pulumi-kubernetes-5f0c", EXPIRE_AFTER), "Pulumi"),
        (owned("kubectl", EXPIRE_AFTER), "kubectl"),
        (owned("our-own-tool", EXPIRE_AFTER), "our-own-tool"),
        (owned("our-own-tool", {"f:spec": {"f:template": {}}}), "our-own-tool"),
        (owned("kustomize-controller", BUDGETS), ""),
        (owned("helm", EXPIRE_AFTER, "Update"), "Helm"),
        (owned("kubectl-edit", EXPIRE_AFTER, "Update"), ""),
        (last_applied(RESERVE), "kubectl"),
        (last_applied(RESERVE) | {"labels": {"argocd.argoproj.io/instance": "a"}}, "Argo CD"),
        (last_applied({"spec": {"limits": {"expireAfter": "1"}}}), ""),
        (owned("kubectl", EXPIRE_AFTER) | {"annotations": {names.LAST_APPLIED: "[[["}}, "kubectl"),
    ],
)
def test_who_owns_expire_after(metadata: Object, tool: str) -> None:
    assert manager_of_fields(stored(metadata), RESERVE) == tool


def test_a_field_that_keeps_its_value_needs_no_owners_consent() -> None:
    nodepool = merged(stored(owned("kubectl", EXPIRE_AFTER)), RESERVE)
    assert manager_of_fields(nodepool, merged(RESERVE, {"spec": {"limits": {"cpu": "9"}}})) == ""
