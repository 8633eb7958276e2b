"""Choose the NodePool disruption budgets that block Karpenter's drift and pause its consolidation."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from forecast.consolidation_pause import can_pause, consolidation_pause
from forecast.model.fleet import Fleet
from forecast.nodepool_budgets import MAX_BUDGETS, Disruption
from forecast.recommended import DRIFT_BUDGET
from forecast.suggest.needs import Needs, disruption_of, is_usable
from forecast.wording import named_pools
from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.model.policy import Policy

_HALF_A_WEEK: Final = timedelta(weeks=0.5)
_NOT_PAUSED: Final = "Karpenter can consolidate nodes of {} during a rotation, because"
_FULL: Final = (
    f"{_NOT_PAUSED} a NodePool can have only {MAX_BUDGETS} disruption budgets. Remove one, and run"
    " this again."
)
_PERMANENT: Final = (
    f"{_NOT_PAUSED} a pause around the windows would leave no time for consolidation. Shorten the"
    " windows, or add the disruption budgets that `noderotation check` prints and pay for"
    " underutilized nodes."
)
_OUTDATED: Final = (
    "Remove the disruption budgets of {} that paused consolidation for the old windows."
)


@dataclass(frozen=True, slots=True)
class Budgets:
    """The suggested disruption budgets of one NodePool."""

    disruption: Disruption
    """The NodePool's settings, with its existing budgets followed by the added ones."""
    adds_pause: bool = False
    notes: tuple[str, ...] = ()
    """What the user has to decide, with ``{}`` in the place of the NodePools."""


def budgets_of(needs: Needs, fleet: Fleet, now: datetime) -> Budgets:
    """Return the budgets that go with the NodePool's suggested policy. No existing budget is changed."""
    disruption = disruption_of(fleet, needs.pool.name)
    if needs.takes_over_drift:
        disruption = replace(disruption, budgets=(*disruption.budgets, dict(DRIFT_BUDGET)))
    policy = needs.policy
    if policy is None or not _wants_pause(needs, policy, fleet, now):
        return Budgets(disruption)
    pause = consolidation_pause(policy, needs.pool.termination_grace_period, disruption, now)
    if pause is None:
        return Budgets(disruption)
    if not pause.fits:
        return Budgets(disruption, notes=(_FULL,))
    # Giving up consolidation costs money that the forecast cannot show, so the user must choose it.
    if pause.is_permanent:
        return Budgets(disruption, notes=(_PERMANENT,))
    disruption = replace(disruption, budgets=(*disruption.budgets, *pause.budgets))
    notes = []
    if pause.weekly > _HALF_A_WEEK:
        notes.append(
            f"Consolidation of {{}} will be paused for {format_human_duration(pause.weekly)} a week, so"
            " underutilized nodes run longer. Shorter windows cost less."
        )
    # A pause for the old windows looks like any other budget of the user, so it stays.
    if pause.existing and needs.current and needs.current.windows != policy.windows:
        notes.append(_OUTDATED)
    return Budgets(disruption, adds_pause=True, notes=tuple(notes))


def budget_notes(budgets: Mapping[str, Budgets]) -> Iterator[str]:
    """Yield each note once, with the names of its NodePools."""
    pools = defaultdict(list)
    for name, each in budgets.items():
        for note in each.notes:
            pools[note].append(name)
    for note, names in pools.items():
        yield note.format(named_pools(names))


def _wants_pause(needs: Needs, policy: Policy, fleet: Fleet, now: datetime) -> bool:
    if needs.left_out in {"skipped", "retired"} or not can_pause(needs.pool):
        return False
    # Without rotations, the pause would only cost money.
    if fleet.suspended or policy.suspend or policy.dry_run:
        return False
    if not is_usable(policy, needs.pool, now):
        return False
    # A new policy comes with the whole recommended set-up. An existing one needs the pause for its way back.
    return needs.current is None or policy.move_first
