"""What the API server makes of a new object before it stores it.

Owns the order of the checks, the first status of each kind, and namespaces as places to create in.
Seen in: kubernetes v1.36.3 pkg/registry/*/strategy.go (PrepareForCreate), apiserver v0.36.3
pkg/admission/plugin/namespace/lifecycle. A store without any Namespace is a small world in which
every namespace exists.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import Final

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.objects import Obj, is_terminating, name_of, namespace_of
from noderotation.simulator.cluster.store import kinds
from noderotation.simulator.cluster.store.apierrors import FieldProblem, forbidden, not_found
from noderotation.simulator.cluster.store.defaults import complete
from noderotation.simulator.cluster.store.eventconversion import check_event
from noderotation.simulator.cluster.store.identity import copied
from noderotation.simulator.cluster.store.pods import admit_pod
from noderotation.simulator.cluster.store.quota import check_quotas
from noderotation.simulator.cluster.store.storage import Storage

_FIRST_STATUS: Final[Mapping[str, Obj]] = frozendict(
    {
        "namespaces": {"phase": "Active"},
        "services": {"loadBalancer": {}},
        "resourcequotas": {},
        "deployments": {},
        "replicasets": {"replicas": 0},
        "statefulsets": {"replicas": 0, "availableReplicas": 0},
        "daemonsets": {
            "currentNumberScheduled": 0,
            "desiredNumberScheduled": 0,
            "numberMisscheduled": 0,
            "numberReady": 0,
        },
        "poddisruptionbudgets": {
            "currentHealthy": 0,
            "desiredHealthy": 0,
            "disruptionsAllowed": 0,
            "expectedPods": 0,
        },
    }
)


def admit(storage: Storage, resource: Resource, obj: Obj, now: datetime) -> None:
    """Complete a new object in place; raises ApiError when it is refused."""
    _check_namespace(storage, resource, obj)
    if resource == kinds.EVENTS:
        check_event(obj)
    complete(resource, obj)
    # The server sets the first status, except that a kubelet creates its Node with what it knows.
    if resource != kinds.NODES:
        if resource.has_status:
            obj.pop("status", None)
        if (first := _FIRST_STATUS.get(resource.plural)) is not None:
            obj["status"] = copied(first)
    if resource == kinds.PODS:
        namespace = namespace_of(obj)
        admit_pod(obj, storage.all(kinds.PRIORITYCLASSES, None))
        quotas = storage.all(kinds.RESOURCEQUOTAS, namespace)
        if quotas:
            check_quotas(obj, quotas, storage.all(kinds.PODS, namespace), now)


def _check_namespace(storage: Storage, resource: Resource, obj: Obj) -> None:
    existing = storage.all(kinds.NAMESPACES, None) if resource.namespaced else []
    if not existing:
        return
    name = namespace_of(obj)
    namespace = next((each for each in existing if name_of(each) == name), None)
    if namespace is None:
        raise not_found(kinds.NAMESPACES, name)
    if is_terminating(namespace):
        why = f"unable to create new content in namespace {name} because it is being terminated"
        cause = FieldProblem(
            "metadata.namespace",
            "NamespaceTerminating",
            f"namespace {name} is being terminated",
        )
        raise forbidden(resource, name_of(obj), why, cause)
