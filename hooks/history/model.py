"""Defines the ``spec`` of a RotationRecord and of a NodeInventory.

``crds/rotationrecords.yaml`` describes each field for users. :mod:`hooks.history.manifests` converts these
classes to JSON, and :mod:`hooks.protocol.history` parses them. Text that is not known is empty.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Final


class Outcome(StrEnum):
    """How an attempt or a node ended."""

    ROTATED = "Rotated"
    FAILED = "Failed"
    CANCELLED = "Cancelled"
    EXPIRED = "Expired"
    CONSOLIDATED = "Consolidated"
    DRIFTED = "Drifted"
    INTERRUPTED = "Interrupted"
    DELETED = "Deleted"
    UNKNOWN = "Unknown"

    @property
    def ends_node(self) -> bool:
        """Whether the node no longer exists after this outcome."""
        return self not in {Outcome.FAILED, Outcome.CANCELLED}


@dataclass(frozen=True, slots=True)
class BlockedBy:
    """Why noderotation had not rotated a node that was due. ``reason`` is a code, such as ``Frozen``."""

    reason: str
    message: str = ""


@dataclass(frozen=True, slots=True)
class NodeFacts:
    """The node that a record is about. ``name`` is the name of the Node."""

    node_claim: str
    uid: str = ""
    name: str = ""
    image_id: str = ""
    instance_type: str = ""
    zone: str = ""
    capacity_type: str = ""
    created_at: datetime | None = None
    expires_at: datetime | None = None
    age_seconds: int | None = None
    """The node's age at the record's ``endedAt``."""


@dataclass(frozen=True, slots=True)
class Successor:
    """The node that took over the old node's Pods. ``name`` is the name of the Node."""

    node_claim: str = ""
    name: str = ""
    image_id: str = ""


@dataclass(frozen=True, slots=True)
class Times:
    """When each phase of an attempt began, and when the attempt or the node ended."""

    ended_at: datetime
    started_at: datetime | None = None
    successor_ready_at: datetime | None = None
    drain_started_at: datetime | None = None
    """When the NodeClaim was deleted, whether by noderotation or by someone else."""
    last_seen_at: datetime | None = None
    """Set only if the end was not observed promptly. The end then lies between this time and ``ended_at``."""
    returned_at: datetime | None = None
    """When the move began to go back, because a new Pod was not Ready in time."""


@dataclass(frozen=True, slots=True)
class RotationRecord:
    """One attempt to rotate a node, or the end of a node that noderotation did not rotate."""

    node_pool: str
    outcome: Outcome
    node: NodeFacts
    times: Times
    policy: str = ""
    reason: str = ""
    """Why the attempt started (Age, Drift, Requested, Ahead; up to 0.8.0 Repair, Trial), or why it ended."""
    message: str = ""
    blocked_by: BlockedBy | None = None
    mode: str = ""
    """Surge, MoveFirst, Recreate or Fallback. Empty if no attempt was in progress."""
    attempt: int | None = None
    """One more than the number of the node's earlier failed attempts, apart from moves that went back."""
    in_window: bool | None = None
    last_chance: bool = False
    canary: bool = False
    successor: Successor | None = None
    workloads: tuple[str, ...] = ()
    more_workloads: int = 0
    forced_pods: tuple[str, ...] = ()
    """The Pods, as ``namespace/name``, that Karpenter deleted without an eviction."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """An attempt that has no record yet. The fields mean the same as in :class:`RotationRecord`."""

    started_at: datetime
    mode: str = ""
    number: int | None = None
    reason: str = ""
    in_window: bool | None = None
    last_chance: bool = False
    canary: bool = False
    successor: Successor | None = None
    successor_ready_at: datetime | None = None
    workloads: tuple[str, ...] = ()
    more_workloads: int = 0
    ended_at: datetime | None = None
    """When a sync decided to end the attempt and keep the node. ``message`` explains why."""
    message: str = ""
    outcome: Outcome | None = None
    """Failed or Cancelled, once the end of the attempt is certain."""
    forced_pods: tuple[str, ...] = ()
    returned_at: datetime | None = None
    return_cause: str = ""
    """Why the move went back. This becomes the record's message, however the attempt ends afterwards."""


