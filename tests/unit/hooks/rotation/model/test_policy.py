"""Tests for what a RotationPolicy derives from its fields."""

import pytest

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from tests.support.objects.world import policy


@pytest.mark.parametrize("strategy", ["Surge", "MoveFirst", "Recreate"])
def test_a_policy_names_the_strategy_of_its_manifest(strategy: str) -> None:
    parsed = parse_policy(policy(strategy=strategy))
    assert isinstance(parsed, Policy)
    assert parsed.strategy == strategy
