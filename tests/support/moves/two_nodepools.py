"""The means to test rotations whose successor is in another NodePool (``surge.successorNodePools``).

The workloads begin in the twin's NodePool. At 00:15, a spot NodePool with a higher weight appears.
"""

from datetime import datetime, timedelta
from functools import partial

from hooks import names
from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of
from tests.support.moves.nights import (
    OPENS,
    at,
    at_the_end,
    change_policy,
    leftovers,
    remaining_old_nodes,
    service,
    with_features,
)
from tests.support.scenarios.manifests import Shape, node_class, node_pool
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import rule
from tests.support.twin import incidents
from tests.support.twin.apps import App, annotated
from tests.support.twin.clusters import DAY, MINUTE, MONDAY, POOL, Arrival, Cluster
from tests.support.twin.timeline import Timeline, is_service, node_of, pool_of

SPOT = "spot"
ONLY_SPOT = {"matchLabels": {"pool": SPOT}}


def following(selector: object, **surge: object) -> Cluster:
    surge |= {"matchNodeRequirements": {"required": [names.ARCH_LABEL]}, "cooldownAfter": "1m"}
    if selector is not None:
        surge["successorNodePools"] = selector
    return with_features(surge=surge, rotateDrifted=True)


ANY_POOL = following({})


def add_spot_pool(it: App) -> None:
    allowed = {
        names.CAPACITY_TYPE_LABEL: ["spot"],
        names.INSTANCE_TYPE_LABEL: ["c-4x-amd64-linux"],
    }
    pool = node_pool(SPOT, Shape(lifetime="336h", grace="1h", allowed=allowed))
    pool["spec"]["weight"] = 50
    pool["spec"]["disruption"] |= {"consolidateAfter": "5m", "budgets": [DRIFT_BUDGET]}
    machines = node_class(SPOT)
    machines["spec"]["image"] = "spot-first"
    it.api.apply_objects(machines, pool)


def change(name: str, patch: dict[str, object], after: timedelta = 20 * MINUTE) -> Arrival:
    def apply(it: App) -> None:
        it.api.patch("NodePool", name, patch)

    return at(after, apply)


def in_spot_pool(name: str, situation: partial[None]) -> Arrival:
    def begin(it: App) -> None:
        it.pool = SPOT
        situation(it)

    return Arrival(name, begin, 20 * MINUTE)


def apps(count: int, kind: str = "Deployment", **spec: object) -> list[Arrival]:
    """Return workloads that each fill a node and may run in any NodePool, and then the spot NodePool."""

    def create(it: App) -> None:
        it.deploy(1, it.template("2500m", None, **{"nodeSelector": {}, **spec}), kind)

    arrivals = [Arrival(f"app-{n}", create, 2 * n * MINUTE) for n in range(count)]
    return [*arrivals, at(15 * MINUTE, add_spot_pool)]


RETIRED = change(POOL, {"spec": {"limits": {"cpu": "0"}}})
FREEZE = annotated(names.FREEZE, stamp(MONDAY + 9 * DAY))
TAINT = {"key": "spot", "effect": "NoSchedule"}
TAINTED = change(SPOT, {"spec": {"template": {"spec": {"taints": [TAINT]}}}})
UNGOVERNED = at(20 * MINUTE, change_policy, nodePoolSelector={"matchLabels": {"pool": POOL}})
BAD_SPOT_IMAGE = in_spot_pool("bad", partial(incidents.bad_image, repair=1000 * DAY))


def pools_at_the_end(run: Timeline) -> list[str]:
    return sorted(map(pool_of, at_the_end(run, "Node")))


def launched_in(run: Timeline) -> list[str]:
    return [pool_of(first.obj) for first, *_ in run.lives("NodeClaim") if first.at >= OPENS]


def assert_finished(run: Timeline) -> None:
    assert not remaining_old_nodes(run)
    assert not leftovers(run)
    for node in at_the_end(run, "Node"):
        assert names.DO_NOT_DISRUPT not in annotations_of(node)
        assert names.SURGE_FOR not in labels_of(node)


def halted_pools(run: Timeline, time: datetime) -> set[str]:
    pools = run.before("NodePool", time)
    return {name_of(each) for each in pools if names.VERIFICATION_FAILED in annotations_of(each)}


def allowing(instance_type: str, arch: str = "amd64") -> Arrival:
    rules = [
        rule(names.INSTANCE_TYPE_LABEL, "In", instance_type),
        rule(names.ARCH_LABEL, "In", arch),
    ]
    return change(SPOT, {"spec": {"template": {"spec": {"requirements": rules}}}})


def set_images(image: str, after: timedelta) -> Arrival:
    """Give all node classes the same image."""

    def apply(it: App) -> None:
        for each in it.api.find("KWOKNodeClass"):
            it.api.patch("KWOKNodeClass", name_of(each), {"spec": {"image": image}})

    return at(after, apply)


def fail_on_image(it: App, image: str) -> None:
    """Let all Pods on nodes with the image fail from now on. No administrator comes to help."""

    def spoil(node: Object) -> None:
        states = (claim.get("status", {}) for claim in it.api.find("NodeClaim"))
        faulty = {each["providerID"] for each in states if each.get("imageID") == image}
        if node["spec"]["providerID"] in faulty:
            it.annotate(node, READY_AFTER, "never")
            for pod in it.api.find("Pod"):
                if node_of(pod) == name_of(node) and is_service(pod):
                    it.change_status(pod, unready)

    it.watch("Node", "ADDED", spoil)
    for node in it.api.find("Node"):
        spoil(node)


def pairs(prefix: str, count: int, after: timedelta = 0 * MINUTE) -> list[Arrival]:
    """Return workloads for ``count`` nodes, each of which runs two of them."""
    return [
        service(f"{prefix}-{n}", cpu="1800m", after=after, nodeSelector={})
        for n in range(2 * count)
    ]
