"""Reads the permissions that the manifests grant to each ServiceAccount."""

from itertools import product
from typing import Final, NamedTuple

from hooks import names
from noderotation.shipped import shipped_objects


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


def granted(file: str, account: str = "") -> tuple[Permission, ...]:
    """Return what the roles in a file of ``manifests`` allow, to ``account`` if there are several."""
    objects = shipped_objects(file)
    return tuple(
        Permission(verb, group, resource, namespace, name)
        for binding in objects
        if "roleRef" in binding and (not account or binding["subjects"][0]["name"] == account)
        for namespace in [binding["metadata"].get("namespace", "")]
        for role in objects
        if (role["kind"], role["metadata"]["name"], role["metadata"].get("namespace", ""))
        == (binding["roleRef"]["kind"], binding["roleRef"]["name"], namespace)
        for rule in role["rules"]
        for group, resource, verb, name in product(
            rule["apiGroups"], rule["resources"], rule["verbs"], rule.get("resourceNames", [""])
        )
    )


OPTIONAL: Final = frozenset(
    (
        *_rule("list create delete", names.POLICY_GROUP, "rotationrecords"),
        *_rule("get list create patch delete", names.POLICY_GROUP, "nodeinventories"),
        *_rule("list", names.POLICY_GROUP, "rotationpolicies"),
        *_rule("get patch", names.POLICY_GROUP, "rotationpolicies/status"),
        *_rule(
            "get",
            "admissionregistration.k8s.io",
            "validatingwebhookconfigurations",
            name=names.WEBHOOK_CONFIGURATION,
        ),
        *_rule("get", "", "namespaces"),
        *_rule("patch delete", "", "pods"),
        *_rule("list", "autoscaling", "horizontalpodautoscalers"),
        *_rule("list", "", "services"),
        *_rule("list", "discovery.k8s.io", "endpointslices"),
        *_rule("list", "apps", "daemonsets"),
        *_rule("get", "", "persistentvolumeclaims persistentvolumes"),
        *_rule("get", "storage.k8s.io", "csinodes"),
        *_rule("get", "karpenter.k8s.aws", "ec2nodeclasses"),
        *_rule("get", "metacontroller.k8s.io", "decoratorcontrollers", name=names.DRAIN_CONTROLLER),
        *_rule("update", "karpenter.sh", "nodepools/finalizers"),
        *_rule("patch", "", "pods", names.NAMESPACE),
    )
)
"""The permissions that only some clusters need, or without which rotations still run."""
