"""Makes a node, or the Pods on it, fail at a chosen time."""

from copy import deepcopy

from noderotation.simulator.cluster.controllers.kubelets import DEAD, KUBELET, READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.objects import name_of, namespace_of
from noderotation.simulator.cluster.store.identity import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App
from tests.support.twin.timeline import is_serving


def fail(it: App, pod: Object, **status: str) -> None:
    """Make a Ready Pod unready for good."""
    if is_serving(pod):
        it.annotate(pod, READY_AFTER, "never")
        failed = deepcopy(pod)
        unready(failed, it.now())
        change = {"status": failed["status"] | status}
        it.api.patch("Pod", name_of(pod), change, namespace_of(pod), "status")


def pods_on(it: App, node: str) -> list[Object]:
    return it.api.find("Pod", fieldSelector=f"spec.nodeName={node}", labelSelector="app")


def kill_node(it: App, name: str) -> None:
    node = it.api.find_one("Node", name)
    if node is None:
        return
    it.annotate(node, KUBELET, DEAD)
    lost = {"status": "Unknown", "lastTransitionTime": stamp(it.now())}
    known = node["status"]["conditions"]
    conditions = [each | lost if each["type"] == "Ready" else each for each in known]
    it.api.patch("Node", name, {"status": {"conditions": conditions}}, "", "status")
    for pod in pods_on(it, name):
        fail(it, pod)
