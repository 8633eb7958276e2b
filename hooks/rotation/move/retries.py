"""Decides when a node or a workload is tried again after a move has gone back.

What has failed waits for the next window. The other nodes wait only if :mod:`hooks.rotation.health.blame`
finds that the returns concern the whole NodePool.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Final

from hooks.rotation.health.blame import Witness, against_the_revision, blame
from hooks.rotation.model.durations import ALWAYS, NEVER, add_clamped
from hooks.rotation.model.moves import FailedWorkload, Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.policy.schedule import backoff
from hooks.rotation.policy.timetable import Timetable, last_start

MAX_ATTEMPTS: Final = 2
"""The number of returns after which a node or a workload waits for the node's last window."""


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
    last_window_opens = _last_window_opens(timetable, claim)
    if last_window_opens <= failed_at:
        return calendar.window_over(failed_at)
    if len(returns) >= MAX_ATTEMPTS:
        return last_window_opens
    # If the windows never close, the next one could begin after the node's last one.
    return min(calendar.window_over(failed_at), last_window_opens)


def _last_window_opens(timetable: Timetable, claim: Claim) -> datetime:
    last = last_start(timetable.policy, claim)
    return timetable.calendar.last_window(last)[0] if last < timetable.calendar.end else NEVER


def slow_anywhere(reader: Reader) -> dict[str, str]:
    """Return the key of each workload that a return has not helped, with the image that it had tried."""
    return dict(entry for pool in reader.pools() for entry in pool.slow_anywhere)


def witnesses_of(returns: Iterable[Return]) -> list[Witness]:
    """Return the workloads that have failed in the returns."""
    return [
        Witness(
            failure.key,
            each.successor,
            failure.points_to,
            "" if each.revision is None else each.revision.image,
            changes_revision=each.revision is not None,
            works_on_old_node=failure.works_on_old_node,
        )
        for each in returns
        # An older release has recorded no causes.
        for failure in each.failures or (FailedWorkload(each.claim),)
    ]


def _returns_against_the_revision(pool: Pool) -> list[Return]:
    returns = [each for each in pool.returns.moves if each.revision is not None]
    witnesses = set(against_the_revision(witnesses_of(returns)))
    return [each for each in returns if witnesses.intersection(witnesses_of((each,)))]


def return_against_the_revision(pool: Pool, safety: Safety) -> Return | None:
    """Return the last of the returns that leave no doubt that the new revision is at fault, or None."""
    returns = _returns_against_the_revision(pool)
    if not returns:
        return None
    # Pods that fail together, and recover as they go back, may just have lost their database for a while.
    is_repeated = returns[-1].at - returns[0].at > safety.recovery_timeout
    is_rejected = any(failure.is_rejected for each in returns for failure in each.failures)
    return returns[-1] if is_repeated or is_rejected else None


def nodepool_waits_until(timetable: Timetable, pool: Pool) -> tuple[datetime, Cause]:
    """Return until when the returns of one window keep all nodes from being rotated, and what is to blame."""
    window_over = timetable.calendar.window_over
    wait = ALWAYS, Cause.WORKLOAD
    if blaming := _returns_against_the_revision(pool):
        wait = window_over(blaming[-1].at), Cause.REVISION
    # Without a changed revision, a success in between shows that the NodePool works.
    in_a_row = pool.returns_in_a_row
    returns = [each for each in in_a_row if in_a_row[-1].at <= window_over(each.at)]
    cause = blame(witnesses_of(returns))
    if cause is Cause.WORKLOAD:
        return wait
    until = window_over(returns[0].at)
    if cause is Cause.SURROUNDINGS:
        pause = backoff(timetable.policy, 1)
        # Each attempt can take a workload down, so trouble that has outlasted a back-off ends the window.
        earlier = (each for each in returns if returns[-1].at - each.at >= pause)
        if blame(witnesses_of(earlier)) is Cause.WORKLOAD:
            until = add_clamped(returns[-1].at, pause)
    return wait if wait[0] >= until else (until, cause)


def revision_blocks_until(timetable: Timetable, latest: Return, claim: Claim) -> datetime:
    """Return until when the node waits for the repair of the revision that the return ``latest`` blames."""
    # Without a node of that revision, only a new successor in the next window can show a repair.
    gone = latest.revision_gone
    until = NEVER if gone is None else timetable.calendar.window_over(gone)
    # An expiry would take the Pods to the same revision, without a way back.
    return min(until, _last_window_opens(timetable, claim))


def is_in_last_window(timetable: Timetable, claim: Claim, at: datetime) -> bool:
    """Return whether the node has no usable window after the one that is open at the given time."""
    return timetable.windows_left(claim, at) <= 1