@dataclass(frozen=True, slots=True)
class TrackedNode:
    """A node whose end has not been recorded yet. A NodeClaim is tracked once it has a Node."""

    node_claim: str
    name: str = ""
    image_id: str = ""
    instance_type: str = ""
    zone: str = ""
    capacity_type: str = ""
    created_at: datetime | None = None
    expires_at: datetime | None = None
    deleting_since: datetime | None = None
    cause: Outcome | None = None
    """The outcome that the node's record will have, if the node is being deleted or disrupted."""
    reason: str = ""
    """The detail of ``cause``, such as ``Underutilized``."""
    blocked_by: BlockedBy | None = None
    attempts: tuple[Attempt, ...] = ()
    last_seen_at: datetime | None = None
    gone_at: datetime | None = None
    """When the NodeClaim was found to be gone. The entry stays until its record has been written."""

    def facts(self, uid: str, age_seconds: int | None = None) -> NodeFacts:
        """Return the node as a record describes it."""
        return NodeFacts(
            self.node_claim,
            uid,
            self.name,
            self.image_id,
            self.instance_type,
            self.zone,
            self.capacity_type,
            self.created_at,
            self.expires_at,
            age_seconds,
        )


@dataclass(frozen=True, slots=True, order=True)
class Interval:
    """A period that includes both of its ends. In JSON, ``since`` is called ``from``."""

    since: datetime
    until: datetime


NOT_OBSERVED: Final = "NotObserved"
"""The cause of a gap in which no hook server is known to have synced the NodePool."""
NOT_GOVERNED: Final = "NotGoverned"
"""The cause of a gap in which no RotationPolicy selected the NodePool, or the NodePool did not exist."""
NOT_WRITTEN: Final = "NotWritten"
"""The cause of a gap whose records could not be written."""
NOT_RECORDING: Final = "NotRecording"
"""The cause of the gap before the NodePool's history began."""
PRUNED: Final = "Pruned"
"""The cause of the gap whose records the retention has deleted."""
UNCONFIRMED: Final = "Unconfirmed"
"""The cause of the gap after the last write of an inventory. An idle hook server writes nothing."""


@dataclass(frozen=True, slots=True)
class Gap:
    """A period for which records can be missing. ``until`` is None if the period has not ended."""

    since: datetime
    until: datetime | None = None
    cause: str = NOT_OBSERVED


VERIFICATION_FAILED: Final = "VerificationFailed"
HALTED: Final = "Halted"
ON_HOLD: Final = "OnHold"
DEAD_PODS_EVICTED: Final = "DeadPodsEvicted"


@dataclass(frozen=True, slots=True)
class Incident:
    """A rotation whose workloads or new node were unhealthy afterwards, a halt, a hold, or healing."""

    type: str
    """VerificationFailed, Halted, OnHold or DeadPodsEvicted."""
    at: datetime
    node_claim: str
    """The old NodeClaim of the rotation. It is empty if no rotation has caused the incident."""
    message: str = ""
    workloads: tuple[str, ...] = ()
    resumed_at: datetime | None = None
    resume_message: str = ""
    """Why the halt ended, if it ended by itself."""


@dataclass(frozen=True, slots=True)
class NodeInventory:
    """The nodes of one NodePool whose end is not recorded yet, and the periods that the history covers."""

    node_pool: str
    recording_since: datetime
    policy: str = ""
    nodes: Mapping[str, TrackedNode] = field(default_factory=dict)
    """The nodes, by the UID of their NodeClaim."""
    observed: tuple[Interval, ...] = ()
    gaps: tuple[Gap, ...] = ()
    pruned_before: datetime | None = None
    incidents: tuple[Incident, ...] = ()
