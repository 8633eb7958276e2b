"""A node that runs the servers, a second node with bystanders, and four ways to replace the first node."""

from collections.abc import Sequence
from datetime import UTC, datetime

from hooks import names
from noderotation.simulator.verdict.queries import has_condition, is_leaving, is_ready, label
from tests.support.real.e2e.api import Api, Object
from tests.support.real.e2e.history import Recorder
from tests.support.real.node.pool import PATIENCE
from tests.support.real.node.traffic import servers, timers
from tests.support.real.node.traffic.results import Arm
from tests.support.scenarios.defaults import (
    NO_DRIFT,
    default_disruption,
    minimal_policy,
)
from tests.support.scenarios.manifests import NAMESPACE, Shape, node_class, node_pool
from tests.support.waiting import wait_until

SHAPE = Shape(cpu="2", grace=f"{timers.TERMINATION_GRACE_PERIOD}s")
EXPIRE_AFTER = "90s"
"""The lifetime of a node that is meant to expire. It leaves time to start and check the servers."""
FAILURES = frozenset({"ErrImagePull", "ImagePullBackOff", "Error", "CrashLoopBackOff"})
"""The reasons for which a container waits or has ended because of a fault."""


class Night:
    """The objects of one cell of the table. Nothing exists before ``create``."""

    def __init__(self, api: Api, history: Recorder, name: str, arm: Arm) -> None:
        self._api = api
        self._history = history
        self._since = len(history.changes)
        self._name = name
        self._bystanders_pool = servers.bystanders_pool(name)
        self._arm = arm
        self._servers: Sequence[servers.Workload] = ()
        self._workloads: list[Object] = []
        self._old_claim = ""

    def create(self, image: str, moved: Sequence[servers.Workload]) -> None:
        """Create the NodePools, the workloads and the arm's policy, and wait until all Pods are Ready."""
        self._servers = (*moved, *servers.BYSTANDERS)
        # The bystanders may run in both NodePools, so they come while only their own exists.
        self._add(self._node_pool(self._bystanders_pool), servers.BYSTANDERS, image)
        wait_until("the bystanders have a node", self._has_placed_bystanders, PATIENCE, every=1)
        nodes = self._node_pool(self._name)
        if self._arm is Arm.EXPIRY:
            nodes["spec"]["template"]["spec"]["expireAfter"] = EXPIRE_AFTER
        self._add(nodes, moved, image)
        wait_until("all servers are Ready", self.has_all_replicas, PATIENCE, every=1)
        (self._old_claim,) = self._claims(self._name)
        # The next node must not expire during the night.
        self._patch_template({"spec": {"expireAfter": SHAPE.lifetime}})
        if self._arm.is_noderotation:
            self._api.apply_objects(self._policy())

    def begin(self, *, has_new_image: bool) -> None:
        """Let the replacement of the old node begin, and return at that moment."""
        claim = self._api.get("NodeClaim", self._old_claim)
        assert not is_leaving(claim), "The old node expired too early. Use an idle machine."
        # A new template starts both Karpenter's drift and, with rotateDrifted, a rotation.
        is_drifted = has_new_image or self._arm is Arm.DRIFT
        if is_drifted:
            self._change_template()
        if self._arm is Arm.EXPIRY:
            self._history.wait_for(
                "the old node has expired",
                lambda change: change.name == self._old_claim and is_leaving(change.object),
                PATIENCE,
                self._since,
            )
        elif not is_drifted:
            due = {"metadata": {"annotations": {names.DUE: "true"}}}
            self._api.patch("NodeClaim", self._old_claim, due)

    def addresses(self) -> dict[str, str]:
        """Return the cluster IP of each workload's Service."""
        found = {}
        for workload in self._servers:
            service = self._api.get("Service", servers.app_name(self._name, workload), NAMESPACE)
            found[workload.name] = service["spec"]["clusterIP"]
        return found

    def pods(self) -> list[Object]:
        """Return the Pods of all workloads."""
        pods = self._api.find("Pod", labelSelector=f"pool={self._name},app")
        return [pod for pod in pods if not is_leaving(pod)]

    def has_all_replicas(self) -> bool:
        """Return whether the workloads have as many Pods as they should, and all are Ready."""
        pods = self.pods()
        wanted = sum(workload.replicas for workload in self._servers)
        return len(pods) == wanted and all(is_ready(pod) for pod in pods)

    def has_old_node(self) -> bool:
        """Return whether the old NodeClaim still exists."""
        return self._old_claim in self._claims(self._name)

    def has_met_fault(self) -> bool:
        """Return whether a server has crashed, or has failed to pull its image."""
        return any(
            change.kind == "Pod"
            and label(change.object, "pool") == self._name
            and not is_leaving(change.object)
            and _is_failing(change.object)
            for change in self._history.changes[self._since :]
        )

    def restart_failing_pods(self) -> None:
        """Delete the failing Pods, so that the kubelet's back-off does not prolong an outage."""
        for pod in self.pods():
            if _is_failing(pod):
                self._api.delete("Pod", pod["metadata"]["name"], NAMESPACE)

    def events(self, began: float) -> list[str]:
        """Return the Events since the monotonic time ``began``, each with its second."""
        lines = []
        for change in self._history.changes[self._since :]:
            if change.kind != "Event" or change.type != "ADDED" or change.at < began:
                continue
            event = change.object
            # The cluster has no DNS, which the kubelet reports for every Pod.
            if event["reason"] == "MissingClusterDNS":
                continue
            about = event["involvedObject"].get("name", "")
            message = event.get("message", "")
            lines.append(f"{change.at - began:.1f} {about} {event['reason']}: {message}")
        return lines

    def remove(self) -> None:
        """Delete everything, and wait until the nodes are gone, so that they slow no other night."""
        self._api.delete("RotationPolicy", self._name)
        for one in self._workloads:
            self._api.delete(one["kind"], one["metadata"]["name"], NAMESPACE)
        pools = (self._name, self._bystanders_pool)
        for pool in pools:
            self._api.delete("NodePool", pool)
        wait_until(
            "the nodes are gone", lambda: not any(map(self._claims, pools)), PATIENCE, every=1
        )

    def _node_pool(self, name: str) -> Object:
        budgets = [] if self._arm is Arm.DRIFT or self._arm.is_noderotation else [NO_DRIFT]
        pool = node_pool(name, SHAPE)
        pool["spec"]["disruption"] = default_disruption(*budgets)
        # The policy selects both NodePools.
        pool["metadata"]["labels"]["pool"] = self._name
        return pool

    def _add(self, pool: Object, workloads: Sequence[servers.Workload], image: str) -> None:
        objects = []
        for workload in workloads:
            objects += servers.manifests(
                self._name, workload, image, graceful_drain=self._arm.is_noderotation
            )
        self._workloads += objects
        self._api.apply_objects(node_class(pool["metadata"]["name"]), *objects, pool)

    def _has_placed_bystanders(self) -> bool:
        return sum("nodeName" in pod["spec"] for pod in self.pods()) == len(servers.BYSTANDERS)

    def _change_template(self) -> None:
        """Change the template as for a new machine image."""
        self._patch_template({"metadata": {"annotations": {"noderotation-e2e/image": "new"}}})
        wait_until(
            "the old node is Drifted",
            lambda: has_condition(self._api.get("NodeClaim", self._old_claim), "Drifted"),
            PATIENCE,
        )

    def _claims(self, pool: str) -> list[str]:
        found = self._api.find("NodeClaim", labelSelector=f"pool={pool}")
        return [claim["metadata"]["name"] for claim in found]

    def _patch_template(self, change: Object) -> None:
        self._api.patch("NodePool", self._name, {"spec": {"template": change}})

    def _policy(self) -> Object:
        policy = minimal_policy(self._name, datetime.now(UTC))
        policy["spec"]["strategy"] = self._arm.value
        policy["spec"]["surge"] = {
            "readyTimeout": f"{timers.READY_TIMEOUT}s",
            "cooldownAfter": f"{timers.COOLDOWN_AFTER}s",
            "failurePause": f"{timers.FAILURE_PAUSE}s",
            "retryBackoff": f"{timers.RETRY_BACKOFF}s",
        }
        policy["spec"]["safety"] = {
            "recoveryTimeout": f"{timers.RECOVERY_TIMEOUT}s",
            "canarySoak": f"{timers.CANARY_SOAK}s",
        }
        return policy


def _is_failing(pod: Object) -> bool:
    for container in pod["status"].get("containerStatuses", ()):
        if any(state.get("reason") in FAILURES for state in container["state"].values()):
            return True
    return False
