"""An embedded cluster with the default installation, and a policy that has only a selector and windows."""

import json
from collections import defaultdict
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from typing import Self, override

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.objects import is_terminating, labels_of, name_of
from noderotation.simulator.cluster.store.storage import StoreEvent
from tests.support.drain.graceful_drain import install_graceful_drain
from tests.support.scenarios.managed_budgets import EVENING, HOUR, Managed
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.stage import Object


class WindowsOnly(Managed):
    """The cluster starts on a Monday at 02:00 UTC, and the windows are from 20:00 to 23:00."""

    def __init__(self) -> None:
        super().__init__()
        self.drains: list[tuple[datetime, str]] = []
        """When the deletion of each NodeClaim began."""
        self.rotated: list[str] = []
        """The NodeClaims that the hook server has deleted."""
        self._ready: dict[str, set[str]] = defaultdict(set)
        self._down_since: dict[str, datetime] = {}
        self._down = timedelta(0)
        self.cluster.store.listeners.append(self._note)

    @override
    def __enter__(self) -> Self:
        super().__enter__()
        self._webhook = install_graceful_drain(self, protect_last_replica=True)
        return self

    @override
    def __exit__(self, *_: object) -> None:
        self._webhook.die()
        super().__exit__()

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        _, found, claim = request.url.partition("/nodeclaims/")
        if found and request.method == "DELETE":
            self.rotated.append(claim.partition("?")[0])
        return super().call_api(request)

    def _note(self, event: StoreEvent) -> None:
        name, is_leaving = name_of(event.obj), event.type == "DELETED" or is_terminating(event.obj)
        if event.resource.kind == "NodeClaim" and is_leaving:
            if all(name != each for _, each in self.drains):
                self.drains.append((event.at, name))
        elif event.resource.kind == "Pod" and (app := labels_of(event.obj).get("app")):
            conditions = event.obj.get("status", {}).get("conditions", ())
            if not is_leaving and any(
                (e["type"], e["status"]) == ("Ready", "True") for e in conditions
            ):
                self._ready[app].add(name)
                self._down += event.at - self._down_since.pop(app, event.at)
            elif self._ready[app] == {name}:
                self._ready[app].clear()
                self._down_since[app] = event.at
            else:
                self._ready[app].discard(name)

    @property
    def outage(self) -> timedelta:
        """For how long the apps have had no Ready Pod, added up."""
        return sum((self.now() - since for since in self._down_since.values()), self._down)

    def create_pool(self, name: str = "pa", shape: Shape | None = None) -> None:
        pool = node_pool(name, shape or Shape(lifetime="2160h"))
        pool["spec"]["disruption"] = {"consolidationPolicy": "WhenEmpty", "consolidateAfter": "5m"}
        machines = node_class(name)
        machines["spec"]["image"] = "first"
        self.api.apply_objects(machines, pool)

    def deploy(self, name: str, annotations: Object | None = None, **spec: object) -> None:
        """Create a Deployment whose only Pod needs a node of its own."""
        deployment = lodgers("pa", name, "2500m", 1, **spec)
        deployment["spec"]["template"]["metadata"]["annotations"] = annotations or {}
        self.api.apply_objects(deployment)
        self.pause(90)

    def deploy_image(self, name: str, cpu: str, image: str) -> None:
        deployment = lodgers("pa", name, cpu)
        deployment["spec"]["template"]["spec"]["containers"][0]["image"] = image
        self.api.apply_objects(deployment)
        self.pause(90)

    def write_policy(self, **spec: object) -> None:
        self.api.apply_objects(
            {
                "apiVersion": "noderotation.io/v1alpha1",
                "kind": "RotationPolicy",
                "metadata": {"name": "nightly"},
                "spec": {"nodePoolSelector": {}, "maintenanceWindows": [EVENING], **spec},
            }
        )
        self.pause(1)

    def release_image(self, image: str = "second", name: str = "pa") -> None:
        self.api.patch("KWOKNodeClass", name, {"spec": {"image": image}})
        self.pause(30)

    def list_budgets_in_manifest(self) -> None:
        manifest = {"spec": {"disruption": {"budgets": [{"nodes": "10%"}]}}}
        self.mark(names.LAST_APPLIED, json.dumps(manifest))

    def mark_new_nodes(self, key: str, value: str) -> Callable[[], None]:
        """Give each new Node a fault, until the returned function is called."""

        def mark(node: str) -> None:
            self.api.patch("Node", node, {"metadata": {"annotations": {key: value}}})

        def listen(event: StoreEvent) -> None:
            if (event.resource.kind, event.type) == ("Node", "ADDED"):
                self.cluster.at(event.at, partial(mark, name_of(event.obj)))

        self.cluster.store.listeners.append(listen)
        return partial(self.cluster.store.listeners.remove, listen)

    def play(self, span: timedelta) -> None:
        """Let the time pass, with few syncs while no rotation runs, but one at each end of a window."""
        end = self.now() + span
        while self.now() < end:
            if not self.cluster.step():
                self.cluster.jump(end, self._next_sync())
        self.pause(1)

    def _next_sync(self) -> datetime:
        now = self.now()
        if names.ACTIVE_ROTATION in self.marks():
            return now + timedelta(minutes=2)
        hours = (now.replace(minute=0, second=0, microsecond=0) + n * HOUR for n in range(1, 24))
        return next(at for at in hours if at.hour in {8, 20, 21, 22, 23})

    def images(self) -> set[str]:
        return {claim["status"]["imageID"] for claim in self.api.find("NodeClaim")}

    def held_nodes(self) -> list[Object]:
        return self.api.find("Node", labelSelector=names.HELD)

    def gauge(self, name: str) -> float:
        series = f'noderotation_{name}{{nodepool="pa"}} '
        lines = self.replicas[0].scrape().splitlines()
        return next(float(line.removeprefix(series)) for line in lines if line.startswith(series))


def is_in_window(at: datetime) -> bool:
    return 20 <= at.hour < 23
