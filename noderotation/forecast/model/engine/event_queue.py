"""The simulated clock of a forecast, which jumps from one scheduled event to the next."""

from collections.abc import Callable
from datetime import datetime
from heapq import heappop, heappush
from itertools import count
from typing import Final

type ProgressCallback = Callable[[float], None]
"""A callback that receives the fraction of the forecast period simulated so far, from 0 to 1."""

MAX_ATTEMPTS_AND_EXPIRIES: Final = 100_000
"""The maximum number of rotation attempts and node expiries, added together, in one forecast."""
_PROGRESS_INTERVAL: Final = 500


class ForecastTooLarge(Exception):
    """Raised when a forecast has too many rotation attempts and node expiries to simulate.

    The limit is :data:`MAX_ATTEMPTS_AND_EXPIRIES`.
    """

    def __init__(self) -> None:
        super().__init__(
            f"The plan would contain more than {MAX_ATTEMPTS_AND_EXPIRIES:,} rotation attempts and node"
            " expiries, which is too many to simulate."
        )


class EventQueue:
    """A simulated clock (``now``) and the queue of scheduled events, which run in order of time."""

    def __init__(self, now: datetime) -> None:
        self.now = now
        self._events: list[tuple[datetime, str, int, Callable[[], None]]] = []
        self._sequence = count()
        self._total_counted = 0

    def schedule_at(self, moment: datetime, action: Callable[[], None], rank: str = "") -> None:
        """Schedule ``action`` to run at the simulated time ``moment``.

        Among events at the same time, the event with the lower ``rank`` runs first.
        """
        # A moment in the past counts as now. Events with the same time and rank run in the order in which
        # they were scheduled.
        heappush(self._events, (max(moment, self.now), rank, next(self._sequence), action))

    def count_towards_limit(self) -> None:
        """Count one rotation attempt or node expiry towards the limit on the size of a forecast.

        Raise :class:`ForecastTooLarge` once the count exceeds :data:`MAX_ATTEMPTS_AND_EXPIRIES`.
        """
        self._total_counted += 1
        if self._total_counted > MAX_ATTEMPTS_AND_EXPIRIES:
            raise ForecastTooLarge

    def run(self, until: datetime, progress: ProgressCallback | None = None) -> None:
        """Run all events scheduled before ``until`` in order, advancing the simulated time to each event."""
        start_time = self.now
        while self._events and self._events[0][0] < until:
            self.now, _, sequence_number, action = heappop(self._events)
            action()
            if progress is not None and sequence_number % _PROGRESS_INTERVAL == 0:
                progress((self.now - start_time) / (until - start_time))
