"""An embedded cluster with the default policy, whose API server can refuse or undo a NodePool patch."""

import json
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any, override

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.karpenter.disruption.budgets import allowed
from tests.support.objects.stored_budgets import stored_budget
from tests.support.scenarios.hard_pools import WithCommands
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import ALWAYS_OPEN, policy, stamp
from tests.support.scenarios.stage import Object, Ran

DEFAULT: Object = stored_budget("10%")
HOUR = timedelta(hours=1)
DAY = 24 * HOUR
EVENING: Object = ALWAYS_OPEN | {"start": "20:00", "end": "23:00"}
"""The embedded cluster starts on a Monday at 02:00 UTC, long before this window."""


def refusal(code: int, message: str) -> transport.Response:
    body = {"kind": "Status", "status": "Failure", "code": code, "message": message}
    return transport.Response(code, {"Content-Type": "application/json"}, json.dumps(body).encode())


class Managed(WithCommands):
    def __init__(self) -> None:
        super().__init__("p", pace=Pace())
        self.patches: list[str] = []
        """The NodePool of each patch that the hook server has sent."""
        self.calls: list[str] = []
        self.on_patch: Callable[[transport.Request], transport.Response | None] = lambda _: None

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        self.calls.append(f"{request.method} {request.url.partition('?')[0].rpartition('/v1')[2]}")
        _, found, pool = request.url.partition("/nodepools/")
        if found and request.method == "PATCH":
            self.patches.append(pool)
            if (response := self.on_patch(request)) is not None:
                return response
        return super().call_api(request)

    def add_pool(self, name: str = "pa", shape: Shape | None = None, **disruption: object) -> None:
        """Create a NodePool with Karpenter's default consolidation, and one node."""
        pool = node_pool(name, shape or Shape(lifetime="720h"))
        pool["spec"]["disruption"] = {"consolidateAfter": "0s", **disruption}
        self.api.apply_objects(node_class(name), pool, lodgers(name, "web", "3"))
        self.pause(60)

    def govern(self, surge: Object | None = None, **spec: object) -> None:
        own = {"nodePoolSelector": {}, "maintenanceWindows": [EVENING], "strategy": "MoveFirst"}
        settings = {"rotateDrifted": True, "manageBudgets": True, **own, **spec}
        self.api.apply_objects(policy("nightly", name="", surge=surge, **settings))
        self.pause(1)

    def uninstall(self) -> None:
        self.api.delete("DecoratorController", names.DECORATOR_CONTROLLER)
        self.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)

    def drift(self, name: str = "pa") -> None:
        edit = {"metadata": {"annotations": {"example.com/edit": stamp(self.now())}}}
        self.api.patch("NodePool", name, {"spec": {"template": edit}})

    def skip(self, span: timedelta) -> None:
        """Let a long time pass, with a sync only every two hours while nothing happens."""
        end = self.now() + span
        while self.now() < end:
            if not self.cluster.step():
                self.cluster.jump(end, self.now() + 2 * HOUR)
        self.pause(1)

    def budgets(self, name: str = "pa") -> Any:
        return self.api.get("NodePool", name)["spec"]["disruption"]["budgets"]

    def set_budgets(self, *budgets: Object, name: str = "pa") -> None:
        self.api.patch("NodePool", name, {"spec": {"disruption": {"budgets": list(budgets)}}})
        self.pause(1)

    def marks(self, name: str = "pa") -> Any:
        return self.api.get("NodePool", name)["metadata"].get("annotations", {})

    def mark(self, key: str, value: str | None, name: str = "pa") -> None:
        self.api.patch("NodePool", name, {"metadata": {"annotations": {key: value}}})
        self.pause(1)

    def blocks(self, reason: str, at: datetime | None = None, name: str = "pa") -> bool:
        """Return whether Karpenter, by its own reading of the budgets, may disrupt no node."""
        return not allowed(self.api.get("NodePool", name), 10, reason, at or self.now())

    def claims(self, name: str = "pa") -> set[str]:
        found = self.api.find("NodeClaim", labelSelector=f"{names.NODEPOOL_LABEL}={name}")
        return {each["metadata"]["name"] for each in found}

    def unprotected(self) -> Object | None:
        """Return the policy's condition about NodePools that are not protected."""
        conditions = self.api.get("RotationPolicy", "nightly")["status"]["conditions"]
        return next((each for each in conditions if each["type"] == "Unprotected"), None)

    def status(self, *arguments: str) -> Ran:
        return self.command_at_once("status", *arguments, f"--at={stamp(self.now())}")


OWN: Object = stored_budget("20%")
STOP_ALL: Object = stored_budget("0")


def rotate_now(stage: Managed, name: str = "pa") -> None:
    request = {
        "since": stamp(stage.now()),
        "until": stamp(stage.now() + 8 * HOUR),
        "claims": sorted(stage.claims(name)),
    }
    due = {"metadata": {"annotations": {names.DUE: "true"}}}
    for claim in stage.claims(name):
        stage.api.patch("NodeClaim", claim, due)
    stage.mark(names.ROTATE_NOW, json.dumps(request), name)
