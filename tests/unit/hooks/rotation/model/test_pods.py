"""Tests for what a Pod and a PodDisruptionBudget derive from their fields."""

from dataclasses import replace

import pytest

from hooks.protocol.core import parse_pdb
from hooks.rotation.model.pods import Pod


@pytest.mark.parametrize(
    ("spec", "required"),
    [({"minAvailable": 2}, 2), ({"minAvailable": "50%"}, 3), ({"maxUnavailable": 1}, 0)],
)
def test_min_available_of_five_pods(spec: dict[str, object], required: int) -> None:
    budget = parse_pdb({"metadata": {"name": "web", "namespace": "shop"}, "spec": spec})
    assert budget.min_available_of(5) == required


def test_a_changed_copy_of_a_pod_does_not_keep_what_was_derived_from_the_original() -> None:
    pod = Pod("web", phase="Running", conditions=(("Ready", "True", ""),))
    assert pod.ready

    assert not replace(pod, conditions=(("Ready", "False", ""),)).ready
    assert replace(pod) == pod
