"""NodePools with Karpenter's default disruption settings, whose nodes each run one single replica."""

from collections.abc import Iterable, Mapping

from hooks.protocol.karpenter import parse_nodepool
from noderotation.simulator.verdict.history import Change, replay
from noderotation.simulator.verdict.queries import has_condition, is_leaving, is_ready, label
from tests.support.real.e2e.api import Api
from tests.support.real.e2e.world import World
from tests.support.real.shipped.following import LONGEST
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.waiting import wait_until

IMAGE = "registry.example.com/work:1"


def create_pool(api: Api, name: str, apps: Mapping[str, Mapping[str, str]]) -> World:
    """Create the NodePool, and a Deployment for each entry of ``apps`` with those Pod annotations.

    The Pods start only while ``probing`` runs for the NodePool.
    """
    pool = node_pool(name, Shape())
    del pool["spec"]["disruption"]
    # The servers keep off the pool: their processes here wouldn't survive a drain as two replicas do.
    pool["spec"]["template"]["spec"]["taints"] = [{"key": name, "effect": "NoSchedule"}]
    api.apply_objects(node_class(name), pool)
    for app, annotations in apps.items():
        workload = lodgers(name, app, "2500m", tolerations=[{"key": name, "operator": "Exists"}])
        template = workload["spec"]["template"]
        template["metadata"]["annotations"] = {**PROBED_POD, **annotations}
        template["spec"]["containers"][0]["image"] = IMAGE
        api.apply_objects(workload)
    world = World(api, name)
    for app in apps:
        world.await_lodgers(app)
    return world


def release_image(world: World, annotations: Mapping[str, str]) -> None:
    """Once drift is blocked, give new nodes these annotations, and wait until all nodes are Drifted."""
    wait_until("the drift block", lambda: parse_nodepool(world.pool()).drift_is_held, LONGEST)
    annotate_new_nodes(world, annotations)
    wait_until(
        "the nodes are Drifted",
        lambda: all(has_condition(world.claim(each), "Drifted") for each in world.claims()),
        LONGEST,
    )


def outages(changes: Iterable[Change]) -> set[str]:
    """Return each app that has had a Ready Pod, and at some later revision of the cluster had none."""
    seen: set[str] = set()
    down: set[str] = set()
    for moment in replay([change for change in changes if change.kind == "Pod"]):
        pods = (
            pod for pod in moment.world["Pod"].values() if is_ready(pod) and not is_leaving(pod)
        )
        serving = {app for pod in pods if (app := label(pod, "app"))}
        down |= seen - serving
        seen |= serving
    assert seen, "The history has no app."
    return down
