"""How fast the demo's time passes for the onlooker."""

from datetime import datetime, timedelta
from typing import override

import pytest

from noderotation.simulator.demo import manifests, pace, schedule
from noderotation.simulator.demo.pace import Pacer
from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.demo.rows import Row, State
from noderotation.simulator.demo.view import Screen

INSTANTS = [
    (schedule.BEGIN, timedelta(days=1)),
    (schedule.INSTALLED, timedelta(minutes=5)),
    (schedule.WINDOWS[0].start, timedelta(minutes=1)),
    (schedule.WINDOWS[1].end, timedelta(minutes=5)),
]


class Seen(Screen):
    """Remembers what time it showed."""

    def __init__(self) -> None:
        self.times: list[datetime] = []

    @override
    def show(self, progress: Progress) -> None:
        self.times.append(progress.now)


class Naps:
    """A clock that only goes on while somebody sleeps."""

    def __init__(self) -> None:
        self.now = 0.0

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds


@pytest.fixture(autouse=True)
def naps(monkeypatch: pytest.MonkeyPatch) -> Naps:
    made = Naps()
    monkeypatch.setattr(pace, "time", made)
    return made


@pytest.mark.parametrize(("before", "span"), INSTANTS)
def test_time_passes_before_the_onlookers_eyes(before: datetime, span: timedelta) -> None:
    progress, seen = Progress(manifests.POOL, schedule.WINDOWS, schedule.BEGIN), Seen()
    progress.move_to(before)
    after = before + span
    Pacer(progress, seen, 10).pass_from(before, after)
    moments = [before, *seen.times]
    assert moments == sorted(moments)
    assert len(set(moments)) > 2, "there are pictures of it"
    assert progress.now == moments[-1] == after


def test_a_rotation_that_never_ends_is_not_slow_for_ever(naps: Naps) -> None:
    progress = Progress(manifests.POOL, schedule.WINDOWS, schedule.BEGIN)
    progress.move_to(schedule.WINDOWS[0].start)
    progress.rows["old"] = Row("old", schedule.BEGIN, None, state=State.DRAINING)
    pacer = Pacer(progress, Screen(), 1)
    took = []
    for _ in range(10):
        before = naps.now
        pacer.pass_from(progress.now, progress.now + timedelta(minutes=20))
        took.append(round(naps.now - before))
    assert took == [10, 10, 10, 10, 10, 0, 0, 0, 0, 0]


@pytest.mark.parametrize(("other", "seconds"), [(State.WAITING, 12), (State.REPLACED, 1)])
def test_only_the_first_rotation_is_slowed_for_a_newcomer(
    naps: Naps, other: State, seconds: int
) -> None:
    progress = Progress(manifests.POOL, schedule.WINDOWS, schedule.WINDOWS[0].start)
    progress.rows["old"] = Row("old", schedule.BEGIN, None, state=State.MOVING)
    progress.rows["other"] = Row("other", schedule.BEGIN, None, state=other)
    pacer = Pacer(progress, Screen(), 1)
    pacer.slows_first_rotation = True
    pacer.pass_from(progress.now, progress.now + timedelta(minutes=2))
    assert naps.now == pytest.approx(seconds)


def test_as_fast_as_it_goes_no_time_passes() -> None:
    progress, seen = Progress(manifests.POOL, schedule.WINDOWS, schedule.BEGIN), Seen()
    Pacer(progress, seen, 0).pass_from(schedule.BEGIN, schedule.INSTALLED)
    assert (seen.times, progress.now) == ([], schedule.BEGIN)


def test_a_halt_is_shown_long_enough_to_be_read(naps: Naps) -> None:
    progress = Progress(manifests.POOL, (schedule.IMAGE_WINDOW,), schedule.IMAGE_WINDOW.start)
    progress.activity = "Rotations are HALTED"
    Pacer(progress, Screen(), 1).pass_from(progress.now, progress.now + timedelta(minutes=18))
    assert 5 < naps.now < 10


@pytest.mark.parametrize(("factor", "seconds"), [(0, 0), (1, 1), (3, 3)])
def test_the_clock_stands_still_once_for_each_announcement(
    naps: Naps, factor: int, seconds: int
) -> None:
    progress, seen = Progress(manifests.POOL, schedule.WINDOWS, schedule.BEGIN), Seen()
    pacer = Pacer(progress, seen, factor)
    progress.announce("x" * round(1 / pace.READING))
    pacer.pause_for_announcements()
    pacer.pause_for_announcements()
    assert naps.now == pytest.approx(seconds)
    assert set(seen.times) == ({schedule.BEGIN} if factor else set())


def test_a_flood_of_announcements_does_not_hold_up_the_demo(naps: Naps) -> None:
    progress = Progress(manifests.POOL, schedule.WINDOWS, schedule.BEGIN)
    for _ in range(pace.MOST_PAUSES + 1):
        progress.announce("A call failed.")
    Pacer(progress, Screen(), 1).pause_for_announcements()
    assert naps.now == 0
