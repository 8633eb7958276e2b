"""The controllers that every cluster has, in the order in which they take their turns.

Owns the list. Workloads come first, then the scheduler and the kubelets, so that what one writes the
next finds.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from simulator.cluster.controllers.autoscalers import Autoscalers
from simulator.cluster.controllers.budgets import Budgets
from simulator.cluster.controllers.cronjobs import CronJobs
from simulator.cluster.controllers.daemonsets import DaemonSets
from simulator.cluster.controllers.deployments import Deployments
from simulator.cluster.controllers.endpointslices import EndpointSlices
from simulator.cluster.controllers.garbagecollector import GarbageCollector
from simulator.cluster.controllers.jobs import Jobs
from simulator.cluster.controllers.kubelets import Kubelets
from simulator.cluster.controllers.nodelifecycle import NodeLifecycle
from simulator.cluster.controllers.quotas import Quotas
from simulator.cluster.controllers.replicasets import ReplicaSets
from simulator.cluster.controllers.scheduler import Scheduler
from simulator.cluster.controllers.statefulsets import StatefulSets
from simulator.cluster.controllers.tainteviction import TaintEviction

if TYPE_CHECKING:
    from simulator.cluster.clock import VirtualClock
    from simulator.cluster.controller import Controller, Pace
    from simulator.cluster.store.store import ObjectStore


def builtin_controllers(
    store: ObjectStore, clock: VirtualClock, pace: Pace, rng: Random
) -> list[Controller]:
    """Return one of each."""
    return [
        Autoscalers(store, clock),
        CronJobs(store, clock),
        Deployments(store, clock),
        ReplicaSets(store, clock),
        StatefulSets(store, clock),
        DaemonSets(store, clock),
        Jobs(store, clock),
        NodeLifecycle(store, clock),
        TaintEviction(store, clock),
        Scheduler(store, clock, rng),
        Kubelets(store, clock, pace, rng),
        Budgets(store, clock),
        EndpointSlices(store, clock),
        Quotas(store, clock),
        GarbageCollector(store, clock),
    ]
