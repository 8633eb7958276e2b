"""Lists the permissions that the manifests grant to each ServiceAccount.

The installed command has no manifests, so it needs this list.
tests/unit/noderotation/doctor/test_permissions.py verifies that the list and the manifests agree.
"""

from typing import Final, NamedTuple

from hooks import names


class Permission(NamedTuple):
    """One verb on one resource. An empty ``namespace`` or ``name`` means all namespaces or objects."""

    verb: str
    group: str
    resource: str
    namespace: str = ""
    name: str = ""

    def describe(self) -> str:
        """Return the permission in words, such as ``patch nodeclaims.karpenter.sh``."""
        resource = f"{self.resource}.{self.group}" if self.group else self.resource
        place = f"in the namespace {self.namespace}" if self.namespace else ""
        return " ".join(filter(None, (self.verb, resource, self.name, place)))


def _rule(
    verbs: str, group: str, resources: str, namespace: str = "", name: str = ""
) -> tuple[Permission, ...]:
    return tuple(
        Permission(verb, group, resource, namespace, name)
        for resource in resources.split()
        for verb in verbs.split()
    )


_KARPENTER: Final = "karpenter.sh"
_METACONTROLLER: Final = "metacontroller.k8s.io"
_WATCH: Final = "get list watch"

_HISTORY: Final = (
    *_rule("list create delete", names.POLICY_GROUP, "rotationrecords"),
    *_rule("get list create patch delete", names.POLICY_GROUP, "nodeinventories"),
)
_STARTUP: Final = (
    *_rule("list", names.POLICY_GROUP, "rotationpolicies"),
    *_rule("get patch", names.POLICY_GROUP, "rotationpolicies/status"),
)

HOOK_SERVER: Final = (
    *_HISTORY,
    *_STARTUP,
    *_rule("get list", _KARPENTER, "nodepools"),
    *_rule("get list patch delete", _KARPENTER, "nodeclaims"),
    *_rule("get list patch", "", "nodes"),
    *_rule("list", "", "pods"),
    *_rule("get delete", "", "pods", names.NAMESPACE),
    *_rule("list", "events.k8s.io", "events", names.NAMESPACE),
    *_rule("list", "policy", "poddisruptionbudgets"),
    *_rule("list", "autoscaling", "horizontalpodautoscalers"),
    *_rule("list", "", "services"),
    *_rule("list", "discovery.k8s.io", "endpointslices"),
    *_rule("get list", "apps", "daemonsets"),
    *_rule("get", "apps", "deployments replicasets statefulsets"),
    *_rule("get", "batch", "jobs"),
    *_rule("get", "", "persistentvolumeclaims persistentvolumes"),
    *_rule("get", "storage.k8s.io", "csinodes"),
    *_rule("get", "karpenter.k8s.aws", "ec2nodeclasses"),
    *_rule("get", _METACONTROLLER, "decoratorcontrollers", name=names.DRAIN_CONTROLLER),
    *_rule("create list", "events.k8s.io", "events", names.EVENT_NAMESPACE),
)
_WEBHOOK_SCOPE: Final = (
    *_rule(
        "get",
        "admissionregistration.k8s.io",
        "validatingwebhookconfigurations",
        name=names.WEBHOOK_CONFIGURATION,
    ),
    *_rule("get", "", "namespaces"),
)
HOOK_SERVER_FOR_DRAIN: Final = (
    *_WEBHOOK_SCOPE,
    *_rule("list", "", "pods"),
    *_rule("get", "", "nodes"),
    *_rule("get patch", "apps", "deployments"),
    *_rule("create", "events.k8s.io", "events"),
)
HOOK_SERVER_FOR_MOVES: Final = (*_rule("get", "", "pods"), *_rule("create", "", "pods/eviction"))
"""Needed only if a RotationPolicy has the strategy MoveFirst."""
HOOK_SERVER_FOR_BUDGETS: Final = _rule("patch", _KARPENTER, "nodepools")
"""Needed only if a RotationPolicy has ``manageBudgets``."""
HOOK_SERVER_FOR_DETACH: Final = (
    *_rule("patch delete", "", "pods"),
    *_rule("list", "", "resourcequotas"),
)
"""Needed if a RotationPolicy has ``safety.detachPods``, and to delete the dead Pods that a PDB keeps."""
EVICTION_SERVER: Final = (
    *_rule("get", "", "pods nodes persistentvolumeclaims"),
    *_rule("list patch", "", "pods"),
    *_rule("get", "apps", "replicasets"),
    *_rule("get patch", "apps", "deployments"),
    *_rule("create", "events.k8s.io", "events"),
    *_rule("list", "", "events", names.EVENT_NAMESPACE),
)
METACONTROLLER: Final = (
    *_rule(
        _WATCH, _METACONTROLLER, "compositecontrollers controllerrevisions decoratorcontrollers"
    ),
    *_rule(_WATCH, "apiextensions.k8s.io", "customresourcedefinitions"),
    *_rule(_WATCH, "", "namespaces nodes pods"),
    *_rule(_WATCH, _KARPENTER, "nodepools nodeclaims"),
    *_rule("update", _KARPENTER, "nodepools nodepools/finalizers"),
    *_rule(_WATCH, names.POLICY_GROUP, "rotationpolicies"),
    *_rule("update", names.POLICY_GROUP, "rotationpolicies/status"),
    *_rule("create update patch", "", "events"),
    *_rule("create delete", "", "pods", names.NAMESPACE),
)
SHARED_METACONTROLLER: Final = (
    *_rule(_WATCH, "", "secrets"),
    *_rule("patch", "", "pods", names.NAMESPACE),
)
"""Needed only by a Metacontroller outside the hook server's Pods."""
OWN_METACONTROLLER: Final = (
    *_rule("create", "coordination.k8s.io", "leases", names.NAMESPACE),
    *_rule("get update", "coordination.k8s.io", "leases", names.NAMESPACE, "noderotation-hooks"),
)
METACONTROLLER_FOR_DRAIN: Final = _rule(f"{_WATCH} update", "apps", "deployments")

OPTIONAL: Final = frozenset(
    (
        *_HISTORY,
        *_STARTUP,
        *_WEBHOOK_SCOPE,
        *_rule("patch delete", "", "pods"),
        *_rule("list", "autoscaling", "horizontalpodautoscalers"),
        *_rule("list", "", "services"),
        *_rule("list", "discovery.k8s.io", "endpointslices"),
        *_rule("list", "apps", "daemonsets"),
        *_rule("get", "", "persistentvolumeclaims persistentvolumes"),
        *_rule("get", "storage.k8s.io", "csinodes"),
        *_rule("get", "karpenter.k8s.aws", "ec2nodeclasses"),
        *_rule("get", _METACONTROLLER, "decoratorcontrollers", name=names.DRAIN_CONTROLLER),
        *_rule("update", _KARPENTER, "nodepools/finalizers"),
        *_rule("patch", "", "pods", names.NAMESPACE),
    )
)
"""The permissions that only some clusters need, or without which rotations still run."""
