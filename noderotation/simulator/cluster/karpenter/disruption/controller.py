"""Voluntary disruption: empty machines, drifted ones, and consolidation, in this order.

Owns when Karpenter looks (every ten seconds, here only when something could have changed, and again
at once after a command), and that a consolidation is looked at again after 15 s. Seen in
``pkg/controllers/disruption`` (controller.go, emptiness.go, drift.go, staticdrift.go, validation.go).
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import condition_of, is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.conditions import changed_at
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.disruption.budgets import allowances, next_change
from noderotation.simulator.cluster.karpenter.disruption.candidates import (
    Candidate,
    candidates,
    within_budgets,
)
from noderotation.simulator.cluster.karpenter.disruption.commands import Command, Commands, release
from noderotation.simulator.cluster.karpenter.disruption.consolidation import (
    Consolidation,
    is_sound,
)
from noderotation.simulator.cluster.karpenter.disruption.loops import Loops
from noderotation.simulator.cluster.karpenter.nodepool.template import disruption_of, spec_of
from noderotation.simulator.cluster.karpenter.pods import protected_until
from noderotation.simulator.cluster.karpenter.provisioning.claimplan import static_plan
from noderotation.simulator.cluster.karpenter.provisioning.plans import Plans
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.times import NEVER
from noderotation.simulator.cluster.karpenter.view import provider_id_of_claim
from noderotation.simulator.cluster.objects import Obj, is_terminating
from noderotation.simulator.cluster.store.kinds import (
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    PODDISRUPTIONBUDGETS,
    PODS,
)

PERIOD: Final = timedelta(seconds=10)
SECOND_LOOK: Final = timedelta(seconds=15)
A_MOMENT: Final = timedelta(seconds=1)


class Disruption(Reconciler):
    """Decides on commands."""

    watches = frozenset({NODECLAIMS, NODES, PODS, NODEPOOLS, PODDISRUPTIONBUDGETS})

    def __init__(self, context: Context, plans: Plans, commands: Commands) -> None:
        """Run commands through ``commands``."""
        super().__init__(context)
        self._plans = plans
        self._commands = commands
        self._consolidation = Consolidation(plans)
        self._loops = Loops(context)
        self._considered: tuple[Command, datetime] | None = None
        self._budgets_change: datetime | None = None

    def next_decision(self) -> datetime | None:
        """Return when a decision is due that is no retry, and so must not come late."""
        if self._considered is not None:
            return self._considered[1]
        return self._tick or self._budgets_change

    @override
    def reconcile(self, now: datetime) -> None:
        self._budgets_change = None
        if self._considered is not None:
            self._look_again(*self._considered, now)
            return
        if not self._has_work():
            self._tick = None
            return
        if not self.has_ticked(PERIOD):
            return
        # Take the marks of disruption off machines that no command knows (any more).
        for claim in self.context.view().claims:
            if self._is_forgotten(claim):
                release(self.context, self.context.view().node_of(claim), claim)
        if not self.context.view().is_complete:
            self._go_on_at(now + A_MOMENT)
        elif self._decide(now):
            self._go_on_at(now)
        else:
            changes = (next_change(pool, now) for pool in self.context.pools())
            self._budgets_change = min(filter(None, changes), default=None)
            # At these times the answer may change although nothing is written.
            later = [
                *self.context.memory.nominated.values(),
                self._budgets_change,
                *(protected_until(pod) for pod in self.context.view().pods),
            ]
            self.wake_at_next(now, later)

    def _go_on_at(self, moment: datetime) -> None:
        """Look again out of turn: after a command at once, while an instance is launched soon."""
        self._tick = moment
        self.wake_at(moment)

    def _has_work(self) -> bool:
        """Tell whether any machine is marked for something, so that a look is worth while."""
        marks = (names.DRIFTED, names.CONSOLIDATABLE)
        return any(
            is_true(claim, mark)
            for claim in self.context.view().claims
            for mark in marks
            if not is_terminating(claim)
        ) or any(self._is_forgotten(claim) for claim in self.context.view().claims)

    def _decide(self, now: datetime) -> bool:
        """Start the first command that is found; tell whether there was one."""
        graceful = self._found(now, forceful=False)
        drifted = self._in_drift_order(now)
        for command in (
            self._empty(graceful, now),
            self._drifted_static([one for one in drifted if one.is_of_static_pool], now),
            self._drifted([one for one in drifted if not one.is_of_static_pool], now),
        ):
            if command is None:
                continue
            if command.reason == names.EMPTY:
                self._consider(command, now)
                return True
            return self._commands.start(command, now)
        found = [one for one in graceful if _is_consolidatable(one)]
        found = [one for one in found if not self._loops.is_futile(one, now)]
        left = self._left(names.UNDERUTILIZED, now)
        command = self._consolidation.several(found, left, now) or self._consolidation.single(
            found, left, now
        )
        if command is None:
            return False
        self._consider(command, now)
        return True

    def _consider(self, command: Command, now: datetime) -> None:
        self._considered = (command, now + SECOND_LOOK)
        self.wake_at(now + SECOND_LOOK)

    def _look_again(self, command: Command, due: datetime, now: datetime) -> None:
        """Start a command that was considered a while ago, if it is still right."""
        if not self.is_due(due):
            return
        self._considered = None
        still = {one.provider_id: one for one in self._found(now, forceful=False)}
        fresh = (still.get(one.provider_id) for one in command.candidates)
        right = [one for one in fresh if one is not None and _is_right(one, command.reason)]
        chosen = within_budgets(right, self._left(command.reason, now))
        is_whole = len(chosen) == len(command.candidates)
        if command.reason == names.EMPTY:
            is_valid = bool(chosen)
        else:
            is_valid = is_whole and self._consolidation.still_holds(command, now)
        started = is_valid and self._commands.start(replace(command, candidates=chosen), now)
        if started:
            self._loops.note(chosen, now)
        self._go_on_at(now if started else self.next_tick(PERIOD))

    def _empty(self, found: Sequence[Candidate], now: datetime) -> Command | None:
        empty = [one for one in found if _is_right(one, names.EMPTY)]
        chosen = within_budgets(empty, self._left(names.EMPTY, now))
        return Command(names.EMPTY, chosen) if chosen else None

    def _drifted(self, drifted: Sequence[Candidate], now: datetime) -> Command | None:
        left = self._left(names.DRIFTED, now)
        for one in drifted:
            if left[one.pool_name] <= 0:
                continue
            prospect = self._consolidation.prospect([one], now, consolidating=False)
            if is_sound(prospect, self._plans):
                plan = prospect.plan
                return Command(names.DRIFTED, [one], plan.claims, tuple(plan.placed))
        return None

    def _drifted_static(self, drifted: Sequence[Candidate], now: datetime) -> Command | None:
        left = self._left(names.DRIFTED, now)
        for one in drifted:
            claims = self.context.view().claims_of(one.pool_name)
            staying = [
                claim
                for claim in claims
                if not is_terminating(claim)
                and provider_id_of_claim(claim) not in self._commands.busy
            ]
            limit: str | None = (spec_of(one.pool).get("limits") or {}).get("nodes")
            is_room = limit is None or len(claims) < int(limit)
            is_settled = len(staying) <= int(spec_of(one.pool)["replicas"])
            if left[one.pool_name] > 0 and is_room and is_settled:
                plan = static_plan(self._plans.template(one.pool), "static-replacement")
                return Command(names.DRIFTED, [one], [plan])
        return None

    def _in_drift_order(self, now: datetime) -> list[Candidate]:
        """Return the Drifted candidates, the empty ones first, and then by the time of their drift.

        The real order is random among equal times, and in a static NodePool.
        """
        found = self._found(now, forceful=True)
        drifted = (one for one in found if is_true(one.claim, names.DRIFTED))
        return sorted(
            drifted, key=lambda one: (bool(one.moving), changed_at(one.claim, names.DRIFTED))
        )

    def _found(self, now: datetime, *, forceful: bool) -> Sequence[Candidate]:
        return candidates(self.context, self._plans, self._commands.busy, now, forceful=forceful)

    def _left(self, reason: str, now: datetime) -> dict[str, int]:
        return allowances(self.context.pools(), self.context.view().machines, reason, now)

    def _is_forgotten(self, claim: Obj) -> bool:
        machine = self.context.view().machine_of(claim)
        if machine is None or machine.is_leaving or machine.provider_id in self._commands.busy:
            return False
        has_taint = machine.node is not None and names.has_taint(machine.node, names.DISRUPTED)
        return has_taint or condition_of(claim, names.DISRUPTION_REASON) is not None


def _is_right(candidate: Candidate, reason: str) -> bool:
    """Tell whether a candidate is one for this reason."""
    if reason == names.EMPTY:
        return (
            candidate.is_empty
            and not candidate.is_of_static_pool
            and _may_be_consolidated(candidate)
        )
    return _is_consolidatable(candidate)


def _is_consolidatable(candidate: Candidate) -> bool:
    return (
        not candidate.is_of_static_pool
        and not candidate.is_empty
        and candidate.instance is not None
        and disruption_of(candidate.pool).get("consolidationPolicy") != "WhenEmpty"
        and _may_be_consolidated(candidate)
    )


def _may_be_consolidated(candidate: Candidate) -> bool:
    after = disruption_of(candidate.pool).get("consolidateAfter", "0s")
    return after != NEVER and is_true(candidate.claim, names.CONSOLIDATABLE)
