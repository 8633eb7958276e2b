"""When a placeholder Pod asks for a larger node, and which Pods count towards its size."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from hooks import names
from hooks.protocol.core import parse_pod
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Container, Pod
from hooks.rotation.model.quantity import Resources, parse_quantity
from hooks.rotation.successor.larger_node import larger_requests
from hooks.rotation.successor.placeholder_size import compute_placeholder_size
from tests.support.rotation.templates import CPU, TYPE, pool

SIZE, MEMORY = "karpenter.k8s.aws/instance-size", "karpenter.k8s.aws/instance-memory"
LABELS = {CPU: "4", TYPE: "g5.xlarge", SIZE: "xlarge", MEMORY: "16384"}


def amounts(text: str) -> Resources:
    return {name: parse_quantity(value) for name, value in (w.split("=") for w in text.split())}


@pytest.mark.parametrize(
    ("allowed", "each", "daemon", "slots", "wanted"),
    [
        (pool(), "cpu=1", "cpu=1", 58, "cpu=4"),
        (pool(f"{CPU} Gt 2"), "cpu=1", "cpu=1", 58, "cpu=4"),
        (pool(f"{SIZE} In xlarge 2xlarge"), "cpu=1", "cpu=1", 58, "cpu=4"),
        (pool(f"{CPU} In 2 4"), "cpu=1", "cpu=1", 58, None),
        (pool(f"{SIZE} In xlarge"), "cpu=1", "cpu=1", 58, None),
        (pool(f"{TYPE} In g5.xlarge"), "cpu=1", "cpu=1", 58, None),
        (replace(pool(), limits=amounts("cpu=4")), "cpu=1", "cpu=1", 58, None),
        (pool(f"{CPU} In 4"), "memory=4Gi", "memory=1Gi", 58, "memory=16Gi"),
        (pool(f"{MEMORY} Lt 16385"), "memory=4Gi", "memory=1Gi", 58, None),
        (pool(), "cpu=1 a/gpu=1", "cpu=1", 58, "cpu=4 a/gpu=1"),
        (pool(), "a/gpu=1", "a/gpu=1", 58, "a/gpu=1"),
        (pool(), "cpu=1m", "cpu=1", 4, "cpu=3001m"),
        (pool(), "cpu=1m", "cpu=1", 110, None),
    ],
)
def test_a_full_node_gets_another_daemon_set(
    allowed: Pool, each: str, daemon: str, slots: int, wanted: str | None
) -> None:
    planned = amounts(f"cpu=4 memory=16Gi a/gpu=1 pods={slots}")
    claim = Claim("old", "1", datetime(2026, 1, 1, tzinfo=UTC), allocatable=planned)
    node = Node("old", labels=LABELS, allocatable={**planned, **amounts("a/gpu=4")})
    pods = [Pod("web", containers=(Container(amounts(each)),))] * (110 if slots == 110 else 4)
    agent = Pod("agent", controller_kind="DaemonSet", containers=(Container(amounts(daemon)),))
    size = compute_placeholder_size(allowed, claim, node, pods, [agent])
    assert larger_requests(allowed, claim, node, size) == (amounts(wanted) if wanted else None)


@pytest.mark.parametrize(
    ("value", "owner", "pinned", "is_helper"),
    [
        ("true", "", True, True),
        ("true", "Mount", False, True),
        ("true", "Job", True, True),
        ("true", "ReplicaSet", False, False),
        ("true", "DaemonSet", True, False),
        ("false", "", True, False),
        ("True", "", True, False),
    ],
)
def test_helper_pods(value: str, owner: str, *, pinned: bool, is_helper: bool) -> None:
    metadata = {
        "name": "helper",
        "annotations": {names.DAEMON_POD_ANNOTATION: value},
        "ownerReferences": [{"kind": owner, "name": "owner"}] if owner else [],
    }
    spec = {"nodeSelector": {names.HOSTNAME_LABEL: "old"} if pinned else {}}
    pod = parse_pod({"metadata": metadata, "spec": spec})
    assert (pod.is_node_helper, pod.is_daemon) == (is_helper, is_helper or owner == "DaemonSet")
