"""Find the nodes that outlast the forecast period, but will then expire without being rotated."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.windows import next_opening
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.event_queue import ForecastTooLarge
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.engine.simulation import InitialPoolState, simulate

_LONGEST_EXTENSION: Final = timedelta(days=31)
"""How far beyond the forecast period the simulation continues, at most."""


def mark_later_expiries(
    states: Sequence[InitialPoolState],
    results: Mapping[str, Sequence[SimulatedNode]],
    now: datetime,
    assumed: Assumptions,
) -> None:
    """Set ``later_cause`` on the existing nodes in ``results`` that expire after the forecast period.

    The simulation is repeated for a longer period only if such a node is already waiting for its rotation,
    or has no maintenance window left.
    """
    until = now + assumed.span
    doubtful = {}
    for state in states:
        for node in results[state.obs.pool.name]:
            if node.generation or node.turn or node.deadline is None or node.claim.deleting:
                continue
            node.later_cause = node.skip_cause
            is_near = node.skip_cause is None and node.deadline - until < _LONGEST_EXTENSION
            if is_near and (
                node.due or _has_no_window(state.governance.policy, until, node.deadline)
            ):
                doubtful[node.claim.name] = node
    if not doubtful:
        return
    last = max(node.deadline or until for node in doubtful.values())
    with suppress(ForecastTooLarge):
        for nodes in simulate(states, now, replace(assumed, span=last - now + TICK)).values():
            for node in nodes:
                if node.missed and node.claim.name in doubtful:
                    doubtful[node.claim.name].later_cause = node.cause


def _has_no_window(policy: Policy | None, after: datetime, before: datetime) -> bool:
    return policy is None or (next_opening(policy.windows, after) or before) >= before
