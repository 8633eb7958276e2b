"""What happens to the workloads whose health the search follows, and to drift and halts.

Only the beginnings about workload safety and moves have such workloads, in ``State.apps``. A drain moves
a Pod when the old NodeClaim is gone. The new Pod has the old Pod's name, and has never been Ready.
"""

from collections.abc import Iterator
from functools import cache
from typing import Final

from hooks import names
from tests.support.objects.workloads import fail_to_pull, is_ready, recreate, set_drifted, set_ready
from tests.support.search.clock import now_of
from tests.support.search.state import State, drop, find, put
from tests.support.search.things import Thing, changed, with_condition

ELSEWHERE: Final = "node-of-another-pool"
"""Where the Pods of a node go if that node has no successor."""


@cache
def ready_since(pod: Thing, since: str) -> Thing:
    """Return the Pod as Ready from the time ``since``."""
    return changed(pod, lambda obj: set_ready(obj, since))


def crashed(pod: Thing) -> Thing:
    """Return the Pod as one that was Ready, and no longer is."""
    return with_condition(pod, "Ready", "False")


@cache
def with_failed_pull(pod: Thing) -> Thing:
    """Return the Pod as one whose registry does not answer."""
    return changed(pod, fail_to_pull)


def reports_error(pod: Thing) -> bool:
    """Return whether the kubelet reports any error for the Pod."""
    return "containerStatuses" in pod.obj["status"]


@cache
def without_drift(claim: Thing) -> Thing:
    """Return the NodeClaim without its Drifted condition."""
    return changed(claim, lambda obj: set_drifted(obj, None))


def moved_off(state: State, claim: Thing) -> tuple[Thing, ...]:
    """Return the workloads' Pods after those on the NodeClaim's Node have been recreated on its successor."""
    successor = find(state.claims, claim.note(names.SURGE_CLAIM))
    target = ELSEWHERE if successor is None else successor.obj["status"]["nodeName"]
    evicted = [pod for pod in state.apps if node_of(pod) == claim.obj["status"]["nodeName"]]
    recreated = put(state.apps, *(_recreated(pod, target, now_of(state)) for pod in evicted))
    return drop(recreated, *(pod.name for pod in evicted if is_detached(pod)))


def is_detached(pod: Thing) -> bool:
    """Return whether the Pod has been taken out of its ReplicaSet, so that nothing would replace it."""
    return names.DETACHED in pod.obj["metadata"]["labels"]


@cache
def _recreated(pod: Thing, node: str, now: str) -> Thing:
    return changed(pod, lambda obj: recreate(obj, node, now))


def node_of(pod: Thing) -> str:
    """Return the name of the Pod's Node, or "" if the Pod has not been scheduled."""
    name: str = pod.obj["spec"].get("nodeName", "")
    return name


def ready_at(pod: Thing) -> str | None:
    """Return when the Pod last became Ready, or None if it has never been Ready."""
    since: str | None = pod.obj["status"]["conditions"][0].get("lastTransitionTime")
    return since


def can_start(state: State, pod: Thing) -> bool:
    """Return whether the Pod is on a Node on which it can become Ready."""
    if state.has_bad_image and node_of(pod).startswith(("node-new", ELSEWHERE)):
        return False
    return bool(node_of(pod))


def unready(state: State) -> Iterator[Thing]:
    """Yield the workloads' Pods that are not Ready."""
    return (pod for pod in state.apps if not is_ready(pod.obj))
