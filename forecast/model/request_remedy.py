"""Find a mild set of changes with which a rotation request meets its deadline, by simulating the changes.

The search first makes every change at full strength, which shows how many nodes can be in time at all. It
then weakens or drops one change after the other, as long as the same nodes stay in time.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, Final, NamedTuple

from forecast.model.policy_changes import SHORT_PAUSE, ever_wider_windows
from forecast.model.remedies import with_policy
from forecast.model.simulation import InitialPoolState
from hooks.rotation.model.durations import format_manifest_duration
from hooks.rotation.model.policy import Policy

_PARALLELISMS: Final = (2, 4, 8, 16, 50)
_MAX_SIMULATED_NODES: Final = 10_000
"""After so many nodes in all trials together, the remaining changes stay at full strength."""


class Change(NamedTuple):
    """New values for fields of one RotationPolicy or NodePool, with an instruction for the user."""

    kind: str
    name: str
    description: str
    values: Mapping[str, Any]


def find_changes(
    states: Sequence[InitialPoolState],
    late: frozenset[str],
    by: datetime,
    late_with: Callable[[Sequence[InitialPoolState]], frozenset[str]],
) -> tuple[list[Change], frozenset[str]]:
    """Return the changes that save the most of the ``late`` NodeClaims, and those that are still late.

    ``late_with`` simulates the NodePools, and returns the requested NodeClaims that still exist at ``by``.
    """
    ladders = [ladder for ladder in _ladders(states, late, by) if ladder]
    chosen: list[Change | None] = [ladder[-1] for ladder in ladders]
    best = late_with(_changed(states, chosen)) if ladders else late
    if len(best) >= len(late):
        return [], late
    trials = _MAX_SIMULATED_NODES // sum(len(state.lives) for state in states)
    for index, ladder in enumerate(ladders):
        for milder in (None, *ladder[:-1])[: max(trials, 0)]:
            trials -= 1
            tried = [*chosen[:index], milder, *chosen[index + 1 :]]
            if (result := late_with(_changed(states, tried))) <= best:
                chosen, best = tried, result
                break
    return [change for change in chosen if change], best


def _ladders(
    states: Sequence[InitialPoolState], late: Collection[str], by: datetime
) -> Iterator[list[Change]]:
    """Yield the ever stronger variants of each change. The change that is best avoided comes first."""
    now = states[0].obs.now
    behind = [s for s in states if any(n.claim.name in late and not n.skip_cause for n in s.lives)]
    for policy in filter(None, dict.fromkeys(state.governance.policy for state in behind)):
        yield from _policy_ladders(policy, now, by)
    for pool in (state.obs.pool for state in behind if state.obs.pool.freeze is not None):
        description = "end the pause with `noderotation pause POOL --cancel`"
        yield [Change("NodePool", pool.name, description, {"freeze": None})]


def _policy_ladders(policy: Policy, now: datetime, by: datetime) -> Iterator[list[Change]]:
    def change(description: str, **values: object) -> Change:
        return Change("RotationPolicy", policy.name, description, values)

    yield [change(text, windows=windows) for text, windows in ever_wider_windows(policy)]
    if policy.cooldown_after > SHORT_PAUSE:
        pause = format_manifest_duration(SHORT_PAUSE)
        yield [change(f"set surge.cooldownAfter to {pause}", cooldown_after=SHORT_PAUSE)]
    yield [
        change(f"set surge.parallelism to {lanes}", parallelism=lanes)
        for lanes in _PARALLELISMS
        if lanes > policy.parallelism and not policy.recreate
    ]
    kept = tuple(each for each in policy.exclusions if each.end <= now or by <= each.start)
    if kept != policy.exclusions:
        yield [change("remove the exclusions that begin before the deadline", exclusions=kept)]
    if policy.suspend:
        yield [change("set suspend to false", suspend=False)]
    if policy.dry_run:
        yield [change("set dryRun to false", dry_run=False)]


def _changed(
    states: Sequence[InitialPoolState], changes: Iterable[Change | None]
) -> Sequence[InitialPoolState]:
    for change in filter(None, changes):
        states = [_with_change(state, change) for state in states]
    return states


def _with_change(state: InitialPoolState, change: Change) -> InitialPoolState:
    pool, policy = state.obs.pool, state.governance.policy
    if (change.kind, change.name) == ("NodePool", pool.name):
        return replace(state, obs=replace(state.obs, pool=replace(pool, **change.values)))
    if policy is not None and (change.kind, change.name) == ("RotationPolicy", policy.name):
        return with_policy(state, replace(policy, **change.values))
    return state
