"""Disruption commands: taint the old machines, bring the new ones first, then delete the old.

Owns the queue, which lives in Karpenter's memory: what is lost with it is undone by
:mod:`noderotation.simulator.cluster.karpenter.disruption.controller`. Seen in
``pkg/controllers/disruption/queue.go``.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.disruption.candidates import Candidate
from noderotation.simulator.cluster.karpenter.provider import add_taint, drop_taint
from noderotation.simulator.cluster.karpenter.provisioning.claimplan import ClaimPlan
from noderotation.simulator.cluster.karpenter.provisioning.plans import Plans
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.objects import Obj, is_terminating, name_of, uid_of
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import EVENTS, NODECLAIMS, NODES

LONGEST_WAIT: Final = timedelta(minutes=10)


@dataclass(frozen=True, slots=True)
class Command:
    """Machines to delete, and machines to have before that."""

    reason: str
    candidates: Sequence[Candidate]
    replacements: Sequence[ClaimPlan] = ()
    expected_at: Sequence[str] = ()
    """Provider IDs of the machines that the Pods would go to."""


@dataclass(slots=True)
class _Running:
    """A command under way."""

    command: Command
    since: datetime
    replacements: list[str] = field(default_factory=list)


class Commands(Reconciler):
    """The commands under way."""

    watches = frozenset({NODECLAIMS})

    def __init__(self, context: Context, plans: Plans) -> None:
        """Create replacements through ``plans``."""
        super().__init__(context)
        self._plans = plans
        self._running: list[_Running] = []

    @property
    def busy(self) -> set[str]:
        """The provider IDs of the machines that are being disrupted."""
        return {one.provider_id for running in self._running for one in running.command.candidates}

    def start(self, command: Command, now: datetime) -> bool:
        """Taint the candidates and create their replacements; False when these can't be had."""
        running = _Running(command, now)
        for candidate in command.candidates:
            if candidate.machine.node is not None:
                self.modify(
                    NODES, candidate.machine.node, lambda node: add_taint(node, names.DISRUPTED)
                )
            self.context.set_conditions(
                candidate.claim,
                lambda conditions: conditions.set_true(
                    names.DISRUPTION_REASON, command.reason, command.reason
                ),
            )
        for plan in command.replacements:
            name = self._plans.create(plan)
            if name is None:
                self._undo(running)
                return False
            running.replacements.append(name)
        # Only now, or provisioning would bring machines for the same Pods a second time.
        self.context.memory.given_up.update(one.provider_id for one in command.candidates)
        self.context.nominate(command.expected_at)
        self._running.append(running)
        self.wake_at(now)
        return True

    @override
    def reconcile(self, now: datetime) -> None:
        for running in list(self._running):
            replacements = [self.store.find(NODECLAIMS, "", one) for one in running.replacements]
            if now - running.since > LONGEST_WAIT or None in replacements:
                self._running.remove(running)
                self._undo(running)
            elif all(one is not None and is_true(one, names.INITIALIZED) for one in replacements):
                self._running.remove(running)
                self._finish(running)
            else:
                self.wake_at(running.since + LONGEST_WAIT + timedelta(seconds=1))
        alive = {machine.provider_id for machine in self.context.view().machines}
        self.context.memory.given_up &= alive

    def _finish(self, running: _Running) -> None:
        for candidate in running.command.candidates:
            claim = self.store.find(NODECLAIMS, "", name_of(candidate.claim))
            if claim is not None and uid_of(claim) == uid_of(candidate.claim):
                self.delete(NODECLAIMS, claim)
                self.store.create(EVENTS, _terminating(claim, running.command, self.clock.now()))

    def _undo(self, running: _Running) -> None:
        for candidate in running.command.candidates:
            self.context.memory.given_up.discard(candidate.provider_id)
            release(self.context, candidate.machine.node, candidate.claim)


def release(context: Context, node: Obj | None, claim: Obj) -> None:
    """Take the marks of a disruption off a machine that isn't deleted."""
    if node is not None and not is_terminating(node):
        context.store.modify(NODES, "", name_of(node), lambda obj: drop_taint(obj, names.DISRUPTED))
    context.set_conditions(claim, lambda conditions: conditions.clear(names.DISRUPTION_REASON))


def _terminating(claim: Obj, command: Command, now: datetime) -> Obj:
    """Return the Event with which Karpenter reports why it has deleted the NodeClaim."""
    about = {"apiVersion": claim["apiVersion"], "kind": claim["kind"], "name": name_of(claim)}
    return {
        "metadata": {"name": f"{name_of(claim)}.{int(now.timestamp()):x}", "namespace": "default"},
        "involvedObject": about | {"uid": uid_of(claim)},
        "type": "Normal",
        "reason": "DisruptionTerminating",
        "message": f"Disrupting NodeClaim: {command.reason}",
        "source": {"component": "karpenter"},
        "count": 1,
        "firstTimestamp": stamp(now),
        "lastTimestamp": stamp(now),
    }
