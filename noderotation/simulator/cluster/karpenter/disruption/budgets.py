"""How many machines of each pool Karpenter may disrupt at once of its own will.

Owns ``spec.disruption.budgets``: numbers or percentages, reasons, schedules. Seen in
``pkg/apis/v1/nodepool.go`` (GetAllowedDisruptionsByReason, Budget) and ``disruption/helpers.go``
(BuildDisruptionBudgetMapping).
"""

from collections import Counter
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.intorstring import scaled
from noderotation.simulator.cluster.cron import cron_from
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.nodepool.template import disruption_of
from noderotation.simulator.cluster.karpenter.times import span_of
from noderotation.simulator.cluster.karpenter.view import Machine
from noderotation.simulator.cluster.objects import Obj, name_of

UNBOUNDED: Final = 2**31 - 1


def allowances(
    pools: Iterable[Obj], machines: Iterable[Machine], reason: str, now: datetime
) -> dict[str, int]:
    """Return by pool how many more machines may be disrupted for a reason now."""
    total: Counter[str] = Counter()
    disrupting: Counter[str] = Counter()
    for machine in machines:
        if machine.claim is None or not machine.is_initialized:
            continue
        if is_true(machine.claim, names.INSTANCE_TERMINATING):
            continue
        total[machine.pool] += 1
        if not machine.is_ready or machine.is_leaving:
            disrupting[machine.pool] += 1
    return {
        name_of(pool): max(
            allowed(pool, total[name_of(pool)], reason, now) - disrupting[name_of(pool)], 0
        )
        for pool in pools
    }


def allowed(pool: Obj, nodes: int, reason: str, now: datetime) -> int:
    """Return how many of a pool's nodes may be disrupted at once: its strictest budget says."""
    if _has_invalid_schedule(pool):
        return 0
    limits = []
    for budget in _budgets(pool):
        # A budget without reasons applies to every reason.
        if budget.get("reasons") is not None and reason not in budget["reasons"]:
            continue
        if not _is_active(budget, now):
            limits.append(UNBOUNDED)
            continue
        text = str(budget.get("nodes", "10%"))
        # Rounded up, so that small pools aren't blocked for ever.
        limits.append(scaled(text if text.endswith("%") else int(text), nodes, round_up=True))
    return min(limits, default=UNBOUNDED)


def next_change(pool: Obj, now: datetime) -> datetime | None:
    """Return when the next of a pool's budgets begins or ends."""
    moments: list[datetime] = []
    for budget in () if _has_invalid_schedule(pool) else _budgets(pool):
        span = _duration(budget)
        if budget.get("schedule") is None or span is None:
            continue
        cron = cron_from(budget["schedule"])
        begins, began = cron.next_after(now), cron.next_after(now - span)
        moments.extend(
            moment
            for moment in (begins, began and began + span)
            if moment is not None and moment > now
        )
    return min(moments, default=None)


def _budgets(pool: Obj) -> list[Obj]:
    budgets: list[Obj] = disruption_of(pool).get("budgets", [{"nodes": "10%"}])
    return budgets


def _has_invalid_schedule(pool: Obj) -> bool:
    try:
        for budget in _budgets(pool):
            cron_from(budget.get("schedule") or "@daily")
    except ValueError:
        return True
    return False


def _is_active(budget: Obj, now: datetime) -> bool:
    span = _duration(budget)
    if budget.get("schedule") is None and span is None:
        return True
    hit = cron_from(budget.get("schedule") or "").next_after(now - (span or timedelta()))
    # The cron library returns the zero time for a schedule that never hits, which is in the past.
    return hit is None or hit <= now


def _duration(budget: Obj) -> timedelta | None:
    return span_of(budget.get("duration"))
