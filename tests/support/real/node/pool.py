"""A NodePool with one real node, which runs the only Pod of a Deployment."""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from hooks import names
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import is_ready, label
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.shipped.shell import output
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy

PATIENCE = 240.0
"""Seconds for each wait. Only a hang takes so long."""
_NAMES = (f"pool-{letter}" for letter in "abcdefghijklmnopqrstuvwxyz")


@dataclass(frozen=True)
class Start:
    """A workload Pod, and the seconds from its creation until it was Ready."""

    pod: str
    node: str
    seconds: float


class Pool:
    """Nothing exists before ``create``."""

    def __init__(self, plane: ControlPlane, history: Recorder) -> None:
        self.name = next(_NAMES)
        self.api = plane.api
        self._kubeconfig = plane.kubeconfig
        self._history = history
        self._since = len(history.changes)
        self._started: list[str] = []
        self._rotating = ""

    def create(self, *images: str, **pod_spec: object) -> Start:
        """Create the NodePool and a Pod with a container for each image, and wait until it is Ready."""
        deployment = lodgers(self.name, "app", f"{100 // len(images)}m", 1, **pod_spec)
        spec = deployment["spec"]["template"]["spec"]
        spec["containers"] = [
            spec["containers"][0] | {"name": f"work-{number}", "image": image}
            for number, image in enumerate(images)
        ]
        nodes = node_pool(self.name, Shape(cpu="2"))
        self.api.apply_objects(node_class(self.name), nodes, deployment)
        return self.next_start()

    def rotate(self, **spec: object) -> None:
        """Apply a policy with these fields, and request the rotation of the node as a user would."""
        self.api.apply_objects(policy(self.name, name=self.name, surge=None, **spec))
        (self._rotating,) = self.claims()
        command = Path(sys.executable).with_name("noderotation")
        output(
            "env", f"KUBECONFIG={self._kubeconfig}", command, "rotate", "--claim", self._rotating
        )

    def await_rotation(self) -> None:
        """Wait until the requested rotation is reported as completed."""
        self.wait_for(
            f"the rotation of {self._rotating} is completed",
            lambda one: (
                one.kind == "Event"
                and one.object["reason"] == names.ROTATION_COMPLETED
                and self._rotating in one.object["message"]
            ),
        )

    def claims(self) -> list[str]:
        """Return the names of the NodeClaims that exist now."""
        found = self.api.find("NodeClaim", labelSelector=f"pool={self.name}")
        return [claim["metadata"]["name"] for claim in found]

    def next_start(self) -> Start:
        """Wait until another workload Pod is Ready."""
        ready = self.wait_for(
            "a new workload Pod is Ready",
            lambda one: (
                self.is_workload(one) and one.name not in self._started and is_ready(one.object)
            ),
        )
        self._started.append(ready.name)
        created = next(one for one in self.changes("Pod") if one.name == ready.name)
        return Start(ready.name, ready.object["spec"]["nodeName"], ready.at - created.at)

    def restart(self) -> Start:
        """Delete the workload Pod, and wait until its replacement is Ready."""
        self.api.delete("Pod", self._started[-1], NAMESPACE)
        return self.next_start()

    def event(self, reason: str, about: str = "") -> Object:
        """Wait for an Event about the named object, or else about the NodePool or one of its NodeClaims."""
        return self.wait_for(
            f"the Event {reason}",
            lambda one: (
                one.kind == "Event"
                and one.object["reason"] == reason
                and one.object["involvedObject"]["name"].startswith(about or self.name)
            ),
        ).object

    def pre_pull_result(self) -> Object:
        """Wait for the Event with which the pre-pull ends."""
        ends = {names.PRE_PULL_COMPLETED, names.PRE_PULL_FAILED, names.PRE_PULL_UNAVAILABLE}
        return self.wait_for(
            "the pre-pull has ended",
            lambda one: one.kind == "Event" and one.object["reason"] in ends,
        ).object

    def wait_for(self, what: str, holds: Callable[[Change], bool]) -> Change:
        """Return the first change during this test for which ``holds`` is true."""
        return self._history.wait_for(what, holds, PATIENCE, self._since)

    def changes(self, kind: str) -> list[Change]:
        """Return the changes of one kind during this test."""
        return [one for one in self._history.changes[self._since :] if one.kind == kind]

    def is_workload(self, change: Change) -> bool:
        """Return whether a change concerns a Pod of the Deployment."""
        return change.kind == "Pod" and label(change.object, "app") == f"{self.name}-app"

    def remove(self) -> None:
        """Delete the policy, the Deployment and the NodePool with its nodes."""
        self.api.delete("RotationPolicy", self.name)
        self.api.delete("Deployment", f"{self.name}-app", NAMESPACE)
        self.api.delete("NodePool", self.name)
