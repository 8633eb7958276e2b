"""The live reads that a decision may ask for, as values of the rotation's own vocabulary.

Owns nothing but the joining of :mod:`hooks.cluster.verbs` with the readings of
:mod:`hooks.protocol`. Reads nothing ahead and keeps nothing that can change: a guard must see what is
so now.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from http import HTTPStatus
from typing import Final, TypeAlias, TypeVar

from hooks import names
from hooks.cluster import resources
from hooks.cluster.answers import Json
from hooks.cluster.errors import NotServed, Refused
from hooks.cluster.parsing import parse_live
from hooks.cluster.resources import Resource
from hooks.cluster.verbs import Api
from hooks.drain.facts import is_opted_out
from hooks.drain.rollout import obstacle
from hooks.lru import LRUCache
from hooks.protocol.apps import parse_deployment
from hooks.protocol.core import parse_any_pod, parse_budget, parse_daemon_set, parse_node, parse_pod
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.protocol.storage import parse_volume, parse_volume_limits, parse_volume_name
from hooks.rotation.model.objects import Budget, Claim, Node, Pod, Pool, Volume
from hooks.rotation.model.reader import TooMany

Value = TypeVar("Value")
VolumeCache: TypeAlias = LRUCache[tuple[str, str, str], Volume]

TOO_MANY: Final = 500
"""So many Nodes, or Pods of a namespace, aren't read: they would all be in memory at once."""
MOMENT: Final = 2.0
"""Seconds for all reads of what is only told: the writes of the pass must still find their time."""


@dataclass(frozen=True, slots=True)
class LiveReader:
    """Implements :class:`hooks.rotation.model.reader.Reader`; ``namespace`` holds the placeholders.

    Every method raises a :class:`hooks.cluster.errors.ClusterError` when the API doesn't answer.
    """

    api: Api
    namespace: str
    volumes: VolumeCache = field(default_factory=lambda: LRUCache(0))
    enabled_annotation: str = ""

    def briefly(self) -> LiveReader:
        """Give the same reads, which all together take a moment at most."""
        return replace(self, api=self.api.briefly(MOMENT))

    def pool(self, name: str) -> Pool | None:
        """Read the NodePool as it is now."""
        return _parsed(parse_nodepool, f"NodePool {name}", self.api.get_nodepool(name))

    def claim(self, name: str) -> Claim | None:
        """Read the NodeClaim as it is now."""
        return _parsed(parse_nodeclaim, f"NodeClaim {name}", self.api.get_nodeclaim(name))

    def node(self, name: str) -> Node | None:
        """Read the Node as it is now."""
        return _parsed(parse_node, f"Node {name}", self.api.get_node(name))

    def pods_on(self, node: str) -> tuple[Pod, ...]:
        """Read all Pods that are bound to the Node, of every namespace."""
        return tuple(
            parse_live(parse_any_pod, f"a Pod on Node {node}", pod)
            for pod in self.api.list_pods_on(node)
        )

    def placeholder(self, name: str) -> Pod | None:
        """Read the placeholder of that name in our namespace."""
        return _parsed(parse_pod, f"Pod {name}", self.api.get_pod(self.namespace, name))

    def budgets(self) -> tuple[Budget, ...]:
        """Read all PodDisruptionBudgets, of every namespace."""
        return self._all(parse_budget, "a PodDisruptionBudget", resources.PODDISRUPTIONBUDGETS)

    def pools(self) -> tuple[Pool, ...]:
        """Read all NodePools."""
        return self._all(parse_nodepool, "a NodePool", resources.NODEPOOLS)

    def all_nodes(self) -> tuple[Node, ...]:
        """Read all Nodes."""
        return self._all(parse_node, "a Node", resources.NODES, most=TOO_MANY)

    def pods_in(self, namespace: str) -> tuple[Pod, ...]:
        """Read all Pods of one namespace."""
        fields = f"metadata.namespace={resources.field_value(namespace)}"
        return self._all(parse_any_pod, "a Pod", resources.PODS, fields, TOO_MANY)

    def pending_pods(self) -> tuple[Pod, ...]:
        """Read all Pods that don't run yet."""
        return self._all(parse_any_pod, "a Pod", resources.PODS, "status.phase=Pending")

    def daemon_sets(self) -> tuple[Pod, ...]:
        """Read the Pod that each DaemonSet would make."""
        kind = resources.DAEMONSETS
        return _if_allowed(lambda: self._all(parse_daemon_set, "a DaemonSet", kind)) or ()

    def volume(self, pod: Pod, volume: Volume) -> Volume:
        """Read a Pod's volume, once: while that Pod lives its claim is bound to no other."""
        key = (pod.key, pod.uid, volume.claim)
        known = self.volumes.get(key)
        if known is not None:
            return known
        claim = self._one(resources.PERSISTENTVOLUMECLAIMS, volume.claim, pod.namespace)
        name = _parsed(parse_volume_name, f"PersistentVolumeClaim {volume.claim}", claim)
        live = self._one(resources.PERSISTENTVOLUMES, name) if name else None
        if live is None:
            return volume
        read = parse_live(partial(parse_volume, volume), f"PersistentVolume {name}", live)
        self.volumes.put(key, read)
        return read

    def volume_limits(self, node: str) -> Mapping[str, int | None] | None:
        """Read the CSINode."""
        return _parsed(parse_volume_limits, f"CSINode {node}", self._one(resources.CSINODES, node))

    def is_rolled(self, namespace: str, deployment: str) -> bool:
        """Read whether its controller is there, and whether the Deployment shows anything against it."""
        if self._one(resources.DECORATORCONTROLLERS, names.DRAIN_CONTROLLER) is None:
            return False
        live = self._one(resources.DEPLOYMENTS, deployment, namespace) if deployment else None
        found = _parsed(parse_deployment, f"Deployment {deployment}", live)
        return found is None or not (
            obstacle(found) or is_opted_out(found, self.enabled_annotation)
        )

    def _all(
        self,
        parse: Callable[[Json], Value],
        what: str,
        kind: Resource,
        fields: str = "",
        most: int | None = None,
    ) -> tuple[Value, ...]:
        found = self.api.list_all(kind, fields, most)
        if len(found) == most:
            raise TooMany(f"there are {most} {kind.plural} or more")
        return tuple(parse_live(parse, what, live) for live in found)

    def _one(self, kind: Resource, name: str, namespace: str | None = None) -> Json | None:
        return _if_allowed(lambda: self.api.get_one(kind, name, namespace))


def _if_allowed(read: Callable[[], Value]) -> Value | None:
    """None where the right or the kind is lacking: a new image must work with an older ClusterRole."""
    try:
        return read()
    except NotServed:
        return None
    except Refused as refused:
        if refused.status != HTTPStatus.FORBIDDEN:
            raise
        return None


def _parsed(parse: Callable[[object], Value], what: str, live: Json | None) -> Value | None:
    return None if live is None else parse_live(parse, what, live)
