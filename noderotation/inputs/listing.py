"""List the objects of a forecast from the API server, with narrow queries or with one list of a whole kind.

Each page is parsed and then discarded, so the JSON of a large cluster is never in memory at once.
"""

import json
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from http import HTTPStatus
from itertools import islice
from math import inf
from statistics import fmean, median_low
from typing import Final

from hooks import names
from hooks.cluster import resources
from hooks.cluster.connection import Connection
from hooks.cluster.errors import NotServed, Refused
from noderotation.inputs.documents import CLUSTER, Document, Json
from noderotation.inputs.drain_objects import WEBHOOKS
from noderotation.inputs.heartbeat import cluster_time, lacks_controller
from noderotation.inputs.merging import AUTOSCALER
from noderotation.inputs.overlays import Overlays
from noderotation.inputs.snapshot import SnapshotBuilder

KINDS: Final = {
    names.POLICY_KIND: resources.ROTATIONPOLICIES,
    "NodePool": resources.NODEPOOLS,
    "NodeClaim": resources.NODECLAIMS,
    "Node": resources.NODES,
    "Pod": resources.PODS,
    "PodDisruptionBudget": resources.PODDISRUPTIONBUDGETS,
    "DaemonSet": resources.DAEMONSETS,
    # ReplicaSets are not listed, because most are old revisions of Deployments. The few that a Pod needs
    # are inferred from the Pods.
    "Deployment": resources.DEPLOYMENTS,
    "StatefulSet": resources.STATEFULSETS,
    "Job": resources.JOBS,
    AUTOSCALER: resources.AUTOSCALERS,
    "PersistentVolumeClaim": resources.PERSISTENTVOLUMECLAIMS,
    "PersistentVolume": resources.PERSISTENTVOLUMES,
    "DecoratorController": resources.DECORATORCONTROLLERS,
}
_RESOURCES: Final = KINDS | {
    "ConfigMap": resources.Resource("/api/v1", "configmaps"),
    "Namespace": resources.NAMESPACES,
    WEBHOOKS: resources.WEBHOOK_CONFIGURATIONS,
}
"""``KINDS``, and the kinds that are read only if the graceful drain is installed."""
REQUIRED_KINDS: Final = frozenset({names.POLICY_KIND, "NodePool", "NodeClaim"})
_NOT_INSTALLED: Final = "noderotation is not installed: the cluster has no RotationPolicy CRD."
_REQUEST_COST: Final = 5_000
"""What one more request is considered to cost, in bytes on the wire."""
_COMPRESSED_FROM: Final = 128 * 1024
"""The API server compresses only responses of at least this many bytes."""
_COMPRESSION_RATIO: Final = 10
_NARROW_SHARE: Final = 0.3
"""The share of a whole list's cost that narrow queries may cost. More queries usually follow them."""
_FEW_QUERIES: Final = 5
"""So many queries in one namespace are sent without first counting the objects of the namespace."""
_MAX_EXCLUDED_NODES: Final = 30
"""How many nodes a field selector may exclude, so that the URL stays short."""


@dataclass(frozen=True, slots=True, order=True)
class Query:
    """A request for objects of one kind. An empty member does not restrict the result."""

    kind: str
    namespace: str = ""
    name: str = ""
    labels: str = ""
    fields: str = ""
    most: int = 0
    seen_on: tuple[str, ...] = field(default=(), compare=False)
    """The nodes on which matching Pods are already known to run."""


def pods_on_query(node: str) -> Query:
    """Return the query for all Pods on a node."""
    return Query("Pod", fields=f"spec.nodeName={resources.escape_field_value(node)}")


