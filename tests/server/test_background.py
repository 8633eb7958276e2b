from __future__ import annotations

import gc
import queue
import threading
from functools import partial

import pytest
from gunicorn.config import Config
from gunicorn.glogging import Logger
from typing_extensions import override

from hooks.server.background import MAX_PAUSES, BackgroundTasks


def test_background_tasks_hold_up_nobody_and_are_run_in_their_order() -> None:
    tasks = BackgroundTasks(Logger(Config()))
    goes_on, done = threading.Event(), threading.Event()
    ran: list[str] = []

    def first() -> None:
        assert goes_on.wait(10)
        ran.append("first")

    def second() -> None:
        ran.append("second")
        done.set()

    tasks(first)
    tasks(second)
    assert ran == []
    goes_on.set()
    assert done.wait(10)
    assert ran == ["first", "second"]


@pytest.mark.parametrize("error", [ValueError, SystemExit])
def test_one_that_fails_is_told_and_the_next_one_is_run(
    capsys: pytest.CaptureFixture[str], error: type[BaseException]
) -> None:
    tasks, done = BackgroundTasks(Logger(Config())), threading.Event()

    def fails() -> None:
        raise error("on purpose")

    tasks(fails)
    tasks(done.set)
    assert done.wait(10)
    assert "on purpose" in capsys.readouterr().err


def test_a_pause_precedes_each_job_until_the_server_shuts_down() -> None:
    tasks = BackgroundTasks(Logger(Config()), pause=3600)
    first, second = threading.Event(), threading.Event()
    tasks(first.set)
    tasks(second.set)
    assert not first.wait(0.2)
    tasks.stop_pausing()
    assert second.wait(10)


def test_so_many_may_wait_and_those_beyond_are_dropped_aloud(
    capsys: pytest.CaptureFixture[str],
) -> None:
    tasks = BackgroundTasks(Logger(Config()), pause=0, most=2)
    begun, goes_on = threading.Event(), threading.Event()
    ran: queue.Queue[int] = queue.Queue()

    def first() -> None:
        begun.set()
        assert goes_on.wait(10)

    tasks(first)
    assert begun.wait(10)
    for number in range(3):
        tasks(partial(ran.put, number))
    assert "Dropped a background job" in capsys.readouterr().err
    goes_on.set()
    assert [ran.get(timeout=10), ran.get(timeout=10)] == [0, 1]
    tasks(partial(ran.put, 3))
    assert ran.get(timeout=10) == 3, "there is room again, and the third one is gone"


def test_a_queued_job_adds_no_objects_for_the_garbage_collector_to_scan() -> None:
    tasks, jobs, done = BackgroundTasks(Logger(Config()), pause=3600), 5000, threading.Event()
    job, before = threading.Event().set, len(gc.get_objects())
    for _ in range(jobs):
        tasks(job)
    added = len(gc.get_objects()) - before
    tasks(done.set)
    tasks.stop_pausing()
    assert done.wait(10)
    assert added < jobs


class CountedPauses(threading.Event):
    """Replaces the waits before a job. A request arrives during each of the first ``busy`` waits."""

    def __init__(self, tasks: BackgroundTasks, busy: int) -> None:
        super().__init__()
        self.tasks, self.busy, self.count = tasks, busy, 0

    @override
    def wait(self, timeout: float | None = None) -> bool:
        self.count += 1
        if self.count <= self.busy:
            self.tasks.note_request()
        return False


@pytest.mark.parametrize(("busy", "pauses"), [(0, 1), (3, 4), (1000, MAX_PAUSES)])
def test_a_job_waits_until_requests_stop_but_not_forever(
    monkeypatch: pytest.MonkeyPatch, busy: int, pauses: int
) -> None:
    tasks = BackgroundTasks(Logger(Config()))
    waits = CountedPauses(tasks, busy)
    monkeypatch.setattr(tasks, "_shutting_down", waits)
    seen: queue.Queue[int] = queue.Queue()
    tasks(lambda: seen.put(waits.count))
    assert seen.get(timeout=10) == pauses
