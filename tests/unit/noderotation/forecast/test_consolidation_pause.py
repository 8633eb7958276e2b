"""Tests the length of the pause of consolidation, and when ``noderotation suggest`` advises it."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.rotation.disruption.consolidation_pause import time_after_window
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from noderotation.forecast.defaults import minimal_policy
from tests.support.forecast.dumps import Object, pool
from tests.support.forecast.suggestions import suggested


def budgeted(*budgets: Object) -> Object:
    return pool(disruption={"budgets": list(budgets)})


@pytest.mark.parametrize(
    ("settings", "last_eviction"),
    [
        (DEFAULT_POLICY, 15 + 10 + 2),
        (minimal_policy(), 60),
        (replace(minimal_policy(), drain_estimate=timedelta(hours=2)), 15 + 120 + 2),
    ],
)
def test_the_pause_lasts_until_the_last_evicted_pod_is_verified(
    settings: Policy, last_eviction: int
) -> None:
    after = time_after_window(settings, timedelta(hours=24))
    assert after == timedelta(minutes=last_eviction + 15 + 5)


def test_suggest_prints_the_pause_for_listed_budgets_and_changes_none() -> None:
    result = suggested(budgeted({"nodes": "3"}), flags="--timezone Europe/Berlin")
    assert result["nodePoolChanges"] == []
    # The pause covers summer and winter.
    assert (
        'reasons: [Underutilized], schedule: "0 0 * * *", duration: "6h20m"' in result["notes"][0]
    )


@pytest.mark.parametrize("nodepool", [pool(), pool(replicas=2), budgeted({"nodes": "0"})])
def test_no_pause_is_advised_where_it_is_not_needed(nodepool: Object) -> None:
    assert "Underutilized" not in str(suggested(nodepool))
