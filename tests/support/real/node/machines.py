"""Runs a machine with a real kubelet and containerd for every Node.

Karpenter's KWOK provider only creates Node objects. KWOK itself does not run here. Instead, each new
Node gets a machine with an empty image store, and the machine is killed when its Node is deleted.
"""

import itertools
import json
import os
import shutil
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from noderotation.simulator.verdict.queries import label
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.processes import Child
from tests.support.real.node import layout, needs

UNSHARE = "unshare --mount --pid --uts --ipc --propagation=private --kill-child"
OLD_KUBELET = os.environ.get("OLD_KUBELET")
"""A kubelet of version 1.33 or 1.34. Version 1.36 cannot turn image volumes off."""
OLD_POOL = "old-kubelets"
"""The NodePool whose nodes run that kubelet."""
KUBELET: Object = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    # The Node exists already, with the labels and taints that Karpenter gave it.
    "registerNode": False,
    # All machines share one address, so no kubelet listens on a port.
    "enableServer": False,
    "healthzPort": 0,
    "failCgroupV1": False,
    "failSwapOn": False,
    "cgroupDriver": "cgroupfs",
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "oomScoreAdj": 0,
    "resolvConf": "",
    "clusterDNS": [layout.ADDRESS],
    "volumePluginDir": "/var/lib/kubelet/volume-plugins",
    # The scheduler and Karpenter must see a node with two CPUs on a larger machine too.
    "systemReserved": {"cpu": str(max(0, (os.cpu_count() or 0) - 2))},
    # The tests must not depend on how full the disk is.
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"memory.available": "100Mi"},
}
CONTAINERD = """
version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{plugins}"
conf_dir = "{folder}/cni"
"""


class Machines:
    """The machines of one control plane. ``pause`` is the image of the Pods' sandboxes."""

    def __init__(self, plane: ControlPlane, kubelet: Path, pause: str) -> None:
        self._plane = plane
        self._kubelet = kubelet
        self._pause = pause
        self._numbers = itertools.count(1)
        self._running: dict[str, Child] = {}
        self._image = layout.folder() / layout.MACHINE_IMAGE
        self._image.mkdir()

    @contextmanager
    def following_nodes(self) -> Iterator[None]:
        """Start and kill machines until the end of ``with``."""
        end = threading.Event()

        def work() -> None:
            try:
                while not end.wait(0.5):
                    self._follow()
            finally:
                for machine in self._running.values():
                    machine.kill()

        with ThreadPoolExecutor(1) as worker:
            done = worker.submit(work)
            try:
                yield
            finally:
                end.set()
                done.result()

    def _follow(self) -> None:
        nodes = {node["metadata"]["name"]: node for node in self._plane.api.find("Node")}
        for name in self._running.keys() - nodes.keys():
            self._running.pop(name).kill()
        for name in nodes.keys() - self._running.keys():
            is_old = label(nodes[name], "pool") == OLD_POOL
            kubelet = Path(OLD_KUBELET) if OLD_KUBELET and is_old else self._kubelet
            self._running[name] = self._start(name, kubelet)
        for machine in self._running.values():
            machine.require_running()

    def _start(self, node: str, kubelet: Path) -> Child:
        folder = layout.folder() / "machines" / node
        (folder / "cni").mkdir(parents=True)
        shutil.copytree(self._image, folder / "lib")
        (folder / "cni" / "pods.conflist").write_text(json.dumps(_network(next(self._numbers))))
        (folder / "kubelet.json").write_text(json.dumps(KUBELET))
        (folder / "containerd.toml").write_text(
            CONTAINERD.format(pause=self._pause, plugins=needs.cni_plugins(), folder=folder)
        )
        command = (
            *UNSHARE.split(),
            *("sh", layout.HERE / "machine.sh", folder, needs.containerd(), kubelet),
            f"--config={folder / 'kubelet.json'}",
            f"--kubeconfig={self._plane.kubeconfig}",
            f"--hostname-override={node}",
            f"--node-ip={layout.ADDRESS}",
        )
        return Child("kubelet", [str(part) for part in command], folder)


def _network(number: int) -> Object:
    """Return the CNI configuration of a machine, whose Pods get their own range on the shared bridge."""
    addresses = {
        "subnet": f"{layout.NETWORK}.0.0/16",
        "rangeStart": f"{layout.NETWORK}.{number}.1",
        "rangeEnd": f"{layout.NETWORK}.{number}.254",
        "gateway": layout.ADDRESS,
    }
    routes = [{"dst": layout.SERVICES, "gw": layout.ADDRESS}]
    ipam = {"type": "host-local", "ranges": [[addresses]], "routes": routes}
    bridge = {"type": "bridge", "bridge": layout.BRIDGE, "ipam": ipam}
    return {"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]}
