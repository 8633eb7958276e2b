"""A cluster at one moment, which answers the reads of the core as an API server would."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

from hooks.rotation.model.objects import (
    BrokenPolicy,
    Budget,
    Claim,
    Node,
    Observation,
    Pod,
    Policy,
    Pool,
    Volume,
)


@dataclass(frozen=True, slots=True)
class Fleet:
    """Implements :class:`hooks.rotation.model.reader.Reader`. Each mapping is by name."""

    policies: tuple[Policy | BrokenPolicy, ...]
    node_pools: Mapping[str, Pool]
    claims: Mapping[str, Claim]
    nodes: Mapping[str, Node]
    pods: Mapping[str, tuple[Pod, ...]] = field(default_factory=dict)
    """By the name of their Node."""
    placeholders: Mapping[str, Pod] = field(default_factory=dict)
    disruption_budgets: tuple[Budget, ...] = ()
    daemons: tuple[Pod, ...] = ()
    volumes: Mapping[tuple[str, Volume], Volume] = field(default_factory=dict)
    """By namespace and what the Pod says of it."""
    graceful_drain: bool = False
    suspended: bool = False

    def observation(self, pool: Pool, now: datetime) -> Observation:
        """What Metacontroller would show the hooks of this pool."""
        claims = {name: claim for name, claim in self.claims.items() if claim.pool == pool.name}
        nodes = (self.nodes.get(claim.node_name) for claim in claims.values())
        return Observation(
            now=now,
            pool=pool,
            policies=self.policies,
            claims=tuple(claims.values()),
            nodes=tuple(node for node in nodes if node is not None and node.marked),
            placeholders=tuple(p for p in self.placeholders.values() if p.surge_for in claims),
            suspended=self.suspended,
        )

    def around(self, node: str) -> Fleet:
        """Without the budgets that can't cover a Pod there: the core holds each against each Pod."""
        pods = self.pods_on(node)
        spaces, labels = (
            {pod.namespace for pod in pods},
            {e for pod in pods for e in pod.labels.items()},
        )
        near = (
            each
            for each in self.disruption_budgets
            if each.namespace in spaces
            and each.selector
            and labels.issuperset(each.selector.match_labels)
        )
        return replace(self, disruption_budgets=tuple(near))

    def briefly(self) -> Fleet:
        """No read takes time here."""
        return self

    def pool(self, name: str) -> Pool | None:
        """The NodePool."""
        return self.node_pools.get(name)

    def pools(self) -> tuple[Pool, ...]:
        """All NodePools."""
        return tuple(self.node_pools.values())

    def claim(self, name: str) -> Claim | None:
        """The NodeClaim."""
        return self.claims.get(name)

    def node(self, name: str) -> Node | None:
        """The Node."""
        return self.nodes.get(name)

    def pods_on(self, node: str) -> tuple[Pod, ...]:
        """All Pods bound to one Node."""
        return self.pods.get(node, ()) if node else ()

    def all_nodes(self) -> tuple[Node, ...]:
        """All Nodes."""
        return tuple(self.nodes.values())

    def pods_in(self, namespace: str) -> tuple[Pod, ...]:
        """All Pods of one namespace."""
        return tuple(p for pods in self.pods.values() for p in pods if p.namespace == namespace)

    def pending_pods(self) -> tuple[Pod, ...]:
        """All Pods that don't run yet."""
        return tuple(pod for pods in self.pods.values() for pod in pods if pod.phase == "Pending")

    def placeholder(self, name: str) -> Pod | None:
        """The placeholder Pod."""
        return self.placeholders.get(name)

    def budgets(self) -> tuple[Budget, ...]:
        """All PodDisruptionBudgets."""
        return self.disruption_budgets

    def daemon_sets(self) -> tuple[Pod, ...]:
        """Of each DaemonSet the Pod that it would put on a node."""
        return self.daemons

    def volume(self, pod: Pod, volume: Volume) -> Volume:
        """A Pod's volume with what its PersistentVolume says, if that was read."""
        return self.volumes.get((pod.namespace, volume), volume)

    def volume_limits(self, node: str) -> Mapping[str, int | None] | None:
        """CSINodes aren't read: they matter of successors only, which aren't there yet."""
        del node
        return None

    def is_rolled(self, namespace: str, deployment: str) -> bool:
        """A snapshot has no Deployments: each is taken to let the graceful drain roll it."""
        del namespace, deployment
        return self.graceful_drain
