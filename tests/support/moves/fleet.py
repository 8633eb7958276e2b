"""The MoveFirst rollout of ``make bench-fleet`` on the embedded cluster, which counts the hooks' reads."""

from collections import Counter
from datetime import timedelta
from typing import override
from urllib.parse import urlsplit

from benchmarks.fleet import pool
from benchmarks.fleet.arms import POLICY, TEMPLATE_CHANGE
from hooks.cluster import transport
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers import kubelets
from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import name_of
from tests.support.drain.graceful_drain import install_graceful_drain
from tests.support.real.e2e.stages import READY_AFTER
from tests.support.seed_settings import surge_only
from tests.support.soak.lanes.direct import DirectStage

_SECOND = timedelta(seconds=1)
_PACE = Pace(
    launch=_SECOND, register=0 * _SECOND, node_ready=_SECOND, instance_stop=_SECOND, spread=0
)


class Fleet(DirectStage):
    """The benchmark's 16 nodes and 27 workloads."""

    def __init__(self) -> None:
        super().__init__(pool.NAME, pace=_PACE)
        self.reads = Counter[str]()
        """The number of reads since the template was changed, by the path of the request."""

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if request.method == "GET":
            self.reads[urlsplit(request.url).path] += 1
        return super().call_api(request)

    def roll_out(self) -> None:
        """Fill the NodePool, change its template, and wait until all nodes have been replaced."""
        self._fill()
        webhook = install_graceful_drain(self, protect_last_replica=False)
        try:
            budgets = [
                pool.KARPENTERS_BUDGET,
                {"nodes": "0", "reasons": ["Drifted", "Underutilized"]},
            ]
            opened = {"limits": None, "disruption": {"budgets": budgets}}
            self.api.patch("NodePool", pool.NAME, {"spec": opened})
            spec = surge_only(POLICY["spec"] | {"strategy": "MoveFirst"})
            self.api.apply_objects(POLICY | {"spec": spec})
            self.pause(5)
            old = self._claims()
            self.reads.clear()
            self.api.patch("NodePool", pool.NAME, TEMPLATE_CHANGE)
            self.wait_until("all old nodes are gone", lambda: not old & self._claims(), 1800)
        finally:
            webhook.die()

    def _claims(self) -> set[str]:
        return set(map(name_of, self.api.find("NodeClaim")))

    def _fill(self) -> None:
        self.api.apply_objects(pool.node_class(), pool.node_pool())
        self.pause(1)
        stored = self.api.get("NodePool", pool.NAME)
        machines = {f"{pool.NAME}-old-{n:02}": one for n, one in enumerate(pool.MACHINES)}
        self.api.apply_objects(*(pool.node_claim(n, one, stored) for n, one in machines.items()))
        self.pause(30)
        nodes = {
            self.api.get("NodeClaim", name)["status"]["nodeName"]: machine
            for name, machine in machines.items()
        }
        for node in nodes:
            self.api.patch("Node", node, {"spec": {"unschedulable": True}})
        self._create_workloads()
        for node, machine in nodes.items():
            for app in machine.workloads:
                pod, *_ = self.api.find(
                    "Pod", labelSelector=f"app={app}", fieldSelector="spec.nodeName="
                )
                self.api.patch("Pod", name_of(pod), {"spec": {"nodeName": node}}, pool.NAMESPACE)
        for node in nodes:
            self.api.patch("Node", node, {"spec": {"unschedulable": False}})
        self.wait_until(
            "all Pods are Ready", lambda: all(is_true(p, "Ready") for p in self.api.find("Pod"))
        )

    def _create_workloads(self) -> None:
        manifests = pool.workload_manifests()
        for manifest in (each for each in manifests if "template" in each["spec"]):
            annotations = manifest["spec"]["template"]["metadata"]["annotations"]
            annotations[kubelets.READY_AFTER] = annotations[READY_AFTER]
        self.api.apply_objects(*manifests)
        self.pause(1)
