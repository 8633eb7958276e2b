"""Acts as the kubelet of Pods whose readiness depends on their Node.

A KWOK stage sees only the Pod, so it cannot simulate a bad node image. This kubelet reads the same Node
annotation as the kubelets of the embedded cluster.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime

from simulator.cluster.controllers import kubelets
from simulator.verdict.queries import annotation, is_leaving
from tests.e2e.api import Api, Object
from tests.scenarios.faults import PROBED
from tests.scenarios.policies import stamp

_PERIOD = 0.5
"""The seconds between two searches for new Pods."""


@contextmanager
def probing(api: Api, pool: str) -> Iterator[None]:
    """Start each probed Pod of the pool that is bound to a Node, until the end of ``with``."""
    ending = threading.Event()

    def run() -> None:
        selectors = {"labelSelector": f"pool={pool}", "fieldSelector": "status.phase=Pending"}
        while not ending.wait(_PERIOD):
            for pod in api.find("Pod", **selectors):
                if annotation(pod, PROBED) and pod["spec"].get("nodeName") and not is_leaving(pod):
                    _start(api, pod)

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(run)
        try:
            yield
        finally:
            ending.set()
            running.result()


def _start(api: Api, pod: Object) -> None:
    """Report the Pod as Running, and as Ready unless its Node has a bad image."""
    is_bad = annotation(api.get("Node", pod["spec"]["nodeName"]), kubelets.READY_AFTER) == "never"
    now = stamp(datetime.now(UTC))
    ready = {"type": "Ready", "status": str(not is_bad), "lastTransitionTime": now}
    conditions = [*pod["status"].get("conditions", ()), ready]
    status = {"status": {"phase": "Running", "startTime": now, "conditions": conditions}}
    api.patch("Pod", pod["metadata"]["name"], status, pod["metadata"]["namespace"], "status")
