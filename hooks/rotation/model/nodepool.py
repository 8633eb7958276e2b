"""Defines the parts of a NodePool that the rotation logic reads, and the state of its rotations."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from hooks.rotation.model.nodes import Taint
from hooks.rotation.model.parsed import ParsedDuration, ParsedTime
from hooks.rotation.model.quantity import Resources
from hooks.rotation.model.records import DriftProbe, Failures, Move
from hooks.rotation.model.selectors import Requirement


class Mode(StrEnum):
    """The order in which a rotation gets the new node and deletes the old node.

    With ``SURGE``, the new node is ready first. The other modes delete the old node first: ``RECREATE``
    because the RotationPolicy chooses that strategy, and ``FALLBACK`` because the node is about to expire.
    """

    SURGE = "surge"
    FALLBACK = "forceful-fallback"
    RECREATE = "recreate"


@dataclass(frozen=True, slots=True)
class Pool:
    """A Karpenter NodePool, including the annotations that record how far a node's rotation has got.

    If the NodePool rotates several nodes at once, this object describes one of the rotations, and
    ``siblings`` contains a ``Pool`` object for each of the others.
    """

    name: str
    uid: str = ""
    resource_version: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    deleting: bool = False
    anchor: str | None = None
    """The name of the NodeClaim being rotated (the ``active-rotation`` annotation), or None."""
    anchor_uid: str | None = None
    delete_decided: bool = False
    """Whether the decision to delete the old NodeClaim is recorded (``active-rotation-state: draining``)."""
    draining_at: ParsedTime = None
    surge_wait: str | None = None
    mode: Mode = Mode.SURGE
    workloads: frozenset[str] = frozenset()
    last_workloads: frozenset[str] = frozenset()
    abort: str | None = None
    freeze: ParsedTime = None
    last_rotation_at: ParsedTime = None
    last_failure_at: ParsedTime = None
    due_before: ParsedTime = None
    awaited: str | None = None
    renewed_before: str | None = None
    # The following fields are the annotations of the same names. See `hooks.names`.
    moving: Move | None = None
    last_chance: str | None = None
    for_drift: str | None = None
    successor_size: str | None = None
    verifying: Move | None = None
    last_verified: Move | None = None
    failures: Failures | None = None
    """The ``verification-failed`` annotation."""
    drift_probe: DriftProbe | None = None
    registered_since: ParsedTime = None
    ahead_until: ParsedTime = None
    invalid_records: tuple[tuple[str, str], ...] = ()
    """The key and value of each JSON annotation, in any lane, that cannot be parsed."""
    annotation_bytes: int = field(default=0, compare=False)
    """The total size of all annotations of the NodePool."""
    template_hash: str = ""
    """Karpenter's hash of the NodePool's template."""
    # A subset of `names.ACTIVE_ROTATION_KEYS`. These annotations are removed when the rotation ends.
    leftovers: frozenset[str] = frozenset()
    """The keys of this rotation's annotations that are present on the NodePool, whatever their values."""
    static: bool = False
    replicas: int = 0
    auto_mode: bool = False
    """Whether the NodePool provisions EKS Auto Mode nodes."""
    built_in: bool = False
    """Whether this is a built-in NodePool of EKS Auto Mode, which users cannot modify."""
    nodes_opt_out: bool = False
    """Whether the NodePool's template sets ``karpenter.sh/do-not-disrupt`` on every node."""
    expire_after: ParsedDuration = None
    termination_grace_period: ParsedDuration = None
    requirements: tuple[Requirement, ...] = ()
    """The requirements of the NodePool's template, plus an ``In`` requirement for each template label."""
    taints: tuple[Taint, ...] = ()
    limits: Resources = field(default_factory=dict)
    used: Resources = field(default_factory=dict)
    """The resources in use (``status.resources``), with the number of nodes under the key ``nodes``."""
    not_ready: str | None = None
    """Why the NodePool is not ready, from its ``Ready`` condition. None if Karpenter can provision nodes."""
    # This does not block a rotation that provisions the new node first. Such a rotation puts no Pod at
    # risk, and the condition clears if the new node joins.
    not_registering: str | None = None
    """A message if the NodePool's latest nodes failed to join the cluster, and otherwise None."""
    not_registering_since: ParsedTime = None
    """When the ``NodeRegistrationHealthy`` condition turned False, or None if the condition is not False."""
    drift_is_held: bool = False
    """Whether the NodePool's disruption budgets never allow Karpenter to replace a drifted node."""
    # See `hooks.rotation.state.lanes`.
    lane: int = 1
    """The number that distinguishes this rotation from the NodePool's other concurrent rotations."""
    siblings: tuple[Pool, ...] = ()
    """The NodePool's other concurrent rotations, including finished ones that still have annotations."""

    @property
    def pending_verification(self) -> Move | None:
        """The lane's finished rotation if its workloads have not been verified yet, and otherwise None."""
        return self.verifying if self.verifying is not None and self.verifying.pending else None
