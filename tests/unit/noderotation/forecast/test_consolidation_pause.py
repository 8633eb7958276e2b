"""Tests the length of the pause of consolidation, and when ``noderotation suggest`` adds it."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from hooks.rotation.disruption.consolidation_pause import time_after_window
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from noderotation.forecast.recommended import RECOMMENDED_POLICY
from tests.support.forecast.dumps import Object, policy, pool
from tests.support.forecast.suggestions import suggested, with_changes
from tests.support.recommended import RECOMMENDED_SPEC

DEFAULT = {"nodes": "10%"}


def pause(hour: int, duration: str) -> Object:
    schedule = f"0 {hour} * * *"
    return {"nodes": "0", "reasons": ["Underutilized"], "schedule": schedule, "duration": duration}


def budgeted(*budgets: Object) -> Object:
    return pool(disruption={"budgets": list(budgets)})


def budgets_after(result: Any, nodepool: Object) -> Any:
    (changed,) = with_changes(result, [nodepool])
    return changed["spec"]["disruption"]["budgets"]


@pytest.mark.parametrize(
    ("settings", "last_eviction"),
    [
        (DEFAULT_POLICY, 15 + 10 + 2),
        (RECOMMENDED_POLICY, 60),
        (replace(RECOMMENDED_POLICY, drain_estimate=timedelta(hours=2)), 15 + 120 + 2),
    ],
)
def test_the_pause_lasts_until_the_last_evicted_pod_is_verified(
    settings: Policy, last_eviction: int
) -> None:
    after = time_after_window(settings, timedelta(hours=24))
    assert after == timedelta(minutes=last_eviction + 15 + 5)


@pytest.mark.parametrize(
    ("nodepool", "kept"),
    [
        (budgeted(DEFAULT), [DEFAULT]),
        (budgeted(), []),
        (budgeted(DEFAULT, DRIFT_BUDGET), [DEFAULT]),
        (budgeted({"nodes": "3"}, pause(9, "8h")), [{"nodes": "3"}, pause(9, "8h")]),
    ],
)
def test_the_pause_is_added_once_and_covers_summer_and_winter(
    nodepool: Object, kept: list[Object]
) -> None:
    result = suggested(nodepool, flags="--timezone Europe/Berlin")
    assert budgets_after(result, nodepool) == [*kept, DRIFT_BUDGET, pause(0, "6h20m")]
    changed = with_changes(result, [nodepool], optional=True)
    assert suggested(*changed, *result["policies"])["steps"] == []


@pytest.mark.parametrize(
    "objects",
    [
        [pool(disruption={"consolidationPolicy": "WhenEmpty"})],
        [pool(disruption={"consolidateAfter": "Never"})],
        [pool(replicas=2)],
        [budgeted({"nodes": "0"})],
        [pool(), policy()],
        [pool(), policy(**RECOMMENDED_SPEC, suspend=True)],
        [pool(), policy(**RECOMMENDED_SPEC, dryRun=True)],
        [pool(limits={"cpu": 0}), policy(**RECOMMENDED_SPEC)],
        [pool(life="1h"), policy(strategy="MoveFirst")],
    ],
)
def test_no_pause_is_added_where_it_is_not_needed(objects: list[Object]) -> None:
    assert "Underutilized" not in str(suggested(*objects)["steps"])


def test_a_skipped_nodepool_gets_no_pause() -> None:
    result = suggested(
        budgeted(DEFAULT), pool("db"), policy(**RECOMMENDED_SPEC), flags="--skip-pool db"
    )
    assert result["summary"]["dependsOnChangesTo"] == ["api"]


def test_an_existing_policy_that_moves_first_gets_the_pause() -> None:
    (step,) = suggested(budgeted(DRIFT_BUDGET), policy(**RECOMMENDED_SPEC))["steps"]
    assert step["required"]
    assert step["message"].startswith("Pause consolidation around the windows")


def test_a_pause_for_most_of_the_week_comes_with_a_note() -> None:
    flags = "--start 00:00 --end 20:00"
    static = suggested(budgeted(DRIFT_BUDGET), policy(**RECOMMENDED_SPEC), flags=flags)
    assert "NodePool api will be paused for 6d5h20m a week" in str(static["notes"])
    # The hook server pauses consolidation only during rotations.
    assert "will be paused" not in str(suggested(pool(), flags=flags)["notes"])


def test_new_hours_get_a_new_pause_in_the_place_of_the_old_one() -> None:
    nodepool = budgeted(DRIFT_BUDGET, pause(2, "2h20m"))
    result = suggested(nodepool, policy(**RECOMMENDED_SPEC), flags="--start 20:00 --end 22:00")
    assert budgets_after(result, nodepool)[1:] == [pause(20, "3h20m")]


@pytest.mark.parametrize(
    ("existing", "flags", "why"),
    [
        ([DEFAULT], "--start 00:00 --end 24:00", "no time for consolidation"),
        ([DEFAULT], "--start 00:00 --end 23:00", "no time for consolidation"),
        ([pause(7, "19h")], "", "no time for consolidation"),
        ([DEFAULT] * 49, "", "only 50 disruption budgets"),
    ],
)
def test_a_note_replaces_a_pause_that_never_ends_or_does_not_fit(
    existing: list[Object], flags: str, why: str
) -> None:
    result = suggested(budgeted(*existing), flags=flags)
    assert budgets_after(result, budgeted(*existing)) == [*existing, DRIFT_BUDGET]
    assert why in str(result["notes"])
