"""The steps of one scenario, which has its own EC2NodeClass and one or more NodePools."""

from typing import override

from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.checks import complaints
from noderotation.simulator.verdict.queries import anchors, has_condition, is_leaving, is_ready
from noderotation.simulator.verdict.rotations import rotations
from tests.support.real.aws.manifests import guide_example, quick_minimal_policy
from tests.support.real.aws.mock.cloud import Cloud, Instance
from tests.support.real.aws.mock.zones import SHARED_NETWORK
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.bad_night import BadNight, volume_and_claim
from tests.support.real.e2e.invariants import SAFETY
from tests.support.real.e2e.stage import RealStage
from tests.support.scenarios.apps import Apps
from tests.support.scenarios.defaults import NO_DRIFT, consolidation_pause
from tests.support.scenarios.manifests import NAMESPACE, lodgers
from tests.support.scenarios.wishes import rule

NODE_CLASS = "karpenter.k8s.aws/ec2nodeclass"
"""The label of a NodeClaim, and the tag of an instance, that names its EC2NodeClass."""


class _AllPools(Apps):
    @override
    def claims(self) -> list[str]:
        claims = self.api.find("NodeClaim", labelSelector=f"{NODE_CLASS}={self.name}")
        return sorted(map(name_of, claims))


class AwsNight(BadNight):
    """One scenario. ``wait_until`` fails if an original node is deleted, unlike ``stage.wait_until``."""

    def __init__(self, stage: RealStage, cloud: Cloud) -> None:
        super().__init__(stage)
        self.name = stage.name
        self.api = stage.api
        self.world = _AllPools(stage, stage.name)
        self.cloud = cloud
        self.network = SHARED_NETWORK
        self.old_instances: list[Instance] = []
        self._pools: list[str] = []
        self._earlier_launches = 0
        self._interrupted_claims: list[str] = []

    def add_node_class(self, *, private_network: bool = False) -> None:
        """Create the guide's EC2NodeClass. A shortage or an interruption needs a private network."""
        if private_network:
            self.network = self.cloud.take_private_network()
        node_class = guide_example("EC2NodeClass")
        node_class["metadata"]["name"] = self.name
        subnets = {"tags": {"karpenter.sh/discovery": self.network.tag}}
        node_class["spec"]["subnetSelectorTerms"] = [subnets]
        self.api.apply_objects(node_class)

    def add_pool(self, *requirements: Object, suffix: str = "", **spec: object) -> None:
        """Create the guide's NodePool, with consolidation paused for the present window.

        A requirement replaces the guide's requirement for the same label. The scenario's Pods and its
        policy select all of its NodePools, so a preferred one is ``add_pool(suffix="-spot", weight=10)``.
        """
        pool = guide_example("NodePool")
        pool["metadata"] = {"name": self.name + suffix, "labels": {"pool": self.name}}
        template = pool["spec"]["template"]
        template["metadata"] = {"labels": {"pool": self.name}}
        template["spec"]["nodeClassRef"]["name"] = self.name
        by_label = {one["key"]: one for one in (*template["spec"]["requirements"], *requirements)}
        template["spec"]["requirements"] = list(by_label.values())
        # Some scenarios drift the nodes before they have a policy, so the manifest has the budgets.
        pause = consolidation_pause(self.stage.now())
        pool["spec"]["disruption"]["budgets"] = [{"nodes": "10%"}, NO_DRIFT, pause]
        pool["spec"] |= spec
        self.apply_pool(pool)

    def apply_pool(self, pool: Object) -> None:
        """Apply the NodePool as it is, and wait until Karpenter can use it."""
        name = name_of(pool)
        self.api.apply_objects(pool)
        self._pools.append(name)
        self.wait_until("the NodePool is Ready", lambda: is_ready(self.api.get("NodePool", name)))

    def app(self, name: str, cpu: str, replicas: int = 1, memory: str = "128Mi") -> Object:
        """Return a Deployment whose Pods start on any AMI, unlike those of ``deployment``."""
        workload = lodgers(self.name, name, cpu, replicas)
        (container,) = workload["spec"]["template"]["spec"]["containers"]
        container["resources"]["requests"]["memory"] = memory
        return workload

    def app_with_volume(self, name: str, zone_label: str, zone: str) -> Object:
        """Create an EBS volume in the zone, and return a StatefulSet whose only Pod uses it."""
        workload = self.app(name, "500m")
        workload["kind"] = "StatefulSet"
        claim = name_of(workload)
        term = {"matchExpressions": [rule(zone_label, "In", zone)]}
        source = {
            "csi": {"driver": "ebs.csi.aws.com", "volumeHandle": f"vol-{claim}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
        }
        self.api.apply_objects(*volume_and_claim(claim, source))

        def is_bound() -> bool:
            status = self.api.get("PersistentVolumeClaim", claim, NAMESPACE)["status"]
            return bool(status["phase"] == "Bound")

        self.wait_until("the volume is bound", is_bound)
        volume = {"name": "data", "persistentVolumeClaim": {"claimName": claim}}
        workload["spec"]["template"]["spec"]["volumes"] = [volume]
        return workload

    def run(self, *workloads: Object) -> None:
        """Start the workloads, and take the nodes that they get as the original nodes."""
        wanted = len(self._original_pods) + sum(one["spec"]["replicas"] for one in workloads)
        self.api.apply_objects(*workloads)
        self.wait_until("the Pods run, and no node is spare", lambda: self._is_settled(wanted))
        self._claims = self.world.claims()
        self._original_pods = self._ready_pods()
        self.old_instances = self.running()
        self._earlier_launches = len(self._instances())

    def remove_workload(self, workload: Object) -> None:
        """Delete a workload that ``run`` has started, and wait until its Pods are gone."""
        wanted = len(self._original_pods) - workload["spec"]["replicas"]
        self.api.delete(workload["kind"], name_of(workload), NAMESPACE)
        self.wait_until("the workload is gone", lambda: self._is_settled(wanted))
        self._original_pods = self._ready_pods()

    def govern(self, **sections: Object) -> None:
        """Apply the default policy, with further fields in sections such as ``surge``."""
        policy = quick_minimal_policy(self.name, self.stage.now())
        for section, fields in sections.items():
            policy["spec"][section] |= fields
        self.api.apply_objects(policy)

    def allow_karpenters_drift(self) -> None:
        """Remove the disruption budget that blocks drift from the scenario's NodePools."""
        for name in self._pools:
            budgets = self.api.get("NodePool", name)["spec"]["disruption"]["budgets"]
            others = [budget for budget in budgets if budget.get("reasons") != ["Drifted"]]
            self.api.patch("NodePool", name, {"spec": {"disruption": {"budgets": others}}})

    def pin(self, release: str) -> None:
        """Pin a release of the AMI in the EC2NodeClass."""
        terms = [{"alias": f"al2023@{release}"}]
        self.api.patch("EC2NodeClass", self.name, {"spec": {"amiSelectorTerms": terms}})

    def interrupt(self, instance: Instance) -> None:
        """Send the provider a spot interruption warning through its queue."""
        assert self.network != SHARED_NETWORK, "An interruption needs a private network."
        (claim,) = self.api.get("Node", instance.node_name)["metadata"]["ownerReferences"]
        self._interrupted_claims.append(claim["name"])
        self.cloud.interruptions.put(instance)

    @override
    def await_rotation(self) -> None:
        """Wait until the original nodes are gone, all Pods are Ready, and no node is spare."""
        for gone in range(1, len(self._claims) + 1):
            self._await_gone(gone)
        self.stage.wait_until(f"{self.name}: no rotation is in progress", self._is_idle)
        self.stage.wait_until(
            f"{self.name}: the Pods run, and no node is spare",
            lambda: self._is_settled(len(self._original_pods)),
        )

    def launched(self) -> list[Instance]:
        """Return the instances that were launched after ``run``, including the terminated ones."""
        return self._instances()[self._earlier_launches :]

    def running(self) -> list[Instance]:
        return [instance for instance in self._instances() if instance.state == "running"]

    def attempts(self) -> int:
        """Return how many rotations noderotation has started."""
        return sum(len(rotations(self.stage.changes, pool)) for pool in self._pools)

    def verify_safety(self) -> None:
        """Check the recorded history against the safety invariants."""
        for pool in self._pools:
            self.stage.catch_up(pool)
            violations = complaints(self.stage.changes, pool, SAFETY)
            for claim in self._interrupted_claims:
                # The invariants attribute every deletion to noderotation, but this one is Karpenter's.
                violations = [text for text in violations if f": {claim} was deleted " not in text]
            assert not violations, violations

    def _await_gone(self, count: int) -> None:
        self.stage.wait_until(
            f"{self.name}: {count} of {len(self._claims)} original nodes are gone",
            lambda: len(set(self._claims) - set(self.world.claims())) >= count,
        )

    def _instances(self) -> list[Instance]:
        return [one for one in self.cloud.instances() if one.tags[NODE_CLASS] == self.name]

    def _is_idle(self) -> bool:
        return not any(anchors(self.api.get("NodePool", name)) for name in self._pools)

    def _is_settled(self, replicas: int) -> bool:
        pods = self.world.pods()
        if len(pods) != replicas or not all(map(is_ready, pods)) or any(map(is_leaving, pods)):
            return False
        claims = self.api.find("NodeClaim", labelSelector=f"{NODE_CLASS}={self.name}")
        if not all(has_condition(claim, "Initialized") for claim in claims):
            return False
        nodes = {claim["status"]["nodeName"] for claim in claims}
        return nodes == {pod["spec"]["nodeName"] for pod in pods}
