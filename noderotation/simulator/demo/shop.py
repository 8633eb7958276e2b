"""Builds the simulated cluster that both runs of the demo start from: a NodePool that runs a web shop."""

from datetime import timedelta
from functools import partial
from typing import Final

from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.embedded import EmbeddedCluster
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import SERVED
from noderotation.simulator.demo import manifests, schedule

MACHINES: Final = Pace(
    launch=timedelta(seconds=4),
    register=timedelta(seconds=30),
    node_ready=timedelta(seconds=10),
    pod_start=timedelta(seconds=12),
    pod_stop=timedelta(seconds=15),
    instance_stop=timedelta(seconds=20),
)
MOST_AT_ONCE: Final = 1000
"""The limit of steps at one simulated moment. A correct run needs about thirty."""
_KINDS: Final = {resource.kind: resource for resource in SERVED}


def shop_cluster(seed: int, node_pool: Obj) -> EmbeddedCluster:
    """Return a new cluster in which the creation and the growth of the shop are scheduled."""
    cluster = EmbeddedCluster(schedule.BEGIN, seed=seed, pace=MACHINES, most_at_once=MOST_AT_ONCE)
    cluster.at(schedule.BEGIN, partial(_build, cluster, node_pool))
    for replicas, grown in enumerate(schedule.GROWTH[1:], start=2):
        cluster.at(schedule.BEGIN + grown, partial(_grow, cluster, replicas))
    return cluster


def create(cluster: EmbeddedCluster, *objects: Obj) -> None:
    """Create the objects in the cluster, in the given order."""
    for one in objects:
        cluster.store.create(_KINDS[one["kind"]], one)


def _build(cluster: EmbeddedCluster, node_pool: Obj) -> None:
    create(
        cluster,
        manifests.namespace(manifests.NAMESPACE),
        manifests.node_class(),
        node_pool,
        manifests.agent(),
        *map(manifests.budget, manifests.WORKLOADS),
        *(manifests.workload_object(workload, 1) for workload in manifests.WORKLOADS),
    )


def _grow(cluster: EmbeddedCluster, replicas: int) -> None:
    def change(obj: Obj) -> None:
        obj["spec"]["replicas"] = replicas

    for workload in manifests.WORKLOADS:
        cluster.store.modify(_KINDS[workload.kind], manifests.NAMESPACE, workload.name, change)
    if replicas == len(schedule.GROWTH):
        create(cluster, *manifests.singleton())
