"""What budgets ask for: numbers and percentages, of what the workloads want."""

from typing import Any

import pytest

from noderotation.simulator.verdict.budgets import budgets_kept
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from tests.support.simulator.verdict.histories import POOL, HistoryBuilder, condition

APP = {"app": "web"}


def put(
    history: HistoryBuilder, kind: str, name: str, namespace: str = "shop", **parts: Object
) -> None:
    history.put(kind, name, metadata={"namespace": namespace, "labels": APP}, **parts)


def four_of_five(budget: Object, kind: str = "Deployment") -> HistoryBuilder:
    """A workload of five Pods, one of which isn't Ready."""
    history = HistoryBuilder()
    template = {"metadata": {"labels": APP}}
    put(history, kind, "web", spec={"replicas": 5, "template": template})
    put(history, "PodDisruptionBudget", "mine", spec={"selector": {"matchLabels": APP}, **budget})
    for number in range(5):
        put(history, "Pod", f"web-{number}", status=condition("Ready", true=number != 0))
    return history


def complaints(history: HistoryBuilder) -> list[str]:
    return budgets_kept(Case(history.changes, POOL))


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "Nothing"])
@pytest.mark.parametrize(
    ("budget", "wanted"),
    [
        ({"minAvailable": 3}, None),
        ({"minAvailable": 4}, 4),
        ({"minAvailable": "60%"}, None),
        ({"minAvailable": "61%"}, 4),
        ({"maxUnavailable": 2}, None),
        ({"maxUnavailable": 1}, 4),
        ({"maxUnavailable": "21%"}, None),
        ({"maxUnavailable": "20%"}, 4),
        ({"maxUnavailable": 0}, 5),
        ({}, None),
    ],
)
def test_one_more_goes(kind: str, budget: Object, wanted: int | None) -> None:
    history = four_of_five(budget, kind)
    history.leave("Pod", "web-4")
    history.gone("Pod", "web-4")
    asked = f"PodDisruptionBudget shop/mine needs {wanted} available, and 3 were left"
    expected = [f"web-4 was evicted although {asked}"] if wanted else []
    assert complaints(history) == expected


def test_a_pod_that_vanishes_was_sent_away() -> None:
    history = four_of_five({"maxUnavailable": 1})
    history.gone("Pod", "web-4")
    assert len(complaints(history)) == 1


@pytest.mark.parametrize(
    ("reason", "found"), [("DeletionByTaintManager", 0), ("EvictionByEvictionAPI", 1)]
)
def test_a_taint_that_drives_pods_out_asks_no_budget(reason: str, found: int) -> None:
    """Seen on the real control plane, on Nodes that had only just registered."""
    history = four_of_five({"maxUnavailable": 1})
    target = {"type": "DisruptionTarget", "status": "True", "reason": reason}
    conditions = [*condition("Ready")["conditions"], target]
    history.put("Pod", "web-4", status={"conditions": conditions})
    history.leave("Pod", "web-4")
    assert len(complaints(history)) == found


def test_a_pod_that_fails_by_itself_breaks_no_budget() -> None:
    history = four_of_five({"maxUnavailable": 0})
    history.put("Pod", "web-4", status=condition("Ready", true=False))
    history.leave("Pod", "web-0")
    assert complaints(history) == []


@pytest.mark.parametrize(
    "selector",
    [
        {"matchLabels": {"app": "other"}},
        {"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["web"]}]},
        {"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]},
        {"matchExpressions": [{"key": "tier", "operator": "Exists"}]},
        None,
    ],
)
def test_other_pods_are_not_under_the_budget(selector: Any) -> None:
    history = four_of_five({"minAvailable": 4, "selector": selector})
    history.leave("Pod", "web-4")
    assert complaints(history) == []


@pytest.mark.parametrize(
    "selector",
    [
        {},
        {"matchExpressions": [{"key": "app", "operator": "In", "values": ["web"]}]},
        {"matchExpressions": [{"key": "app", "operator": "Exists"}]},
    ],
)
def test_all_selectors_count(selector: Any) -> None:
    history = four_of_five({"minAvailable": 4, "selector": selector})
    history.leave("Pod", "web-4")
    assert len(complaints(history)) == 1


def test_a_budget_covers_its_own_namespace_only() -> None:
    history = four_of_five({"minAvailable": 4})
    put(history, "Pod", "stranger", namespace="else", status=condition("Ready"))
    history.leave("Pod", "stranger")
    assert complaints(history) == []
