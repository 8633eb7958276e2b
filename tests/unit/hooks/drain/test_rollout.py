"""The arithmetic of a rollout, also held against the embedded cluster's own."""

from dataclasses import replace
from itertools import product
from typing import Any

import pytest

from hooks.drain.consequences import ADVICE
from hooks.drain.model import IntOrPercent, Strategy
from hooks.drain.rollout import (
    Obstacle,
    find_obstacle,
    is_complete,
    is_settled,
    why_no_surge,
)
from noderotation.simulator.cluster.controllers.intorstring import fenceposts
from tests.support.drain.things import DEPLOYMENT

SHARES: tuple[int | str, ...] = (0, 1, 2, "0%", "1%", "25%", "50%", "99%", "100%", "101%", "200%")
UNREADABLE: tuple[IntOrPercent, ...] = (
    -1,
    "",
    "%",
    "1",
    "x%",
    "-5%",
    "1.5%",
    " 1%",
    "9" * 5000 + "%",
)


def strategy(surge: IntOrPercent, unavailable: IntOrPercent) -> Strategy:
    return Strategy("RollingUpdate", surge, unavailable)


def obstacle(surge: IntOrPercent, unavailable: IntOrPercent, replicas: int = 1) -> Obstacle | None:
    return find_obstacle(
        replace(DEPLOYMENT, strategy=strategy(surge, unavailable), replicas=replicas)
    )


@pytest.mark.parametrize("replicas", [1, 2, 3, 10])
def test_the_bounds_are_those_of_the_deployment_controller(replicas: int) -> None:
    for surge, unavailable in product(SHARES, SHARES):
        extra, missing = fenceposts(surge, unavailable, replicas)
        expected = Obstacle.UNAVAILABLE if missing else None
        found = obstacle(surge, unavailable, replicas)
        assert found == (expected if extra else Obstacle.SURGE), (surge, unavailable)


def test_by_default_both_are_a_quarter() -> None:
    assert obstacle(None, None, 1) is None
    assert obstacle(None, None, 3) is None
    assert obstacle(None, None, 4) is Obstacle.UNAVAILABLE


def test_both_zero_means_that_no_successor_comes_first() -> None:
    assert obstacle(0, "99%") is Obstacle.SURGE


@pytest.mark.parametrize("share", UNREADABLE, ids=lambda share: str(share)[:6])
def test_what_cannot_be_read_is_an_obstacle(share: IntOrPercent) -> None:
    assert obstacle(share, 0) is Obstacle.SURGE
    assert obstacle(1, share) is Obstacle.UNAVAILABLE


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, None),
        ({"strategy": Strategy()}, None),
        ({"strategy": strategy("25%", "25%")}, None),
        ({"strategy": strategy("1%", "99%")}, None),
        ({"strategy": strategy(3, 0)}, None),
        ({"paused": True}, Obstacle.PAUSED),
        ({"strategy": Strategy("Recreate")}, Obstacle.TYPE),
        ({"strategy": Strategy("")}, Obstacle.TYPE),
        ({"strategy": strategy(0, 0)}, Obstacle.SURGE),
        ({"strategy": strategy(0, 1)}, Obstacle.SURGE),
        ({"strategy": strategy("0%", "25%")}, Obstacle.SURGE),
        ({"strategy": strategy("one", 0)}, Obstacle.SURGE),
        ({"strategy": strategy(1, 1)}, Obstacle.UNAVAILABLE),
        ({"strategy": strategy(1, "100%")}, Obstacle.UNAVAILABLE),
        ({"strategy": strategy(1, "none")}, Obstacle.UNAVAILABLE),
    ],
    ids=str,
)
def test_what_keeps_a_successor_from_coming_first(
    changes: dict[str, Any], expected: Obstacle | None
) -> None:
    assert find_obstacle(replace(DEPLOYMENT, **changes)) == expected


@pytest.mark.parametrize(
    ("chosen", "paused", "expected"),
    [
        (Strategy(), False, ""),
        (strategy("1%", "100%"), False, ""),
        (strategy(1, 1), False, ""),
        (Strategy(), True, "is paused"),
        (Strategy("Recreate"), False, "has the strategy Recreate"),
        (strategy(0, 1), False, "has a maxSurge of 0"),
        (strategy("0%", "25%"), False, "has a maxSurge of 0"),
    ],
    ids=str,
)
def test_why_a_deployment_runs_no_extra_pod(chosen: Strategy, paused: bool, expected: str) -> None:
    assert why_no_surge(chosen, 2, paused=paused) == expected


def test_there_is_advice_for_each_field() -> None:
    assert set(ADVICE) == set(Obstacle)
    assert [field.value for field in Obstacle] == [
        "spec.paused",
        "spec.strategy.type",
        "spec.strategy.rollingUpdate.maxSurge",
        "spec.strategy.rollingUpdate.maxUnavailable",
    ]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, True),
        ({"observed_generation": 3}, True),
        ({"ready": 0, "unavailable": 1}, True),
        ({"observed_generation": 1}, False),
        ({"total": 2}, False),
        ({"updated": 0}, False),
        ({"total": 2, "updated": 2}, True),
    ],
    ids=str,
)
def test_settled_means_that_no_pod_has_an_older_template(
    changes: dict[str, Any], *, expected: bool
) -> None:
    assert is_settled(replace(DEPLOYMENT, **changes)) is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, True),
        ({"observed_generation": 1}, False),
        ({"updated": 0}, False),
        ({"ready": 0}, False),
        ({"ready": 2}, False),
        ({"total": 2}, False),
        ({"unavailable": 1}, False),
        ({"replicas": 2}, False),
        ({"updated": 0, "ready": 0, "total": 0}, False),
    ],
    ids=str,
)
def test_complete_means_one_pod_updated_and_ready(
    changes: dict[str, Any], *, expected: bool
) -> None:
    assert is_complete(replace(DEPLOYMENT, **changes)) is expected
