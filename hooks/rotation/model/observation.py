"""Defines the input of a NodePool sync."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import InvalidPolicy, Policy


@dataclass(frozen=True, slots=True)
class Observation:
    """The inputs of one NodePool sync: the objects that Metacontroller sent, the settings and the time."""

    now: datetime
    pool: Pool
    policies: tuple[Policy | InvalidPolicy, ...] = ()
    claims: tuple[Claim, ...] = ()
    nodes: tuple[Node, ...] = ()
    """The Nodes that Metacontroller sent, which have noderotation's ``surge-for`` or ``closed`` label."""
    placeholders: tuple[Pod, ...] = ()
    pre_pull_pods: tuple[Pod, ...] = ()
    suspended: bool = False
    """Whether the ``NODEROTATION_SUSPEND`` setting prevents new rotations from starting."""
    namespace: str = "node-rotation-system"
    image: str = "registry.k8s.io/pause:3.10"
    placeholder_labels: Mapping[str, str] = field(default_factory=dict)
    placeholder_annotations: Mapping[str, str] = field(default_factory=dict)
    examined: Mapping[str, NodeCheckResult] = field(default_factory=dict)
    """The cached check results of NodeClaims that were skipped within the last minute, by UID.

    A cached result can only make the sync skip a NodeClaim. It never allows a rotation to start.
    """
    # The last time at which this rotation's placeholder Pod either existed or was not requested. The time
    # is kept only in the hook server's memory.
    none_missing_at: datetime | None = None
    """The time from which to measure how long the placeholder Pod has been missing, or None if unknown."""
    lane_number: int = 1
    """The lane that this part of the sync decides for. A sync takes the NodePool's lanes in turn."""
    # The work that concerns the whole NodePool is done together with the last rotation.
    last_turn: bool = True
    """Whether this is the last of the NodePool's concurrent rotations that the sync processes."""

    @property
    def lane(self) -> Lane:
        """The state of the lane with the number ``lane_number``."""
        return self.pool.lane(self.lane_number)
