"""Deployments whose PodDisruptionBudget allows no eviction, and what the history shows about their Pods."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import pytest

from hooks.cluster import transport
from noderotation.simulator.cluster.objects import controller_ref, name_of
from tests.support.moves.nights import MOVE_FIRST, OPENS, at_the_end, service, with_features
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, Arrival
from tests.support.twin.detach_rules import is_detached
from tests.support.twin.timeline import Timeline, time_of

DETACHING = replace(
    with_features(MOVE_FIRST, safety={"detachPods": True}), protect_last_replica=True
)
BOTH_PODS: Object = {"minAvailable": 2}
EACH_PDB = pytest.mark.parametrize(
    "pdb", [BOTH_PODS, {"minAvailable": "100%"}, {"maxUnavailable": 0}], ids=str
)
WEB = service("web", 2, pdb=BOTH_PODS)


def is_patch_of_pod(request: transport.Request) -> bool:
    return request.method == "PATCH" and "/pods/" in request.url


def printed_by(it: App, command: str, *flags: str) -> str:
    """Return the output of a forecast at the cluster's time, in one line."""
    return " ".join(it.command(command, *flags, f"--at={stamp(it.now())}").output.split())


def ever_detached(run: Timeline) -> list[str]:
    return [name_of(life[0].obj) for life in run.lives("Pod") if life.first(is_detached)]


def strays(run: Timeline, app: str) -> list[str]:
    """Return the workload's Pods that are not exactly as their ReplicaSet made them at the end."""
    return [
        name_of(pod)
        for pod in at_the_end(run, "Pod", app)
        if is_detached(pod) or pod["metadata"].get("ownerReferences") != [controller_ref(pod)]
    ]


def new_pods(run: Timeline, app: str) -> int:
    """Return how many Pods of the workload have been created since the window opened."""
    firsts = (life[0].obj for life in run.lives("Pod"))
    return sum(pod["metadata"]["namespace"] == app and time_of(pod) >= OPENS for pod in firsts)


def first_pods(run: Timeline, app: str) -> set[str]:
    return set(map(name_of, run.before("Pod", OPENS, app)))


def _after_the_detach(it: App, action: Callable[[App], None], seconds: int) -> None:
    pending = [action]

    def notice(pod: Object) -> None:
        if is_detached(pod) and pending:
            it.after(seconds * MINUTE / 60, partial(pending.pop(), it))

    it.watch("Pod", "MODIFIED", notice)


def in_mid_move(action: Callable[[App], None], seconds: int = 5, app: str = "web") -> Arrival:
    """Run ``action`` with the workload's means, so long after the first Pod has been detached."""
    return Arrival(app, partial(_after_the_detach, action=action, seconds=seconds), HOUR - MINUTE)
