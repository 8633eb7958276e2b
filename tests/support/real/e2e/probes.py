"""Acts as the kubelet of Pods whose readiness depends on their Node.

A KWOK stage sees only the Pod, so it cannot simulate a bad node image. This kubelet reads the same Node
annotations as the kubelets of the embedded cluster.
"""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime
from http import HTTPStatus

import requests

from noderotation.simulator.cluster.controllers import kubelets, podstatus
from noderotation.simulator.cluster.controllers.images import (
    UNREACHABLE_REGISTRIES,
    NodeImages,
    failed_pulls,
)
from noderotation.simulator.verdict.queries import annotation, is_leaving, is_ready, label
from tests.support.real.e2e.api import Api, Object
from tests.support.scenarios.faults import PROBED

LEASE = "noderotation-e2e/lease"
"""Of the Pods that have this label with their pool's name, only the oldest is Ready."""
_PERIOD = 0.5
"""The seconds between two searches for new Pods."""


class Registry:
    """A registry that can go down for all Nodes at once, without a change of the NodePool's template."""

    HOST = "registry.example.com"

    def __init__(self) -> None:
        self.is_down = False
        self._images = NodeImages()

    def pull(self, pod: Object, node: Object) -> dict[str, str]:
        """Pull the Pod's images into the Node's cache, and return the errors by container."""
        if self.is_down:
            annotations = {UNREACHABLE_REGISTRIES: self.HOST}
            node = node | {"metadata": node["metadata"] | {"annotations": annotations}}
        self._images.pull(pod, node)
        return failed_pulls(pod, node, self._images.cached_on(node))


@contextmanager
def probing(api: Api, pool: str, registry: Registry | None = None) -> Iterator[None]:
    """Start each probed Pod of the pool that is bound to a Node, until the end of ``with``."""
    ending = threading.Event()

    def run() -> None:
        selectors = {"labelSelector": f"pool={pool}", "fieldSelector": "status.phase=Pending"}
        while not ending.wait(_PERIOD):
            for pod in api.find("Pod", **selectors):
                if annotation(pod, PROBED) and pod["spec"].get("nodeName") and not is_leaving(pod):
                    _start_unless_gone(api, pod, registry)
            holder = _lease_holder(api, pool)
            if holder and holder["status"]["phase"] == "Running" and not is_ready(holder):
                _start_unless_gone(api, holder, registry)

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(run)
        try:
            yield
        finally:
            ending.set()
            running.result()


def _lease_holder(api: Api, pool: str) -> Object | None:
    """Return the oldest Pod that needs the pool's lease, or None while that Pod is still stopping."""
    pods = api.find("Pod", labelSelector=f"{LEASE}={pool}")
    oldest = min(pods, key=lambda pod: pod["metadata"]["creationTimestamp"], default=None)
    return None if oldest is None or is_leaving(oldest) else oldest


def _start_unless_gone(api: Api, pod: Object, registry: Registry | None) -> None:
    try:
        _start(api, pod, registry)
    except requests.HTTPError as error:
        # A return removes a failing Pod and its Node at any moment.
        if error.response is None or error.response.status_code != HTTPStatus.NOT_FOUND:
            raise


def _start(api: Api, pod: Object, registry: Registry | None) -> None:
    """Report why the Pod cannot start, or report it as Running, and as Ready unless its Node is bad."""
    node, now = api.get("Node", pod["spec"]["nodeName"]), datetime.now(UTC)
    if "containerStatuses" not in pod["status"]:
        podstatus.created(pod, node, now)
    failed = registry.pull(pod, node) if registry else failed_pulls(pod, node)
    if failed:
        podstatus.cannot_pull(pod, failed)
    elif rejected := kubelets.rejected_containers(pod, node):
        podstatus.cannot_create(pod, rejected)
    else:
        awaits_lease = label(pod, LEASE) and pod["status"]["phase"] == "Pending"
        is_bad = annotation(node, kubelets.READY_AFTER) == "never"
        podstatus.running(pod, now, is_ready=not is_bad and not awaits_lease)
    status = {"status": pod["status"]}
    api.patch("Pod", pod["metadata"]["name"], status, pod["metadata"]["namespace"], "status")
