"""Let the Pods that are only starting count as Ready, because a forecast assumes that trouble lasts."""

from dataclasses import replace
from datetime import datetime

from hooks.rotation.health.controllers import workload_of
from hooks.rotation.health.verdict import Terms, judge
from hooks.rotation.model.pods import Budget, Pod, budgets_selecting
from hooks.rotation.model.verdicts import State
from hooks.rotation.state.workloads import workloads_of
from noderotation.forecast.model.engine.evictions import STILL_STARTING
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.nodes import workloads_in_motion


def with_started_pods(fleet: Fleet, now: datetime) -> Fleet:
    """Return the cluster as it is when the new Pods of a scale-up or a rollout have become Ready.

    The Pods that a rotation or a return awaits stay as they are, because the forecast follows their fate.
    """
    every_pod = (pod for pods in fleet.pods.values() for pod in pods)
    starting = [pod for pod in every_pod if _is_starting(pod, now)]
    if starting and (moving := workloads_in_motion(fleet)):
        starting = [
            p for p in starting if moving.isdisjoint(workloads_of((p,), fleet.pdbs_near((p,))))
        ]
    if not starting:
        return fleet
    started = {pod.key: as_started(pod) for pod in starting}
    pods = {
        node: tuple(started.get(pod.key, pod) for pod in own) for node, own in fleet.pods.items()
    }
    controllers = dict(fleet.controllers)
    for workload in filter(None, map(workload_of, starting)):
        if old := controllers.get(workload.identity):
            unready = max(old.unready - 1, 0)
            controllers[workload.identity] = replace(old, ready=old.ready + 1, unready=unready)
    fleet = replace(fleet, pods=pods, controllers=controllers)
    affected = {e.key for pod in starting for e in budgets_selecting(fleet.pdbs_near((pod,)), pod)}
    budgets = (_recounted(fleet, e) if e.key in affected else e for e in fleet.disruption_budgets)
    return replace(fleet, disruption_budgets=tuple(budgets))


def _is_starting(pod: Pod, now: datetime) -> bool:
    if pod.ready or pod.is_leaving:
        return False
    if not pod.controller_kind or pod.runs_to_completion or pod.is_daemon or pod.surge_for:
        return False
    if now - pod.created >= STILL_STARTING:
        return False
    return judge(pod, now, Terms(STILL_STARTING)).state is State.STARTING


def as_started(pod: Pod) -> Pod:
    """Return the Pod as it is when it runs and is Ready."""
    others = tuple(each for each in pod.conditions if each[0] != "Ready")
    return replace(pod, phase="Running", conditions=(*others, ("Ready", "True", "")))


def _recounted(fleet: Fleet, budget: Budget) -> Budget:
    pods = fleet.pods_in(budget.namespace, budget.selector)
    healthy = sum(pod.ready and not pod.deleting for pod in pods)
    left = budget.spare - max(budget.expected - healthy, 0)
    if left < 0:
        return budget
    return replace(budget, allowed=max(budget.allowed, left), enough_healthy=True)
