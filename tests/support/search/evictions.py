"""What follows an eviction: a replacement Pod, or a restart by the graceful drain, and the scheduling.

A replacement has the name of the evicted Pod, and another UID. The graceful drain's webhook and its sync
act in one step here. tests/unit/hooks/drain/ orders their steps among themselves.
"""

from collections.abc import Iterator
from functools import cache

from hooks import names
from tests.support.api.live import POD
from tests.support.objects.rollouts import SINGLE, restart, restart_of, second_pod
from tests.support.objects.workloads import app_of, is_ready, replace_evicted
from tests.support.search.apps import ELSEWHERE, node_of
from tests.support.search.clock import now_of
from tests.support.search.detaching import has_surplus
from tests.support.search.state import State, drop, put
from tests.support.search.things import Thing, changed, thing, with_spec


def is_denied(pod: Thing) -> bool:
    """Return whether the graceful drain denies the Pod's eviction, and restarts its Deployment instead."""
    return app_of(pod.obj) == SINGLE and is_ready(pod.obj)


def after_eviction(state: State, pod: Thing) -> State:
    """Return the state after the API server has received the Pod's eviction."""
    if has_surplus(state):
        return state._replace(apps=drop(state.apps, pod.name))
    if not is_denied(pod):
        return state._replace(apps=put(state.apps, replacement_of(pod, now_of(state))))
    assert state.deployment is not None
    if state.deployment.note(names.DRAIN_LAST_POD_UID) == pod.uid:
        return state
    return state._replace(deployment=_restarted(state.deployment, pod.uid, now_of(state)))


@cache
def replacement_of(pod: Thing, now: str) -> Thing:
    """Return the unscheduled Pod that replaces the evicted Pod."""
    return changed(pod, lambda obj: replace_evicted(obj, now))


@cache
def _restarted(deployment: Thing, pod_uid: str, now: str) -> Thing:
    return changed(deployment, lambda obj: restart(obj, pod_uid, now))


def placements(state: State) -> Iterator[tuple[str, State]]:
    """Yield each way in which the scheduler can bind a new Pod, with a name for it."""
    for pod in state.apps:
        if node_of(pod):
            continue
        hosts = [host.name for host in state.nodes if _is_open(host)]
        for host in hosts or [ELSEWHERE]:
            apps = put(state.apps, with_spec(pod, "nodeName", host))
            yield f"{pod.name} is bound to {host}", state._replace(apps=apps)


def _is_open(host: Thing) -> bool:
    return not host.obj["spec"].get("unschedulable") and not host.obj["spec"].get("taints")


def rollout_steps(state: State) -> Iterator[tuple[str, State]]:
    """Yield the next step of the Deployment's rollout, if it has one, with a name for it."""
    if state.deployment is None or state.deployment.name != SINGLE:
        return
    wanted = restart_of(state.deployment.obj["spec"]["template"])
    pods = [pod for pod in state.apps if app_of(pod.obj) == SINGLE]
    current = [pod for pod in pods if restart_of(pod.obj) == wanted]
    outdated = [pod.name for pod in pods if pod not in current]
    if not current:
        apps = put(state.apps, _second_pod(state.deployment, now_of(state)))
        yield "the rollout creates a Pod", state._replace(apps=apps)
    elif outdated and is_ready(current[0].obj):
        yield f"the rollout removes {outdated[0]}", state._replace(apps=drop(state.apps, *outdated))


@cache
def _second_pod(deployment: Thing, now: str) -> Thing:
    return thing(POD, second_pod(deployment.obj, now))
