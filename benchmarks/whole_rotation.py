"""Counts the hook server's API calls during whole rotations, including the history and all waits."""

import json
import re
from collections import Counter
from dataclasses import replace
from datetime import datetime
from types import MappingProxyType
from typing import Final, override

from structlog.testing import capture_logs

from hooks.cluster import transport
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.verdict.queries import is_ready
from tests.support.real.e2e.audit import WRITES
from tests.support.scenarios.driver import begin
from tests.support.scenarios.embedded_machines import PACE
from tests.support.scenarios.manifests import Shape, lodgers
from tests.support.scenarios.policies import policy
from tests.support.scenarios.world import World
from tests.support.seed_settings import surge_only
from tests.support.soak.lanes.direct import DirectStage

_PATH: Final = re.compile(r"/v1\w*/(?:namespaces/[^/]+/)?(?P<resource>\w+)(?P<name>/)?")


def add_slow_workloads(world: World, ready_after: str) -> None:
    """Add a DaemonSet and two Deployments, each with a Pod for every node that is Ready after 15 seconds.

    ``ready_after`` is the annotation in which the cluster's kubelets expect that time.
    """
    replicas = {"agent": None, "cart": world.size, "shop": world.size}
    for name, count in replicas.items():
        workload = lodgers(world.name, name, "100m", count)
        workload["spec"]["template"]["metadata"]["annotations"] = {ready_after: "15s"}
        world.api.apply_objects(workload)

    def are_ready() -> bool:
        pods = world.api.find("Pod", labelSelector=f"pool={world.name},app")
        return sum(map(is_ready, pods)) >= len(replicas) * world.size

    world.place.wait_until("the slow Pods are Ready", are_ready)


def report(calls: Counter[tuple[str, str]], rotations: int) -> dict[str, float]:
    """Print the calls of an average rotation by verb and resource, and return its reads and writes."""
    writes = sum(count for (verb, _), count in calls.items() if verb in WRITES)
    totals = {"reads": (calls.total() - writes) / rotations, "writes": writes / rotations}
    print(f"\n{totals['reads']:.1f} reads and {totals['writes']:.1f} writes in each rotation:")
    for (verb, resource), count in calls.most_common():
        print(f"{count / rotations:6.1f} {verb} {resource}")
    return totals


def _is_heartbeat(request: transport.Request) -> bool:
    if request.method != "PATCH" or "/rotationpolicies/" not in request.url:
        return False
    return [each["path"] for each in json.loads(request.payload or b"[]")] == ["/status/lastSyncAt"]


class _CountingStage(DirectStage):
    settings = MappingProxyType({"NODEROTATION_HISTORY": "true"})

    def __init__(self) -> None:
        super().__init__("measured", pace=replace(PACE, spread=0))
        self.counted = Counter[tuple[str, str]]()
        self.heartbeats: list[datetime] = []

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if _is_heartbeat(request):
            # The stored time has whole seconds, and the next heartbeat counts from it.
            self.heartbeats.append(self.now().replace(microsecond=0))
        elif path := _PATH.search(request.url):
            verbs = {"GET": "get" if path["name"] else "list", "POST": "create"}
            self.counted[verbs.get(request.method, request.method.lower()), path["resource"]] += 1
        return super().call_api(request)


def count_on_embedded_cluster() -> tuple[dict[str, float], list[datetime]]:
    """Rotate three nodes with Surge and the default times. Return a rotation's calls, and the heartbeats.

    The heartbeat is written with or without a rotation, so its count would only measure how long this runs.
    """
    with capture_logs(), _CountingStage() as stage:
        driver = begin(stage, Shape(stateful=1, stateless=2))
        add_slow_workloads(driver.world, READY_AFTER)
        # Nodes that are due have run their Pods for longer than the canary soak.
        stage.pause(3600)
        defaults = policy(driver.pool)
        del defaults["spec"]["surge"], defaults["spec"]["safety"]
        stage.api.apply_objects(defaults | {"spec": surge_only(defaults["spec"])})
        stage.pause(5)
        stage.counted.clear()
        driver.ask()
        stage.pause(1800)
        driver.finish()
        return report(stage.counted, len(driver.rotations())), stage.heartbeats
