"""Defines the input of a NodePool sync, and the only function that builds it.

No field has a default. When a field is added, the type checker therefore reports :func:`observe`.
"""

from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from operator import attrgetter
from typing import NamedTuple

from hooks import names
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import InvalidPolicy, Policy


@dataclass(frozen=True, slots=True)
class RotationSettings:
    """The hook server's settings that affect rotations. The defaults are those of the server."""

    suspended: bool = False
    """Whether the ``NODEROTATION_SUSPEND`` setting prevents new rotations from starting."""
    namespace: str = names.NAMESPACE
    image: str = "registry.k8s.io/pause:3.10"
    placeholder_labels: Mapping[str, str] = field(default_factory=dict)
    placeholder_annotations: Mapping[str, str] = field(default_factory=dict)


class OtherPool(NamedTuple):
    """Another NodePool, with the NodeClaims and the Nodes that its own sync request would have."""

    pool: Pool
    claims: tuple[Claim, ...]
    nodes: tuple[Node, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Observation:
    """The inputs of one NodePool sync: the objects that Metacontroller sent, the settings and the time."""

    now: datetime
    pool: Pool
    policies: tuple[Policy | InvalidPolicy, ...]
    claims: tuple[Claim, ...]
    nodes: tuple[Node, ...]
    """The Nodes that Metacontroller sent, which have noderotation's ``surge-for`` or ``closed`` label."""
    placeholders: tuple[Pod, ...]
    pre_pull_pods: tuple[Pod, ...]
    other_pools: tuple[OtherPool, ...]
    """The other NodePools in which successors are or may be."""
    settings: RotationSettings
    lane_number: int
    """The lane that this part of the sync decides for. A sync takes the NodePool's lanes in turn."""
    last_turn: bool
    """Whether this is the sync's last lane, which also does the work that concerns the whole NodePool."""

    # The remaining fields come from the hook server's memory, and are empty after a restart.
    examined: Mapping[str, NodeCheckResult]
    """The results of checking Nodes within the last minute. The key of a skipped NodeClaim is its UID.

    Before a Node is rotated, closed or reopened, the sync always reads that Node again.
    """
    emitted_events: Container[str]
    """The names of Events that already exist, so that their causes need not be read again."""
    failed_events: Container[str]
    """The names of Events that an earlier sync has tried to create without success."""
    none_missing_at: datetime | None
    """The last time at which the lane's placeholder Pod either existed or was not requested, or None.

    This time only improves the reports about a missing Pod.
    """

    @property
    def lane(self) -> Lane:
        """The state of the lane with the number ``lane_number``."""
        return self.pool.lane(self.lane_number)

    @property
    def remaining_claims(self) -> list[Claim]:
        """The NodePool's NodeClaims that are not being deleted."""
        return [claim for claim in self.claims if not claim.deleting]

    @property
    def drifted_claims(self) -> list[Claim]:
        """The remaining NodeClaims that are Drifted."""
        return [claim for claim in self.remaining_claims if claim.drifted]

    @property
    def starting_claims(self) -> list[Claim]:
        """The remaining NodeClaims that are not Ready, as while Karpenter launches their nodes."""
        return [claim for claim in self.remaining_claims if not claim.ready]

    @property
    def closed_nodes(self) -> dict[str, Node]:
        """The NodePool's Nodes that are closed to new Pods, by their names."""
        return {node.name: node for node in self.nodes if node.closed}

    @property
    def all_claims(self) -> tuple[Claim, ...]:
        """The NodeClaims that can be successors: those of this NodePool and of ``other_pools``."""
        return sum((other.claims for other in self.other_pools), self.claims)

    @property
    def all_nodes(self) -> tuple[Node, ...]:
        """The Nodes with noderotation's labels, in this NodePool and in ``other_pools``."""
        return sum((other.nodes for other in self.other_pools), self.nodes)

    def of_pool(self, name: str) -> Observation:
        """Return what a sync of the named one of ``other_pools`` would see, or else this observation."""
        for pool, claims, nodes in self.other_pools:
            if pool.name == name:
                return replace(self, pool=pool, claims=claims, nodes=nodes, other_pools=())
        return self

    def with_recorded_pools(self) -> Observation:
        """Return the observation without the other NodePools in which no rotation has got a successor."""
        if not self.other_pools:
            return self
        used = self.pool.recorded_pools
        return replace(self, other_pools=tuple(e for e in self.other_pools if e.pool.name in used))


def observe(
    now: datetime,
    pool: Pool,
    *,
    policies: Iterable[Policy | InvalidPolicy],
    claims: Iterable[Claim],
    nodes: Iterable[Node],
    pods: Iterable[Pod],
    settings: RotationSettings,
) -> Observation:
    """Return what a hook server without any memory knows about the NodePool's first lane.

    ``pods`` are the NodePool's placeholder Pods and pre-pull Pods.
    """
    # Metacontroller sends the objects in any order, and no decision may depend on that order.
    by_name = attrgetter("name")
    own_pods = sorted(pods, key=by_name)
    return Observation(
        now=now,
        pool=pool,
        policies=tuple(sorted(policies, key=by_name)),
        claims=tuple(sorted(claims, key=by_name)),
        nodes=tuple(sorted(nodes, key=by_name)),
        placeholders=tuple(pod for pod in own_pods if pod.pull_status is None),
        pre_pull_pods=tuple(pod for pod in own_pods if pod.pull_status is not None),
        other_pools=(),
        settings=settings,
        lane_number=1,
        last_turn=True,
        examined={},
        emitted_events=(),
        failed_events=(),
        none_missing_at=None,
    )
