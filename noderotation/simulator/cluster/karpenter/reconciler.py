"""What Karpenter's controllers have in common: the context, and waking up in time.

Leaves when to look to :mod:`noderotation.simulator.cluster.controllers.leveltriggered`.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta

from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.karpenter.context import Context


class Reconciler(LevelTriggeredController):
    """A controller that looks at everything of its kinds at once."""

    def __init__(self, context: Context) -> None:
        """Begin with everything unseen."""
        super().__init__(context.store, context.clock)
        self.context = context
        self._timers: dict[str, datetime] = {}
        self._origin = context.clock.now()
        self._tick: datetime | None = None
        """The beat for which a controller that looks only every so often is waiting."""

    def next_tick(self, period: timedelta) -> datetime:
        """Return the next beat, counted from the controller's start."""
        beats = (self.clock.now() - self._origin) // period + 1
        return self._origin + beats * period

    def has_ticked(self, period: timedelta) -> bool:
        """Return whether the awaited beat has come, and otherwise look again when it comes."""
        self._tick = self._tick or self.next_tick(period)
        if not self.is_due(self._tick):
            return False
        self._tick = None
        return True

    def has_taken(self, key: str, usual: timedelta, delay: timedelta = timedelta()) -> bool:
        """Return whether something that takes a while is done, and otherwise look again when it is.

        Its time is drawn once, around ``usual``, when it is first heard of. It begins again if that is lost.
        """
        if key not in self._timers:
            self._timers[key] = self.clock.now() + self.context.vary(usual) + delay
        if not self.is_due(self._timers[key]):
            return False
        del self._timers[key]
        return True

    def wake_at_next(self, now: datetime, moments: Iterable[datetime | None]) -> None:
        """Look again at the first of these moments that is still to come."""
        for moment in moments:
            if moment is not None and moment > now:
                self.wake_at(moment)
