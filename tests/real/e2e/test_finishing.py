"""Rotations finish without a command although a workload is hard to move, beside the real controllers."""

import json
import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from hooks import names
from noderotation.simulator.cluster.objects import annotations_of, name_of
from noderotation.simulator.verdict.queries import anchors, is_leaving, is_ready
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.bad_night import IMAGE, BadNight
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.nights import Night, playing_nights
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.probes import LEASE, probing
from tests.support.real.e2e.stage import HookServer
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.policies import stamp

RECOVERY_TIMEOUT = "20s"


def lease(night: BadNight) -> None:
    """After the drift deadline, a Pod whose replacement needs its lease is restarted once."""
    night.create_pool(pauses_consolidation=True)
    single = night.deployment("single", "500m")
    single["spec"]["template"]["metadata"]["labels"][LEASE] = night.stage.name
    night.add_node(single, night.deployment("web", "500m", replicas=2))
    night.release_image({"example.com/image": "newer"})
    night.request_rotation(RECOVERY_TIMEOUT, drift={"deadline": "1s"})
    _is_restarted_once(night, single)


def quota(night: BadNight) -> None:
    """A Pod whose quota forbids a second one is restarted once, in the first attempt."""
    name = night.stage.name
    # The nights share a namespace, so the quota selects its Pods by their PriorityClass.
    priority = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "value": 0}
    scope = {"scopeName": "PriorityClass", "operator": "In", "values": [name]}
    limit = {"hard": {"pods": "1"}, "scopeSelector": {"matchExpressions": [scope]}}
    night.stage.api.apply_objects(
        priority | {"metadata": {"name": name}},
        {
            "apiVersion": "v1",
            "kind": "ResourceQuota",
            "metadata": {"name": name, "namespace": NAMESPACE},
            "spec": limit,
        },
    )
    night.create_pool(pauses_consolidation=True)
    single = night.deployment("single", "500m")
    single["spec"]["template"]["spec"]["priorityClassName"] = name
    night.add_node(single, night.deployment("web", "500m", replicas=2))
    # The Pod stops first after a third of this time.
    night.request_rotation("60s")
    _is_restarted_once(night, single)


def _is_restarted_once(night: BadNight, single: Object) -> None:
    (claim,) = night.world.claims()
    night.await_rotation()
    assert len([pod for pod in night.world.pods() if is_ready(pod)]) == 3
    stored = night.stage.api.get("Deployment", name_of(single), NAMESPACE)
    assert (stored["status"]["replicas"], stored["status"]["updatedReplicas"]) == (1, 1)
    assert names.POD_TEMPLATE_RESTARTED_AT not in annotations_of(stored["spec"]["template"])
    events = night.stage.api.find("Event", fieldSelector=f"involvedObject.name={claim}")
    reasons = [each["reason"] for each in events]
    assert reasons.count("MoveStarted") == reasons.count("PodStopsFirst") == 1
    assert "MoveReturned" not in reasons


def tenant(night: BadNight) -> None:
    """Two NodePools that wait for one app are both rotated when that app has released its fix."""
    other = BadNight(replace(night.stage, name=f"{night.stage.name}-second"))
    with probing(other.stage.api, other.stage.name, other.registry):
        for each in (night, other):
            each.create_pool(pauses_consolidation=True)
            each.add_node(each.deployment("own", "2500m"))
        app = _add_replica_to_both(night, other)
        night.registry.is_down = True
        night.move_until_a_pod_fails(RECOVERY_TIMEOUT)
        night.await_the_end()
        _count_the_return_twice(night)
        night.registry.is_down = False
        other.request_rotation(RECOVERY_TIMEOUT)
        end = time.monotonic() + 15
        while time.monotonic() < end:
            assert (anchors(night.world.pool()), anchors(other.world.pool())) == ({}, {})
            time.sleep(1)
        app["spec"]["template"]["spec"]["containers"][0]["image"] = f"{IMAGE}-fixed"
        night.stage.api.apply_objects(app)
        for each in (night, other):
            each.await_rotation()
        assert names.RETURNS not in annotations_of(night.world.pool())


def _add_replica_to_both(night: BadNight, other: BadNight) -> Object:
    app = night.deployment("app", "10m", replicas=2)
    pools = {"key": "pool", "operator": "In", "values": [night.stage.name, other.stage.name]}
    apart = {"labelSelector": app["spec"]["selector"], "topologyKey": "pool"}
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    app["spec"]["strategy"] = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    app["spec"]["template"]["spec"] |= {
        "nodeSelector": {},
        "affinity": {
            "nodeAffinity": {required: {"nodeSelectorTerms": [{"matchExpressions": [pools]}]}},
            "podAntiAffinity": {required: [apart]},
        },
    }
    night.stage.api.apply_objects(app)
    night.wait_until(
        "both replicas are Ready",
        lambda: sum(is_ready(pod) and not is_leaving(pod) for pod in night.world.pods()) == 3,
    )
    return app


def _count_the_return_twice(night: BadNight) -> None:
    """Record a second return, which would take another night. The wait is then a week."""
    (entry,) = json.loads(annotations_of(night.world.pool())[names.RETURNS])["moves"]
    earlier = entry | {"at": stamp(datetime.fromisoformat(entry["at"]) - timedelta(seconds=1))}
    annotations = {names.RETURNS: json.dumps({"moves": [earlier, entry]})}
    night.stage.api.patch("NodePool", night.stage.name, {"metadata": {"annotations": annotations}})


NIGHTS: dict[str, Night] = {night.__name__: night for night in (lease, quota, tenant)}


@pytest.fixture(scope="module")
def nights(
    request: pytest.FixtureRequest,
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    server: HookServer,
) -> Iterator[Plays]:
    tests = {item.name for item in request.session.items}
    selected = {k: v for k, v in NIGHTS.items() if f"{test_it_finishes.__name__}[{k}]" in tests}
    with playing_nights(selected, plane, installation, history, server) as plays:
        yield plays


@pytest.mark.parametrize("night", NIGHTS)
def test_it_finishes(night: str, nights: Plays) -> None:
    nights.outcome(night)
