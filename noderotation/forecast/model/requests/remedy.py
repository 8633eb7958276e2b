"""Find a mild set of changes with which a rotation request meets its deadline, by simulating the changes.

The search first removes the blockers and makes every change at full strength, which shows how many nodes can
be in time at all. It then weakens or drops one change after the other, as long as those nodes stay in time.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Any, Final, NamedTuple

from hooks.rotation.model.durations import ALWAYS, format_manifest_duration
from hooks.rotation.model.lane import MAX_LANES
from hooks.rotation.model.policy import Policy, Safety
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulation import InitialPoolState
from noderotation.forecast.model.plan.policy_changes import (
    DEFAULT_SHARE,
    SHARE_MORE,
    SHORT_PAUSE,
    SHORTEN_COOLDOWN,
    ever_wider_windows,
    lacks_sharing,
)
from noderotation.forecast.model.plan.remedies import with_policy
from noderotation.forecast.model.requests.blockers import without_blockers
from noderotation.forecast.model.requests.outcomes import QUEUE_CAUSES, Outcome
from noderotation.forecast.wording import all_named

_MAX_SIMULATED_NODES: Final = 10_000
"""After so many nodes in all trials together, the remaining changes stay at full strength."""


class Change(NamedTuple):
    """New values for fields of one RotationPolicy or NodePool, with an instruction for the user."""

    kind: str
    name: str
    description: str
    values: Mapping[str, Any]


class Trials(NamedTuple):
    """Simulates a request from ``now`` until its deadline, ``by``."""

    now: datetime
    by: datetime
    states_of: Callable[[Fleet], Sequence[InitialPoolState]]
    late_with: Callable[[Sequence[InitialPoolState]], frozenset[str]]
    """Returns the requested NodeClaims that still exist at the deadline."""


class _Variants:
    """Applies changes to the NodePools of a fleet."""

    def __init__(self, fleet: Fleet, trials: Trials) -> None:
        self._fleet = fleet
        self._trials = trials
        self._examined: dict[frozenset[str], Sequence[InitialPoolState]] = {}

    def states_with(self, changes: Iterable[Change | None]) -> Sequence[InitialPoolState]:
        """Return the NodePools as they are after the changes."""
        made = list(filter(None, changes))
        # Only this change affects what a node reserves, so only it needs another look at all Pods.
        sharing = frozenset(each.name for each in made if "unavailable_percent" in each.values)
        if sharing not in self._examined:
            self._examined[sharing] = self._trials.states_of(self._with_sharing_in(sharing))
        states = self._examined[sharing]
        for change in made:
            states = [_with_change(state, change) for state in states]
        return states

    def _with_sharing_in(self, names: Collection[str]) -> Fleet:
        if not names:
            return self._fleet
        policies = list(self._fleet.policies)
        for index, policy in enumerate(policies):
            if isinstance(policy, Policy) and policy.name in names:
                policies[index] = replace(policy, unavailable_percent=DEFAULT_SHARE)
        return replace(self._fleet, policies=tuple(policies))


def find_changes(
    fleet: Fleet, late: Sequence[Outcome], trials: Trials
) -> tuple[list[str], frozenset[str]]:
    """Return the instructions that save the most of the ``late`` nodes, and the NodeClaims still late."""
    names = frozenset(each.claim.name for each in late)
    blocked = [
        each.claim
        for each in late
        if each.blocker or (each.wait and each.wait.code not in QUEUE_CAUSES)
    ]
    while True:
        unblocked, instructions = without_blockers(fleet, blocked, trials.now)
        variants = _Variants(unblocked, trials)
        states = variants.states_with(())
        ladders = [each for each in _ladders(states, names, trials.now, trials.by) if each]
        best = trials.late_with(variants.states_with(ladder[-1] for ladder in ladders))
        if len(best) >= len(names):
            return [], names
        # A node that is late anyway keeps its protection.
        saved = [claim for claim in blocked if claim.name not in best]
        if saved == blocked:
            changes, best = _weaken(variants, ladders, best, trials)
            return [*instructions, *_instructions(changes)], best
        blocked = saved


def _weaken(
    variants: _Variants,
    ladders: Sequence[Sequence[Change]],
    late: frozenset[str],
    trials: Trials,
) -> tuple[list[Change], frozenset[str]]:
    """Return the mildest changes that make no further node late, and the NodeClaims that are late then."""
    chosen: list[Change | None] = [ladder[-1] for ladder in ladders]
    nodes = sum(len(state.lives) for state in variants.states_with(()))
    trials_left = _MAX_SIMULATED_NODES // max(1, nodes)

    def adopt(index: int, milder: Change | None) -> bool:
        nonlocal chosen, late, trials_left
        trials_left -= 1
        tried = [*chosen[:index], milder, *chosen[index + 1 :]]
        if trials_left < 0 or (result := trials.late_with(variants.states_with(tried))) - late:
            return False
        chosen = tried
        late = result
        return True

    for index, ladder in enumerate(ladders):
        is_enough = partial(adopt, index)
        # More parallelism includes less, so it can be bisected. The variants of a window are not ordered.
        if "parallelism" not in ladder[0].values:
            any(map(is_enough, (None, *ladder[:-1])))
        elif not is_enough(None):
            bisect_left(ladder[:-1], x=True, key=is_enough)
    return list(filter(None, chosen)), late


def _instructions(changes: Iterable[Change]) -> Iterator[str]:
    """Yield one sentence for each set of objects that need the same changes."""
    by_object = defaultdict(list)
    by_changes = defaultdict(list)
    for change in changes:
        by_object[change.kind, change.name].append(change.description)
    for (kind, name), texts in by_object.items():
        by_changes[kind, " and ".join(texts)].append(name)
    for (kind, text), names in by_changes.items():
        if len(names) == 1:
            yield f'In {kind} "{names[0]}", {text.replace("POOL", names[0])}.'
        else:
            yield f"In {all_named(kind, names)}: {text}."


def _ladders(
    states: Sequence[InitialPoolState], late: Collection[str], now: datetime, by: datetime
) -> Iterator[list[Change]]:
    """Yield the ever stronger variants of each change. The change that is best avoided comes first."""
    behind = [s for s in states if any(n.claim.name in late and not n.skip_cause for n in s.lives)]
    for policy in filter(None, dict.fromkeys(state.governance.policy for state in behind)):
        size = max(len(state.lives) for state in states if state.governance.policy == policy)
        yield from _policy_ladders(policy.for_nodes(size), now, by)
    for pool in (state.obs.pool for state in behind if state.obs.pool.freeze > ALWAYS):
        description = "end the pause with `noderotation pause POOL --cancel`"
        yield [Change("NodePool", pool.name, description, {"freeze": ALWAYS})]


def _policy_ladders(policy: Policy, now: datetime, by: datetime) -> Iterator[list[Change]]:
    def change(description: str, **values: object) -> Change:
        return Change("RotationPolicy", policy.name, description, values)

    if policy.safety.canary_soak > (soak := Safety().canary_soak):
        safety = replace(policy.safety, canary_soak=soak)
        yield [change(f"set safety.canarySoak to {format_manifest_duration(soak)}", safety=safety)]
    yield [change(text, windows=windows) for text, windows in ever_wider_windows(policy)]
    if policy.cooldown_after > SHORT_PAUSE:
        yield [change(SHORTEN_COOLDOWN, cooldown_after=SHORT_PAUSE)]
    yield [
        change(f"set surge.parallelism to {lanes}", parallelism=lanes, parallelism_percent=0)
        for lanes in range(policy.parallelism + 1, MAX_LANES + 1)
        if not policy.recreate
    ]
    if lacks_sharing(policy):
        yield [change(SHARE_MORE, unavailable_percent=DEFAULT_SHARE)]
    kept = tuple(each for each in policy.exclusions if each.end <= now or by <= each.start)
    if kept != policy.exclusions:
        yield [change("remove the exclusions that begin before the deadline", exclusions=kept)]
    if policy.suspend:
        yield [change("set suspend to false", suspend=False)]
    if policy.dry_run:
        yield [change("set dryRun to false", dry_run=False)]


def _with_change(state: InitialPoolState, change: Change) -> InitialPoolState:
    pool = state.obs.pool
    policy = state.governance.policy
    if (change.kind, change.name) == ("NodePool", pool.name):
        return replace(state, obs=replace(state.obs, pool=replace(pool, **change.values)))
    if policy is not None and (change.kind, change.name) == ("RotationPolicy", policy.name):
        return with_policy(state, replace(policy, **change.values))
    return state
