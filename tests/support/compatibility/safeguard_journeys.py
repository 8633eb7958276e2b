"""The journeys whose states a release records in ``safeguards.json``."""

import copy
import json
from collections.abc import Callable
from functools import partial
from typing import Final, override

from hooks import names
from hooks.cluster.errors import ClusterError, Refused, Unavailable
from tests.support.api.live import CLAIM, NODE, POD, POOL, Json
from tests.support.journeys import safety_journeys as safety
from tests.support.journeys.catalogue import full
from tests.support.journeys.happenings import (
    DECIDED,
    always,
    announced,
    bound,
    brings,
    delete_policy,
    on,
    wait,
)
from tests.support.journeys.mishaps import Journey, Run
from tests.support.journeys.stage import Stage
from tests.support.objects import load_balancers, pulls, scene
from tests.support.objects.job_worlds import busy
from tests.support.objects.workloads import (
    give_old_image,
    replica,
    set_drifted,
    set_ready,
    with_replicas,
)
from tests.support.objects.world import DUE, YOUNG, World, node, nodeclaim, policy, workload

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


def _soaking() -> World:
    """Return a world with two Drifted nodes, of which ``drift.soak`` lets one go first."""
    world = safety.drifted()
    world.policies[0]["spec"]["drift"] = {"soak": "10m"}
    world.claims[1] = nodeclaim("other", created=YOUNG)
    world.nodes[1] = node("other", created=YOUNG)
    world.pods.append(replica("shop", "other"))
    set_drifted(world.claims[1], scene.FAILED_AT)
    give_old_image(*world.claims)
    return world


def _requested_now() -> World:
    """Return a world in which a user has run `rotate --now` for the older node, hours before the window."""
    world = scene.idle(cooldownAfter="20s", safety=safety.TIMES)
    world.policies[0]["spec"]["maintenanceWindows"][0] |= {"start": "23:00", "end": "23:59"}
    request = {"since": "2026-11-29T19:59:00Z", "until": "2026-11-29T21:59:00Z", "claims": ["old"]}
    scene.mark(world.pool, rotate_now=json.dumps(request, separators=(",", ":")))
    scene.mark(world.claims[0], due="true")
    return world


def _degraded_during_the_surge() -> World:
    """Return a world whose successor is up, but in which another Pod of the workload has just failed."""
    world = with_replicas(safety.one_node(), replica("web", "young"))
    set_ready(scene.named(world.pods, "web-of-young"), None)
    return world


def _slow_to_stop() -> World:
    """Return a world whose Pod of ``db`` has ten minutes to stop, in a drain that may take an hour."""
    world = safety.long_drain(safety.one_node())
    world.pods[-1]["spec"]["terminationGracePeriodSeconds"] = 600
    return world


def _prefers_spread() -> World:
    """Return a world whose Pod prefers a node without another Pod of its workload."""
    pod = replica("web", "old")
    term = {"topologyKey": names.HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": "web"}}}
    preferred = [{"weight": 100, "podAffinityTerm": term}]
    pod["spec"]["affinity"] = {
        "podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}
    }
    world = scene.idle()
    scene.drop(world.pods, "web-1")
    return with_replicas(world, pod)


class _WorldWithPrimary(World):
    @override
    def live(self) -> dict[str, dict[str, Json]]:
        budget = {
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": {"name": "primary", "namespace": "default", "resourceVersion": "900"},
            "spec": {"selector": {"matchLabels": {"role": "primary"}}, "minAvailable": 1},
            "status": {"desiredHealthy": 1, "expectedPods": 1},
        }
        return super().live() | {"poddisruptionbudgets": {"default/primary": budget}}


def _database() -> World:
    """Return a world whose due node runs a database's primary. The replica runs on another node."""
    world = scene.idle()
    for name, claim, role in (("pg-0", "old", "primary"), ("pg-1", "young", "replica")):
        pod = workload(name, claim, "200m", "256Mi", name="pg")
        pod["metadata"]["ownerReferences"][0]["kind"] = "StatefulSet"
        pod["metadata"]["labels"] = {"role": role}
        set_ready(pod, DUE)
        world.pods.append(pod)
    return _WorldWithPrimary(**vars(world))


def fail_over(stage: Stage) -> None:
    """Promote the database's replica if the primary's node is cordoned, as an operator does."""
    pods = stage.objects[POD]
    first = pods.get("default/pg-0")
    if first is None or first["metadata"]["labels"]["role"] != "primary":
        return
    if stage.objects[NODE][first["spec"]["nodeName"]]["spec"].get("unschedulable"):
        for pod, role in ((first, "replica"), (pods["default/pg-1"], "primary")):
            pod["metadata"]["labels"]["role"] = role
            stage.touch(pod)


def _add_cooling_pool(run: Run) -> None:
    """Add a NodePool that has just rotated a node with a Pod of ``web``."""
    other = copy.deepcopy(run.cluster.pool)
    other["metadata"] |= {"name": "batch", "uid": "batch"}
    scene.mark(other, last_rotation_at="2026-11-29T19:51:00Z", last_workloads=WEB)
    run.cluster.objects[POOL]["batch"] = other


def fail(verb: str, error: ClusterError) -> Callable[[Run], None]:
    """Return the change after which each call with this verb fails."""

    def fault(called: str, _name: str) -> None:
        if called == verb:
            raise error

    def change(run: Run) -> None:
        run.cluster.fault = fault

    return change


def _claim_has(key: str) -> Callable[[Stage], bool]:
    return lambda stage: key in stage.notes(stage.objects[CLAIM]["old"])


def after(time: str) -> Callable[[Stage], bool]:
    """Return the condition that this time of the journeys' first day has passed."""
    return lambda stage: stage.now > f"2026-11-29T{time}Z"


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
    Journey(
        "trial by day",
        safety.one_canary,
        (
            *safety.BREAK_PODS,
            *on(safety.closes(1), wait(14 * 60), safety.change_template),
            *on(safety.rotated("new"), delete_policy),
        ),
    ),
    Journey("drift soak", _soaking),
    Journey("urgent request", _requested_now),
    Journey("old shortage", _old_shortage, on(DECIDED, delete_policy)),
    Journey("awaited", scene.idle, on(always, _add_cooling_pool)),
    Journey("ahead", _burst, on(DECIDED, delete_policy)),
    Journey(
        "unknown health",
        _two_idle_nodes,
        (
            *on(always, fail("get replicasets", Unavailable("the connection was reset"))),
            *on(after("20:00:05"), delete_policy),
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
    Journey("refused write", scene.idle, on(always, fail("patch nodes", Refused(403, "denied")))),
    Journey("requested", _requested),
    Journey("watch", lambda: safety.unproven(safety.two_nodes())),
    Journey("long grace", _slow_to_stop),
    Journey("failover", _database, on(after("20:01:00"), delete_policy)),
    Journey(
        "relaxed spread",
        _prefers_spread,
        (
            *on(always, brings(wanted=False)),
            *on(_claim_has(names.SPREAD_RELAXED), brings(wanted=True)),
        ),
    ),
    Journey("unready successor", scene.idle, on(bound, wait(16)), ready=False),
)
"""Nothing is recorded after a journey has lost its policy."""
