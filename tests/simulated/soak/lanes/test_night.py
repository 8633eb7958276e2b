"""A whole fleet in one window of four hours, at the pace of real machines, and no workload notices."""

import json
import os
from datetime import timedelta
from random import Random
from typing import override

import click
import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import STOP_AFTER
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.demo.installation import DRAIN, SERVICE, controller, webhook
from noderotation.simulator.verdict.lifecycle import one_new_node_each
from noderotation.simulator.verdict.queries import anchors, is_ready, verifications
from noderotation.simulator.verdict.rotations import most_at_once
from tests.support.scenarios.apps import begin_apps, budget_over, most_missing
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.embedded_stage import START
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers
from tests.support.scenarios.policies import ALWAYS_OPEN, policy
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import apart_from
from tests.support.simulator.hookserver import EvictionServer
from tests.support.soak.lanes.direct import DirectStage

NODES = int(os.environ.get("NODEROTATION_NODES", "12"))
WORKLOADS, LARGEST, SINGLES = max(8, NODES * 3 // 10), min(12, NODES // 4), max(2, NODES // 20)
SURGE = {
    "parallelism": max(3, NODES // 10),
    "cooldownAfter": "5m",
    "readyTimeout": "5m",
    "failurePause": "2m",
    "retryBackoff": "10m",
}
PACE = Pace(register=timedelta(seconds=42), pod_start=timedelta(seconds=10), spread=0)
"""A node takes 50 s. Machines that are equally fast cost the embedded cluster fewer moments."""
OPENS, LENGTH = START + timedelta(minutes=20), timedelta(hours=4)
NEW_IMAGE = {"metadata": {"annotations": {"example.com/image": "2"}}}
"""A change of the NodePool's template, which gives the new nodes an unproven revision."""
CANARY_SOAK = timedelta(minutes=5)


class Failing(DirectStage):
    """For each tenth surge there is no machine."""

    def __init__(self, name: str, *, pace: Pace) -> None:
        super().__init__(name, pace=pace)
        self._surges = 0
        self._numbers: dict[str, int] = {}

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        reply = super().call_hook(path, body)
        if path != names.SYNC_NODEPOOL or reply.status != 200:
            return reply
        named = anchors(self.api.get("NodePool", self.name)).values()
        self._numbers = {claim: self._numbers.get(claim) or self._count() for claim in named}
        answer = json.loads(reply.body)
        for pod in answer.get("attachments", ()):
            claim = name_of(pod).removeprefix(names.PLACEHOLDER_PREFIX)
            if "spec" in pod and self._numbers[claim] % 10 == 0:
                pod["spec"].setdefault("nodeSelector", {})["example.com/sold-out"] = "yes"
        return Reply(reply.status, json.dumps(answer).encode())

    def _count(self) -> int:
        self._surges += 1
        return self._surges


def _app(pool: str, name: str, cpu: str, replicas: int) -> Object:
    """Its Pods keep apart, and take two minutes to stop."""
    apart = apart_from({"app": f"{pool}-{name}"}) if replicas > 1 else {}
    app = lodgers(pool, name, cpu, replicas, terminationGracePeriodSeconds=150, **apart)
    app["spec"]["template"]["metadata"]["annotations"] = {STOP_AFTER: "2m"}
    return app


def _fleet(stage: DirectStage) -> RotationDriver:
    """The nodes are there first, so that the scheduler mixes the work. A third has a budget."""
    driver, lot = begin_apps(stage, [NODES], Shape(grace="15m")), Random(0)
    stage.api.delete("Deployment", f"{stage.name}-0", NAMESPACE)
    stage.pause(10)
    apps = [_app(stage.name, f"app{n}", "1200m", lot.randint(2, LARGEST)) for n in range(WORKLOADS)]
    singles = [_app(stage.name, f"single{n}", "100m", 1) for n in range(SINGLES)]
    stage.api.apply_objects(*apps, *singles, *(budget_over(name_of(app)) for app in apps[::3]))
    stage.pause(60)
    assert len(driver.world.claims()) == NODES
    assert all(map(is_ready, driver.world.pods()))
    return driver


def _canaries(driver: RotationDriver) -> set[str]:
    """Return the old NodeClaims of the rotations that were verified as canaries."""
    pools = (change.object for change in driver.changes if change.kind == "NodePool")
    return {
        claim
        for pool in pools
        for claim, record in verifications(pool).items()
        if record.get("canary")
    }


@pytest.mark.slow
@pytest.mark.timeout(60 * NODES)
@pytest.mark.parametrize("kind", [DirectStage, Failing], ids=["plain", "failing"])
def test_a_fleet_is_renewed_in_one_window(kind: type[DirectStage]) -> None:
    with (
        kind("night", pace=PACE) as stage,
        stage.cluster.api_server() as api_server,
        EvictionServer(api_server, stage.now) as evictions,
    ):
        driver = _fleet(stage)
        stage.cluster.services[SERVICE] = evictions.url
        window = ALWAYS_OPEN | {"start": f"{OPENS:%H:%M}", "end": f"{OPENS + LENGTH:%H:%M}"}
        # An empty `safety` gives the policy the default canarySoak.
        governing = policy(stage.name, surge=SURGE, safety={}, maintenanceWindows=[window])
        stage.api.patch("NodePool", stage.name, {"spec": {"template": NEW_IMAGE}})
        stage.api.apply_objects(controller(DRAIN, stage.hooks_url), webhook(), governing)
        driver.ask()
        stage.wait_until(
            "all are renewed before the window closes",
            lambda: driver.unanchored() and not set(driver.originals) & set(driver.world.claims()),
            (OPENS + LENGTH - stage.now()).total_seconds(),
        )
    attempts, missing = driver.rotations(), most_missing(driver)
    took = f"{(stage.now() - OPENS) / timedelta(minutes=1):.0f} minutes"
    click.echo(
        f"{NODES} nodes in {took}: {len(attempts)} surges, {most_at_once(attempts)} at once",
        err=True,
    )
    assert len(attempts) - NODES == (len(attempts) // 10 if kind is Failing else 0)
    assert most_at_once(attempts) == SURGE["parallelism"]
    canary, *others = attempts
    assert _canaries(driver) == {canary.claim}
    assert canary.deleted is not None
    assert (
        min(one.deleted.at for one in others if one.deleted)
        >= canary.deleted.at + CANARY_SOAK.total_seconds()
    )
    assert len(missing) == WORKLOADS + SINGLES
    assert missing == {app: 0 if "single" in app else 1 for app in missing}
    # Lanes may bring a node too many, which a later rotation uses: so the whole night is counted.
    made = sum(one.kind == "NodeClaim" and one.type == "ADDED" for one in driver.changes) - NODES
    assert made <= len(attempts)
    assert driver.complaints(without=[one_new_node_each]) == []
