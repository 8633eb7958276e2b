"""The cluster's API over one state, for one call of the real software: reads, and one write.

What is written is collected as an :class:`Effect`, for the search to put into the next state; the
state itself stays as it is.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, Final, Self, override

import jsonpatch

from hooks import names
from hooks.cluster.errors import Conflict, NotFound
from hooks.cluster.reader import ApiReader
from hooks.cluster.resources import (
    AUTOSCALERS,
    DAEMONSETS,
    DECORATORCONTROLLERS,
    DEPLOYMENTS,
    EVENTS,
    JOBS,
    NODEPOOLS,
    PODDISRUPTIONBUDGETS,
    PODS,
    REPLICASETS,
    RESOURCEQUOTAS,
    SERVICES,
    WEBHOOK_CONFIGURATIONS,
    Resource,
)
from hooks.cluster.verbs import ApiClient
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.model.selectors import Selector, matches
from noderotation.simulator.cluster.store import kinds
from noderotation.simulator.cluster.store.queryselectors import matcher_from
from tests.support.api.live import POD, Json
from tests.support.objects.rollouts import SINGLE, owners
from tests.support.objects.workloads import replica_sets
from tests.support.objects.world import workload
from tests.support.search.clock import time_at
from tests.support.search.deployments import REPLICA_SET, replica_set_of
from tests.support.search.detaching import is_refused, pdb
from tests.support.search.evictions import is_denied
from tests.support.search.promises import expect
from tests.support.search.state import State, find
from tests.support.search.things import Thing, going, thing

RESIDENTS: Final[Mapping[str, tuple[Thing, ...]]] = {
    "node-old": (
        thing(POD, workload("web-1", "old")),
        thing(POD, workload("agent-old", "old", "100m", "128Mi", kind="DaemonSet", name="agent")),
    ),
    "node-other": (thing(POD, workload("web-2", "other")),),
    "node-third": (thing(POD, workload("shop-1", "third", name="shop")),),
}
"""Who lives on the Nodes that were there from the beginning."""
WORKLOADS: Final = {"old": "web", "other": "web", "third": "shop", "new": "cart"}
LANDED: Final = thing(POD, workload("late-1", "new"))
"""A workload that comes to live on a fresh Node."""
_OWNERS: Final = owners()


@dataclass(frozen=True, slots=True)
class Effect:
    """What one write changed: one claim, Node, Deployment or Pod, or a new Event (name, outcome)."""

    claim: Thing | None = None
    node: Thing | None = None
    event: tuple[str, str] | None = None
    deletes: bool = False
    deleted_pod: Thing | None = None
    """A placeholder."""
    evicted_pods: tuple[Thing, ...] = ()
    """The Pods whose evictions were requested, even if the graceful drain denies them."""
    deployment: Thing | None = None
    patched_pods: tuple[Thing, ...] = ()
    deleted_app: Thing | None = None
    """A workload's Pod that was deleted without an eviction."""


type Part = tuple[str, str | None]
"""A member of the state, or the object of that name in it."""


def part_of(state: State, part: Part) -> Any:
    """What the state has there."""
    member, name = part
    return getattr(state, member) if name is None else find(getattr(state, member), name)


@cache
def _with_patch(old: Thing, patch: str) -> Thing:
    try:
        return thing(old.kind, jsonpatch.apply_patch(old.obj, json.loads(patch)))
    except jsonpatch.JsonPatchException as error:
        raise Conflict(str(error)) from error


