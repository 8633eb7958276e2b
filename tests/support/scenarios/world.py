"""A pool of Karpenter nodes with work on it, as a scenario wants it.

Owns the objects of one world, all named after its pool, so that many worlds can live on one cluster.
Each node has room for one workload Pod beside the DaemonSet's: a placeholder can't hide on a node
that is there already.
"""

from collections.abc import Callable, Mapping
from typing import Protocol

from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    SURGE_FOR,
    has_condition,
    is_leaving,
    is_ready,
    node_of,
)
from tests.support.scenarios.manifests import (
    NAMESPACE,
    WORKLOADS,
    Shape,
    budget,
    lodgers,
    node_class,
    node_pool,
    workloads,
)
from tests.support.scenarios.policies import OPERATOR_MANAGED
from tests.support.scenarios.stage import Api, Object
from tests.support.scenarios.wishes import rule

SETTLING = 240.0
"""Seconds for a new pool to be there: far more than it takes."""
HELD = "noderotation-e2e/held"
"""A finalizer that only the scenario removes."""


class Place(Protocol):
    """The part of a stage that a world needs."""

    @property
    def api(self) -> Api:
        """The API server."""
        ...

    def wait_until(self, what: str, holds: Callable[[], bool], seconds: float = SETTLING) -> None:
        """Go on until ``holds()``."""
        ...


