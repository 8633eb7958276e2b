"""Defines the record of healing, which is stored as JSON in the NodePool's ``repair`` annotation."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from hooks.rotation.model.records import Workload

EVICTION_TIME: Final = timedelta(minutes=3)
"""How long the Drifted Nodes stay closed for the eviction of a dead Pod, unless its new node is starting."""
TIME_TO_JUDGE: Final = timedelta(hours=4)
"""After this time, even a slow replacement has shown whether it works, and its workload is no longer read."""


class Removal(StrEnum):
    """How a dead Pod makes way for its replacement. The value is the verb of the Event."""

    DETACH = "detaches and replaces"
    """The Pod keeps running outside its ReplicaSet, so it can still recover."""
    EVICT = "evicts"
    DELETE = "deletes"
    """The Pod's PodDisruptionBudget refuses the eviction."""


@dataclass(frozen=True, slots=True)
class Eviction:
    """The decision to replace a workload's dead Pods on a Drifted node, which then stays closed."""

    claim: str
    workload: Workload
    at: datetime
    """When the eviction was decided."""
    in_vain: bool = False
    """Whether the replacement has failed too, or has found no node. That clears the node."""

    def is_open(self, now: datetime) -> bool:
        """Return whether the Pods may be evicted now."""
        return not self.in_vain and abs(now - self.at) < EVICTION_TIME

    def is_undecided(self, now: datetime) -> bool:
        """Return whether the replacement may yet turn out to fail."""
        return not self.in_vain and abs(now - self.at) < TIME_TO_JUDGE

    def is_of(self, workload: Workload) -> bool:
        """Return whether the dead Pods belong to the workload."""
        return self.workload.identity == workload.identity

    def is_for(self, claim: str, workload: Workload, now: datetime) -> bool:
        """Return whether the workload's dead Pods may be evicted from the named NodeClaim's node now."""
        return self.claim == claim and self.is_of(workload) and self.is_open(now)


@dataclass(frozen=True, slots=True)
class KeptPod:
    """A dead Pod that should leave its Drifted node, but that only a user can remove."""

    eviction: Eviction
    """The eviction that is due since the node's drift. It is recorded once the Pod has gone."""
    pod: str
    """The Pod's namespace and name, as ``namespace/name``."""
    why: str
    """What keeps the Pod, as a clause that follows "because"."""

    @property
    def claim(self) -> str:
        """The name of the NodeClaim on whose node the Pod is."""
        return self.eviction.claim

    @property
    def message(self) -> str:
        """The sentence that the Event and ``status`` show."""
        return (
            f"Pod {self.pod} is dead on the Drifted NodeClaim {self.claim}. noderotation cannot replace"
            f" it, because {self.why}."
        )


@dataclass(frozen=True, slots=True)
class Healing:
    """What has been done about the dead Pods on a NodePool's Drifted nodes, and what cannot be done."""

    evictions: tuple[Eviction, ...] = ()
    """The decisions, oldest first."""
    kept: tuple[KeptPod, ...] = ()


NOTHING_TO_HEAL: Final = Healing()
