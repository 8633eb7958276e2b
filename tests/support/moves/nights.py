"""Short runs of the embedded cluster with the MoveFirst strategy, and what their histories show.

The workloads arrive at midnight on Monday. Their nodes are made due at 00:30, and there is a window every
night from 01:00 to 05:00.
"""

from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any

from hooks import names
from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.objects import (
    annotations_of,
    is_terminating,
    name_of,
    namespace_of,
)
from noderotation.simulator.verdict.convergence import excessive_writes
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.seed_settings import surge_only
from tests.support.twin import incidents
from tests.support.twin.apps import REGISTRY, SMALL, App, annotated
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    Arrival,
    Cluster,
    Period,
)
from tests.support.twin.measures import outages
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.timeline import Timeline, is_serving, is_work, node_of

ZERO = timedelta(0)
OPENS = MONDAY + HOUR
MOVE_FIRST = Cluster(
    (), days=EVERY_DAY, graceful_drain=True, features=surge_only({"strategy": "MoveFirst"})
)
"""A policy that only moves, so that each test turns on the other features that it is about."""
LAST_NIGHT = replace(MOVE_FIRST, exclusion=Period(MONDAY + DAY, MONDAY + 15 * DAY))
"""The nodes expire during an exclusion, so the first window is their last."""


def night(
    *arrivals: Arrival,
    like: Cluster = MOVE_FIRST,
    until: timedelta = 2 * HOUR,
    stage: Callable[[Cluster], TwinStage] = TwinStage,
) -> Timeline:
    due = at(30 * MINUTE, annotate_pool, key=names.DUE_BEFORE, value=stamp(MONDAY + 30 * MINUTE))
    run = play(replace(like, arrivals=(*arrivals, due), duration=until), make_stage=stage)
    assert excessive_writes(run.history(), POOL) == []
    return run


def with_features(like: Cluster = MOVE_FIRST, **features: object) -> Cluster:
    return replace(like, features=surge_only({**like.features, **features}))


def at(after: timedelta, situation: Callable[..., None], **values: object) -> Arrival:
    return Arrival("cluster", partial(situation, **values), after)


def service(
    name: str,
    replicas: int = 1,
    *,
    kind: str = "Deployment",
    cpu: str = SMALL,
    after: timedelta = ZERO,
    pdb: dict[str, Any] | None = None,
    annotations: dict[str, str] | None = None,
    **spec: object,
) -> Arrival:
    """Return a workload. Small ones that arrive together share a node."""

    def create(it: App) -> None:
        it.deploy(replicas, it.template(cpu, annotations, **spec), kind)
        if pdb is not None:
            it.budget(**pdb)

    return Arrival(name, create, after)


def on_own_nodes(count: int, kind: str = "Deployment") -> list[Arrival]:
    return [service(f"app-{n}", kind=kind, cpu="2500m", after=2 * n * MINUTE) for n in range(count)]


def annotate_pool(it: App, key: str, value: str | None) -> None:
    it.api.patch("NodePool", POOL, annotated(key, value))


def change_policy(it: App, **spec: object) -> None:
    it.api.patch("RotationPolicy", POOL, {"spec": spec})


BAD_IMAGE = Arrival("bad-image", partial(incidents.bad_image, repair=1000 * DAY), 20 * MINUTE)
NEW_IMAGE = Arrival("new-image", incidents.new_image, 20 * MINUTE)


def unable_to_restart(name: str, ready_after: str = "never") -> Arrival:
    """Make the Pods that a workload creates from 00:20 on slow or unable to start, on any node."""

    def spoil(it: App) -> None:
        it.watch("Pod", "ADDED", lambda pod: it.annotate(pod, READY_AFTER, ready_after))

    return Arrival(name, spoil, 20 * MINUTE)


def agent(ready_after: str, later: str | None = None) -> Arrival:
    """Return a DaemonSet. Its Pods need ``ready_after`` to start, or ``later`` from 00:40 on."""

    def create(it: App) -> None:
        template = it.template("10m", {READY_AFTER: ready_after})
        selector = {"matchLabels": {"app": it.name}}
        it.create("apps/v1", "DaemonSet", {"selector": selector, "template": template})
        if later is not None:
            spoil = partial(it.annotate, key=READY_AFTER, value=later)
            it.after(40 * MINUTE, lambda: it.watch("Pod", "ADDED", spoil))

    return Arrival("agent", create, ZERO)


