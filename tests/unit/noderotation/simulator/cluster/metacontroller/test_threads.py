"""Threads that start and end together."""

import threading
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from noderotation.simulator.cluster.metacontroller.clientgo.threads import ThreadGroup


def test_who_waits_for_the_group_while_a_thread_is_about_to_start_waits_for_that_one_too(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    threads, about_to, goes_on = (
        ThreadGroup("threads", lambda: None),
        threading.Event(),
        threading.Event(),
    )
    start, ran = threading.Thread.start, threading.Event()

    def start_slowly(thread: threading.Thread) -> None:
        if thread.name == "threads/late":
            about_to.set()
            assert goes_on.wait(30)
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", start_slowly)
    with ThreadPoolExecutor(2) as others:
        starting = others.submit(threads.start, "late", ran.set)
        assert about_to.wait(30)
        joining = others.submit(threads.join, 30)
        wait([joining], 0.2)
        goes_on.set()
        starting.result()
        assert joining.result() == []
    assert ran.is_set()
