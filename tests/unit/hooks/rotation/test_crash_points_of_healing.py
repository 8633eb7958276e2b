"""A fault at any write of healing does not change the end: the dead Pod is replaced, and no other Pod stops.

The method is that of tests/unit/hooks/rotation/test_crash_points.py. No window is open.
"""

from itertools import product
from typing import override

import pytest

from hooks import names
from tests.support.api.live import BUDGET, CLAIM, POD, Json
from tests.support.journeys.arrivals import differences, ending
from tests.support.journeys.mishaps import Fault, Journey, Run
from tests.support.journeys.move_surroundings import MoveSurroundings
from tests.support.objects import scene
from tests.support.objects.workloads import WorldWithReplicaSets, is_ready, replica, set_drifted
from tests.support.objects.world import DUE, YOUNG, World, nodeclaim

pytestmark = pytest.mark.long


class HungPodStaysSo(MoveSurroundings):
    @override
    def _can_start(self, pod: Json) -> bool:
        return pod["metadata"]["creationTimestamp"] != DUE and super()._can_start(pod)


class WorldWithClosedPdb(WorldWithReplicaSets):
    @override
    def live(self) -> dict[str, dict[str, Json]]:
        budget = {
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": {"name": "web", "namespace": "default", "resourceVersion": "900"},
            "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}},
            "status": {"disruptionsAllowed": 0, "desiredHealthy": 1},
        }
        return super().live() | {BUDGET: {"default/web": budget}}


def with_a_dead_pod(kind: type[World]) -> World:
    """Return a world whose Drifted node runs ``mail``, and a Pod of ``web`` that hung before the drift."""
    world = scene.idle(rotateDrifted=True, drift={"repairOutsideWindows": True})
    world.policies[0]["spec"]["maintenanceWindows"][0] |= {"start": "23:00", "end": "23:59"}
    world.claims[0] = nodeclaim("old", created=YOUNG)
    set_drifted(world.claims[0], "2026-11-29T19:55:00Z")
    scene.drop(world.pods, "web-1")
    dead = replica("web", "old", ready=False)
    dead["status"]["conditions"][0]["lastTransitionTime"] = "2026-11-29T19:30:00Z"
    dead["status"]["startTime"] = DUE
    dead["spec"]["terminationGracePeriodSeconds"] = 30
    pods = [*world.pods, dead, replica("mail", "old")]
    return kind(world.pool, world.policies, world.claims, world.nodes, pods)


JOURNEYS = (
    Journey("evicts", lambda: with_a_dead_pod(WorldWithReplicaSets), surroundings=HungPodStaysSo),
    Journey("deletes", lambda: with_a_dead_pod(WorldWithClosedPdb), surroundings=HungPodStaysSo),
)
every_journey = pytest.mark.parametrize("journey", JOURNEYS, ids=lambda each: each.name)


@every_journey
def test_only_the_dead_pod_leaves_the_drifted_node(journey: Journey) -> None:
    run = Run(journey)
    run.to_the_end()
    cluster = run.cluster
    web, mail = (cluster.objects[POD][f"default/{app}-of-old"] for app in ("web", "mail"))
    assert (is_ready(web), web["spec"]["nodeName"]) == (True, "node-young")
    assert (mail["metadata"]["creationTimestamp"], mail["spec"]["nodeName"]) == (DUE, "node-old")
    assert "deletionTimestamp" not in cluster.objects[CLAIM]["old"]["metadata"]
    (event,) = (e for e in cluster.events.values() if e["reason"] == names.DEAD_POD_EVICTED)
    assert event["note"].startswith(f"noderotation {journey.name} Pod default/web-of-old")


@every_journey
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    undisturbed = Run(journey)
    struck = []
    while not undisturbed.ended:
        before = undisturbed.fork()
        undisturbed.round()
        assert undisturbed.striking is not None
        for (index, write), fault in product(enumerate(undisturbed.striking.seen), Fault):
            run = before.fork()
            run.round((index, fault))
            run.to_the_end()
            struck.append((f"{fault.value} at {write}", ending(run)))
    assert struck
    end = ending(undisturbed)
    assert [f"{at}: {line}" for at, found in struck for line in differences(end, found)] == []
