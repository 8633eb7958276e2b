"""Tests for what a PodDisruptionBudget derives from its fields."""

import pytest

from hooks.protocol.core import parse_pdb


@pytest.mark.parametrize(
    ("spec", "required"),
    [({"minAvailable": 2}, 2), ({"minAvailable": "50%"}, 3), ({"maxUnavailable": 1}, 0)],
)
def test_min_available_of_five_pods(spec: dict[str, object], required: int) -> None:
    budget = parse_pdb({"metadata": {"name": "web", "namespace": "shop"}, "spec": spec})
    assert budget.min_available_of(5) == required
