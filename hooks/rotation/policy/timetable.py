"""Gives each node of a NodePool its last start, its usable windows and its planned window.

Every rule about the time of a rotation reads this timetable. docs/sizing.md explains it.
"""

from __future__ import annotations

from bisect import bisect_left
from datetime import datetime, timedelta
from typing import Final

from hooks.lazy import lazy
from hooks.rotation.model.durations import ALWAYS, NEVER, SECOND, add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.calendar import MIN_OPEN_TIME, Calendar, calendar_of
from hooks.rotation.policy.schedule import (
    backoff,
    compute_schedule,
    deadline,
    failure_pause,
    max_rotation_time,
)

_MIN_RETRY_PAUSE: Final = timedelta(seconds=10)
"""The pause that keeps ``failurePause: 0s`` from repeating an attempt that fails at once in a loop."""


def last_start(policy: Policy, claim: Claim) -> datetime:
    """Return the last time at which the longest rotation can start and still end before the node expires."""
    expiry = deadline(claim)
    grace = claim.termination_grace_period
    return NEVER if expiry is None else add_clamped(expiry, -max_rotation_time(policy, grace))


def backoff_end(policy: Policy, claim: Claim) -> datetime:
    """Return when the whole back-off after the node's last failed attempt ends, or ALWAYS if none failed."""
    if claim.state is not ClaimState.FAILED or not isinstance(claim.failed_at, datetime):
        return ALWAYS
    return add_clamped(claim.failed_at, backoff(policy, claim.retry_count))


class Timetable:
    """The timetable of one NodePool. It is valid for the UTC date of ``today``."""

    def __init__(self, policy: Policy, pool: Pool, today: datetime) -> None:
        self.policy = policy
        self.pool = pool
        self._today = today
        self.schedule = compute_schedule(policy, pool, today)
        self._due: dict[object, tuple[datetime, datetime, datetime]] = {}

    @lazy
    def calendar(self) -> Calendar:
        """The policy's usable maintenance windows."""
        return calendar_of(self.policy, self._today, self.schedule.stretch)

    def new_node(self, created: datetime) -> Claim:
        """Return a NodeClaim without a name, as the NodePool would create it at the given time."""
        life = self.pool.expire_after
        grace = self.pool.termination_grace_period
        return Claim("", "", created, expire_after=life, termination_grace_period=grace)

    def windows_left(self, claim: Claim, now: datetime) -> int:
        """Return the number of the node's usable windows that have not closed yet."""
        return self.calendar.count(now, last_start(self.policy, claim))

    def planned_start(self, claim: Claim, now: datetime) -> datetime:
        """Return the first moment in the node's planned window at which its rotation may start."""
        return self.calendar.first_open(max(now, self.due_at(claim, now), self.retry_at(claim)))

    def retry_at(self, claim: Claim) -> datetime:
        """Return when a failed node may be tried again. No back-off outlasts the node's last window."""
        end = backoff_end(self.policy, claim)
        if not isinstance(claim.failed_at, datetime):
            return end
        # Consolidation may have put the Pods back, so each retry would disrupt them twice more.
        if claim.moved_in_vain:
            end = max(end, self.calendar.window_over(claim.failed_at))
        paused = add_clamped(claim.failed_at, max(failure_pause(self.policy), _MIN_RETRY_PAUSE))
        opens, _ = self.calendar.last_window(last_start(self.policy, claim))
        return min(end, max(paused, opens))

    def due_at(self, claim: Claim, now: datetime) -> datetime:
        """Return the time from which the node is due for its age, or NEVER."""
        key = claim.created, claim.expire_after, claim.termination_grace_period
        if (times := self._due.get(key)) is None:
            times = self._due[key] = self._due_times(claim)
        usual, early, exclusion_end = times
        return early if now < exclusion_end else usual

    def _due_times(self, claim: Claim) -> tuple[datetime, datetime, datetime]:
        """Return the usual due time, the due time while an exclusion lies ahead, and that exclusion's end."""
        policy = self.policy
        calendar = self.calendar
        last = last_start(self.policy, claim)
        if policy.age_threshold is not None:
            usual = add_clamped(claim.created, policy.age_threshold + SECOND)
        else:
            usual = (
                NEVER if last is NEVER else add_clamped(last, SECOND - self.schedule.window_lead)
            )
        if last >= calendar.end:
            return usual, usual, ALWAYS
        # If the windows never close, the formula already waits until the last minutes.
        if policy.is_auto and not self.schedule.continuous:
            usual = max(usual, self._gains_from(claim, last))
        if not (policy.by_calendar or calendar.exclusions):
            return usual, usual, ALWAYS
        counted = max(calendar.few_left_from(last, policy.chances), self._gains_from(claim, last))
        if policy.by_calendar:
            return counted, counted, ALWAYS
        # Neither the formula nor a fixed age knows that an exclusion takes windows away.
        begun = bisect_left(calendar.exclusions, deadline(claim) or NEVER, key=lambda e: e.start)
        end = calendar.exclusions[begun - 1].end if begun else ALWAYS
        return usual, min(usual, counted) if counted < end else usual, end

    def _gains_from(self, claim: Claim, last: datetime) -> datetime:
        """Return the time from which the successor gets a later last window, or the node cannot wait."""
        calendar = self.calendar
        life = self.schedule.expire_after
        grown = calendar.window_over(claim.created)
        if life is None:
            return grown
        (opens, closes) = calendar.last_window(last)
        following = calendar.next_usable(last)
        # A successor that is created at this time expires just as the following window opens.
        reaches = add_clamped(following, -life)
        # In its last window, a node waits if its successor would otherwise just miss that window.
        survives = add_clamped(reaches, self.policy.ready_timeout)
        anyway = survives if opens < survives <= closes else opens
        gains = add_clamped(reaches, self.schedule.max_rotation_time)
        # A gain that arises only in the middle of a window is so small that it tends to cost one more
        # rotation. It is worth that price to a node that would otherwise expire in an exclusion.
        if self.policy.by_calendar and following - opens <= self.schedule.period + MIN_OPEN_TIME:
            gains = calendar.window_over(add_clamped(gains, -SECOND))
        return max(grown, min(gains, anyway))
