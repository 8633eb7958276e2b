"""Registers a Node for each instance, as its kubelet would. KWOK then keeps the Node Ready."""

import email
import math
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

import yaml

from noderotation.simulator.cluster.controllers.kubelets import REJECTED_IMAGES
from tests.support.real.aws.mock.catalogue import InstanceType
from tests.support.real.aws.mock.cloud import Cloud, Instance
from tests.support.real.aws.mock.images import BAD_RELEASE
from tests.support.real.aws.mock.zones import REGION, zone_id
from tests.support.real.e2e.api import Api, Object
from tests.support.real.e2e.bad_night import IMAGE
from tests.support.scenarios.wishes import ZONE

EBS_ZONE = "topology.ebs.csi.aws.com/zone"
_BOOT_TIME = timedelta(seconds=3)


@contextmanager
def registering_nodes(cloud: Cloud, api: Api) -> Iterator[None]:
    """Create the Node of each instance that has booted, until the end of ``with``."""
    ending = threading.Event()

    def run() -> None:
        registered = set()
        while not ending.wait(0.5):
            for instance in cloud.instances():
                if instance.id in registered or instance.is_terminating:
                    continue
                if datetime.now(UTC) >= instance.launched_at + _BOOT_TIME:
                    api.apply_objects(_node(instance))
                    registered.add(instance.id)

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(run)
        try:
            yield
        finally:
            ending.set()
            running.result()


def _node(instance: Instance) -> Object:
    kubelet = _kubelet_settings(instance.user_data)
    annotations = {"kwok.x-k8s.io/node": "fake"}
    if instance.image.release == BAD_RELEASE:
        annotations[REJECTED_IMAGES] = IMAGE
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {
            "name": instance.node_name,
            "labels": _labels_in(kubelet["flags"]) | _labels_of_machine(instance),
            "annotations": annotations,
        },
        "spec": {
            "providerID": f"aws:///{instance.offering.zone}/{instance.id}",
            "taints": kubelet["config"]["registerWithTaints"],
        },
        "status": _status(instance.offering.instance_type, kubelet["config"]["maxPods"]),
    }


def _kubelet_settings(user_data: str) -> Object:
    """Return ``spec.kubelet`` of the NodeConfig, which Karpenter appends to AL2023's user data."""
    *_, last_part = email.message_from_string(user_data).walk()
    settings: Object = yaml.safe_load(str(last_part.get_payload()))["spec"]["kubelet"]
    return settings


def _labels_in(flags: list[str]) -> dict[str, str]:
    (flag,) = flags
    pairs = flag.removeprefix("--node-labels=").strip('"').split(",")
    return dict(pair.split("=") for pair in pairs)


def _labels_of_machine(instance: Instance) -> dict[str, str]:
    """Return the labels that the kubelet, the cloud controller and the EBS driver add."""
    offering = instance.offering
    return {
        "kubernetes.io/hostname": instance.node_name,
        "kubernetes.io/os": "linux",
        "kubernetes.io/arch": offering.instance_type.architecture,
        "node.kubernetes.io/instance-type": offering.instance_type.name,
        "topology.kubernetes.io/region": REGION,
        "topology.k8s.aws/zone-id": zone_id(offering.zone),
        ZONE: offering.zone,
        EBS_ZONE: offering.zone,
    }


def _status(instance_type: InstanceType, max_pods: int) -> Object:
    memory = _visible_memory_mib(instance_type)
    # EKS reserves memory for the kubelet, for each Pod slot, and for the eviction threshold.
    reserved_memory = 255 + 11 * max_pods + 100
    cpus = instance_type.cpus
    return {
        "nodeInfo": {"architecture": instance_type.architecture},
        "capacity": {
            "cpu": str(cpus),
            "memory": f"{memory}Mi",
            "ephemeral-storage": "20Gi",
            "pods": str(max_pods),
        },
        "allocatable": {
            "cpu": f"{1000 * cpus - _reserved_millicores(cpus)}m",
            "memory": f"{memory - reserved_memory}Mi",
            "ephemeral-storage": "17Gi",
            "pods": str(max_pods),
        },
    }


def _visible_memory_mib(instance_type: InstanceType) -> int:
    """Return the provider's own estimate, so that one scenario's Nodes teach it nothing for another."""
    memory = instance_type.memory_mib
    if instance_type.architecture == "arm64":
        memory -= 64
    return memory - math.ceil(memory * 0.075)


def _reserved_millicores(cpus: int) -> int:
    of_first_cores = (60, 10, 5, 5)[:cpus]
    further_cores = cpus - len(of_first_cores)
    return sum(of_first_cores) + int(2.5 * further_cores)
