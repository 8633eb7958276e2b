"""Suggest RotationPolicy changes when the maintenance windows are too short or rare to rotate all nodes.

This module tests each change, such as a higher parallelism, by running the simulation again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Final

from forecast.model import causes
from forecast.model.event_queue import ForecastTooLarge
from forecast.model.simulated_node import Assumptions, SimulatedNode
from forecast.model.simulation import InitialPoolState, simulate
from hooks.rotation.model.durations import format_manifest_duration
from hooks.rotation.model.objects import Policy, Window
from hooks.rotation.model.reasons import Reason

SHORT_OF_TIME: Final = frozenset({causes.WINDOWS_FULL, causes.NO_WINDOW, Reason.WORKLOAD_BUSY})
_DUE_TOO_LATE: Final = SHORT_OF_TIME | {causes.DUE_TOO_LATE, Reason.EXCLUDED, Reason.FROZEN}
"""The causes that an earlier start can remove."""
MAX_REMEDY_SEARCH_SIZE: Final = 2000
"""The size above which no policy changes are tested, because each test repeats the simulation.

The size is the number of simulated nodes multiplied by the number of NodePools that are short of time.
"""
_MINUTES_PER_DAY: Final = 24 * 60
_MAX_SUGGESTED_PARALLELISM: Final = 10
"""The highest ``surge.parallelism`` that is suggested."""
_ROTATE_AHEAD: Final = "set rotateAhead to true"
_SHORT_COOLDOWN: Final = timedelta(minutes=2)


@dataclass(frozen=True, slots=True)
class Remedy:
    """A suggested RotationPolicy change, such as longer windows, and how many nodes the change helps.

    A node is helped if it no longer expires or has to be drained before its replacement exists.
    """

    change: str
    # The number of nodes in one NodePool that are not rotated in time because the maintenance windows leave
    # too little time.
    before: int
    # The same number with the change applied.
    after: int
    # The codes of the causes that the two numbers count.
    codes: frozenset[str] = SHORT_OF_TIME


def find_remedies(
    initial_states: Sequence[InitialPoolState],
    results: Mapping[str, list[SimulatedNode]],
    assumed: Assumptions,
) -> dict[str, list[Remedy]]:
    """Return, by NodePool name, RotationPolicy changes that get more nodes rotated well before they expire.

    ``results`` holds the simulated nodes of each NodePool under the current policies.
    """
    late = [s for s in initial_states if _count(results[s.obs.pool.name], _DUE_TOO_LATE)]
    short_of_time = [s for s in late if _count(results[s.obs.pool.name], SHORT_OF_TIME)]
    # Each change is tested with another simulation, so suggest nothing if the forecast is too large.
    most = MAX_REMEDY_SEARCH_SIZE // max(sum(map(len, results.values())), 1)
    if len(short_of_time) > most:
        return {}
    return {
        # The most effective change comes first.
        state.obs.pool.name: sorted(
            _try_changes(state, initial_states, results, assumed), key=lambda remedy: remedy.after
        )
        for state in (late if len(late) <= most else short_of_time)
    }


def _try_changes(
    target: InitialPoolState,
    initial_states: Sequence[InitialPoolState],
    results: Mapping[str, list[SimulatedNode]],
    assumed: Assumptions,
) -> Iterator[Remedy]:
    """Simulate several RotationPolicy changes, and yield those that help the NodePool ``target``.

    A change helps if fewer nodes expire or have to be drained before their replacement exists. ``results``
    holds the simulated nodes of each NodePool under the current policies.
    """
    name, policy = target.obs.pool.name, target.governance.policy
    for change, changed_policy in () if policy is None else _policy_changes(policy):
        codes = SHORT_OF_TIME if change != _ROTATE_AHEAD else _DUE_TOO_LATE
        before = _count(results[name], codes)
        if not before:
            continue
        changed = [
            replace(other_state, governance=replace(other_state.governance, policy=changed_policy))
            if other_state.governance.policy is policy
            else other_state
            for other_state in initial_states
        ]
        with suppress(ForecastTooLarge):
            new_results = simulate(changed, target.obs.now, assumed)
            after = _count(new_results[name], codes)
            # A change must help the cluster as a whole. Drop the change if it increases the number of other
            # nodes that are not rotated in time.
            if after < before and _count_late(new_results) <= _count_late(results) - (
                before - after
            ):
                yield Remedy(change, before, after, codes)


def _policy_changes(policy: Policy) -> Iterator[tuple[str, Policy]]:
    """Yield changes to ``policy`` that make rotations start earlier or more often, such as longer windows.

    Each item is a description for the user and a copy of the policy with that one change.
    """
    if not policy.rotate_ahead:
        yield _ROTATE_AHEAD, replace(policy, rotate_ahead=True)
    if not policy.recreate and policy.parallelism < _MAX_SUGGESTED_PARALLELISM:
        lanes = min(2 * policy.parallelism, _MAX_SUGGESTED_PARALLELISM)
        yield f"set surge.parallelism to {lanes}", replace(policy, parallelism=lanes)
    if policy.age_threshold is None:
        chances = policy.chances + 1
        yield f"set minRotationChances to {chances}", replace(policy, chances=chances)
    else:
        age = timedelta(minutes=policy.age_threshold / 2 // timedelta(minutes=1))
        yield (
            f"set ageThreshold to {format_manifest_duration(age)}",
            replace(policy, age_threshold=age),
        )
    if policy.cooldown_after > _SHORT_COOLDOWN:
        with_short_cooldown = replace(policy, cooldown_after=_SHORT_COOLDOWN)
        yield (
            f"set surge.cooldownAfter to {format_manifest_duration(_SHORT_COOLDOWN)}",
            with_short_cooldown,
        )
    longer = tuple(map(_double_length, policy.windows))
    if longer != policy.windows:
        ends = ", ".join(f"{window.end // 60:02}:{window.end % 60:02}" for window in longer)
        yield f"extend maintenanceWindows to end at {ends}", replace(policy, windows=longer)


def _double_length(window: Window) -> Window:
    """Return the maintenance window at twice its length, or unchanged if that would be 24 hours or more."""
    length = (window.end - window.start) % _MINUTES_PER_DAY or _MINUTES_PER_DAY
    if 2 * length >= _MINUTES_PER_DAY:
        return window
    return replace(window, end=(window.end + length) % _MINUTES_PER_DAY or _MINUTES_PER_DAY)


def _count(nodes: Iterable[SimulatedNode], codes: frozenset[str]) -> int:
    """Count the nodes that are not rotated in time for one of the causes ``codes``.

    Such a node expires, or has to be drained before its replacement exists.
    """
    return sum(node.cause is not None and node.cause.code in codes for node in nodes)


def _count_late(results: Mapping[str, list[SimulatedNode]]) -> int:
    """Count the nodes in all NodePools that expire, or have to be drained before a new node exists."""
    return sum(node.cause is not None for nodes in results.values() for node in nodes)
