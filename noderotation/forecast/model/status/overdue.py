"""Describe the nodes that are older than ``maxAge``, or that the forecast expects to become so."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime

from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.schedule import overdue_from
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode
from noderotation.forecast.wording import local


@dataclass(frozen=True, slots=True)
class OverdueNode:
    """A node that passes ``maxAge`` before its rotation."""

    claim: str
    since: datetime
    expiry: datetime | None
    cause: Cause

    def describe(self, now: datetime) -> str:
        """Return sentences with the time at which the node passes ``maxAge``, its expiry and its blocker."""
        verb = "passed" if self.since <= now else "passes"
        end = "never expires" if self.expiry is None else f"expires on {local(self.expiry, UTC)}"
        return (
            f"NodeClaim {self.claim} {verb} maxAge on {local(self.since, UTC)} ({self.cause.code}), and"
            f" {end}. It waits, because {causes.meaning(self.cause.code)}."
        )


def overdue_nodes(policy: Policy | None, nodes: Iterable[SimulatedNode]) -> list[OverdueNode]:
    """Return the simulated nodes that pass ``maxAge``, in the order in which they do."""
    found = [
        OverdueNode(node.claim.name, overdue_from(policy, node.claim), node.deadline, cause)
        for node in nodes
        if policy is not None and (cause := node.overdue_cause)
    ]
    return sorted(found, key=lambda each: (each.since, each.claim))
