"""What the PDB and the ReplicaSet of the Deployment ``store`` do while its Pods are detached.

The ReplicaSet releases a detached Pod and creates another one in the step of the patch. It deletes a surplus
Pod in a later step.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import cache

from hooks import names
from tests.support.api.live import Json
from tests.support.objects.workloads import APP, is_ready, replace_evicted
from tests.support.objects.world import DUE, uid_of
from tests.support.search.apps import is_detached, node_of, ready_at
from tests.support.search.clock import now_of
from tests.support.search.deployments import OWNER, STORE, replicas_of
from tests.support.search.state import State, drop, find, put
from tests.support.search.things import Thing, changed


def count_ready(pods: Sequence[Thing]) -> int:
    """Return how many of the Pods the PDB counts as healthy. It also selects detached Pods."""
    return sum(is_ready(pod.obj) for pod in pods)


def pdb(pods: Sequence[Thing], min_available: int) -> Json:
    """Return the Deployment's PDB, whose status is up to date."""
    healthy = count_ready(pods)
    return {
        "metadata": {"name": STORE, "namespace": "default", "creationTimestamp": DUE},
        "spec": {"minAvailable": min_available, "selector": {"matchLabels": {APP: STORE}}},
        "status": {
            "currentHealthy": healthy,
            "desiredHealthy": min_available,
            "disruptionsAllowed": max(healthy - min_available, 0),
            "expectedPods": len(pods),
        },
    }


def is_refused(pod: Thing, pods: Sequence[Thing], min_available: int) -> bool:
    """Return whether the PDB refuses the Pod's eviction. It can also keep an unready Pod."""
    return count_ready([each for each in pods if each is not pod]) < min_available


def after_detach(state: State, pod: Thing) -> tuple[State, str]:
    """Return the state after the patch that has made ``pod``, and the name of the extra Pod."""
    before = find(state.apps, pod.name)
    assert before is not None
    candidates = (f"{pod.name}-extra-{number}" for number in range(1, 9))
    name = next(each for each in candidates if find(state.apps, each) is None)
    # A ReplicaSet that has yet to delete a surplus Pod creates none.
    extra = () if has_surplus(state) else (_extra(before, name, now_of(state)),)
    return state._replace(apps=put(state.apps, _released(pod), *extra)), name


def after_restore(state: State, pod: Thing) -> State:
    """Return the state after the patch that has made ``pod``, which its ReplicaSet adopts."""
    return state._replace(apps=put(state.apps, _adopted(pod)))


@cache
def _released(pod: Thing) -> Thing:
    return changed(pod, lambda obj: obj["metadata"]["ownerReferences"].remove(OWNER))


@cache
def _adopted(pod: Thing) -> Thing:
    assert names.POD_TEMPLATE_HASH_LABEL in pod.obj["metadata"]["labels"]
    return changed(pod, lambda obj: obj["metadata"].setdefault("ownerReferences", []).append(OWNER))


@cache
def _extra(pod: Thing, name: str, now: str) -> Thing:
    def change(obj: Json) -> None:
        obj["metadata"] |= {"name": name, "uid": uid_of(f"{name} {now}")}
        replace_evicted(obj, now)

    return changed(pod, change)


def _owned(state: State) -> list[Thing]:
    return [pod for pod in state.apps if not is_detached(pod)]


def has_surplus(state: State) -> bool:
    """Return whether the ReplicaSet has a Pod too many, and so would not replace an evicted one."""
    if state.deployment is None or state.deployment.name != STORE:
        return False
    return len(_owned(state)) > replicas_of(state.deployment)


def scale_downs(state: State) -> Iterator[tuple[str, State]]:
    """Yield the step in which the ReplicaSet deletes a surplus Pod, if it has one, with a name for it."""
    if not has_surplus(state):
        return
    owned = _owned(state)

    def rank(pod: Thing) -> tuple[bool, bool, int, float]:
        """This is the order of Kubernetes: unscheduled, unready, beside most siblings, and newest."""
        neighbours = sum(node_of(each) == node_of(pod) for each in owned)
        since = datetime.fromisoformat(ready_at(pod) or pod.obj["metadata"]["creationTimestamp"])
        return bool(node_of(pod)), is_ready(pod.obj), -neighbours, -since.timestamp()

    name = min(owned, key=rank).name
    yield f"the ReplicaSet deletes {name}", state._replace(apps=drop(state.apps, name))
