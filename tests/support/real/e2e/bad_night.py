"""A NodePool with Karpenter's default consolidation, in which a move meets a fault."""

import time
from collections.abc import Callable, Mapping

from hooks.protocol.disruption import parse_disruption
from hooks.rotation.model.disruption import BudgetPurpose
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing, is_rejected
from noderotation.simulator.cluster.objects import name_of, uid_of
from noderotation.simulator.verdict.queries import (
    anchors,
    has_condition,
    is_leaving,
    is_ready,
    label,
)
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.probes import Registry
from tests.support.real.e2e.stage import RealStage
from tests.support.scenarios.apps import Apps
from tests.support.scenarios.defaults import (
    NO_DRIFT,
    default_disruption,
    minimal_policy,
)
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool

IMAGE = f"{Registry.HOST}/work:1"
_NFS: Object = {"nfs": {"server": "nfs.example.com", "path": "/"}}
KARPENTER_ACTS_WITHIN = 75
"""Seconds. Karpenter looks for a node to consolidate every 10 seconds, and validates its choice for 15.
It also spares a node for 20 seconds after it has planned a Pod for that node."""


class BadNight:
    """One NodePool. Each wait fails as soon as a node from ``add_node`` is being deleted."""

    def __init__(self, stage: RealStage) -> None:
        self.stage = stage
        self.registry = Registry()
        self.world = Apps(stage, stage.name)
        self._manages_budgets = False
        self._claims: list[str] = []
        self._original_pods: list[Object] = []

    @property
    def replicas(self) -> int:
        """The number of Pods that all workloads should have."""
        return len(self._original_pods)

    def create_pool(self, *, pauses_consolidation: bool = False) -> None:
        """Create the NodePool, whose nodes have 3.9 allocatable CPUs."""
        self._manages_budgets = pauses_consolidation
        pool = node_pool(self.stage.name, Shape())
        own = () if pauses_consolidation else (NO_DRIFT,)
        pool["spec"]["disruption"] = default_disruption(*own)
        self.stage.api.apply_objects(node_class(self.stage.name), pool)

    def deployment(self, name: str, cpu: str, replicas: int = 1) -> Object:
        """Return a Deployment whose Pods need the registry."""
        workload = lodgers(self.stage.name, name, cpu, replicas)
        template = workload["spec"]["template"]
        template["metadata"]["annotations"] = dict(PROBED_POD)
        template["spec"]["containers"][0]["image"] = IMAGE
        return workload

    def database(self, name: str, cpu: str) -> Object:
        """Create a ReadWriteOnce volume, and return a StatefulSet whose only Pod uses it."""
        workload = self.deployment(name, cpu)
        workload["kind"] = "StatefulSet"
        self.stage.api.apply_objects(*volume_and_claim(name_of(workload), _NFS))
        volume = {"name": "data", "persistentVolumeClaim": {"claimName": name_of(workload)}}
        workload["spec"]["template"]["spec"]["volumes"] = [volume]
        return workload

    def add_node(self, *workloads: Object) -> str:
        """Run the workloads on a new node, and return its name once Karpenter may consolidate it."""
        wanted = self.replicas + sum(one["spec"]["replicas"] for one in workloads)
        self.stage.api.apply_objects(*workloads)
        self.wait_until("the Pods are Ready", lambda: len(self._ready_pods()) == wanted)
        (claim,) = set(self.world.claims()) - set(self._claims)
        self.wait_until(
            "the node is Consolidatable",
            lambda: has_condition(self.world.claim(claim), "Consolidatable"),
        )
        # A delayed taint manager may have deleted a Pod that was Ready.
        self.wait_until("the Pods are still Ready", lambda: len(self._ready_pods()) == wanted)
        self._claims.append(claim)
        self._original_pods = self._ready_pods()
        return name_of(self.world.node_of(claim))

    def release_image(self, annotations: Mapping[str, str]) -> None:
        """Give new nodes these annotations, which makes the existing nodes Drifted."""
        if self._manages_budgets:
            # Until a policy has blocked drift, Karpenter itself would replace the nodes.
            policy = minimal_policy(self.stage.name, self.stage.now())
            policy["spec"]["suspend"] = True
            self.stage.api.apply_objects(policy)
            self.wait_until(
                "drift is blocked",
                lambda: bool(parse_disruption(self.world.pool()).own_for(BudgetPurpose.DRIFT)),
            )
        annotate_new_nodes(self.world, annotations)

    def request_rotation(self, recovery_timeout: str = "15m", **spec: object) -> None:
        """Make the first node due, under the default policy with these further fields."""
        due = {"metadata": {"annotations": {"noderotation.io/due": "true"}}}
        self.stage.api.patch("NodeClaim", self._claims[0], due)
        policy = minimal_policy(self.stage.name, self.stage.now())
        # The nodes are seconds old. With a soak, even their own template would count as untested.
        policy["spec"]["safety"] = {"canarySoak": "0s", "recoveryTimeout": recovery_timeout}
        policy["spec"]["surge"] = {"cooldownAfter": "0s"}
        policy["spec"] |= {"manageBudgets": self._manages_budgets, **spec}
        self.stage.api.apply_objects(policy)

    def await_rotation(self) -> None:
        """Wait until the original nodes are gone, and no rotation is in progress."""
        self.stage.wait_until(
            f"{self.stage.name}: the original nodes are rotated",
            lambda: (
                not set(self._claims) & set(self.world.claims()) and not anchors(self.world.pool())
            ),
        )

    def move_until_a_pod_fails(self, recovery_timeout: str = "15m") -> None:
        """Request the first node's rotation, and wait until a moved Pod reports an error."""
        self.request_rotation(recovery_timeout)
        self.wait_until(
            "a moved Pod fails",
            lambda: any(is_pull_failing(pod) or is_rejected(pod) for pod in self.world.pods()),
        )

    def command(self, verb: str, *flags: str) -> None:
        """Run a command of ``noderotation`` for the NodePool."""
        ran = self.stage.command(verb, self.stage.name, *flags)
        assert ran.status == 0, ran.output

    def let_karpenter_act(self) -> None:
        """Wait for as long as Karpenter needs to consolidate a node."""
        end = time.monotonic() + KARPENTER_ACTS_WITHIN
        self.wait_until("Karpenter has had time to act", lambda: time.monotonic() > end)

    def end_recovery_timeout(self) -> None:
        """Shorten ``recoveryTimeout`` to the time that has passed in ``let_karpenter_act``."""
        safety = {"recoveryTimeout": f"{KARPENTER_ACTS_WITHIN}s"}
        self.stage.api.patch("RotationPolicy", self.stage.name, {"spec": {"safety": safety}})

    def await_the_end(self) -> None:
        """Wait until the attempt is over and its successor is gone."""
        self.wait_until("the attempt is over", lambda: not anchors(self.world.pool()))
        self.wait_until(
            "the successor is gone", lambda: self.world.claims() == sorted(self._claims)
        )

    def await_recovery(self) -> None:
        """Wait until all workloads have all their replicas again."""
        self.wait_until("all Pods are Ready", lambda: len(self._ready_pods()) == self.replicas)

    def stopped(self) -> list[str]:
        """Return the workload of each original Pod that is no longer Ready."""
        ready = set(map(uid_of, self._ready_pods()))
        apps = [str(label(pod, "app")) for pod in self._original_pods if uid_of(pod) not in ready]
        return sorted(app.removeprefix(f"{self.stage.name}-") for app in apps)

    def is_cordoned(self, node: str) -> bool:
        """Return whether the Node is cordoned."""
        return bool(self.stage.api.get("Node", node)["spec"].get("unschedulable"))

    def wait_until(self, what: str, condition: Callable[[], bool]) -> None:
        """Wait for the condition, and verify meanwhile that the original nodes stay."""

        def is_met() -> bool:
            for number, name in enumerate(self._claims, 1):
                claim = self.stage.api.find_one("NodeClaim", name)
                is_kept = claim is not None and not is_leaving(claim)
                assert is_kept, f"Node {number} ({name}) was deleted during the wait until {what}."
            return condition()

        self.stage.wait_until(f"{self.stage.name}: {what}", is_met)

    def remove(self) -> None:
        """Delete the night's objects, without waiting for Karpenter."""
        self.stage.remove_objects()
        for volume in map(name_of, self.stage.api.find("PersistentVolume")):
            if volume.startswith(self.stage.name):
                self.stage.api.delete("PersistentVolumeClaim", volume, NAMESPACE)
                self.stage.api.delete("PersistentVolume", volume)

    def _ready_pods(self) -> list[Object]:
        return [pod for pod in self.world.pods() if is_ready(pod)]


def volume_and_claim(name: str, source: Object) -> list[Object]:
    """Return a ReadWriteOnce volume with the fields of ``source``, and the claim that binds it."""
    size = {"storage": "1Gi"}
    common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    volume = {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": name},
        "spec": {**common, "capacity": size, **source},
    }
    claim = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {**common, "volumeName": name, "resources": {"requests": size}},
    }
    return [volume, claim]
