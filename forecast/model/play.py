"""All pools of a cluster, played on one clock: they wait for each other where they share workloads."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from forecast.model.agenda import MOST_TURNS, Agenda, Progress, TooLarge
from forecast.model.course import Course
from forecast.model.life import Assumptions, Cause, Life
from hooks.rotation.model.objects import Observation
from hooks.rotation.policy.governance import Governance
from hooks.rotation.policy.schedule import known
from hooks.rotation.steps.start import NOT_GOVERNED

_SPAN_GROWTH: Final = 8


@dataclass(frozen=True, slots=True)
class Outset:
    """A pool that some policy selects, as a forecast finds it."""

    obs: Observation
    governance: Governance
    lives: tuple[Life, ...]


def play(
    outsets: Sequence[Outset], now: datetime, assumed: Assumptions, progress: Progress | None = None
) -> dict[str, list[Life]]:
    """What becomes of the nodes of each pool; raises :class:`TooLarge`. The outsets stay as they are."""
    if sum(_fewest_turns(outset, assumed.span) for outset in outsets) > MOST_TURNS:
        raise TooLarge
    agenda, until = Agenda(now), now + assumed.span
    courses: list[Course] = []
    found = {}
    for outset in outsets:
        lives = [replace(life, attempts=[]) for life in outset.lives]
        policy = outset.governance.policy
        if policy is None:
            _left_to_expire(lives, outset.governance, until)
        else:
            courses.append(Course(outset.obs, policy, assumed, agenda, courses))
            courses[-1].begin(lives)
            lives = courses[-1].lives
        found[outset.obs.pool.name] = lives
    agenda.run(until, progress)
    return found


def play_until(
    outsets: Sequence[Outset], now: datetime, assumed: Assumptions, watched: Callable[[Life], bool]
) -> dict[str, list[Life]]:
    """Simulate only until every ``watched`` node has started or expired, and return the nodes by NodePool.

    The simulation also ends after ``assumed.span``, and before it would become too large.
    """
    span = timedelta(minutes=1)
    played: dict[str, list[Life]] = {}
    with suppress(TooLarge):
        while True:
            played = play(outsets, now, replace(assumed, span=min(span, assumed.span)))
            lives = (life for lives in played.values() for life in lives if watched(life))
            if span >= assumed.span or all(life.turn for life in lives):
                break
            span *= _SPAN_GROWTH
    return played


def _fewest_turns(outset: Outset, span: timedelta) -> int:
    lifetime, until = known(outset.obs.pool.expire_after), outset.obs.now + span
    if lifetime is None or outset.governance.policy is None:
        return 0
    ends = (life.deadline for life in outset.lives if life.deadline and life.deadline < until)
    return sum(min(until - end, span) // max(lifetime, timedelta(seconds=1)) for end in ends)


def _left_to_expire(lives: list[Life], governance: Governance, until: datetime) -> None:
    cause = Cause(NOT_GOVERNED[governance.kind], ", ".join(governance.names))
    for life in lives:
        if life.deadline is not None and life.deadline < until and not life.claim.deleting:
            life.missed, life.cause = True, cause
