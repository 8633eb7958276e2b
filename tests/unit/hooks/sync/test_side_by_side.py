"""A pass that waits for the API server holds up no other one."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

from tests.support.hook_calls.calls import hook_of, live_of
from tests.support.hook_calls.fixtures import NODEPOOL, load


@pytest.mark.parametrize("name", ["starts-in-the-window", "host-attaches-the-volume"])
def test_two_passes_wait_for_each_of_their_reads_at_once(name: str) -> None:
    fixture, both = load(NODEPOOL, name), Barrier(2)

    def meet(_verb: str, _name: str) -> None:
        both.wait(timeout=60)

    def one_pass(_: int) -> list[str]:
        live = live_of(fixture)
        live.fault = meet
        hook_of(fixture, live)(fixture.body, deadline=0.0)
        return live.reads

    with ThreadPoolExecutor(2) as threads:
        first, second = threads.map(one_pass, range(2))
    assert first == second != []
