"""Random NodePools with exclusions, uneven windows, clock changes and shared workloads are planned.

``NODEROTATION_FLEETS=1000`` plans that many NodePools for each property.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from random import Random

import pytest

from tests.support.forecast.reference import replacements, windows_of
from tests.support.forecast.timetable_pools import (
    DAY,
    HOUR,
    MINUTE,
    SECOND,
    SEEDS,
    a_policy,
    forecast,
    nodes_born,
    verify_that_only_unavoidable_nodes_expire,
)

pytestmark = pytest.mark.long

LONGEST = 77 * MINUTE
"""The longest rotation with the default readyTimeout and a terminationGracePeriod of an hour."""


def mixed_ages(count: int, life: timedelta, now: datetime, chance: Random) -> list[datetime]:
    return [now - chance.randrange(60, life // SECOND) * SECOND for _ in range(count)]


@pytest.mark.parametrize("seed", SEEDS)
def test_no_node_is_rotated_for_its_age_in_the_window_of_its_creation(seed: int) -> None:
    chance = Random(seed)
    policy, now = a_policy(chance, [30, 90, 240, 600], 30)
    policy = replace(policy, by_calendar=chance.random() < 0.5, rotate_ahead=chance.random() < 0.4)
    life = chance.choice([30, 72, 168, 336] if policy.by_calendar else [200, 336, 504, 720]) * HOUR
    nodes = nodes_born(mixed_ages(chance.randint(1, 12), life, now, chance), life, chance)
    windows = windows_of(policy, now, 45)
    assert [
        node.claim.name
        for node in forecast(policy, life, nodes, now, 42)
        for attempt in node.attempts
        if any(start <= node.claim.created and attempt.start < end for start, end in windows)
    ] == []


@pytest.mark.parametrize("seed", SEEDS)
def test_the_calendar_replaces_hardly_more_nodes_than_the_reference(seed: int) -> None:
    chance = Random(seed)
    policy, now = a_policy(chance, [240, 300, 480], 40)
    policy = replace(policy, by_calendar=True, cooldown_after=2 * MINUTE)
    life = chance.choice([168, 240, 336, 342, 504, 720]) * HOUR
    births = mixed_ages(10, life, now, chance)
    lives = forecast(policy, life, nodes_born(births, life, chance), now, 91)
    reference = replacements(policy, births, life, LONGEST, (now, now + 91 * DAY))
    assert len(lives) - len(births) <= 1.05 * reference


@pytest.mark.parametrize("seed", SEEDS)
def test_with_rotate_ahead_only_the_unavoidable_nodes_expire(seed: int) -> None:
    verify_that_only_unavoidable_nodes_expire(seed)
