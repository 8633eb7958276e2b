"""The journeys whose states a release records in ``safeguards.json``."""

from __future__ import annotations

import copy
from collections.abc import Callable
from functools import partial
from typing import Final

from hooks import names
from hooks.cluster.errors import ClusterError, Refused, Unavailable
from tests.support import load_balancers, pulls, scene
from tests.support import safety_journeys as safety
from tests.support.happenings import (
    DECIDED,
    always,
    announced,
    brings,
    delete_policy,
    on,
)
from tests.support.job_worlds import busy
from tests.support.journeys import full
from tests.support.live import CLAIM, POOL
from tests.support.mishaps import Journey, Run
from tests.support.stage import Stage
from tests.support.workloads import replica, set_ready, with_replicas
from tests.support.world import YOUNG, World, node, nodeclaim, policy

WEB: Final = "bb2bd496"
"""The hash of the ReplicaSet ``default/web`` in the annotations that reserve workloads."""
SHORT_SINCE: Final = "2026-11-20T00:00:00Z"


def _two_idle_nodes() -> World:
    world = scene.idle(cooldownAfter="20s", safety=safety.TIMES)
    scene.drop(world.pods, "web-1")
    world.claims.append(nodeclaim("other", created=safety.LATER))
    world.nodes.append(node("other", created=safety.LATER))
    return with_replicas(world, replica("web", "old"), replica("web", "other"))


def _old_shortage() -> World:
    """Return a world in which the Pods of ``web`` on both due nodes have been unready for days."""
    world = _two_idle_nodes()
    for name in ("web-of-old", "web-of-other"):
        (ready,) = scene.named(world.pods, name)["status"]["conditions"]
        ready |= {"status": "False", "lastTransitionTime": SHORT_SINCE}
    return world


def _burst() -> World:
    """Return a world with more nodes than fit into the windows in which they are due."""
    ahead = policy(rotateAhead=True)
    ahead["spec"]["maintenanceWindows"][0] |= {"start": "20:00", "end": "20:45"}
    claims, created = [f"n{number}" for number in range(9)], "2026-11-19T12:00:00Z"
    return World(
        policies=[ahead],
        claims=[nodeclaim(name, created=created) for name in claims],
        nodes=[node(name, created=created) for name in claims],
    )


def _registers_again() -> World:
    """Return a static NodePool that still reports failed registrations, although a newer node has joined."""
    world = scene.idle(strategy="Recreate")
    world.pool["spec"]["replicas"] = 2
    world.claims[1] = nodeclaim("young", created="2026-11-29T19:10:00Z")
    for condition in world.pool["status"]["conditions"]:
        if condition["type"] == "NodeRegistrationHealthy":
            condition |= {"status": "False", "lastTransitionTime": "2026-11-29T19:00:00Z"}
    return world


def _outgrown() -> World:
    """Return a world whose Pods no longer fit on the old instance type, and that allows a larger one."""
    world = full()
    world.pods[-1]["spec"]["containers"][0]["resources"]["requests"]["cpu"] = "2450m"
    for requirement in world.pool["spec"]["template"]["spec"]["requirements"]:
        if requirement["key"] == "karpenter.kwok.sh/instance-cpu":
            requirement["values"] = ["4", "8"]
    return world


def _requested() -> World:
    """Return a world in which a user has asked for the rotation of the older node."""
    world = scene.running()
    scene.mark(world.pool, due_before=safety.LATER)
    scene.mark(world.claims[0], due="true")
    return world


def _degraded_during_the_surge() -> World:
    """Return a world whose successor is up, but in which another Pod of the workload has just failed."""
    world = with_replicas(safety.one_node(), replica("web", "young"))
    set_ready(scene.named(world.pods, "web-of-young"), None)
    return world


def _add_cooling_pool(run: Run) -> None:
    """Add a NodePool that has just rotated a node with a Pod of ``web``."""
    other = copy.deepcopy(run.cluster.pool)
    other["metadata"] |= {"name": "batch", "uid": "batch"}
    scene.mark(other, last_rotation_at="2026-11-29T19:51:00Z", last_workloads=WEB)
    run.cluster.objects[POOL]["batch"] = other


def _fail(verb: str, error: ClusterError) -> Callable[[Run], None]:
    def fault(called: str, _name: str) -> None:
        if called == verb:
            raise error

    def change(run: Run) -> None:
        run.cluster.fault = fault

    return change


def _claim_has(key: str) -> Callable[[Stage], bool]:
    return lambda stage: key in stage.notes(stage.objects[CLAIM]["old"])


JOURNEYS: Final = (
    Journey("verification", safety.two_nodes),
    Journey("canary", safety.new_image),
    Journey(
        "halt",
        lambda: safety.unproven(safety.two_nodes()),
        (*safety.BREAK_PODS, *on(safety.HALT_IS_REPORTED, delete_policy)),
    ),
    Journey("last chance", safety.protected_queue, on(DECIDED, delete_policy)),
    Journey("drift", partial(safety.drifted, YOUNG), on(DECIDED, delete_policy)),
    Journey("closed node", busy, on(announced("NodeClosed"), delete_policy)),
    Journey("pre-pull", partial(pulls.world, failurePolicy="Fail")),
    Journey("failed pre-pull", pulls.world, on(always, pulls.kubelet_reports(pulls.not_found()))),
    Journey(
        "waiting drain",
        lambda: safety.long_drain(safety.two_nodes()),
        (*on(always, safety.blocked("db")), *on(safety.rotated("other"), safety.blocked())),
    ),
    Journey(
        "slow workload",
        safety.slow_starter,
        (*on(always, safety.failing("web")), *on(safety.rotated("other"), safety.failing())),
    ),
    Journey(
        "broken workloads",
        safety.two_nodes,
        (*safety.BREAK_PODS, *on(safety.HALT_IS_REPORTED, delete_policy)),
    ),
    Journey(
        "trial",
        safety.one_canary,
        (
            *safety.BREAK_PODS,
            *on(safety.HALT_IS_REPORTED, safety.change_template),
            *on(safety.rotated("new"), delete_policy),
        ),
    ),
    Journey("old shortage", _old_shortage, on(DECIDED, delete_policy)),
    Journey("awaited", scene.idle, on(always, _add_cooling_pool)),
    Journey("ahead", _burst, on(DECIDED, delete_policy)),
    Journey(
        "unknown health",
        _two_idle_nodes,
        (
            *on(always, _fail("get replicasets", Unavailable("the connection was reset"))),
            *on(lambda stage: stage.now > "2026-11-29T20:00:05Z", delete_policy),
        ),
    ),
    Journey("registration", _registers_again),
    Journey("deregistration", load_balancers.world),
    Journey(
        "larger node",
        _outgrown,
        (
            *on(always, brings(wanted=False)),
            *on(_claim_has(names.LARGER_NODE), brings(wanted=True)),
        ),
    ),
    Journey(
        "delayed delete",
        _degraded_during_the_surge,
        (*on(always, safety.failing("web")), *on(announced("RotationPostponed"), delete_policy)),
    ),
    Journey("refused write", scene.idle, on(always, _fail("patch nodes", Refused(403, "denied")))),
    Journey("requested", _requested),
)
"""Nothing is recorded after a journey has lost its policy."""
