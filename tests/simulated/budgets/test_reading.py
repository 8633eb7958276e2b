"""How the core reads a NodePool's disruption budgets, and when it calls the NodePool not protected."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from hooks.protocol.karpenter import parse_nodepool
from hooks.protocol.policy import parse_policy
from hooks.rotation.disruption.budgets import drift_budgets_of, without_drift_block
from hooks.rotation.disruption.managed import Obstacle, wanted_change, why_not_rotated
from hooks.rotation.disruption.protection import (
    holds_back_consolidation,
    protection_findings,
    protection_gap,
)
from hooks.rotation.model.disruption import (
    AKS,
    BudgetPurpose,
    Disruption,
    ManagedBudgets,
    OwnBudget,
)
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from tests.support.forecast.dumps import Object, policy, pool
from tests.support.hook_calls.mergepatch import merged
from tests.support.scenarios.managed_budgets import DAY, DEFAULT, HOUR

NOW = datetime(2026, 11, 2, 12, tzinfo=UTC)
BLOCK = {"nodes": "0", "reasons": ["Drifted"]}
OURS = OwnBudget(BudgetPurpose.DRIFT, "0 0 1 11 *", "168h0m0s")


def nodepool(**spec: object) -> Pool:
    stored: Object = {
        "metadata": {"uid": "u"},
        "spec": spec,
        "status": {"resources": {"nodes": "1"}},
    }
    return parse_nodepool(merged(pool(), stored))


def managing(**spec: Any) -> Policy:
    parsed = parse_policy(policy(**{"rotateDrifted": True, "manageBudgets": True, **spec}))
    assert isinstance(parsed, Policy)
    return parsed


@pytest.mark.parametrize(
    ("budget", "found"),
    [
        ({"nodes": "many"}, '"many"'),
        ({"nodes": "1", "schedule": "@daily"}, "only one of"),
        ({"nodes": "1", "schedule": "@daily", "duration": "soon"}, '"soon"'),
        ({"nodes": "1", "schedule": "0 9 * *", "duration": "1h"}, "five fields"),
        ({"nodes": "1", "schedule": "0 24 * * *", "duration": "1h"}, "0-23"),
    ],
)
def test_an_invalid_budget_is_named_with_its_value(budget: Object, found: str) -> None:
    problem = drift_budgets_of(Disruption(budgets=(DEFAULT, budget))).problem
    assert problem.startswith("spec.disruption.budgets[1]")
    assert found in problem


def test_a_shorthand_may_have_spaces_around_it() -> None:
    budget = {"nodes": "0", "schedule": "@daily ", "duration": "8h"}
    assert drift_budgets_of(Disruption(budgets=(budget,))).has_pauses


def test_only_drift_is_unblocked() -> None:
    budgets = [DEFAULT, BLOCK, {"nodes": "0"}, {"nodes": "0", "reasons": ["Drifted", "Empty"]}]
    assert list(without_drift_block(budgets)) == [
        DEFAULT,
        {"nodes": "0", "reasons": ["Empty", "Underutilized"]},
        {"nodes": "0", "reasons": ["Empty"]},
    ]


def test_an_entry_that_is_recorded_twice_takes_none_of_the_users() -> None:
    disruption = Disruption(budgets=(DEFAULT, OURS.manifest), managed=ManagedBudgets((OURS, OURS)))
    assert disruption.of_user == (DEFAULT,)


def test_a_nodepool_is_never_given_back_without_any_budget() -> None:
    only_ours = Disruption(budgets=(OURS.manifest,), managed=ManagedBudgets((OURS,)))
    change = wanted_change(
        replace(nodepool(), disruption=only_ours),
        (managing(manageBudgets=False),),
        NOW,
        lease=7 * DAY,
        exposed=None,
    )
    assert change is not None
    assert (change.budgets, change.record) == (({"nodes": "10%"},), None)


def test_drift_is_left_to_karpenter_where_no_node_can_be_rotated() -> None:
    retired = nodepool(limits={"cpu": "0"})
    assert "limit of 0" in why_not_rotated(retired, managing(), NOW)
    gap = protection_gap(retired, managing(), NOW)
    assert gap is not None
    assert gap.obstacle is Obstacle.CANNOT_ROTATE
    assert protection_gap(replace(retired, used={}), managing(), NOW) is None
    assert "fatal finding" in why_not_rotated(nodepool(), managing(ageThreshold="400h"), NOW)


def test_a_nodepool_of_a_cloud_provider_is_sent_to_no_manifest() -> None:
    of_aks = replace(nodepool(), disruption=Disruption(listed_by=AKS))
    built_in = replace(nodepool(), built_in=True)
    for each in (of_aks, built_in):
        gap = protection_gap(each, managing(), NOW)
        assert gap is not None
        assert (gap.fix.startswith("Create a NodePool"), gap.budgets) == (True, ())
    assert list(protection_findings(managing(), built_in, NOW)) == []


def test_no_pause_is_promised_without_a_policy() -> None:
    assert holds_back_consolidation(nodepool(), managing(), NOW)
    assert not holds_back_consolidation(nodepool(), None, NOW)


def test_a_refused_pause_has_no_lines_to_add() -> None:
    nightly = {
        "nodes": "0",
        "reasons": ["Underutilized"],
        "schedule": "0 0 * * *",
        "duration": "8h",
    }
    refused = Disruption(budgets=(BLOCK, nightly), refusal="A webhook said no.")
    gap = protection_gap(
        replace(nodepool(), disruption=refused, freeze=NOW + HOUR), managing(), NOW
    )
    assert gap is not None
    assert (gap.drift, gap.consolidation, gap.budgets) == (False, True, ())
    assert gap.fix.endswith("budgets.")


def test_a_budget_of_zero_without_a_schedule_is_a_pause_that_never_ends() -> None:
    budgets = drift_budgets_of(Disruption(budgets=({"nodes": "0"},)))
    assert budgets.pause_end(datetime(2026, 11, 29, tzinfo=UTC)) == NEVER
