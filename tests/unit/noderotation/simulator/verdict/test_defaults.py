"""The verdict repeats the policy's defaults, so these tests state them by value."""

import pytest

from noderotation.simulator.verdict.defaults import as_applied, with_defaults
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.times import DAYS, parse_duration


@pytest.mark.parametrize(
    ("days", "drift", "soak", "deadline"),
    [
        (DAYS, {}, "20h", "120h"),
        (("Mon", "Wed", "Fri"), {}, "20h", "120h"),
        (("Wed", "Sat"), {}, "0s", "120h"),
        (DAYS, {"soak": "0s"}, "0s", "120h"),
        (DAYS, {"soak": "48h"}, "48h", "148h"),
        (DAYS, {"deadline": "Never"}, "20h", "Never"),
        (DAYS, {"deadline": "12h"}, "0s", "12h"),
    ],
)
def test_the_soak_and_the_deadline_depend_on_the_windows_and_on_each_other(
    days: tuple[str, ...], drift: Object, soak: str, deadline: str
) -> None:
    found = with_defaults({"maintenanceWindows": [{"days": days}], "drift": drift})["drift"]
    assert parse_duration(found["soak"]) == parse_duration(soak)
    assert parse_duration(found["deadline"]) == parse_duration(deadline)


@pytest.mark.parametrize(
    ("surge", "lanes"),
    [({}, "10%"), ({"maxUnavailable": 1}, 1), ({"maxUnavailable": 1, "parallelism": 3}, 3)],
)
def test_one_unavailable_node_means_one_lane(surge: Object, lanes: int | str) -> None:
    assert with_defaults({"surge": surge})["surge"]["parallelism"] == lanes


@pytest.mark.parametrize(
    ("spec", "pool", "strategy", "for_drift"),
    [
        ({}, {}, "MoveFirst", True),
        ({}, {"replicas": 2}, "Recreate", False),
        ({"strategy": "Surge"}, {"replicas": 2}, "Surge", False),
        ({"strategy": "Recreate"}, {"replicas": 2}, "Recreate", True),
    ],
)
def test_a_static_nodepool_is_recreated_only_for_age_unless_the_policy_asks(
    spec: Object, pool: Object, strategy: str, *, for_drift: bool
) -> None:
    found = as_applied(spec, {"spec": pool})
    assert (found["strategy"], found["rotateDrifted"]) == (strategy, for_drift)


@pytest.mark.parametrize(
    ("spec", "is_on"),
    [
        ({}, True),
        ({"strategy": "Surge"}, True),
        ({"strategy": "Surge", "rotateDrifted": False}, False),
    ],
)
def test_a_policy_that_only_surges_for_age_edits_no_budget_and_detaches_no_pod(
    spec: Object, *, is_on: bool
) -> None:
    found = with_defaults(spec)
    assert (found["manageBudgets"], found["safety"]["detachPods"]) == (is_on, is_on)
