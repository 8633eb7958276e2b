"""Decides when a node or a workload is tried again after a move has gone back.

A return does not show whether the new node, the workload or something else is at fault. So nothing is
halted. What has failed waits for the next window, and all other nodes are still rotated.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Final

from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.timetable import Timetable, last_start

MAX_ATTEMPTS: Final = 2
"""The number of returns after which a node or a workload waits for the node's last window."""
MAX_RETURNS_IN_A_ROW: Final = 2
"""The number of returns without a success in between that end a NodePool's window."""


def returns_of_workloads(pools: Iterable[Pool], workloads: frozenset[str]) -> list[list[Return]]:
    """Return, for each of ``workloads`` that has failed in a move, the returns that it has caused."""
    found: dict[str, list[Return]] = {}
    for pool in pools:
        for each in pool.returns.moves:
            for key in each.workloads:
                if key in workloads:
                    found.setdefault(key, []).append(each)
    return list(found.values())


def next_attempt_at(timetable: Timetable, claim: Claim, returns: Sequence[Return]) -> datetime:
    """Return from when the node may be rotated, after ``returns`` of the node or of one of its workloads."""
    calendar = timetable.calendar
    failed_at = max(each.at for each in returns)
    last = last_start(timetable.policy, claim)
    last_window_opens = calendar.last_window(last)[0] if last < calendar.end else NEVER
    if last_window_opens <= failed_at:
        return calendar.window_over(failed_at)
    if len(returns) >= MAX_ATTEMPTS:
        return last_window_opens
    # If the windows never close, the next one could begin after the node's last one.
    return min(calendar.window_over(failed_at), last_window_opens)


def window_ended_until(timetable: Timetable, pool: Pool) -> datetime:
    """Return the end of the window in which the NodePool has had too many returns in a row, or ALWAYS."""
    latest = pool.returns_in_a_row[-MAX_RETURNS_IN_A_ROW:]
    if len(latest) < MAX_RETURNS_IN_A_ROW:
        return ALWAYS
    # That window is over already if the first of these returns happened in an earlier one.
    return timetable.calendar.window_over(latest[0].at)


def is_in_last_window(timetable: Timetable, claim: Claim, at: datetime) -> bool:
    """Return whether the node has no usable window after the one that is open at the given time."""
    return timetable.windows_left(claim, at) <= 1