class Hands(ApiClient):
    """Makes the client's calls on one state, without a connection."""

    def __init__(self, state: State) -> None:
        self._state = state
        self.effect: Effect | None = None
        self.looked_at: set[Part] = set()

    def whole(self, member: str) -> Any:
        """A member of the state."""
        self.looked_at.add((member, None))
        return part_of(self._state, (member, None))

    def one(self, group: str, name: str) -> Thing | None:
        """An object of the state."""
        self.looked_at.add((group, name))
        found: Thing | None = part_of(self._state, (group, name))
        return found

    @override
    def within(self, deadline: float) -> Self:
        del deadline
        return self

    @override
    def briefly(self, seconds: float) -> Self:
        del seconds
        return self

    def residents(self, node: str) -> tuple[Thing, ...]:
        """The Pods on a Node."""
        if self.one("nodes", node) is None:
            return ()
        own = tuple(p for p in self.whole("pods") if p.obj["spec"].get("nodeName") == node)
        landed = (LANDED,) if node in self.whole("lived_on") else ()
        apps = tuple(p for p in self.whole("apps") if p.obj["spec"].get("nodeName") == node)
        jobs = tuple(p for p in self.whole("jobs") if p.obj["spec"]["nodeName"] == node)
        return RESIDENTS.get(node, ()) + landed + own + apps + jobs

    @override
    def get_nodepool(self, name: str) -> Json | None:
        pool = self.whole("pool")
        return pool.obj if pool is not None and pool.name == name else None

    @override
    def get_nodeclaim(self, name: str) -> Json | None:
        found = self.one("claims", name)
        return found.obj if found is not None else None

    @override
    def get_node(self, name: str) -> Json | None:
        found = self.one("nodes", name)
        return found.obj if found is not None else None

    @override
    def get_pod(self, namespace: str, name: str) -> Json | None:
        found = self.one("pods" if namespace == names.NAMESPACE else "apps", name)
        return found.obj if found is not None else None

    @override
    def list_pods_on(self, node: str) -> list[Json]:
        return [pod.obj for pod in self.residents(node)]

    @override
    def get_one(self, kind: Resource, name: str, namespace: str | None = None) -> Json | None:
        if kind in {DAEMONSETS, JOBS, WEBHOOK_CONFIGURATIONS}:
            return None
        deployment = self.whole("deployment")
        if kind is DEPLOYMENTS:
            return deployment.obj if deployment is not None and deployment.name == name else None
        if kind is DECORATORCONTROLLERS:
            return None if deployment is None else _OWNERS[kind.plural][name]
        assert kind is REPLICASETS
        if name == REPLICA_SET:
            return replica_set_of(deployment)
        known = replica_sets(pod.obj for pod in self.whole("apps")) | _OWNERS[kind.plural]
        return known.get(f"{namespace}/{name}")

    @override
    def list_all(
        self,
        kind: Resource,
        fields: str = "",
        most: int | None = None,
        *,
        namespace: str | None = None,
        labels: str = "",
    ) -> list[Json]:
        if labels in names.DETACHED_LABELS:
            return [
                pod.obj for pod in self.whole("apps") if labels in pod.obj["metadata"]["labels"]
            ]
        if labels:
            assert kind.plural == POD
            selector = matcher_from(kinds.PODS, labels, "")
            return [pod.obj for pod in self.whole("apps") if selector.matches(pod.obj)]
        assert most is not None
        if kind is NODEPOOLS:
            return [pool.obj for pool in [self.whole("pool")] if pool is not None]
        if kind is EVENTS:
            return []
        if kind is PODDISRUPTIONBUDGETS and self.whole("min_available"):
            return [pdb(self.whole("apps"), self.whole("min_available"))]
        assert kind in {DAEMONSETS, PODS} or (
            kind in {AUTOSCALERS, PODDISRUPTIONBUDGETS, RESOURCEQUOTAS, SERVICES} and namespace
        )
        assert not fields or kind.plural == POD
        return []

    def _patched(self, found: Thing | None, ops: Sequence[Json]) -> Thing:
        if found is None:
            raise NotFound("it is gone")
        return _with_patch(found, json.dumps(ops))

    @override
    def patch_nodeclaim(self, name: str, ops: Sequence[Json]) -> Json:
        made = self._patched(self.one("claims", name), ops)
        self.effect = Effect(claim=made)
        return made.obj

    @override
    def patch_nodepool(self, name: str, ops: Sequence[Json]) -> Json:
        raise AssertionError(f"a rotation has patched NodePool {name}: {ops}")

    @override
    def patch_policy_status(self, name: str, ops: Sequence[Json]) -> Json:
        raise AssertionError(f"a rotation has patched RotationPolicy {name}: {ops}")

    @override
    def patch_node(self, name: str, ops: Sequence[Json], *, dry_run: bool = False) -> Json:
        made = self._patched(self.one("nodes", name), ops)
        self.effect = None if dry_run else Effect(node=made)
        return made.obj

    @override
    def patch_pod(
        self, namespace: str, name: str, ops: Sequence[Json], *, dry_run: bool = False
    ) -> Json:
        assert dry_run or name.startswith(REPLICA_SET), f"Pod {name} must not be patched: {ops}"
        made = self._patched(None if namespace == names.NAMESPACE else self.one("apps", name), ops)
        if not dry_run:
            earlier = self.effect or Effect()
            self.effect = replace(earlier, patched_pods=(*earlier.patched_pods, made))
        return made.obj

    @override
    def evict_pod(
        self, namespace: str, name: str, *, uid: str, dry_run: bool = False, can_wait: bool = False
    ) -> str:
        del can_wait  # The searched cluster has no webhook.
        found = None if namespace == names.NAMESPACE else self.one("apps", name)
        if found is None or found.uid != uid:
            return "the Pod is gone"
        if self.whole("min_available") and is_refused(
            found, self.whole("apps"), self.whole("min_available")
        ):
            return "the PodDisruptionBudget refuses the eviction"
        if not dry_run:
            earlier = self.effect or Effect()
            self.effect = replace(earlier, evicted_pods=(*earlier.evicted_pods, found))
        return "the graceful drain restarts the Deployment" if is_denied(found) else ""

    @override
    def patch_deployment(self, namespace: str, name: str, ops: Sequence[Json]) -> Json:
        assert (namespace, name) == ("default", SINGLE)
        made = self._patched(self.whole("deployment"), ops)
        self.effect = Effect(deployment=made)
        return made.obj

    @override
    def delete_nodeclaim(self, name: str, *, uid: str, resource_version: str) -> None:
        found = self.one("claims", name)
        if found is None:
            raise NotFound(name)
        meta = found.obj["metadata"]
        if (meta["uid"], meta["resourceVersion"]) != (uid, resource_version):
            raise Conflict("the preconditions don't hold")
        now = time_at(self.whole("phase"), self.whole("seconds"))
        self.effect = Effect(claim=going(found, now), deletes=True)

    @override
    def delete_pod(
        self,
        namespace: str,
        name: str,
        *,
        uid: str,
        version: str | None = None,
        dry_run: bool = False,
    ) -> None:
        is_placeholder = namespace == names.NAMESPACE
        found = self.one("pods" if is_placeholder else "apps", name)
        if found is None:
            raise NotFound(name)
        if found.uid != uid or version not in {None, found.obj["metadata"]["resourceVersion"]}:
            raise Conflict("the preconditions don't hold")
        if dry_run:
            return
        # The search puts nothing between a guard's reads and its write, but a kubelet can.
        expect(
            holds=is_placeholder or version is not None,
            promise="healing: deleted a Pod that may have turned Ready since it was read",
        )
        self.effect = Effect(deleted_pod=found) if is_placeholder else Effect(deleted_app=found)

    @override
    def create_event(self, namespace: str, body: Json) -> bool:
        name = body["metadata"]["name"]
        if any(name == known for known, *_ in self.whole("events")):
            return False
        assert namespace == names.EVENT_NAMESPACE
        self.effect = Effect(event=(name, str(body["reason"])))
        return True


