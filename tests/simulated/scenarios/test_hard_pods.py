"""Pods that a new node doesn't simply take: bound to the old one, in need of a device, or crashing."""

from collections.abc import Iterator

import pytest

from hooks.cluster import reader
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.queries import is_ready
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.hard_pools import Pools
from tests.support.scenarios.manifests import NAMESPACE, ZONES, Shape, lodgers
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import (
    FAMILY,
    HOST,
    beside,
    mounting,
    rule,
    spread,
    zonal_volume,
)

NEVER_READY = {"annotations": {READY_AFTER: "never"}}
KVM = {"devices.kubevirt.io/kvm": "1"}


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def _never(app: str, **more: str) -> Object:
    budget = budget_over(app)
    budget["spec"] |= {"maxUnavailable": 0, **more}
    return budget


def _is_refused(stage: Pools, why: str) -> None:
    stage.pause(120)
    (warning,) = stage.told("NoSuccessorPossible")
    assert why in warning
    assert (stage.told("RotationStarted"), stage.pods("Pending")) == ([], [])


@pytest.mark.slow
def test_recreate_stops_when_the_pods_crash_on_the_new_node(stage: Pools) -> None:
    stage.pool()
    stage.app("a", "3", 3)
    stage.renew(strategy="Recreate")
    for _ in range(120):
        stage.pause(5)
        for pod in stage.pods("Pending"):
            stage.api.patch("Pod", name_of(pod), {"metadata": NEVER_READY}, NAMESPACE)
    (crashing,) = (name_of(pod) for pod in stage.pods("Running") if not is_ready(pod))
    (warning,) = stage.told("AwaitingReplacement")
    assert (f"{crashing} is not Ready" in warning, len(stage.told("RotationStarted"))) == (True, 1)
    stage.api.delete("Pod", crashing, NAMESPACE)
    stage.pause(300)
    assert len(stage.told("RotationCompleted")) == 3


def test_a_namespace_too_large_to_read_holds_no_other_node(
    stage: Pools, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "LIST_LIMIT", 2)
    stage.pool(Shape(grace=None))
    database = lodgers("pa", "db", "3", 1)
    database["kind"] = "StatefulSet"
    database["spec"] |= {"serviceName": "db", "podManagementPolicy": "Parallel"}
    stage.api.apply_objects(database, _never("pa-db"))
    stage.pause(60)
    stage.app("web", "3")
    stage.renew()
    stage.pause(120)
    assert (len(stage.told("DrainCannotEnd")), len(stage.told("RotationCompleted"))) == (1, 1)


def test_a_budget_that_lets_unhealthy_pods_go_holds_none_of_them(stage: Pools) -> None:
    stage.pool(Shape(grace=None))
    app = lodgers("pa", "a", "3", 1)
    app["spec"]["template"]["metadata"] |= NEVER_READY
    stage.api.apply_objects(app, _never("pa-a", unhealthyPodEvictionPolicy="AlwaysAllow"))
    stage.pause(60)
    stage.renew()
    stage.pause(120)
    assert (stage.told("DrainCannotEnd"), len(stage.told("RotationCompleted"))) == ([], 1)


def _only_host(stage: Pools) -> str:
    stage.pool()
    stage.app("a", "1")
    (node,) = stage.api.find("Node")
    return str(node["metadata"]["labels"][HOST])


@pytest.mark.parametrize("strategy", ["Surge", "Recreate"])
def test_a_local_volume_keeps_a_node_that_its_pod_names(stage: Pools, strategy: str) -> None:
    host = _only_host(stage)
    volume, claim = zonal_volume("data", "x")
    terms = [{"matchExpressions": [rule(HOST, "In", host)]}]
    volume["spec"]["nodeAffinity"] = {"required": {"nodeSelectorTerms": terms}}
    stage.api.apply_objects(volume, claim)
    stage.app("osd", "1", nodeSelector={HOST: host}, **mounting("data"))
    stage.renew(strategy=strategy)
    _is_refused(
        stage,
        "(from PersistentVolumeClaim 'data'). Only an existing node can meet that requirement",
    )


@pytest.mark.long
@pytest.mark.parametrize("strategy", ["Surge", "Recreate"])
def test_a_pod_that_names_its_node_is_warned_of(stage: Pools, strategy: str) -> None:
    stage.app("named", "1", nodeSelector={HOST: _only_host(stage)})
    stage.renew(strategy=strategy)
    stage.pause(120)
    (warning,) = stage.told("PodsMayWait")
    assert "is tied to the old node by name" in warning


def test_recreate_guesses_no_label_of_another_instance_type(stage: Pools) -> None:
    world = stage.pool()
    stage.app("a", "3", nodeSelector={"pool": "pa", FAMILY: "c"})
    world.allow("node.kubernetes.io/instance-type", "s-4x-amd64-linux")
    stage.renew(strategy="Recreate")
    _is_refused(stage, f"depend on the label {FAMILY} (c on this node)")


def _plug_in(stage: Pools) -> None:
    """What a device plugin does on each node; Karpenter knows nothing of it."""
    status = {"status": {"allocatable": KVM, "capacity": KVM}}
    for node in stage.api.find("Node"):
        stage.api.patch("Node", name_of(node), status, subresource="status")


def _virtual_machine(stage: Pools) -> None:
    _only_host(stage)
    _plug_in(stage)
    resources = {"requests": {"cpu": "1", **KVM}, "limits": KVM}
    stage.app("vm", "1", containers=[{"name": "vm", "image": "vm", "resources": resources}])


def test_recreate_keeps_a_node_with_a_device_that_karpenter_does_not_know(stage: Pools) -> None:
    _virtual_machine(stage)
    stage.renew(strategy="Recreate")
    _is_refused(stage, "requests the resource devices.kubevirt.io/kvm")


@pytest.mark.slow
def test_the_second_surge_waits_for_such_a_device_on_the_old_instance_type(stage: Pools) -> None:
    _virtual_machine(stage)
    stage.renew(surge={"readyTimeout": "5m", "retryBackoff": "10s", "failurePause": "10s"})
    stage.pause(420)
    assert (len(stage.api.find("Node")), stage.told("RotationCompleted")) == (2, [])
    _plug_in(stage)
    stage.pause(60)
    assert (len(stage.told("RotationFailed")), len(stage.told("RotationCompleted"))) == (1, 1)
    assert stage.pods("Pending") == []


def test_a_daemon_set_skews_no_spread(stage: Pools) -> None:
    stage.pool()
    stage.api.apply_objects(lodgers("pa", "agent", "100m", None))
    stage.app("a", "3", **spread({"pool": "pa"}))
    stage.renew()
    stage.pause(120)
    assert (len(stage.told("RotationCompleted")), stage.pods("Pending")) == (1, [])


def test_a_pod_whose_neighbour_has_moved_keeps_its_node(stage: Pools) -> None:
    stage.pool(Shape(zones=ZONES[:1]))
    stage.app("cache", "1")
    stage.app("web", "1", **beside({"app": "pa-cache"}))
    stage.app("fill", "1500m")
    stage.app("cache", "2")
    stage.renew()
    stage.pause(420)
    (warning,) = stage.told("NoSuccessorPossible")
    assert ("a Pod on another node" in warning, stage.told("RotationFailed")) == (True, [])
