"""Builds handwritten histories in which workloads move, for the checks of workload safety."""

import json
from dataclasses import replace

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from tests.support.simulator.verdict.histories import (
    FROZEN,
    POOL,
    SURGE_FOR,
    HistoryBuilder,
    condition,
)

ALL_WEEK = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]
BAD_IMAGE = {"sandbox.noderotation.io/ready-after": "never"}


class Story(HistoryBuilder):
    """A pool with a cooldown of two minutes, whose windows are always open unless ``spec`` says otherwise."""

    def __init__(self, **spec: object) -> None:
        """Create the NodePool and its policy."""
        super().__init__()
        self._waits: list[tuple[int, float]] = []
        self.put("NodePool", POOL)
        window = {"timezone": "UTC", "days": ALL_WEEK, "start": "00:00", "end": "24:00"}
        surge = {"cooldownAfter": "2m", "maxUnavailable": 1}
        usual = {"maintenanceWindows": [window], "surge": surge}
        self.put("RotationPolicy", POOL, spec=usual | spec)

    def wait(self, seconds: float) -> None:
        """Let time pass before the next change."""
        self._waits.append((len(self.changes), seconds))

    def case(self) -> Case:
        """Return the history with all waits, and with one last change that marks its end."""
        self.put("ConfigMap", "end")
        timed = [
            replace(one, at=one.at + sum(s for after, s in self._waits if one.revision > after))
            for one in self.changes
        ]
        return Case(timed, POOL)

    def node(self, name: str, lifetime: str = "720h", annotations: Object | None = None) -> None:
        """Create a NodeClaim with a terminationGracePeriod of ten minutes, and its Ready Node."""
        metadata = {"labels": {"karpenter.sh/nodepool": POOL}, "annotations": annotations or {}}
        spec = {"expireAfter": lifetime, "terminationGracePeriod": "10m"}
        self.put("NodeClaim", name, metadata=metadata, spec=spec, status={"nodeName": name})
        self.put("Node", name, metadata=metadata, status=condition("Ready"))

    def scale(self, app: str, replicas: int) -> None:
        """Create or scale a Deployment."""
        spec = {"replicas": replicas, "template": {"metadata": {"labels": {"app": app}}}}
        self.put("Deployment", app, metadata={"namespace": "shop"}, spec=spec)

    def pod(self, name: str, node: str, *, ready: bool = True, **spec: object) -> None:
        """Create or change a Pod of the Deployment whose name is the first part of ``name``."""
        app = name.partition("-")[0]
        metadata = {
            "namespace": "shop",
            "labels": {"app": app, "pod-template-hash": "h"},
            "ownerReferences": [{"kind": "ReplicaSet", "name": f"{app}-h", "controller": True}],
        }
        status = condition("Ready", true=ready)
        self.put("Pod", name, metadata=metadata, spec={"nodeName": node, **spec}, status=status)

    def begin_drain(self, old: str, new: str) -> None:
        """Rotate ``old`` up to its delete, with the existing Node ``new`` as its protected successor."""
        self.annotate("NodePool", POOL, active_rotation=old)
        self.annotate("Node", new, **(FROZEN | {"surge_for": old}))
        placeholder = f"noderotation-surge-{old}"
        metadata = {"labels": {SURGE_FOR: old}}
        self.put(
            "Pod",
            placeholder,
            metadata=metadata,
            spec={"nodeName": new},
            status={"phase": "Running"},
        )
        self.annotate("NodeClaim", old, state="draining")
        self.leave("NodeClaim", old)
        self.gone("Pod", placeholder)

    def complete(self, old: str, new: str, **record: object) -> None:
        """Remove the old node, and replace the anchor with a ``verifying`` record."""
        self.gone("Node", old)
        self.gone("NodeClaim", old)
        verifying = json.dumps({"claim": old, "successor": new, **record})
        self.annotate("NodePool", POOL, active_rotation=None, verifying=verifying)

    def move(self, app: str, old: str, new: str, **record: object) -> None:
        """Rotate ``old``, and replace its Pod ``<app>-1`` with ``<app>-2`` on ``new``, not yet Ready."""
        self.begin_drain(old, new)
        self.gone("Pod", f"{app}-1")
        self.pod(f"{app}-2", new, ready=False)
        self.complete(old, new, **record)

    def single(self, app: str, node: str, lifetime: str = "720h") -> None:
        """Create a node that runs the only Pod of a Deployment, named ``<app>-1``."""
        self.node(node, lifetime)
        self.scale(app, 1)
        self.pod(f"{app}-1", node)
