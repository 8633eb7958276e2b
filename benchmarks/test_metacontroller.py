"""Measures the memory of the real Metacontroller, which caches every Pod, Node and NodeClaim.

For each cluster size, a new Metacontroller starts with noderotation's controllers on a real API server.
After its first NodePool sync, half of the Pods are updated, because a Go process reaches its usual size
only once it produces garbage. The steady figure is the resident memory after those updates. The peak is
the highest resident memory since the start. The shipped memory request must cover the peak at 2,000 Pods.
"""

import re
from dataclasses import dataclass
from typing import Final

import pytest
import urllib3

from benchmarks.copies import Original, create_original
from benchmarks.plane import PROC, BarePlane, processor_seconds_of
from benchmarks.runs import BUILDING
from tests.support.checkout import ROOT
from tests.support.real.e2e.front import Front
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.processes import Child, free_ports
from tests.support.real.e2e.programs import karpenter_source, metacontroller, programs
from tests.support.waiting import wait_until

SIZES: Final = ((1, 1), (2_000, 100), (20_000, 100), (20_000, 1_000))
"""The numbers of Pods and of nodes. Each node is a Node and a NodeClaim."""
COVERED_BY_THE_REQUEST: Final = (2_000, 100)
POD_BYTES: Final = range(8_000, 10_000)
PATIENCE: Final = 300
IDLE: Final = 0.05
"""Metacontroller is idle if it uses less CPU time than this in two seconds."""
NODEPOOL: Final = {
    "apiVersion": "karpenter.sh/v1",
    "kind": "NodePool",
    "metadata": {"name": "general"},
    "spec": {
        "template": {
            "spec": {
                "nodeClassRef": {"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "a"},
                "requirements": [],
            }
        }
    },
}


@dataclass(frozen=True)
class Memory:
    """The resident memory of a process in MiB."""

    steady: int
    peak: int


def memory_of(child: Child) -> Memory:
    """Return the current and the highest resident memory that Linux reports for a process."""
    status = (PROC / str(child.pid) / "status").read_text()
    kib = dict(re.findall(r"(Vm\w+):\s+(\d+) kB", status))
    return Memory(int(kib["VmRSS"]) // 1024, int(kib["VmHWM"]) // 1024)


def nodepool_syncs(port: int) -> float:
    """Return how many NodePool syncs the hook server on ``port`` has answered."""
    text = urllib3.request("GET", f"http://127.0.0.1:{port}/metrics", timeout=30).data.decode()
    pattern = r"noderotation_hook_duration_seconds_count\{[^}]*sync.nodepool[^}]*\} (\S+)"
    return sum(map(float, re.findall(pattern, text)))


def wait_until_idle(child: Child) -> None:
    """Wait until a process has stopped using the CPU."""
    used = [-1.0]

    def idle() -> bool:
        used.append(processor_seconds_of(child))
        return used[-1] - used[-2] < IDLE

    wait_until(f"{child.name} is idle", idle, PATIENCE, every=2)


def measure(installation: Installation, port: int, pod: Original, pods: int) -> Memory:
    """Start Metacontroller, wait for a sync, update half of the Pods, and return its memory."""
    before = nodepool_syncs(port)
    with installation.front.to(f"http://127.0.0.1:{port}"), installation.controller() as child:
        wait_until("a NodePool is synced", lambda: nodepool_syncs(port) > before, PATIENCE, every=1)
        pod.write_copies(range(1, pods, 2))
        wait_until_idle(child)
        return memory_of(child)


def stored(plane: BarePlane, path: str) -> int:
    """Return how many objects the API server lists at ``path``."""
    with plane.as_administrator() as connection:
        page = connection.get(path, {"limit": "1"})
    return len(page["items"]) + int(page["metadata"].get("remainingItemCount", 0))


def requested_mib() -> int:
    """Return the memory request of the shipped Metacontroller."""
    text = (ROOT / "prerequisites" / "metacontroller" / "kustomization.yaml").read_text()
    (request,) = re.findall(r"memory: (\d+)Mi", text)
    return int(request)


@pytest.mark.timeout(BUILDING)
def test_the_shipped_request_covers_a_cluster_of_2000_pods() -> None:
    assert metacontroller(), "set METACONTROLLER to the path of a real Metacontroller binary"
    results: dict[tuple[int, int], Memory] = {}
    with BarePlane(programs()) as plane:
        plane.api.apply(karpenter_source() / "pkg" / "apis" / "crds")
        installation = Installation(plane)
        installation.install()
        plane.api.kubectl("create", "serviceaccount", "default")
        plane.api.apply_objects(NODEPOOL)
        pod, node, claim = (create_original(plane, kind) for kind in ("Pod", "Node", "NodeClaim"))
        print(f"bytes of JSON: Pod {pod.size}, Node {node.size}, NodeClaim {claim.size}")
        (port,) = free_ports(1)
        hooks = installation.start_hooks(port)
        try:
            for pods, nodes in SIZES:
                if results:
                    # A Front serves only once, so each further Metacontroller needs a new one.
                    installation.front = Front(installation.port)
                pod.write_copies(range(stored(plane, "/api/v1/pods"), pods))
                node.write_copies(range(1, nodes))
                claim.write_copies(range(1, nodes))
                memory = results[pods, nodes] = measure(installation, port, pod, pods)
                assert stored(plane, "/api/v1/pods") == pods
                print(f"{pods} Pods, {nodes} nodes: {memory.steady} MiB, peak {memory.peak} MiB")
        finally:
            hooks.stop()
    assert pod.size in POD_BYTES
    assert results[COVERED_BY_THE_REQUEST].peak <= requested_mib()
