"""Reads which nodes share a workload or will drain slowly, for ``rotateAhead`` and the queue's order."""

from collections.abc import Sequence
from functools import cached_property

from hooks.rotation.checks.may_move.drain_blockers import describe_held_pods
from hooks.rotation.checks.may_move.released_pods import released_pods
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import Reader, ReadFailure, ReadTimeoutError
from hooks.rotation.policy.governance import may_move_pods
from hooks.rotation.policy.last_chance import Queued
from hooks.rotation.policy.loads import sample_of
from hooks.rotation.state.workloads import workloads_on


class LoadReader:
    """Reads the Pods of nodes when a decision needs them, unless a sync did so within the last minute."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self.read: dict[str, NodeCheckResult] = {}
        """The results that this decision has read, for ``Decision.examined``."""

    @cached_property
    def _brief_reader(self) -> Reader:
        return self._reader.briefly()

    def inform(self, situation: Situation) -> Situation:
        """Return the situation with the loads on which its plan for ``rotateAhead`` depends."""
        if not situation.plans_ahead:
            return situation
        return situation.knowing(self.loads(situation, sample_of(situation.contested)))

    def loads(self, situation: Situation, claims: Sequence[Claim]) -> dict[str, Queued]:
        """Return the loads by NodeClaim name. The nodes for which this sync has no time are left out."""
        loads = {}
        for claim in claims:
            key = f"load/{claim.uid}"
            result = self.read.get(key) or situation.obs.examined.get(key)
            if result is None:
                try:
                    result = self._read(situation, claim)
                except ReadTimeoutError:
                    continue
                self.read[key] = result
            loads[claim.name] = Queued(claim, result.slow_drain, result.workloads)
        return loads

    def _read(self, situation: Situation, claim: Claim) -> NodeCheckResult:
        reader = self._brief_reader
        policy = situation.policy
        released: frozenset[str] = frozenset()
        try:
            if may_move_pods(policy, situation.pool):
                released = released_pods(reader, policy.safety, claim, situation.now)
            held = describe_held_pods(reader, policy.safety, claim, released)
            workloads = workloads_on(reader, claim.node_name, policy.unavailable_percent)
        except ReadFailure:
            # The Node counts as an ordinary one until it is read again.
            return NodeCheckResult()
        return NodeCheckResult(workloads=workloads, slow_drain=bool(held))
