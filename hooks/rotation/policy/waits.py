"""Lists the waits that failed attempts and returns ask for.

:meth:`hooks.rotation.policy.timetable.Timetable.next_attempt` combines them, and cuts them short for a node
that is running out of time. :mod:`hooks.rotation.trust.returns` ends a wait whose evidence is gone.

- A newer revision ends a wait, unless the workload has a fault of its own. If no node has the failed
  revision, one successor is launched in each window to look for a newer one.
- In a node's last window, it is tried again after ``retryBackoff``, which doubles with each return. A
  workload that the attempt took down for a fault of its own gets only one move in a window. So does a
  revision that is at fault, but a successor looks for a newer one after each back-off.
- The drift deadline ends a wait unless the revision is at fault, and the count of returns begins again.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto
from itertools import pairwise
from typing import Final

from hooks.rotation.model.blame import blame, returns_against_the_revision, witnesses_of
from hooks.rotation.model.durations import ALWAYS, NEVER, SECOND, add_clamped
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy, Safety
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.policy.schedule import backoff, backoff_steps, failure_pause
from hooks.rotation.policy.windows import OpenTime

type WindowOver = Callable[[datetime], datetime]
"""Returns the end of the window that is open at a time, or that time if none is open."""

_MIN_RETRY_PAUSE: Final = timedelta(seconds=10)
"""The pause that keeps ``failurePause: 0s`` from repeating an attempt that fails at once in a loop."""
_REST_OF_THE_WEEK: Final = timedelta(days=6)


class Scope(Enum):
    """What a wait follows."""

    ATTEMPT = auto()
    """An attempt of the node has failed without a return."""
    NODE = auto()
    """A move of the node has gone back."""
    WORKLOAD = auto()
    """One of the node's workloads has failed in the move of any node."""
    NODEPOOL = auto()
    """The returns of one window have a cause that concerns all nodes."""
    REVISION = auto()
    """Returns leave no doubt that the NodePool's new revision is at fault."""


@dataclass(frozen=True, slots=True)
class Wait:
    """The time before which a node is not tried again, and the reason for it."""

    scope: Scope = Scope.ATTEMPT
    until: datetime = ALWAYS
    earliest: datetime = ALWAYS
    """The end of the wait in a node's last window."""
    returns: Sequence[Return] = ()
    """The returns that the wait follows, oldest first."""
    points_to: Cause = Cause.UNKNOWN


NO_WAIT: Final = Wait()


def backoff_end(policy: Policy, claim: Claim) -> datetime:
    """Return when the whole back-off after the node's last failed attempt ends, or ALWAYS if none failed."""
    if claim.state is not ClaimState.FAILED:
        return ALWAYS
    return add_clamped(claim.failed_at, backoff(policy, claim.failed_attempts))


def wait_after_attempt(
    policy: Policy, open_time: OpenTime, window_over: WindowOver, claim: Claim
) -> Wait:
    """Return the back-off of a NodeClaim whose state is ``failed``."""
    if claim.failed_at == ALWAYS:
        return NO_WAIT
    # A back-off that outlasts the window of the failure would waste the rest of that window. The longest of
    # the earlier back-offs that ends in it applies instead.
    retries = [add_clamped(claim.failed_at, step) for step in backoff_steps(policy)]
    windows = open_time.between(claim.failed_at, add_clamped(claim.failed_at, SECOND))
    in_time = (retry for window in windows for retry in retries if retry < window.end)
    until = min(backoff_end(policy, claim), max(in_time, default=NEVER))
    # Consolidation may have put the Pods back, so each retry would disrupt them twice more.
    if claim.moved_in_vain:
        until = max(until, window_over(claim.failed_at))
    pause = max(failure_pause(policy), _MIN_RETRY_PAUSE)
    return Wait(Scope.ATTEMPT, until, add_clamped(claim.failed_at, pause))


