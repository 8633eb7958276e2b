"""The objects that an installation adds to the demo's cluster. They match those in ``manifests/``.

The servers do not run as Pods of this cluster. :mod:`noderotation.simulator.hookserver` runs them instead.
"""

import base64
from typing import Final

from hooks import names
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.hookserver import WEBHOOK_PATH

_HELD_BY: Final = {"namespace": names.NAMESPACE, "name": "noderotation-hook-token"}
"""The Secret with the token."""
SERVICE: Final = (names.NAMESPACE, names.EVICTION_SERVER, 8443)
"""Namespace, name and port of the Service that the API server calls before each eviction."""
_PART_OF: Final = "noderotation"


def installation(url: str, token: str) -> list[Obj]:
    """Return the objects of an installation with the graceful drain that the embedded cluster needs.

    ``url`` is the address of the hook server, and ``token`` is Metacontroller's bearer token for it.
    """
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": dict(_HELD_BY),
        "data": {"token": base64.b64encode(token.encode()).decode()},
    }
    return [
        _own_namespace(),
        _priority_class(),
        secret,
        controller(url),
        policy_controller(url),
        drain_controller(url),
        webhook(),
    ]


def controller(url: str) -> Obj:
    """Return the DecoratorController of ``manifests/metacontroller``, with its hooks at ``url``."""
    return {
        "apiVersion": "metacontroller.k8s.io/v1alpha1",
        "kind": "DecoratorController",
        "metadata": {
            "name": names.DECORATOR_CONTROLLER,
            "labels": _labels(names.DECORATOR_CONTROLLER),
        },
        "spec": {
            "resyncPeriodSeconds": 60,
            "resources": [{"apiVersion": "karpenter.sh/v1", "resource": "nodepools"}],
            "attachments": [
                {
                    "apiVersion": "v1",
                    "resource": "pods",
                    "updateStrategy": {"method": "OnDelete"},
                }
            ],
            "hooks": {
                "customize": _hook(url + names.CUSTOMIZE_NODEPOOL),
                "sync": _hook(url + names.SYNC_NODEPOOL),
            },
        },
    }


def policy_controller(url: str) -> Obj:
    """Return the CompositeController of ``manifests/metacontroller``, with its hooks at ``url``."""
    return {
        "apiVersion": "metacontroller.k8s.io/v1alpha1",
        "kind": "CompositeController",
        "metadata": {
            "name": names.COMPOSITE_CONTROLLER,
            "labels": _labels(names.COMPOSITE_CONTROLLER),
        },
        "spec": {
            "resyncPeriodSeconds": 300,
            "generateSelector": True,
            "parentResource": {
                "apiVersion": f"{names.POLICY_GROUP}/{names.POLICY_VERSION}",
                "resource": "rotationpolicies",
            },
            "hooks": {
                "customize": _hook(url + names.CUSTOMIZE_ROTATIONPOLICY),
                "sync": _hook(url + names.SYNC_ROTATIONPOLICY),
            },
        },
    }


def drain_controller(url: str) -> Obj:
    """Return the DecoratorController of ``manifests/drain``, with its hook at ``url``."""
    tracked = {"matchExpressions": [{"key": names.DRAIN_RESTARTED_AT, "operator": "Exists"}]}
    return {
        "apiVersion": "metacontroller.k8s.io/v1alpha1",
        "kind": "DecoratorController",
        "metadata": {"name": names.DRAIN_CONTROLLER, "labels": _labels(names.DRAIN_CONTROLLER)},
        "spec": {
            "resyncPeriodSeconds": 60,
            "resources": [
                {
                    "apiVersion": "apps/v1",
                    "resource": "deployments",
                    "annotationSelector": tracked,
                }
            ],
            "hooks": {"sync": _hook(url + names.SYNC_DEPLOYMENT)},
        },
    }


def webhook() -> Obj:
    """Return the ValidatingWebhookConfiguration of ``manifests/drain``, which calls :data:`SERVICE`."""
    namespace, name, port = SERVICE
    rule = {
        "apiGroups": [""],
        "apiVersions": ["v1"],
        "resources": ["pods/eviction"],
        "operations": ["CREATE"],
        "scope": "Namespaced",
    }
    excluded = {
        "key": "kubernetes.io/metadata.name",
        "operator": "NotIn",
        "values": ["kube-system", names.NAMESPACE],
    }
    service = {
        "namespace": namespace,
        "name": name,
        "port": port,
        "path": WEBHOOK_PATH,
    }
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {
            "name": names.WEBHOOK_CONFIGURATION,
            "labels": _labels("eviction"),
            "annotations": {"admissions.enforcer/disabled": "true"},
        },
        "webhooks": [
            {
                "name": names.WEBHOOK,
                "clientConfig": {"service": service},
                "rules": [rule],
                "matchPolicy": "Equivalent",
                "admissionReviewVersions": ["v1"],
                "sideEffects": "NoneOnDryRun",
                "failurePolicy": "Ignore",
                "timeoutSeconds": 5,
                "namespaceSelector": {"matchExpressions": [excluded]},
            }
        ],
    }


def _hook(url: str) -> Obj:
    webhook = {
        "url": url,
        "timeout": "10s",
        "authorization": {"type": "Bearer", "secretRef": {**_HELD_BY, "key": "token"}},
    }
    return {"version": "v2", "webhook": webhook}


def _own_namespace() -> Obj:
    restricted = {
        f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "audit", "warn")
    }
    labels = {"app.kubernetes.io/name": _PART_OF, "app.kubernetes.io/part-of": _PART_OF}
    metadata = {"name": names.NAMESPACE, "labels": labels | restricted}
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}


def _priority_class() -> Obj:
    what = (
        "For placeholder Pods, which reserve capacity on a new node. Any workload can preempt them."
    )
    return {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": names.PRIORITY_CLASS, "labels": _labels("placeholder")},
        "description": what,
        "value": -10,
        "preemptionPolicy": "Never",
    }


def _labels(component: str) -> dict[str, str]:
    return {
        "app.kubernetes.io/name": _PART_OF,
        "app.kubernetes.io/component": component,
        "app.kubernetes.io/part-of": _PART_OF,
    }
