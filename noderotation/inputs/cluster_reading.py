"""Decide which objects a forecast reads from a cluster: those of all NodePools, or what one question needs.

A question about one NodePool is first answered from an incomplete snapshot, which records each look-up of
objects that have not been read. Those objects are then read, and the question is answered again, until
nothing is missing. The last answer is therefore the same as with all objects of the cluster.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, fields, replace
from typing import Final, override

from hooks import names
from hooks.cluster.resources import UNFINISHED
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Autoscaler, Budget, Controller, Pod, Volume
from hooks.rotation.model.reader import LIST_LIMIT
from hooks.rotation.model.selectors import Selector, format_selector
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.graceful_drain import DrainRules, Protection
from noderotation.forecast.snapshot import Snapshot
from noderotation.inputs.drain_objects import WEBHOOKS
from noderotation.inputs.listing import KINDS, REQUIRED_KINDS, Listing, Query, pods_on_query
from noderotation.inputs.merging import AUTOSCALER
from noderotation.inputs.overlays import Overlays
from noderotation.inputs.source import Source

_SMALL_KINDS: Final = (names.POLICY_KIND, "NodePool", "DaemonSet", "DecoratorController")
_PLACEHOLDERS: Final = Query("Pod", labels=names.SURGE_FOR)
_EVICTION_SERVERS: Final = Query("Pod", labels="app.kubernetes.io/component=eviction")


def read_all_pools(listing: Listing) -> Snapshot:
    """Return a snapshot of the whole cluster, without the finished Pods that cannot affect a forecast."""
    for kind in KINDS:
        listing.read(Query(kind, fields=UNFINISHED if kind == "Pod" else ""))
    _read_drain_settings(listing)
    snapshot = listing.objects.build()
    wanted = set(_finished_pod_queries(snapshot.fleet))
    if not wanted:
        return snapshot
    listing.read_cheaply(wanted)
    return listing.objects.build()


def _read_drain_settings(listing: Listing) -> None:
    if listing.objects.graceful_drain:
        listing.read(Query("ConfigMap", names.NAMESPACE, names.DRAIN_CONFIG_MAP))
        listing.read(Query("Deployment", names.NAMESPACE, names.EVICTION_SERVER))
        listing.read(Query(WEBHOOKS, name=names.WEBHOOK_CONFIGURATION))
        if listing.objects.drain.rules().needs_namespaces:
            listing.read(Query("Namespace"))


def _finished_pod_queries(fleet: Fleet) -> Iterator[Query]:
    # A finished Pod can be the reason why a PDB allows no disruption.
    for budget in fleet.disruption_budgets:
        if budget.never_allows or (budget.min_pods and not budget.allowed):
            yield Query("Pod", budget.namespace, fields="status.phase!=Running")
    # A rotation also looks at the Pods that have failed on its nodes, and at its own placeholder.
    for lane in (lane for pool in fleet.pools() for lane in pool.lanes):
        if lane.anchor is not None:
            yield _PLACEHOLDERS
            old = fleet.claim(lane.anchor)
            yield from (pods_on_query(old.node_name),) if old and old.node_name else ()
        if lane.verifying is not None and lane.verifying.successor:
            yield pods_on_query(lane.verifying.successor)
    yield from (
        pods_on_query(pod.node_name) for pod in fleet.placeholders.values() if pod.node_name
    )
    if not fleet.pods:
        yield Query("Pod")


class OnDemandReader:
    """Answers questions about a cluster, and reads only the objects that the questions look up."""

    def __init__(self, listing: Listing) -> None:
        self._listing = listing
        # One object of each other kind shows whether the kind exists and whether the user may list it.
        for kind in KINDS:
            (listing.read if kind in _SMALL_KINDS else listing.count)(Query(kind))
        listing.read(_PLACEHOLDERS)
        if not listing.objects.graceful_drain:
            listing.read(_EVICTION_SERVERS)
        _read_drain_settings(listing)
        self.snapshot = listing.objects.build()
        """The objects that have been read so far. They include all NodePools and RotationPolicies."""

    def answer[Answer](self, question: Callable[[Fleet], Answer]) -> Answer:
        """Return what ``question`` would return for the whole cluster. It is called several times."""
        while True:
            members = {each.name: getattr(self.snapshot.fleet, each.name) for each in fields(Fleet)}
            # The index has the answers of earlier questions, which would hide the look-ups behind them.
            del members["pod_index"]
            fleet = RecordingFleet(**members, volume_name=self._listing.objects.volume_name)
            result = question(fleet)
            missing = [query for query in fleet.asked if not self._listing.has(query)]
            if not missing:
                return result
            first = min(map(_turn_of, missing))
            self._listing.read_cheaply(query for query in missing if _turn_of(query) == first)
            self.snapshot = self._listing.objects.build()


def _turn_of(query: Query) -> int:
    """Return how early a query is sent. An earlier query can make a later one unnecessary."""
    if query.kind == "Pod":
        return 1 if query.fields.startswith("spec.nodeName") else 2
    return 0 if query.labels else 1


@dataclass(frozen=True)
class RecordingFleet(Fleet):
    """An incomplete snapshot that adds the query behind each look-up to ``asked``."""

    volume_name: Callable[[str, str], str] = field(kw_only=True)
    asked: set[Query] = field(default_factory=set)

    @override
    def claims_of(self, pool: str) -> tuple[Claim, ...]:
        self.asked.add(Query("NodeClaim", labels=f"{names.NODEPOOL_LABEL}={pool}"))
        claims = super().claims_of(pool)
        # NodeClaims without conditions are taken for handwritten, unless any other NodeClaim has some.
        if claims and not any(claim.conditions for claim in self.claims.values()):
            self.asked.add(Query("NodeClaim"))
        return claims

    @override
    def _labelled_nodes(self, pool: str) -> tuple[Node, ...]:
        self.asked.add(Query("Node", labels=f"{names.NODEPOOL_LABEL}={pool}"))
        nodes = (claim.node_name for claim in self.claims_of(pool))
        self.asked.update(Query("Node", name=name) for name in nodes if name)
        return super()._labelled_nodes(pool)

    @override
    def claim(self, name: str) -> Claim | None:
        self.asked.update([Query("NodeClaim", name=name)] if name else [])
        return super().claim(name)

    @override
    def node(self, name: str) -> Node | None:
        self.asked.update([Query("Node", name=name)] if name else [])
        return super().node(name)

    @override
    def some_nodes(self, selector: Selector, most: int) -> tuple[Node, ...]:
        self.asked.add(Query("Node", labels=format_selector(selector), most=most))
        return super().some_nodes(selector, most)

    @override
    def pods_on(self, node: str) -> tuple[Pod, ...]:
        pods = super().pods_on(node)
        self.asked.update([pods_on_query(node)] if node else [])
        # Some callers take the PDBs of these Pods straight from `disruption_budgets`.
        self.asked.update(Query("PodDisruptionBudget", ns) for ns in {p.namespace for p in pods})
        return pods

    @override
    def pods_in(self, namespace: str, selector: Selector) -> tuple[Pod, ...]:
        self.asked.add(Query("Pod", namespace, labels=format_selector(selector)))
        return super().pods_in(namespace, selector)

    @override
    def unscheduled_pods(
        self, namespace: str | None, selector: Selector, most: int
    ) -> tuple[Pod, ...]:
        labels, no_node = format_selector(selector), f"spec.nodeName=,{UNFINISHED}"
        self.asked.add(Query("Pod", namespace or "", labels=labels, fields=no_node, most=most))
        return super().unscheduled_pods(namespace, selector, most)

    @override
    def active_pods(
        self, namespace: str | None, selector: Selector, most: int = LIST_LIMIT
    ) -> tuple[Pod, ...]:
        query = Query("Pod", namespace or "", labels=format_selector(selector), fields=UNFINISHED)
        nodes = {pod.node_name for pod in self.pod_index.active(namespace, selector)} - {""}
        self.asked.add(
            replace(query, seen_on=tuple(sorted(nodes))) if namespace else replace(query, most=most)
        )
        return super().active_pods(namespace, selector, most)

    @override
    def budgets(self, namespace: str) -> tuple[Budget, ...]:
        self.asked.add(Query("PodDisruptionBudget", namespace))
        return super().budgets(namespace)

    @override
    def autoscalers(self, namespace: str) -> tuple[Autoscaler, ...]:
        self.asked.add(Query(AUTOSCALER, namespace))
        return super().autoscalers(namespace)

    @override
    def controller(self, namespace: str, kind: str, name: str) -> Controller | None:
        self.asked.update([Query(kind, namespace, name)] if kind in KINDS else [])
        if (namespace, kind, name) not in self.controllers:
            # The controller is inferred from its Pods.
            self.asked.add(Query("Pod", namespace, fields=UNFINISHED))
        return super().controller(namespace, kind, name)

    @override
    def volume(self, pod: Pod, volume: Volume) -> Volume:
        if volume.claim:
            self.asked.add(Query("PersistentVolumeClaim", pod.namespace, volume.claim))
        if name := self.volume_name(pod.namespace, volume.claim):
            self.asked.add(Query("PersistentVolume", name=name))
        return super().volume(pod, volume)

    @override
    def why_no_overlap(self, namespace: str, deployment: str | None, shared_volume: str) -> str:
        if deployment and shared_volume:
            self.asked.add(Query("Deployment", namespace, deployment))
        return super().why_no_overlap(namespace, deployment, shared_volume)

    @override
    def _protection(
        self, rules: DrainRules, namespace: str, name: str, shared_volume: str, *claims: str
    ) -> Protection:
        self.asked.add(Query("Deployment", namespace, name))
        return super()._protection(rules, namespace, name, shared_volume, *claims)

    @override
    def _is_single_node(self, namespace: str, claim: str) -> bool | None:
        self.asked.add(Query("PersistentVolumeClaim", namespace, claim))
        return super()._is_single_node(namespace, claim)


@contextmanager
def open_listing(
    source: Source, notes: list[str], overlays: Overlays | None = None
) -> Iterator[Listing]:
    """Connect to the cluster for the ``with`` block. Raise ClickException if reading fails."""
    with source.connect() as cluster:
        yield Listing(
            cluster.connection, notes, REQUIRED_KINDS, before_install=True, overlays=overlays
        )
