"""When to look again, and what a stamp can tell: a fixture's clock has whole seconds only."""

from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.decision import LogLine, Upkeep, delay_until_next_sync
from hooks.rotation.model.durations import elapsed

THEN = datetime(2026, 11, 29, 20, 0, 0, tzinfo=UTC)


@pytest.mark.parametrize(
    ("ahead", "told"),
    [(0.0, 0), (0.999999, 0), (1.0, 1), (6.297, 6), (-0.5, 0), (-3600.0, 0), (86_400.5, 86_400)],
)
def test_durations_between_stamps_have_whole_seconds(ahead: float, told: int) -> None:
    assert elapsed(THEN, THEN + timedelta(seconds=ahead)) == timedelta(seconds=told)


@pytest.mark.parametrize(
    ("edges", "seconds"),
    [((), 60.0), ((0.25,), 1.0), ((-5.0, 30.5), 30.5), ((3600.0,), 60.0), ((None, 7.0), 7.0)],
)
def test_the_next_look_is_at_the_nearest_edge_ahead(
    edges: tuple[float | None, ...], seconds: float
) -> None:
    times = [None if edge is None else THEN + timedelta(seconds=edge) for edge in edges]
    assert delay_until_next_sync(THEN, *times) == timedelta(seconds=seconds)


def test_combined_upkeep_keeps_the_later_annotation_and_the_shorter_delay() -> None:
    verified, resumed = LogLine("rotation verified"), LogLine("rotations resumed")
    first = Upkeep({"a": "1", "b": "1"}, reports=(verified,), resync_after=timedelta(seconds=5))
    second = Upkeep({"b": None}, reports=(resumed,))
    assert first + second == Upkeep(
        {"a": "1", "b": None}, reports=(verified, resumed), resync_after=timedelta(seconds=5)
    )
