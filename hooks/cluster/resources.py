"""The API paths of the Kubernetes kinds that noderotation uses.

Object names come from annotations and request bodies, so each name is validated before it becomes
part of a path. For example, a DELETE with an empty name would go to ``/nodeclaims/`` and delete
every NodeClaim.
"""

from dataclasses import dataclass
from typing import Final
from urllib.parse import quote

from hooks import names
from hooks.cluster.errors import NotFound


@dataclass(frozen=True, slots=True)
class Resource:
    """A Kubernetes resource: the path of its API group (``/apis/karpenter.sh/v1``) and its plural name."""

    group_path: str
    plural: str

    @property
    def api_version(self) -> str:
        """The ``apiVersion`` of the resource's objects, such as ``karpenter.sh/v1``."""
        return self.group_path.split("/", 2)[2]

    def collection_path(self, namespace: str | None = None) -> str:
        """Return the API path of all objects in a namespace, or in the cluster if ``namespace`` is None."""
        if namespace is None:
            return f"{self.group_path}/{self.plural}"
        return f"{self.group_path}/namespaces/{_path_segment(namespace)}/{self.plural}"

    def object_path(self, name: str, namespace: str | None = None) -> str:
        """Return the API path of one object. Raise NotFound if the name is not a valid path segment."""
        return f"{self.collection_path(namespace)}/{_path_segment(name)}"


def escape_field_value(value: str) -> str:
    r"""Escape ``\``, ``,`` and ``=`` in a value, so that the value can be used in a field selector."""
    return value.replace("\\", "\\\\").replace(",", "\\,").replace("=", "\\=")


def _path_segment(name: str) -> str:
    if name in {"", ".", ".."} or "/" in name or "%" in name:
        raise NotFound(f"invalid Kubernetes object name {name!r}")
    return quote(name, safe="")


KARPENTER: Final = "/apis/karpenter.sh/v1"
POLICIES: Final = f"/apis/{names.POLICY_GROUP}/{names.POLICY_VERSION}"

NODEPOOLS: Final = Resource(KARPENTER, "nodepools")
NODECLAIMS: Final = Resource(KARPENTER, "nodeclaims")
EC2NODECLASSES: Final = Resource("/apis/karpenter.k8s.aws/v1", "ec2nodeclasses")
NODES: Final = Resource("/api/v1", "nodes")
PODS: Final = Resource("/api/v1", "pods")
PODDISRUPTIONBUDGETS: Final = Resource("/apis/policy/v1", "poddisruptionbudgets")
PERSISTENTVOLUMECLAIMS: Final = Resource("/api/v1", "persistentvolumeclaims")
PERSISTENTVOLUMES: Final = Resource("/api/v1", "persistentvolumes")
RESOURCEQUOTAS: Final = Resource("/api/v1", "resourcequotas")
SERVICES: Final = Resource("/api/v1", "services")
ENDPOINTSLICES: Final = Resource("/apis/discovery.k8s.io/v1", "endpointslices")
CSINODES: Final = Resource("/apis/storage.k8s.io/v1", "csinodes")
DAEMONSETS: Final = Resource("/apis/apps/v1", "daemonsets")
DEPLOYMENTS: Final = Resource("/apis/apps/v1", "deployments")
REPLICASETS: Final = Resource("/apis/apps/v1", "replicasets")
STATEFULSETS: Final = Resource("/apis/apps/v1", "statefulsets")
JOBS: Final = Resource("/apis/batch/v1", "jobs")
AUTOSCALERS: Final = Resource("/apis/autoscaling/v2", "horizontalpodautoscalers")
EVENTS: Final = Resource("/apis/events.k8s.io/v1", "events")
ROTATIONPOLICIES: Final = Resource(POLICIES, "rotationpolicies")
ROTATIONRECORDS: Final = Resource(POLICIES, "rotationrecords")
NODEINVENTORIES: Final = Resource(POLICIES, "nodeinventories")
DECORATORCONTROLLERS: Final = Resource(
    "/apis/metacontroller.k8s.io/v1alpha1", "decoratorcontrollers"
)
NAMESPACES: Final = Resource("/api/v1", "namespaces")
WEBHOOK_CONFIGURATIONS: Final = Resource(
    "/apis/admissionregistration.k8s.io/v1", "validatingwebhookconfigurations"
)
UNFINISHED: Final = "status.phase!=Succeeded,status.phase!=Failed"
"""The field selector for the Pods that have not finished."""


def event_resource_of(api_version: str) -> Resource:
    """Return the Event resource for an apiVersion, which is either ``v1`` or ``events.k8s.io/v1``."""
    return Resource("/api/v1" if api_version == "v1" else f"/apis/{api_version}", "events")
