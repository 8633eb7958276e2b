"""Tests which Pods count as primaries, and when their failover has happened."""

from dataclasses import replace
from typing import Any

import pytest

from hooks.cluster.errors import OutOfTime, Refused
from hooks.rotation.checks.may_move.failover import describe_missing_failovers, primaries_on
from hooks.rotation.checks.may_move.hazards import find_hazards, forcible_from
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.pods import Budget, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.selectors import Selector
from tests.support.rotation.health_objects import LAST_WEEK, NOW, claim, pod, reader_of

ROLE = Budget(
    "primary",
    "shop",
    Selector((("role", "primary"),)),
    never_allows=True,
    expected=1,
    changed=LAST_WEEK,
)
CORDONED = claim("old", failovers="shop/deleted,shop/primary")


def primary(node: str = "old", **changes: Any) -> Pod:
    return pod("db-0", node, labels={"app": "db", "role": "primary"}, **changes)


def missing(*pods: Pod, safety: Safety | None = None, **objects: Any) -> str:
    reader = reader_of(*pods, wanted={"db": 2}, pdbs=[ROLE], **objects)
    return describe_missing_failovers(reader, safety or Safety(), CORDONED)


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        ([primary(), pod("db-1", "other")], "Pod shop/db-0 has the primary role"),
        ([primary(ready=False), pod("db-1", "other")], "Pod shop/db-0 has the primary role"),
        ([pod("db-0"), pod("db-1", "other")], "no Pod has the primary role"),
        ([primary("other", ready=False), pod("db-1")], "but Pod shop/db-0 is not Ready"),
        ([primary("other"), pod("db-1", ready=False)], "but Pod shop/db-1 is not Ready"),
        ([primary("other")], "but StatefulSet shop/db has only 1 of 2 Pods Ready"),
    ],
)
def test_a_failover_is_missing_until_the_role_has_moved_and_all_are_ready(
    pods: list[Pod], expected: str
) -> None:
    assert expected in missing(*pods)
    assert missing(*pods, safety=Safety(managed_budgets=Selector())) == ""


def test_nothing_is_missing_after_the_failover() -> None:
    assert missing(primary("other"), pod("db-1")) == ""


def test_a_failover_that_cannot_be_checked_has_not_happened() -> None:
    pods = primary("other"), pod("db-1")
    assert "cannot be checked" in missing(*pods, error=Refused(403, "forbidden"))
    with pytest.raises(OutOfTime):
        missing(*pods, error=OutOfTime("late"))


def test_max_unavailable_protects_a_role_only_if_it_selects_one_instance() -> None:
    zero = replace(ROLE, expected=2, opens_with_more_pods=False)
    everyone = replace(zero, name="all", selector=Selector())
    counted = replace(everyone, name="two", opens_with_more_pods=True)
    reader = reader_of(primary(), pod("db-1", "other"), pdbs=[zero, everyone, counted])
    assert [each.budget for each in primaries_on(reader, "old")] == [zero]


def test_a_primary_whose_only_replica_is_still_joining_is_never_forced() -> None:
    join = pod("db-2-join-x", "other", controller_kind="Job", labels={"app": "db"})
    reader = reader_of(primary(controller_kind="Cluster"), join, pdbs=[ROLE])
    (hazard,) = find_hazards(reader, Safety(), claim("old"), NOW)
    assert "Pod shop/db-2-join-x is still setting up an instance" in hazard.detail
    assert forcible_from([hazard], Safety()) == NEVER
