"""Tests that ``plan`` and ``status`` apply a stored hold only while the policy has its query."""

import json

import pytest

from tests.support.forecast.dumps import Object, at, node, ours, policy, pool, run

HOLD = {"name": "alerts", "since": at("-9h"), "at": at("-9h"), "series": "ALERTS{}"}
ON_HOLD = pool(marks=ours(hold=json.dumps(HOLD)))
DUE = node("a", "30h")


def with_queries(hours: str, *names: str) -> Object:
    return policy(hours, safety={"holdWhile": [{"name": name, "query": "up"} for name in names]})


@pytest.mark.parametrize("command", ["status", "check", "plan --for 3d", "plan --for 3d -o json"])
@pytest.mark.parametrize("hours", ["02:00-03:00", "23:00-01:00"])
@pytest.mark.parametrize("names", [(), ("other",)])
def test_a_hold_ends_with_its_query(command: str, hours: str, names: tuple[str, ...]) -> None:
    rules = with_queries(hours, *names)
    assert run(command, rules, ON_HOLD, DUE).stdout == run(command, rules, pool(), DUE).stdout


@pytest.mark.parametrize("command", ["status", "plan --for 3d"])
def test_a_hold_lasts_while_its_query_is_one_of_several(command: str) -> None:
    rules = with_queries("23:00-01:00", "other", "alerts")
    assert "OnHold" in run(f"{command} --all", rules, ON_HOLD, DUE).stdout