class World:
    """The pool called ``name``: a node for each replica of its StatefulSet and its Deployment."""

    def __init__(self, place: Place, name: str, shape: Shape | None = None) -> None:
        """Nothing is created yet."""
        self.place = place
        self.name = name
        self.shape = shape or Shape()

    @property
    def api(self) -> Api:
        """The API server."""
        return self.place.api

    @property
    def size(self) -> int:
        """How many nodes it needs, and so has."""
        return self.shape.stateful + self.shape.stateless

    def create(self) -> None:
        """Create all of it and wait until every Pod is Ready, each on a node of its own."""
        name, shape = self.name, self.shape
        self.api.apply_objects(
            node_class(name),
            node_pool(name, shape),
            budget(name, self.size - 1),
            *workloads(name, shape),
        )
        self.await_settled()

    def await_settled(self) -> None:
        """Wait until it is as it should be."""
        what = f"{self.size} nodes of pool {self.name} with all Pods Ready"
        self.place.wait_until(what, self.is_settled, SETTLING)
        # A Node accepts Pods before Karpenter has written its name into the NodeClaim.
        self.place.wait_until(
            f"the NodeClaims of {self.name} name their Nodes", self._is_registered
        )

    def await_daemons(self) -> None:
        """Wait until the DaemonSet runs on each node, and no workload Pod is about to be deleted.

        A delayed taint manager deletes Ready Pods for a startup taint that is already gone. The DaemonSet
        controller shares its cache of Nodes, and creates a Pod only once that cache has lost the taint.
        """

        def is_stable() -> bool:
            daemons = self.api.find("Pod", labelSelector=f"pool={self.name},kind=daemon")
            return (
                sum(map(is_ready, daemons)) >= self.size
                and not any(has_condition(pod, "DisruptionTarget") for pod in self.pods())
                and self.is_settled()
            )

        self.place.wait_until(f"the DaemonSet of {self.name} is Ready", is_stable)

    def _is_registered(self) -> bool:
        claims = self.api.find("NodeClaim", labelSelector=f"{POOL_LABEL}={self.name}")
        return {pod["spec"].get("nodeName") for pod in self.pods()} <= set(map(node_of, claims))

    def is_settled(self) -> bool:
        """Whether as many nodes as needed are Ready, and every workload Pod is Ready."""
        pods = self.pods()
        return (
            len(self.ready_nodes()) >= self.size
            and len(pods) == self.size
            and all(map(is_ready, pods))
        )

    def pods(self) -> list[Object]:
        """Its workload Pods."""
        return self.api.find("Pod", labelSelector=f"pool={self.name},budgeted=yes")

    def ready_nodes(self) -> list[str]:
        """The names of the pool's Ready nodes."""
        nodes = self.api.find("Node", labelSelector=f"{POOL_LABEL}={self.name}")
        return sorted(node["metadata"]["name"] for node in nodes if is_ready(node))

    def initialized_nodes(self) -> list[str]:
        """The names of the pool's Nodes whose first taints are off, as Karpenter has found."""
        selector = f"{POOL_LABEL}={self.name},karpenter.sh/initialized=true"
        nodes = self.api.find("Node", labelSelector=selector)
        return sorted(node["metadata"]["name"] for node in nodes if is_ready(node))

    def has_marked_node(self) -> bool:
        """Return whether a Node is marked. A successor loses its marks one sync after its verification."""
        nodes = self.api.find("Node", labelSelector=f"{POOL_LABEL}={self.name},{SURGE_FOR}")
        return not all(map(is_leaving, nodes))

    def claims(self) -> list[str]:
        """The names of the pool's NodeClaims."""
        claims = self.api.find("NodeClaim", labelSelector=f"{POOL_LABEL}={self.name}")
        return sorted(claim["metadata"]["name"] for claim in claims)

    def claim(self, name: str) -> Object:
        """One of its NodeClaims."""
        return self.api.get("NodeClaim", name)

    def node_of(self, claim: str) -> Object:
        """The Node of one of its NodeClaims."""
        return self.api.get("Node", self.claim(claim)["status"]["nodeName"])

    def pool(self) -> Object:
        """Its NodePool."""
        return self.api.get("NodePool", self.name)

    def annotate_pool(self, **annotations: str | None) -> None:
        """Set (or with None remove) annotations of the NodePool; ``due_before`` means ``due-before``."""
        change = {
            f"noderotation.io/{key.replace('_', '-')}": value for key, value in annotations.items()
        }
        self.api.patch("NodePool", self.name, {"metadata": {"annotations": change}})

    def annotate_node(self, node: str, annotations: Mapping[str, str | None]) -> None:
        """Set (or with None remove) annotations of one of its Nodes, under their full names."""
        self.api.patch("Node", node, {"metadata": {"annotations": dict(annotations)}})

    def require_available(self, pods: int) -> None:
        """How many Pods the budget wants available: all of them blocks every drain."""
        self.api.patch(
            "PodDisruptionBudget", self.name, {"spec": {"minAvailable": pods}}, NAMESPACE
        )

    def block_drains(self) -> None:
        """Close the PDB as an operator does that opens it during the drain, so rotations still start."""
        change = {"metadata": {"labels": OPERATOR_MANAGED}, "spec": {"minAvailable": self.size}}
        self.api.patch("PodDisruptionBudget", self.name, change, NAMESPACE)

    def hold(self, claim: str) -> None:
        """Add a finalizer to the NodeClaim, so that its rotation cannot end before :meth:`release`."""
        self._set_finalizers(claim, [*self._finalizers(claim), HELD])

    def release(self, claim: str) -> None:
        """Wait until only the finalizer of :meth:`hold` keeps the NodeClaim, and remove it."""
        # An earlier patch could put back the finalizer that Karpenter has just removed.
        self.place.wait_until(
            f"Karpenter has finalized {claim}", lambda: self._finalizers(claim) == [HELD]
        )
        self._set_finalizers(claim, [])

    def _finalizers(self, claim: str) -> list[str]:
        return list(self.claim(claim)["metadata"]["finalizers"])

    def _set_finalizers(self, claim: str, finalizers: list[str]) -> None:
        self.api.patch("NodeClaim", claim, {"metadata": {"finalizers": finalizers}})

    def register_after(self, delay: str) -> None:
        """How long nodes that are launched from now on take to register (a Go duration)."""
        self.api.patch("KWOKNodeClass", self.name, {"spec": {"nodeRegistrationDelay": delay}})

    def live_for(self, lifetime: str) -> None:
        """The expireAfter of nodes from now on; those that are there keep their own."""
        self.amend_template(expireAfter=lifetime)

    def amend_template(self, **spec: object) -> None:
        """Change what nodes are like from now on."""
        self.api.patch("NodePool", self.name, {"spec": {"template": {"spec": spec}}})

    def allow(self, key: str, *values: str) -> None:
        """Which values of a label nodes may have from now on."""
        before = self.pool()["spec"]["template"]["spec"]["requirements"]
        others = [one for one in before if one["key"] != key]
        self.amend_template(requirements=[*others, rule(key, "In", *values)])

    def lodge(self, name: str, cpu: str, replicas: int = 1, **wishes: object) -> list[Object]:
        """Add a Deployment; returns its Pods once they are Ready."""
        self.api.apply_objects(lodgers(self.name, name, cpu, replicas, **wishes))
        return self.await_lodgers(name, replicas)

    def await_lodgers(self, name: str, replicas: int = 1) -> list[Object]:
        """The Pods of such a Deployment, once so many are Ready."""

        def ready() -> list[Object]:
            pods = self.api.find("Pod", labelSelector=f"app={self.name}-{name}")
            return [pod for pod in pods if is_ready(pod) and not is_leaving(pod)]

        self.place.wait_until(f"{self.name}-{name} is Ready", lambda: len(ready()) == replicas)
        return ready()

    def is_deleting(self, claim: str) -> bool:
        """Whether the NodeClaim is there and somebody has asked for its deletion."""
        return is_leaving(self.api.find_one("NodeClaim", claim))

    def remove(self) -> None:
        """Ask for the deletion of all of it; nothing waits for Karpenter, which takes half a minute."""
        for kind in (*WORKLOADS, "PodDisruptionBudget"):
            self.api.delete(kind, self.name, NAMESPACE)
        self.api.delete("NodePool", self.name)