class Listing:
    """Reads objects from one cluster into ``objects``, and remembers which queries it has answered.

    A kind that is not ``required`` is skipped if the cluster does not serve it. It is also skipped if the
    user may not list it, and a message is then appended to ``notes``. With ``before_install``, the
    cluster may lack the RotationPolicy CRD. Each object passes through ``overlays`` before it is parsed.
    """

    def __init__(
        self,
        connection: Connection,
        notes: list[str],
        required: Container[str],
        *,
        before_install: bool = False,
        overlays: Overlays | None = None,
    ) -> None:
        self._overlays = overlays or Overlays()
        self.unchanged = SnapshotBuilder()
        """The objects without the ``overlays`` if those are a what-if, and otherwise none."""
        self.objects, self._before_install = SnapshotBuilder(), before_install
        self.objects.read_at[CLUSTER] = cluster_time(connection)
        self.objects.is_uninstalled = lacks_controller(connection)
        self._connection, self._notes, self._required = connection, notes, required
        self._answered: set[Query] = set()
        self._counts: dict[Query, float] = {}
        # The cost of all narrow queries so far that a list of the kind or namespace would have answered.
        self._spent: defaultdict[Query, float] = defaultdict(float)
        self._sizes: defaultdict[str, list[int]] = defaultdict(list)

    def has(self, query: Query) -> bool:
        """Return whether all objects that ``query`` selects have been read."""
        unlabelled = replace(query, labels="", most=0)
        wider = (query, unlabelled, Query(query.kind, query.namespace), Query(query.kind))
        return not self._answered.isdisjoint(wider)

    def read(self, query: Query) -> float:
        """Read the objects that ``query`` selects, and return the estimated cost in bytes."""
        if self.has(query):
            return 0
        parameters = {"labelSelector": query.labels, "fieldSelector": self._field_selector(query)}
        parameters["limit"] = str(query.most or "")
        count = 0
        with self._if_permitted(query):
            items = self._connection.items(_path(query), {k: v for k, v in parameters.items() if v})
            count = self._add(query.kind, islice(items, query.most or None))
        self._answered.add(query)
        return self._cost(query.kind, count)

    def _field_selector(self, query: Query) -> str:
        if query.name:
            return f"metadata.name={resources.escape_field_value(query.name)}"
        # Most Pods of a NodePool's workloads run on its own nodes, and have been read with those nodes.
        known = [node for node in query.seen_on if self.has(pods_on_query(node))][
            :_MAX_EXCLUDED_NODES
        ]
        excluded = (f"spec.nodeName!={resources.escape_field_value(node)}" for node in known)
        return ",".join(filter(None, (query.fields, *excluded)))

    def count(self, whole: Query) -> float:
        """Return how many objects a kind has in the cluster or in a namespace, or infinity if unknown.

        This reads only the first object.
        """
        if whole not in self._counts:
            self._counts[whole] = 0
            with self._if_permitted(whole):
                page = self._connection.page(_path(whole), {"limit": "1"})
                meta = page.get("metadata") or {}
                self._counts[whole] = self._add(whole.kind, page.get("items") or ())
                if meta.get("continue"):
                    self._counts[whole] += meta.get("remainingItemCount", inf)
                else:
                    self._answered.add(whole)
        return self._counts[whole]

    def read_cheaply(self, queries: Iterable[Query]) -> None:
        """Answer the queries one by one, or with a list of their namespace or kind if that is cheaper."""
        grouped: dict[str, dict[str, list[Query]]] = defaultdict(lambda: defaultdict(list))
        for query in sorted(queries):
            grouped[query.kind][query.namespace].append(query)
        for kind, by_namespace in grouped.items():
            parts = [partial(self.read, query) for query in by_namespace.pop("", ())]
            parts += [partial(self._read_in_namespace, group) for group in by_namespace.values()]
            self._read_parts_or_whole(parts, Query(kind))

    def _read_in_namespace(self, queries: Sequence[Query]) -> float:
        whole = Query(queries[0].kind, queries[0].namespace)
        if whole in queries:
            return self.read(whole)
        parts = [partial(self.read, query) for query in queries]
        try:
            if len(parts) <= _FEW_QUERIES:
                return sum(read_part() for read_part in parts)
            return self._read_parts_or_whole(parts, whole)
        except Refused as error:
            # Older Pods and PDBs can contain a selector that the API server does not accept in a query.
            if error.status != HTTPStatus.BAD_REQUEST:
                raise
            return self.read(whole)

    def _read_parts_or_whole(self, parts: Sequence[Callable[[], float]], whole: Query) -> float:
        """Read the parts in turn, until one list of ``whole`` appears cheaper. Return the total cost."""
        count, costs = self.count(whole), list[float]()
        for done, read_part in enumerate(parts):
            remaining = median_low([_REQUEST_COST, *costs]) * (len(parts) - done)
            if self._spent[whole] + remaining > _NARROW_SHARE * self._cost(whole.kind, count):
                return sum(costs) + self.read(whole)
            costs.append(read_part())
            self._spent[whole] += costs[-1]
        return sum(costs)

    def _cost(self, kind: str, count: float) -> float:
        size = count * fmean(self._sizes[kind] or [1])
        return _REQUEST_COST + (size if size < _COMPRESSED_FROM else size / _COMPRESSION_RATIO)

    def _add(self, kind: str, items: Iterable[Json]) -> int:
        """Parse those of the objects that are new, and return the number of all."""
        count, version = 0, _RESOURCES[kind].api_version
        for count, item in enumerate(items, 1):
            if count == 1:
                self._sizes[kind].append(len(json.dumps(item, separators=(",", ":"))))
            meta = item.get("metadata") or {}
            found = Query(kind, meta.get("namespace") or "", str(meta.get("name")))
            if found not in self._answered:
                self._answered.add(found)
                stored = Document(CLUSTER, {**item, "kind": kind, "apiVersion": version})
                self.objects.add(self._overlays.apply(stored))
                # The policies come first, and show whether there will be a comparison.
                if self._overlays.is_what_if:
                    self.unchanged.add(stored)
        return count

    def _serves(self, kind: str) -> bool:
        """Return whether the cluster has the kind's API group, or may have it."""
        # The API server checks permissions first, so it also refuses to list a kind that does not exist.
        try:
            with suppress(Refused):
                self._connection.page(_RESOURCES[kind].group_path, {})
        except NotServed:
            return False
        return True

    @contextmanager
    def _if_permitted(self, query: Query) -> Iterator[None]:
        kind, plural = query.kind, _RESOURCES[query.kind].plural
        try:
            yield
        except NotServed as error:
            if kind == names.POLICY_KIND and self._before_install:
                self._notes.append(_NOT_INSTALLED)
            elif kind in self._required:
                raise NotServed(
                    f"The cluster does not serve {plural} in {_RESOURCES[kind].api_version}. Check that the"
                    " CustomResourceDefinition is installed."
                ) from error
            self._answered.add(Query(kind))
        except Refused as error:
            if kind == names.POLICY_KIND and self._before_install and not self._serves(kind):
                self._notes.append(_NOT_INSTALLED)
            elif kind in self._required or error.status != HTTPStatus.FORBIDDEN:
                raise
            else:
                self._notes.append(
                    f"You do not have permission to list {plural}, so the forecast ignores them."
                )
            self._answered.add(Query(kind))
        else:
            self.objects.lists_autoscalers |= kind == AUTOSCALER
            self.unchanged.lists_autoscalers |= kind == AUTOSCALER


def _path(query: Query) -> str:
    return _RESOURCES[query.kind].collection_path(query.namespace or None)
