"""The drift deadline forces only what Karpenter would have forced, after the node has had its time."""

import pytest

from hooks import names
from tests.support.scenarios.managed_budgets import DAY, DEFAULT, EVENING, HOUR, STOP_ALL
from tests.support.scenarios.manifests import DO_NOT_DISRUPT
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.windows_only import WindowsOnly, is_in_window

pytestmark = pytest.mark.long

DRIFT_BLOCK = {"nodes": "0", "reasons": ["Drifted"]}


def protected_pod(stage: WindowsOnly) -> set[str]:
    """Create a NodePool whose Pod has ``do-not-disrupt``, and return the names of its NodeClaims."""
    stage.create_pool()
    stage.deploy("db", {DO_NOT_DISRUPT: "true"})
    return stage.claims()


def assert_forced_only_after_five_days(stage: WindowsOnly, claims: set[str]) -> None:
    stage.play(5 * DAY - HOUR)
    assert stage.drains == []
    stage.play(DAY + 2 * HOUR)
    assert set(stage.rotated) == claims
    assert all(is_in_window(at) for at, _ in stage.drains)


def test_a_pod_is_forced_after_five_days(stage: WindowsOnly) -> None:
    claims = protected_pod(stage)
    stage.write_policy()
    stage.release_image()
    assert_forced_only_after_five_days(stage, claims)


@pytest.mark.slow_except("for good")
@pytest.mark.parametrize(
    "budget",
    [
        pytest.param(STOP_ALL, id="for good"),
        pytest.param(
            STOP_ALL | {"reasons": ["Underutilized", "Empty", "Drifted"]}, id="by reasons"
        ),
        pytest.param(STOP_ALL | {"schedule": "0 0 1 * *", "duration": "744h"}, id="dated"),
        pytest.param(STOP_ALL | {"schedule": "@daily", "duration": "24h"}, id="without a gap"),
    ],
)
def test_nothing_is_forced_while_the_user_stops_karpenter(
    stage: WindowsOnly, budget: Object
) -> None:
    protected = protected_pod(stage)
    stage.deploy("web")
    others = stage.claims() - protected
    stage.set_budgets(budget)
    stage.write_policy()
    stage.release_image()
    stage.play(8 * DAY)
    # Many users write that budget to hand their nodes over, so the others still get their patches.
    assert set(stage.rotated) == others
    assert protected <= stage.claims()


def test_the_deadline_begins_when_the_user_lets_karpenter_run_again(stage: WindowsOnly) -> None:
    claims = protected_pod(stage)
    stage.set_budgets(STOP_ALL)
    stage.write_policy()
    stage.release_image()
    stage.play(7 * DAY)
    stage.set_budgets(DEFAULT, *stage.budgets()[1:])
    assert_forced_only_after_five_days(stage, claims)


@pytest.mark.parametrize("stored", [None, "last week"])
def test_the_deadline_of_an_old_drift_begins_with_the_upgrade(
    stage: WindowsOnly, stored: str | None
) -> None:
    claims = protected_pod(stage)
    stage.set_budgets(DEFAULT, DRIFT_BLOCK)
    stage.release_image()
    stage.play(7 * DAY)
    stage.write_policy()
    stage.mark(names.DRIFT_SINCE, stored)
    assert_forced_only_after_five_days(stage, claims)


def test_a_pause_over_a_window_restarts_the_deadline(stage: WindowsOnly) -> None:
    claims = protected_pod(stage)
    stage.write_policy()
    stage.release_image()
    stage.play(4 * DAY)
    stage.mark(names.FREEZE, stamp(stage.now() + DAY))
    stage.play(DAY)
    assert_forced_only_after_five_days(stage, claims)


def test_a_pause_by_day_does_not(stage: WindowsOnly) -> None:
    protected_pod(stage)
    stage.write_policy()
    since = stage.marks()[names.DRIFT_SINCE]
    stage.mark(names.FREEZE, stamp(stage.now() + HOUR))
    stage.play(2 * HOUR)
    assert stage.marks()[names.DRIFT_SINCE] == since


def test_a_stop_on_the_day_of_the_deadline_saves_the_pod(stage: WindowsOnly) -> None:
    protected_pod(stage)
    # The last chance of so short a window begins with its first sync.
    stage.write_policy(maintenanceWindows=[EVENING | {"end": "21:00"}])
    stage.release_image()
    stage.play(5 * DAY + 8 * HOUR)
    stage.set_budgets(STOP_ALL, *stage.budgets()[1:])
    stage.play(16 * HOUR)
    assert stage.drains == []
