"""Builds Services, and reads from the history when Nodes were out of their load balancers."""

from collections.abc import Sequence

from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import label
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.stage import Object

EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"


def service(name: str, traffic_policy: str = "Local", **selector: str) -> Object:
    """Return a Service that a load balancer reaches through the nodes."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {
            "type": "LoadBalancer",
            "externalTrafficPolicy": traffic_policy,
            "selector": selector,
            "ports": [{"port": 80}],
        },
    }


def taken_out(changes: Sequence[Change]) -> dict[str, Change]:
    """Return the change by which noderotation first excluded each Node, by the Node's name."""
    return {
        each.name: each
        for each in reversed(changes)
        if each.kind == "Node" and label(each.object, EXCLUDED) == "noderotation"
    }
