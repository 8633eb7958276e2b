"""What a Pod takes of a Node beside its requests."""

import pytest

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.scheduling.hostports import PORTS_TAKEN
from noderotation.simulator.cluster.scheduling.placement import refusal
from noderotation.simulator.cluster.scheduling.snapshot import Snapshot
from noderotation.simulator.cluster.scheduling.volumes import (
    OUT_OF_REACH,
    TOO_MANY_VOLUMES,
    Volumes,
)
from tests.support.simulator.cluster.scheduling.places import ZONE, expression, place, pod


@pytest.mark.parametrize(
    ("port", "outcome"),
    [
        ({"hostPort": 80}, PORTS_TAKEN),
        ({"hostPort": 80, "hostIP": "192.0.2.1"}, PORTS_TAKEN),
        ({"hostPort": 80, "hostIP": "192.0.2.2"}, None),
        ({"hostPort": 80, "protocol": "UDP"}, None),
        ({"hostPort": 81}, None),
        ({"containerPort": 80}, None),
    ],
)
def test_a_host_port_is_there_once(port: Obj, outcome: str | None) -> None:
    there = pod(containers=[{"ports": [{"hostPort": 80, "hostIP": "192.0.2.1"}]}])
    snapshot = Snapshot([place()], {"n": [there]})
    assert refusal(pod(containers=[{"ports": [port]}]), place(), snapshot) == outcome


@pytest.mark.parametrize(
    ("claim", "zone", "limit", "outcome"),
    [
        ("new", "a", 2, None),
        ("new", "b", 2, OUT_OF_REACH),
        ("new", "a", 1, TOO_MANY_VOLUMES),
        ("attached", "a", 1, None),
    ],
)
def test_a_volume_has_its_zone_and_counts(
    claim: str, zone: str, limit: int, outcome: str | None
) -> None:
    def mounting(name: str) -> Obj:
        return pod(volumes=[{"persistentVolumeClaim": {"claimName": name}}])

    def named(name: str, **spec: object) -> Obj:
        return {"metadata": {"name": name, "namespace": "default"}, "spec": spec}

    zonal = {"required": {"nodeSelectorTerms": [expression(ZONE, "In", "a")]}}
    both = ("new", "attached")
    volumes = Volumes(
        [named(one, volumeName=one) for one in both],
        [named(one, csi={"driver": "d", "volumeHandle": one}, nodeAffinity=zonal) for one in both],
        [named("n", drivers=[{"name": "d", "allocatable": {"count": limit}}])],
    )
    snapshot = Snapshot([place(zone=zone)], {"n": [mounting("attached")]}, volumes=volumes)
    assert refusal(mounting(claim), place(zone=zone), snapshot) == outcome
