"""Tests how finished Pods are taken out of a PodDisruptionBudget when there are too many Pods to list."""

from hooks.rotation.checks.may_move.budgets import read_budgets
from hooks.rotation.model.pods import Budget
from hooks.rotation.model.policy import Safety
from tests.support.rotation.health_objects import app, pod, reader_of


def test_a_pdb_over_too_many_pods_is_taken_as_it_is() -> None:
    pods = [pod(f"db-{n}") for n in range(500)]
    pdb = Budget("db", "shop", app("db"), expected=501, min_pods=500)
    assert read_budgets(reader_of(*pods, pdbs=[pdb]), Safety(), pods[:1]) == [pdb]


def test_a_surplus_among_too_many_pods_is_assumed_to_be_a_finished_pod() -> None:
    pods = [pod("db-0"), *(pod(f"db-{n}", phase="Failed") for n in range(1, 500))]
    pdb = Budget("db", "shop", app("db"), expected=2, min_pods=1)
    (found,) = read_budgets(reader_of(*pods, pdbs=[pdb]), Safety(), pods[:1])
    assert (found.expected, found.never_allows) == (1, True)
