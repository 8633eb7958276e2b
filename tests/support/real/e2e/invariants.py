"""Keeps a time-out from hiding a safety violation, because a test that timed out is replayed."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from noderotation.simulator.verdict.checks import ALWAYS, complaints
from noderotation.simulator.verdict.history import Change
from tests.support.real.e2e.replay import TIMEOUTS
from tests.support.scenarios.apps import RACES
from tests.support.scenarios.comparison import pools

SAFETY = tuple(check for check in ALWAYS if check not in RACES)
"""The invariants that apply to an unfinished history, except those that count spare nodes."""


def violations(changes: Sequence[Change]) -> list[object]:
    """Return each violation of a safety invariant in a history."""
    return [each for pool in pools(changes) for each in complaints(changes, pool, SAFETY)]


@contextmanager
def checked_on_timeout(history: Callable[[], Sequence[Change]]) -> Iterator[None]:
    """Turn a time-out into a failed assertion if the history so far violates a safety invariant.

    A scenario's own exemptions do not apply here. In doubt, the test is not replayed.
    """
    try:
        yield
    except TIMEOUTS as timeout:
        if found := violations(tuple(history())):
            raise AssertionError(f"timed out after a safety violation: {found}") from timeout
        raise
