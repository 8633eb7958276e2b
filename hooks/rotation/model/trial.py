"""Defines the records of a NodePool's trial, and of the halt in which a trial can end.

The field names are the JSON member names of the ``trial`` and ``verification-failed`` annotations.
:mod:`hooks.rotation.health.trial` has the rules.
"""

from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.records import UNKNOWN_REVISION, Revision, RevisionChange, Workload


@dataclass(frozen=True, slots=True)
class Trial(RevisionChange):
    """New nodes whose revision is being judged by the Pods that run there."""

    since: datetime
    """When the trial began. What had failed before then is no evidence."""
    old: Revision = UNKNOWN_REVISION
    """The revision on which the workloads have worked."""
    new: Revision | None = None
    """The revision of the new nodes, or None if no such node is known."""
    nodes: tuple[str, ...] = ()
    """The names of the new Nodes that matter most, oldest first. They are read before each drain."""
    versions: str = ""
    """The comma-separated versions and workloads that have been seen healthy on old nodes, oldest first."""
    loaded: datetime | None = None
    """When a new node first ran a service. ``drift.soak`` counts from then."""
    outdated: bool = False
    """Whether the old nodes are Drifted, so that they differ from new nodes of the same revision."""
    pool: str = ""
    """The name of the new nodes' NodePool, if that is not the old nodes'."""

    def may_include(self, claim: Claim) -> bool:
        """Return whether the node is one of the new nodes, or has been launched since the trial began."""
        return claim.node_name in self.nodes or claim.created >= self.since


class Failure(StrEnum):
    """How the new nodes have failed their trial."""

    PODS = "PodsFailed"
    NOT_READY = "NodeNotReady"
    NOT_JOINED = "NodesNotJoined"


@dataclass(frozen=True, slots=True)
class Halt:
    """The verdict that new nodes are faulty. It halts the NodePool once ``count`` is ``failureThreshold``."""

    count: int
    """The number of new nodes that have failed since a rotation last succeeded."""
    at: datetime
    trial: Trial
    """The trial from its first failed node or Pod on. Its ``nodes`` are those that have failed."""
    failure: Failure = Failure.PODS
    workloads: tuple[Workload, ...] = ()
    """The workloads that have failed, each with the number of Ready Pods at which it has recovered."""
    claim: str = ""
    """The old NodeClaim whose rotation has shown the failure, or empty if no rotation was in progress."""
    cause: str = ""
    """What Kubernetes reports about one of the failed Pods or nodes, or empty."""
    worked_for: int = 0
    """The seconds for which the Pods worked before they failed. Such Pods may work only without a load."""
    deadline: datetime | None = None
    """When the next node of the NodePool expires. The RotationPolicy's status shows this time."""
    closed: tuple[str, ...] = ()
    """The names of the failed Nodes that are closed to new Pods during the halt."""