def wait_after_returns(
    policy: Policy,
    window_over: WindowOver,
    scope: Scope,
    returns: Sequence[Return],
    deadline: datetime,
) -> Wait:
    """Return the wait of a node or a workload: until the next window, and after that for a week.

    Each attempt can take a workload down, so more frequent ones would do more harm than good. The count
    begins again at the node's drift ``deadline``.
    """
    latest = returns[-1].at
    until = window_over(latest)
    # Moves that share a workload go back together, so only the last return of each attempt counts.
    pause = backoff(policy, 1)
    earlier = (a for a, b in pairwise(returns) if a.claim == b.claim or b.at - a.at >= pause)
    attempts = [*earlier, returns[-1]]
    earliest = add_clamped(latest, backoff(policy, len(_of_latest_window(window_over, attempts))))
    # An outage for the workload's own fault would only be repeated, even in a last window.
    if any(each.is_outage and each.points_to is Cause.WORKLOAD for each in returns[-1].failures):
        earliest = max(earliest, until)
    counted = [each for each in attempts if latest < deadline or each.at >= deadline]
    if len(counted) > 1:
        until = _next_week(window_over, latest)
    return Wait(scope, until, earliest, returns)


def waits_of_the_nodepool(policy: Policy, window_over: WindowOver, pool: Pool) -> Iterator[Wait]:
    """Yield the waits of all nodes, if the NodePool's returns point to more than single workloads."""
    if against := returns_against_the_revision(pool.returns):
        # A second move in the same window would meet the same revision.
        until = window_over(against[-1].at)
        earliest = until
        yield Wait(Scope.NODEPOOL, until, earliest, against, Cause.REVISION)
        if leave_no_doubt(against, policy.safety):
            until = _next_week(window_over, against[-1].at)
            yield Wait(Scope.REVISION, until, earliest, against, Cause.REVISION)
    # Without a changed revision, a success in between shows that the NodePool works.
    returns = _of_latest_window(window_over, [e for e in pool.returns_in_a_row if not e.superseded])
    cause = blame(witnesses_of(returns))
    if cause is not Cause.WORKLOAD:
        pause = backoff(policy, 1)
        earliest = add_clamped(returns[-1].at, pause)
        until = window_over(returns[0].at)
        # Each attempt can take a workload down, so trouble that has outlasted a back-off ends the window.
        earlier = (each for each in returns if returns[-1].at - each.at >= pause)
        if cause is Cause.SURROUNDINGS and blame(witnesses_of(earlier)) is Cause.WORKLOAD:
            until = earliest
        # The forceful fallback would meet the same trouble without a way back.
        earliest = until if policy.fallback else min(earliest, until)
        yield Wait(Scope.NODEPOOL, until, earliest, returns, cause)


def leave_no_doubt(against: Sequence[Return], safety: Safety) -> bool:
    """Return whether the returns that point to a revision cannot have another explanation."""
    # Pods that fail together, and recover as they go back, may just have lost their database for a while.
    is_repeated = against[-1].at - against[0].at > safety.recovery_timeout
    return is_repeated or any(failure.is_rejected for each in against for failure in each.failures)


def returns_of_workloads(pools: Iterable[Pool], workloads: frozenset[str]) -> list[list[Return]]:
    """Return, for each of ``workloads`` that has failed in a move, the returns that it has caused."""
    found: dict[str, list[Return]] = {}
    returns = (each for pool in pools for each in pool.returns.standing)
    for each in sorted(returns, key=lambda each: each.at):
        for key in workloads.intersection(each.workloads):
            found.setdefault(key, []).append(each)
    return [found[key] for key in sorted(found)]


def _of_latest_window(window_over: WindowOver, returns: Sequence[Return]) -> list[Return]:
    return [each for each in returns if returns[-1].at <= window_over(each.at)]


def _next_week(window_over: WindowOver, at: datetime) -> datetime:
    """Return a time shortly before the same window opens a week later."""
    return add_clamped(window_over(at), _REST_OF_THE_WEEK)