def events(run: Timeline, reason: str) -> list[datetime]:
    return [first.at for first, *_ in run.lives("Event") if first.obj["reason"] == reason]


def evictions(run: Timeline, app: str | None = None) -> list[tuple[datetime, Object]]:
    """Return the Pods that noderotation has evicted, which it does before their node is deleted."""
    drained = {drain.node: drain.at for drain in run.drains if drain.node in old_nodes(run)}
    found = []
    for life in run.lives("Pod"):
        last = life.first(is_terminating) or life[-1]
        pod = last.obj
        if is_work(pod) and is_true(pod, "DisruptionTarget") and app in {None, namespace_of(pod)}:
            found.append((last.at, pod))
    early = (each for each in found if each[0] < drained.get(node_of(each[1]), run.cluster.end))
    return sorted(early, key=lambda each: each[0])


def seconds_down(run: Timeline, app: str | None = None) -> float:
    periods = (period for name, period in outages(run) if app in {None, name})
    return sum((end - start).total_seconds() for start, end in periods)


def fewest_ready(run: Timeline, app: str) -> int:
    """Return the lowest number of Ready Pods that the workload has had since the window opened."""
    times = {change.at for change in run.changes if change.at >= OPENS} | {run.cluster.end}
    return min(sum(map(is_serving, run.before("Pod", time, app))) for time in times)


def old_nodes(run: Timeline) -> set[str]:
    return set(map(name_of, run.before("Node", OPENS)))


def at_the_end(run: Timeline, kind: str, app: str | None = None) -> list[Object]:
    return [each for each in run.before(kind, run.cluster.end, app) if not is_terminating(each)]


def remaining_old_nodes(run: Timeline) -> list[Object]:
    return [node for node in at_the_end(run, "Node") if name_of(node) in old_nodes(run)]


def hosts(run: Timeline, app: str) -> set[str]:
    """Return the Nodes of the workload's Pods at the end, all of which must be Ready."""
    pods = at_the_end(run, "Pod", app)
    assert pods
    assert all(map(is_serving, pods))
    return set(map(node_of, pods))


def leftovers(run: Timeline) -> list[str]:
    """Return the cordons, taints, restarts and records of moves that remain at the end."""
    nodes = at_the_end(run, "Node")
    found = [
        node for node in nodes if node["spec"].get("unschedulable") or node["spec"].get("taints")
    ]
    found += (
        claim for claim in at_the_end(run, "NodeClaim") if names.MOVE in annotations_of(claim)
    )
    deployments = at_the_end(run, "Deployment")
    found += (
        e for e in deployments if e["status"].get("updatedReplicas") != e["status"]["replicas"]
    )
    return [f"{each['kind']} {name_of(each)}" for each in found]


ABOUT_THE_TIMEOUT = 17 * 60
"""The seconds of ``recoveryTimeout``, of a late resync and of one more start."""


def abort(it: App) -> None:
    anchor = annotations_of(it.api.get("NodePool", POOL))[names.ACTIVE_ROTATION]
    annotate_pool(it, names.ABORT, anchor)


def damage(it: App, key: str, value: str | None) -> None:
    for claim in it.api.find("NodeClaim"):
        if names.MOVE in annotations_of(claim):
            it.annotate(claim, key, value)


def delete_policy(it: App) -> None:
    it.api.delete("RotationPolicy", POOL)


DATABASE = service("db", kind="StatefulSet")
REGISTRY_DOWN = at(40 * MINUTE, lambda it: it.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))
SECOND = MINUTE / 60

ONE_AT_A_TIME = {"maxUnavailable": 1}


def metacontroller(it: App) -> None:
    template = it.template(SMALL)
    template["metadata"]["labels"]["app.kubernetes.io/name"] = "metacontroller"
    it.deploy(1, template, "StatefulSet")


def hang_one(it: App, chosen: Object | None = None) -> None:
    pod = deepcopy(chosen or it.pods()[-1])
    it.annotate(pod, READY_AFTER, "never")
    unready(pod, it.now())
    it.api.patch("Pod", name_of(pod), {"status": pod["status"]}, it.name, "status")
