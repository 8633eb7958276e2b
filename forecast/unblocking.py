"""Choose the NodePool disruption budgets to remove when noderotation is uninstalled.

A budget has no name or owner, and may have reached the NodePool through Git. So the recommended budgets are
recognized by their content. A budget that could be the user's own stays.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from forecast.consolidation_pause import consolidation_pause, time_after_window
from forecast.nodepool_budgets import (
    Disruption,
    budget_for,
    parse_disruption,
    pauses_of,
    without_drift_block,
)
from forecast.recommended import DRIFT_BUDGET, RECOMMENDED_POLICY
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.parsed import ParsedDuration
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.policy.consolidation import ALWAYS

_QUARTER_HOUR: Final = timedelta(minutes=15)


@dataclass(frozen=True, slots=True)
class Unblocking:
    """A NodePool's disruption budgets without those that noderotation recommends."""

    budgets: list[object]
    removed: list[object]

    @property
    def other_blocks(self) -> list[object]:
        """The remaining budgets that block drift at all times, along with other disruptions."""
        return [each for each in self.budgets if list(without_drift_block([each])) != [each]]

    @property
    def other_pauses(self) -> list[object]:
        """The remaining budgets that are written like a recommended pause of consolidation."""
        return [each for each in self.budgets if _pause_length(each)]


def unblocking_of(
    disruption: Disruption, grace: ParsedDuration, policies: Iterable[Policy], now: datetime
) -> Unblocking:
    """Return what remains of a NodePool's budgets. ``grace`` is its ``terminationGracePeriod``."""
    ours = [DRIFT_BUDGET, DRIFT_BUDGET | {"nodes": "0%"}]
    for policy in policies:
        pause = consolidation_pause(policy, grace, parse_disruption(None), now)
        if pause is not None and ALWAYS not in pause.missing:
            ours += pause.budgets
    removed = [each for each in disruption.budgets if each in ours or _is_usual_pause(each, grace)]
    kept = [each for each in disruption.budgets if each not in removed]
    if removed and not kept:
        # With an empty list, Karpenter would replace all drifted nodes at once.
        kept = list(parse_disruption(None).budgets)
    return Unblocking(kept, removed)


def _is_usual_pause(budget: object, grace: ParsedDuration) -> bool:
    """Return whether the budget is the pause for a policy that has been deleted, or has other hours now.

    People choose round durations. A recommended pause has an odd one, such as 5h20m for a window of 4h.
    """
    length = _pause_length(budget)
    if not length % _QUARTER_HOUR:
        return False
    for policy in (RECOMMENDED_POLICY, DEFAULT_POLICY):
        window = length - time_after_window(policy, grace)
        if window > ZERO and not window % _QUARTER_HOUR:
            return True
    return False


def _pause_length(budget: object) -> timedelta:
    """Return the duration of a budget that is spelled as noderotation writes a pause, or else zero."""
    for pause in pauses_of([budget]):
        if budget_for(pause) == budget:
            return pause.duration
    return ZERO
