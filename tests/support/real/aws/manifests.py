"""The objects of an EKS cluster: the guide's example, its policy, and the usual DaemonSets."""

from datetime import datetime

import yaml

from tests.support.real.e2e.api import Object
from tests.support.real.shipped.shell import blocks
from tests.support.scenarios.defaults import minimal_policy

GUIDE = "docs/guides/production.md"
DAEMON_REQUESTS = {
    "aws-node": {"cpu": "50m"},
    "kube-proxy": {"cpu": "100m"},
    "ebs-csi-node": {"cpu": "30m", "memory": "120Mi"},
    "eks-pod-identity-agent": {},
}


def guide_example(kind: str) -> Object:
    """Return the EC2NodeClass or the NodePool of the EKS guide."""
    (text,) = blocks(GUIDE, "yaml", "An example NodePool")
    by_kind: dict[str, Object] = {one["kind"]: one for one in yaml.safe_load_all(text)}
    return by_kind[kind]


def quick_minimal_policy(pool: str, now: datetime) -> Object:
    """Return the default policy with an open window, and with soaks and pauses of seconds."""
    policy = minimal_policy(pool, now)
    policy["spec"] |= {
        "drift": {"soak": "10s"},
        "safety": {"canarySoak": "5s"},
        "surge": {"cooldownAfter": "0s"},
    }
    return policy


def daemon_sets() -> list[Object]:
    """Return the four DaemonSets that take a Pod slot on every node of a usual EKS cluster."""
    return [_daemon_set(name, requests) for name, requests in DAEMON_REQUESTS.items()]


def _daemon_set(name: str, requests: dict[str, str]) -> Object:
    labels = {"k8s-app": name}
    pod = {
        "priorityClassName": "system-node-critical",
        "tolerations": [{"operator": "Exists"}],
        "containers": [{"name": name, "image": name, "resources": {"requests": requests}}],
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": name, "namespace": "kube-system"},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    }
