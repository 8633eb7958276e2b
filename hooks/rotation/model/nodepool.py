"""Defines the parts of a NodePool that the rotation logic reads."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodes import Taint
from hooks.rotation.model.parsed import ParsedDuration, ParsedTime
from hooks.rotation.model.quantity import Resources
from hooks.rotation.model.records import (
    NO_SHORTAGES,
    NOTHING_UNRECOVERED,
    NOTHING_WATCHED,
    DriftProbe,
    Failures,
    HealthUnknown,
    Move,
    Shortages,
    Unrecovered,
    Watch,
)
from hooks.rotation.model.selectors import Requirement


@dataclass(frozen=True, slots=True)
class Pool:
    """A Karpenter NodePool, including the annotations that noderotation keeps on it."""

    name: str
    uid: str = ""
    resource_version: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    deleting: bool = False
    lanes: tuple[Lane, ...] = (Lane(),)
    """Lane 1 and every further lane that has annotations, in the order of their numbers."""
    # The following fields are the annotations of the same names. See `hooks.names`.
    freeze: ParsedTime = None
    last_failure_at: ParsedTime = None
    due_before: ParsedTime = None
    awaited: str | None = None
    renewed_before: str | None = None
    last_verified: Move | None = None
    watch: Watch = NOTHING_WATCHED
    """The ``watched`` annotation."""
    failures: Failures | None = None
    """The ``verification-failed`` annotation."""
    shortages: Shortages = NO_SHORTAGES
    health_unknown: HealthUnknown | None = None
    unrecovered: Unrecovered = NOTHING_UNRECOVERED
    drift_probe: DriftProbe | None = None
    registered_since: ParsedTime = None
    ahead_until: ParsedTime = None
    invalid_records: tuple[tuple[str, str], ...] = ()
    """The key and value of each JSON annotation, in any lane, that cannot be parsed."""
    annotation_bytes: int = field(default=0, compare=False)
    """The total size of all annotations of the NodePool."""
    template_hash: str = ""
    """Karpenter's hash of the NodePool's template."""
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
    rejects_hostname_preference: bool = field(default=False, compare=False)
    """Whether Karpenter may be older than 1.5, and so ignore a Pod with a preferred term on the hostname."""

    @property
    def active_lanes(self) -> list[Lane]:
        """The lanes that have a rotation in progress."""
        return [lane for lane in self.lanes if lane.anchor is not None]

    @property
    def is_under_suspicion(self) -> bool:
        """Whether a rotation has left a workload or a node broken, and none has succeeded since."""
        return self.failures is not None or any(each.suspect for each in self.unrecovered.broken)

    def lane(self, number: int) -> Lane:
        """Return the lane with this number. A lane without annotations is empty."""
        for lane in self.lanes:
            if lane.number == number:
                return lane
        return Lane(number)

    def lane_of(self, claim: str) -> Lane:
        """Return the lane that rotates the named NodeClaim, or lane 1 if no lane does."""
        return next((lane for lane in self.lanes if lane.anchor == claim), self.lanes[0])

    def other_lanes(self, own: Lane) -> list[Lane]:
        """Return the lanes other than ``own``, including free lanes that still have annotations."""
        return [lane for lane in self.lanes if lane.number != own.number]
