"""What happens to the workloads whose health the search follows, and to drift and halts.

Only the beginnings about workload safety have such workloads, in ``State.apps``. A drain moves a Pod when
the old NodeClaim is gone. The new Pod has the old Pod's name, and has never been Ready.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Final

from hooks import names
from tests.search.hands import CLOCK
from tests.search.state import State, find, put
from tests.search.things import Thing, changed, with_condition
from tests.support.workloads import is_ready, recreate, set_drifted, set_ready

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
def without_drift(claim: Thing) -> Thing:
    """Return the NodeClaim without its Drifted condition."""
    return changed(claim, lambda obj: set_drifted(obj, None))


def moved_off(state: State, claim: Thing) -> tuple[Thing, ...]:
    """Return the workloads' Pods after those on the NodeClaim's Node have been recreated on its successor."""
    successor = find(state.claims, claim.note(names.SURGE_CLAIM))
    target = ELSEWHERE if successor is None else successor.obj["status"]["nodeName"]
    evicted = (pod for pod in state.apps if node_of(pod) == claim.obj["status"]["nodeName"])
    return put(state.apps, *(_recreated(pod, target, CLOCK[state.phase]) for pod in evicted))


@cache
def _recreated(pod: Thing, node: str, now: str) -> Thing:
    return changed(pod, lambda obj: recreate(obj, node, now))


def node_of(pod: Thing) -> str:
    """Return the name of the Pod's Node."""
    name: str = pod.obj["spec"]["nodeName"]
    return name


def unready(state: State) -> Iterator[Thing]:
    """Yield the workloads' Pods that are not Ready."""
    return (pod for pod in state.apps if not is_ready(pod.obj))
