"""A node with its Pods, NodePool and policy, from which the tests build a placeholder."""

from collections.abc import Mapping
from datetime import UTC, datetime

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node, Taint
from hooks.rotation.model.pods import Container, Pod, Toleration
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.quantity import Resources, parse_quantity
from hooks.rotation.model.selectors import Requirement, Selector


def amounts(values: Mapping[str, str]) -> Resources:
    return {name: parse_quantity(text) for name, text in values.items()}


def workload(name: str, requests: dict[str, str], controller: str = "ReplicaSet") -> Pod:
    container = Container(requests=amounts(requests))
    return Pod(
        name,
        controller_kind=controller,
        phase="Running",
        containers=(container,),
        tolerations=(Toleration(),),
    )


POOL = Pool(
    "api",
    requirements=(
        Requirement("topology.kubernetes.io/zone", "In", ("eu-1a", "eu-1b")),
        Requirement("karpenter.sh/capacity-type", "In", ("on-demand", "spot")),
    ),
    taints=(Taint("workload", "NoSchedule", "api"), Taint("dedicated", "NoExecute")),
)
POLICY = Policy(
    "api", Selector(), (), preferred=("node.kubernetes.io/instance-type", "kubernetes.io/arch")
)
CLAIM = Claim(
    "api-7xk2p",
    "uid-1",
    datetime(2026, 11, 29, tzinfo=UTC),
    node_name="node-1.internal",
    allocatable=amounts({"cpu": "3900m", "memory": "8182Mi", "pods": "64"}),
)
NODE = Node(
    "node-1.internal",
    labels={
        "kubernetes.io/hostname": "node-1",
        "topology.kubernetes.io/zone": "eu-1a",
        "kubernetes.io/arch": "arm64",
        "karpenter.sh/capacity-type": "spot",
        "node.kubernetes.io/instance-type": "m7g.xlarge",
    },
    allocatable=amounts({"cpu": "3920m", "memory": "8200Mi", "pods": "64"}),
)
