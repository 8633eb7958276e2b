"""Scenes in which the MoveFirst strategy and the graceful drain meet a fault, and keep the Deployments up.

``recoveryTimeout`` is shortened only once a new Pod has reported its error, so no healthy Pod can miss it.
"""

from collections.abc import Callable
from datetime import UTC, datetime

import requests

from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import REJECTED_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing, is_rejected
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.checks import ALWAYS, AT_THE_END, complaints
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    RETURNS,
    SURGE_FOR,
    anchors,
    annotation,
    is_ready,
    verified_claims,
)
from noderotation.simulator.verdict.singletons import ready_pod_remains
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.drain.scene import Scene, node_of, restarted_at, uid
from tests.support.real.e2e.drain.shapes import template, workload
from tests.support.real.e2e.probes import probing
from tests.support.real.e2e.stage import run_command
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes
from tests.support.scenarios.manifests import Shape, node_class, node_pool
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.reports import is_report
from tests.support.scenarios.stage import LONGEST
from tests.support.scenarios.world import World
from tests.support.waiting import wait_until

_REGISTRY = "registry.example.com"
_IMAGE = f"{_REGISTRY}/work:1"


def a_night_without_the_registry(scene: Scene) -> None:
    """No Deployment goes down while no image can be pulled, and the node is rotated afterwards."""
    night = _Night(scene, Shape(cpu="8", node_annotations={UNREACHABLE_REGISTRIES: _REGISTRY}))

    def reach_the_registry() -> None:
        for node in night.nodes():
            try:
                night.world.annotate_node(name_of(node), {UNREACHABLE_REGISTRIES: None})
            except requests.HTTPError:
                # The unused successor of the return can disappear at any moment.
                if scene.api.find_one("Node", name_of(node)) is not None:
                    raise

    # Every new Node has the fault, because a change of the template would make the old node drift.
    # Until a Node has registered, Karpenter would restore the annotation.
    night.wait_until("the first node is initialized", night.world.initialized_nodes)
    reach_the_registry()
    with probing(scene.api, scene.name):
        warning = night.go_back(is_pull_failing)
        assert "ImagePullBackOff" in warning
        night.resume(meanwhile=reach_the_registry)


def a_bad_image_is_repaired(scene: Scene) -> None:
    """A node image that runs no container costs no outage and no old node, and causes a Warning."""
    night = _Night(scene, Shape(cpu="8"))
    with probing(scene.api, scene.name):
        night.await_pods()
        annotate_new_nodes(night.world, {REJECTED_IMAGES: _IMAGE})
        warning = night.go_back(is_rejected)
        assert "CreateContainerError" in warning
        annotate_new_nodes(night.world, {REJECTED_IMAGES: None})
        night.resume()


class _Night:
    """A NodePool whose only node runs two Deployments with one replica each."""

    def __init__(self, scene: Scene, shape: Shape) -> None:
        self._scene = scene
        self.api = scene.api
        self.world = World(self, scene.name, shape)
        self._apps = [f"{scene.name}-{letter}" for letter in "ab"]
        self.api.apply_objects(node_class(scene.name), node_pool(scene.name, shape))
        for app in self._apps:
            pods = template(app, {"pool": scene.name}, PROBED_POD)
            pods["spec"]["containers"][0]["image"] = _IMAGE
            self.api.apply_objects(workload("Deployment", app, scene.namespace, pods, replicas=1))

    def wait_until(self, what: str, holds: Callable[[], object], seconds: float = LONGEST) -> None:
        wait_until(f"{self._scene.name}: {what}", holds, seconds, every=1)

    def nodes(self) -> list[Object]:
        return self.api.find("Node", labelSelector=f"{POOL_LABEL}={self._scene.name}")

    def await_pods(self) -> list[Object]:
        """Return the only Pod of each Deployment, once it is Ready."""
        return [self._scene.only_pod(app, seconds=LONGEST) for app in self._apps]

    def go_back(self, fails: Callable[[Object], bool]) -> str:
        """Start a rotation, verify that its return leaves everything as it was, and return the Warning."""
        scene = self._scene
        pods = self.await_pods()
        claims = self.world.claims()
        self.api.apply_objects(policy(scene.name, strategy="MoveFirst"))
        self.world.annotate_pool(due_before=stamp(datetime.now(UTC)))
        self.wait_until("a new Pod fails", lambda: any(map(fails, self._pods())))
        self._set_recovery_timeout("1s")
        self.wait_until("the return is recorded", lambda: annotation(self.world.pool(), RETURNS))
        self.wait_until("the attempt is over", lambda: not anchors(self.world.pool()))
        self._set_recovery_timeout(None)
        self.wait_until("the empty successor is gone", lambda: self.world.claims() == claims)

        assert list(map(uid, self.await_pods())) == list(map(uid, pods))
        for app in self._apps:
            assert restarted_at(self.api.get("Deployment", app, scene.namespace)) is None
        assert not self.api.get("Node", node_of(pods[0]))["spec"].get("unschedulable")
        (warning,) = (one.object for one in self._history() if is_report(one, "MoveReturned"))
        assert warning["type"] == "Warning"
        assert "Karpenter expires the Node at" in warning["message"]
        return str(warning["message"])

    def resume(self, meanwhile: Callable[[], None] = lambda: None) -> None:
        """End the wait with the command, and verify that the node is rotated and no Deployment was down."""
        scene = self._scene
        (claim,) = self.world.claims()
        ran = run_command(scene.plane, "resume", scene.name, "--output=json")
        assert (ran.status, RETURNS in ran.output) == (0, True), ran.output

        def is_rotated() -> bool:
            meanwhile()
            pool = self.world.pool()
            is_idle = not anchors(pool) and not verified_claims(pool)
            is_marked = any(annotation(node, SURGE_FOR) for node in self.nodes())
            return claim not in self.world.claims() and is_idle and not is_marked

        self.wait_until(f"{claim} is rotated", is_rotated)
        assert list(map(is_ready, self._pods())) == [True, True]
        checks = (*ALWAYS, *AT_THE_END, ready_pod_remains)
        assert complaints(self._history(), scene.name, checks) == []

    def _pods(self) -> list[Object]:
        return self.api.find("Pod", labelSelector=f"pool={self._scene.name}")

    def _set_recovery_timeout(self, value: str | None) -> None:
        change = {"spec": {"safety": {"recoveryTimeout": value}}}
        self.api.patch("RotationPolicy", self._scene.name, change)

    def _history(self) -> list[Change]:
        self._scene.history.catch_up()
        return list(self._scene.history.of(self._scene.name))
