"""The controllers that every cluster has, in the order in which they take their turns.

Owns the list. Workloads come first, then the scheduler and the kubelets, so that what one writes the
next finds.
"""

from random import Random

from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controller import Controller, Pace
from noderotation.simulator.cluster.controllers.autoscalers import Autoscalers
from noderotation.simulator.cluster.controllers.budgets import Budgets
from noderotation.simulator.cluster.controllers.cronjobs import CronJobs
from noderotation.simulator.cluster.controllers.daemonsets import DaemonSets
from noderotation.simulator.cluster.controllers.deployments import Deployments
from noderotation.simulator.cluster.controllers.endpointslices import EndpointSlices
from noderotation.simulator.cluster.controllers.garbagecollector import GarbageCollector
from noderotation.simulator.cluster.controllers.jobs import Jobs
from noderotation.simulator.cluster.controllers.kubelets import Kubelets
from noderotation.simulator.cluster.controllers.nodelifecycle import NodeLifecycle
from noderotation.simulator.cluster.controllers.quotas import Quotas
from noderotation.simulator.cluster.controllers.replicasets import ReplicaSets
from noderotation.simulator.cluster.controllers.scheduler import Scheduler
from noderotation.simulator.cluster.controllers.statefulsets import StatefulSets
from noderotation.simulator.cluster.controllers.tainteviction import TaintEviction
from noderotation.simulator.cluster.store.store import ObjectStore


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