@dataclass(frozen=True, slots=True)
class Reads(ApiReader):
    """The live reads, of values that have been read once already."""

    api: Hands

    @override
    def briefly(self) -> Reads:
        return self

    @override
    def pool(self, name: str) -> Pool | None:
        pool = self.api.whole("pool")
        value: Pool | None = pool.value if pool is not None and pool.name == name else None
        return value

    @override
    def policies(self) -> tuple[Policy | InvalidPolicy, ...]:
        policy = self.api.whole("policy")
        return () if policy is None else (policy.value,)

    @override
    def claim(self, name: str) -> Claim | None:
        found = self.api.one("claims", name)
        value: Claim | None = found.value if found is not None else None
        return value

    @override
    def node(self, name: str) -> Node | None:
        found = self.api.one("nodes", name)
        value: Node | None = found.value if found is not None else None
        return value

    @override
    def pods_on(self, node: str) -> tuple[Pod, ...]:
        return tuple(pod.value for pod in self.api.residents(node))

    @override
    def some_nodes(self, selector: Selector, most: int) -> tuple[Node, ...]:
        nodes = (host.value for host in self.api.whole("nodes"))
        return tuple(node for node in nodes if matches(selector, node.labels))[:most]

    @override
    def placeholder(self, name: str) -> Pod | None:
        found = self.api.one("pods", name)
        value: Pod | None = found.value if found is not None else None
        return value


def reads(state: State) -> Reads:
    """The reader of one state."""
    return Reads(Hands(state), names.NAMESPACE)
