"""Since Karpenter 1.16, the API server adds ``reasons`` to each disruption budget that lists none.

That must change nothing for noderotation, so most tests run with both forms of a stored budget.
"""

import json
from pathlib import Path

import pytest

from hooks import names
from hooks.protocol.disruption import parse_disruption
from tests.support.forecast import overlays
from tests.support.forecast.drift import said
from tests.support.forecast.dumps import Object, node, policy, pool
from tests.support.hook_calls.mergepatch import merged
from tests.support.objects.stored_budgets import STORED_REASONS
from tests.support.scenarios.managed_budgets import DAY, Managed
from tests.support.scenarios.ownership import EVERYTHING, owned

pytestmark = pytest.mark.long

each_karpenter = pytest.mark.parametrize("added", [{}, STORED_REASONS], ids=["1.15", "1.16"])
MANAGING = overlays.stored(policy(strategy="MoveFirst", rotateDrifted=True, manageBudgets=True))
BY_FLUX: Object = {"labels": {"kustomize.toolkit.fluxcd.io/name": "pools"}}
TEN_PERCENT: Object = {"nodes": "10%"}
ZERO: Object = {"nodes": "0"}


def stored_pool(*budgets: Object, **metadata: object) -> Object:
    nodepool = overlays.stored(pool(disruption={"budgets": list(budgets)}))
    return dict(merged(nodepool, {"metadata": metadata}))


@each_karpenter
@pytest.mark.parametrize(("nodes", "tool"), [("10%", ""), ("20%", "Terraform")])
def test_only_the_default_budget_counts_as_sent_back(added: Object, nodes: str, tool: str) -> None:
    nodepool = stored_pool({"nodes": nodes} | added, **owned("Terraform", EVERYTHING))
    assert parse_disruption(nodepool).listed_by == tool


def test_a_default_budget_with_fewer_reasons_comes_from_a_manifest() -> None:
    nodepool = stored_pool(TEN_PERCENT | {"reasons": ["Empty"]}, **owned("Terraform", EVERYTHING))
    assert parse_disruption(nodepool).listed_by == "Terraform"


def test_drift_is_blocked_after_terraform_has_sent_the_default_budget_back(stage: Managed) -> None:
    stage.add_pool()
    assert stage.budgets() == [TEN_PERCENT | STORED_REASONS]
    stage.api.patch("NodePool", "pa", {"metadata": owned("Terraform", EVERYTHING)})
    stage.govern()
    assert (stage.blocks("Drifted"), stage.unprotected()) == (True, None)


@each_karpenter
@pytest.mark.parametrize("command", ["status", "suggest"])
def test_a_dump_from_flux_gets_no_advice_about_a_manifest(added: Object, command: str) -> None:
    def answer(nodes: str) -> str:
        nodepool = stored_pool({"nodes": nodes} | added, **BY_FLUX)
        return said(f"{command} -o json", MANAGING, nodepool, node("a", "100h"))

    advice = {"status": "BudgetsInManifest", "suggest": "Remove budgets from the manifest"}[command]
    assert (advice in answer("10%"), advice in answer("20%")) == (False, True)


@each_karpenter
@pytest.mark.parametrize("listed", [{}, {"budgets": [TEN_PERCENT]}], ids=["omitted", "listed"])
def test_a_manifest_without_the_reasons_changes_no_budget(
    tmp_path: Path, added: Object, listed: Object
) -> None:
    dump = [MANAGING, stored_pool(TEN_PERCENT | added, **BY_FLUX), node("a", "100h")]
    manifest = merged(pool(disruption=listed), {"spec": {"weight": 5}})
    text = overlays.said(overlays.on_files(tmp_path, "plan --all", dump=dump, edit=[manifest]))
    change = text.partition("changes NodePool api: ")[2].partition(". ")[0]
    assert ("weight" in change, "budgets" in change) == (True, False), text


@each_karpenter
def test_another_size_of_the_budget_ends_no_pause(tmp_path: Path, added: Object) -> None:
    dump = [MANAGING, stored_pool(TEN_PERCENT | added), node("a", "100h")]
    edit = overlays.edit(pool(), disruption={"budgets": [{"nodes": "20%"}]})
    text = overlays.said(overlays.on_files(tmp_path, "plan --all", dump=dump, edit=[edit]))
    assert ("spec.disruption.budgets" in text, "ends a pause" in text) == (True, False), text


@pytest.mark.parametrize("command", ["status", "plan", "check", "suggest"])
def test_a_budget_of_zero_gets_the_same_answers(command: str) -> None:
    def answer(added: Object) -> object:
        objects = MANAGING, stored_pool(ZERO | added), node("a", "100h")
        text = json.dumps(json.loads(said(f"{command} -o json", *objects)))
        return json.loads(text.replace(f", {json.dumps(STORED_REASONS)[1:-1]}", ""))

    assert answer(STORED_REASONS) == answer({})


@pytest.mark.parametrize("own", [TEN_PERCENT, ZERO], ids=["default", "zero"])
def test_our_entries_are_renewed_and_swept_beside_the_users(stage: Managed, own: Object) -> None:
    stage.add_pool(budgets=[own])
    stage.govern()
    stage.skip(2 * DAY)
    disruption = parse_disruption(stage.api.get("NodePool", "pa"))
    assert disruption.of_user == (own | STORED_REASONS,)
    assert ([each.purpose for each in disruption.own], disruption.refusal) == (["drift"], "")
    # The block is renewed once a day. An entry that was not recognized would be written in every sync.
    assert 2 <= len(stage.patches) <= 3

    stage.uninstall()
    stage.command("sweep", "--unblock-drift")
    assert stage.budgets() == [own | STORED_REASONS]
    assert names.MANAGED_BUDGETS not in stage.marks()
