"""What would help where time runs short: changes of the policy, each tried by planning again."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Final

from forecast.model import causes
from forecast.model.agenda import TooLarge
from forecast.model.life import Assumptions, Life
from forecast.model.play import Outset, play
from hooks.rotation.model.durations import format_setting
from hooks.rotation.model.objects import Policy, Window
from hooks.rotation.model.reasons import Reason

SHORT_OF_TIME: Final = frozenset({causes.WINDOWS_FULL, causes.NO_WINDOW, Reason.WORKLOAD_BUSY})
MOST_LIVES: Final = 2000
"""Nodes of a plan, times the pools that are short of time; beyond it nothing is tried."""
_DAY: Final = 24 * 60
_MOST_LANES: Final = 10
"""No more are suggested."""
_BRIEF: Final = timedelta(minutes=2)


@dataclass(frozen=True, slots=True)
class Remedy:
    """A change, and how many of the pool's nodes are late for want of time without it and with it."""

    change: str
    before: int
    after: int


def remedies(
    outsets: Sequence[Outset], played: Mapping[str, list[Life]], assumed: Assumptions
) -> dict[str, list[Remedy]]:
    """By pool, the changes after which fewer nodes of the whole cluster are late; the best first."""
    short = [outset for outset in outsets if _pressed(played[outset.obs.pool.name])]
    if len(short) * sum(map(len, played.values())) > MOST_LIVES:
        return {}
    return {
        outset.obs.pool.name: sorted(
            _tried(outset, outsets, played, assumed), key=lambda remedy: remedy.after
        )
        for outset in short
    }


def _tried(
    own: Outset, outsets: Sequence[Outset], played: Mapping[str, list[Life]], assumed: Assumptions
) -> Iterator[Remedy]:
    name, policy = own.obs.pool.name, own.governance.policy
    for change, other in () if policy is None else _changes(policy):
        changed = [
            replace(each, governance=replace(each.governance, policy=other))
            if each.governance.policy is policy
            else each
            for each in outsets
        ]
        with suppress(TooLarge):
            again = play(changed, own.obs.now, assumed)
            before, after = _pressed(played[name]), _pressed(again[name])
            if after < before and _late(again) <= _late(played) - (before - after):
                yield Remedy(change, before, after)


def _changes(policy: Policy) -> Iterator[tuple[str, Policy]]:
    if not policy.recreate and policy.parallelism < _MOST_LANES:
        lanes = min(2 * policy.parallelism, _MOST_LANES)
        yield f"set surge.parallelism to {lanes}", replace(policy, parallelism=lanes)
    if policy.age_threshold is None:
        more = policy.chances + 1
        yield f"set minRotationChances to {more}", replace(policy, chances=more)
    else:
        age = timedelta(minutes=policy.age_threshold / 2 // timedelta(minutes=1))
        yield f"set ageThreshold to {format_setting(age)}", replace(policy, age_threshold=age)
    if policy.cooldown_after > _BRIEF:
        brief = replace(policy, cooldown_after=_BRIEF)
        yield f"set surge.cooldownAfter to {format_setting(_BRIEF)}", brief
    longer = tuple(map(_doubled, policy.windows))
    if longer != policy.windows:
        ends = ", ".join(f"{window.end // 60:02}:{window.end % 60:02}" for window in longer)
        yield f"let maintenanceWindows end at {ends}", replace(policy, windows=longer)


def _doubled(window: Window) -> Window:
    length = (window.end - window.start) % _DAY or _DAY
    if 2 * length >= _DAY:
        return window
    return replace(window, end=(window.end + length) % _DAY or _DAY)


def _pressed(lives: Iterable[Life]) -> int:
    return sum(life.cause is not None and life.cause.code in SHORT_OF_TIME for life in lives)


def _late(played: Mapping[str, list[Life]]) -> int:
    return sum(life.cause is not None for lives in played.values() for life in lives)
