"""The time in a state of the search. It advances in a few phases, so that the states stay few."""

from functools import cache
from typing import Final

from tests.support.journeys.surroundings import later
from tests.support.search.state import State

CLOCK: Final = (
    "2026-11-29T20:00:00Z",
    "2026-11-29T20:05:30Z",
    "2026-11-29T20:16:30Z",
    "2026-11-29T20:47:00Z",
    "2026-11-29T22:30:00Z",
    "2026-11-29T22:40:00Z",
    "2026-11-29T22:50:00Z",
    "2026-11-29T23:10:00Z",
)
"""The phases of time: at first; past readyTimeout; past the pauses; past the backoff; the window
shut; past readyTimeout then; and two more, in which the last verifications end."""
LAST: Final = 4
"""The last phase of a search; only what comes to rest afterwards goes on to the very last."""


def now_of(state: State) -> str:
    """Return the time in the state."""
    return time_at(state.phase, state.seconds)


@cache
def time_at(phase: int, seconds: int) -> str:
    """Return the time that is some seconds into a phase."""
    return later(CLOCK[phase], seconds) if seconds else CLOCK[phase]


def in_next_phase(state: State) -> State:
    """Return the state at the beginning of the next phase."""
    return state._replace(phase=state.phase + 1, seconds=0)
