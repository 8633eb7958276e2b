"""The lists of weekdays that --days and --working-hours take."""

import pytest

from hooks.protocol.weekdays import parse_weekdays


@pytest.mark.parametrize(
    ("text", "days"),
    [
        ("Mon-Fri", [0, 1, 2, 3, 4]),
        ("friday-MON", [4, 5, 6, 0]),
        ("Sat, tues", [5, 1]),
        ("daily", [0, 1, 2, 3, 4, 5, 6]),
        ("weekends,Wed", [5, 6, 2]),
    ],
)
def test_days_are_listed_in_the_order_given(text: str, days: list[int]) -> None:
    assert parse_weekdays(text) == days


@pytest.mark.parametrize("text", ["", "Mo", "Mon-", "Mon,", "Mon-Fry", "Mon-Wed-Fri", "Mon Tue"])
def test_one_invalid_part_makes_the_whole_list_invalid(text: str) -> None:
    assert parse_weekdays(text) == []
