"""Suggest RotationPolicy changes for NodePools whose maintenance windows leave too little time.

Each change is tested by running the simulation again with the changed policy.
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
MAX_REMEDY_SEARCH_SIZE: Final = 2000
"""The size above which no policy changes are tested, because each test repeats the simulation.

The size is the number of simulated nodes multiplied by the number of NodePools that are short of time.
"""
_MINUTES_PER_DAY: Final = 24 * 60
_MAX_SUGGESTED_PARALLELISM: Final = 10
"""The highest ``surge.parallelism`` that is suggested."""
_SHORT_COOLDOWN: Final = timedelta(minutes=2)


@dataclass(frozen=True, slots=True)
class Remedy:
    """A suggested RotationPolicy change, and its effect on one NodePool.

    ``before`` and ``after`` count the nodes that are late for lack of time, without and with the change.
    """

    change: str
    before: int
    after: int


def find_remedies(
    initial_states: Sequence[InitialPoolState],
    results: Mapping[str, list[SimulatedNode]],
    assumed: Assumptions,
) -> dict[str, list[Remedy]]:
    """Return the RotationPolicy changes that reduce the number of late nodes, keyed by NodePool name.

    A change must help the cluster as a whole, and the most effective change comes first. The result is empty
    if the forecast is too large to test changes.
    """
    short_of_time = [
        state for state in initial_states if _count_short_of_time(results[state.obs.pool.name])
    ]
    if len(short_of_time) * sum(map(len, results.values())) > MAX_REMEDY_SEARCH_SIZE:
        return {}
    return {
        state.obs.pool.name: sorted(
            _try_changes(state, initial_states, results, assumed), key=lambda remedy: remedy.after
        )
        for state in short_of_time
    }


def _try_changes(
    target: InitialPoolState,
    initial_states: Sequence[InitialPoolState],
    results: Mapping[str, list[SimulatedNode]],
    assumed: Assumptions,
) -> Iterator[Remedy]:
    """Simulate each policy change, and yield those that help ``target`` without making other nodes late."""
    name, policy = target.obs.pool.name, target.governance.policy
    for change, changed_policy in () if policy is None else _policy_changes(policy):
        changed = [
            replace(other_state, governance=replace(other_state.governance, policy=changed_policy))
            if other_state.governance.policy is policy
            else other_state
            for other_state in initial_states
        ]
        with suppress(ForecastTooLarge):
            new_results = simulate(changed, target.obs.now, assumed)
            before, after = (
                _count_short_of_time(results[name]),
                _count_short_of_time(new_results[name]),
            )
            if after < before and _count_late(new_results) <= _count_late(results) - (
                before - after
            ):
                yield Remedy(change, before, after)


def _policy_changes(policy: Policy) -> Iterator[tuple[str, Policy]]:
    """Yield each policy change that is worth testing, as a description and the changed policy."""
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
        yield f"let maintenanceWindows end at {ends}", replace(policy, windows=longer)


def _double_length(window: Window) -> Window:
    """Return the maintenance window at twice its length, or unchanged if that would be 24 hours or more."""
    length = (window.end - window.start) % _MINUTES_PER_DAY or _MINUTES_PER_DAY
    if 2 * length >= _MINUTES_PER_DAY:
        return window
    return replace(window, end=(window.end + length) % _MINUTES_PER_DAY or _MINUTES_PER_DAY)


def _count_short_of_time(nodes: Iterable[SimulatedNode]) -> int:
    """Return the number of nodes that are late because the maintenance windows leave too little time."""
    return sum(node.cause is not None and node.cause.code in SHORT_OF_TIME for node in nodes)


def _count_late(results: Mapping[str, list[SimulatedNode]]) -> int:
    """Return the number of nodes in all NodePools that miss their deadline or need a fallback rotation."""
    return sum(node.cause is not None for nodes in results.values() for node in nodes)
