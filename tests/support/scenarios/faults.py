"""Makes Pods slow or unhealthy, and makes nodes bad or Drifted, in the same way on both clusters."""

from collections.abc import Mapping
from datetime import datetime, timedelta

from noderotation.simulator.cluster.controllers import kubelets, podstatus
from noderotation.simulator.verdict.queries import is_ready
from tests.support.scenarios.manifests import NAMESPACE, READY_AFTER
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World

PROBED = "noderotation-e2e/probed"
"""The annotation of a Pod whose readiness depends on its Node's image. See ``Stage.probing``."""
PROBED_POD = {PROBED: "true", READY_AFTER: "24h"}
"""The annotations of a probed Pod. The long delay keeps KWOK from making the Pod Ready."""
NEVER_READY = {kubelets.READY_AFTER: "never", READY_AFTER: "24h"}
"""The annotations of a Pod that does not become Ready."""
NODEPOOL_HASH = "karpenter.sh/nodepool-hash"


def ready_after(duration: str) -> dict[str, str]:
    """Return the annotations of a Pod that needs this Go duration to become Ready."""
    return dict.fromkeys((READY_AFTER, kubelets.READY_AFTER), duration)


def set_image(world: World, pods_ready_after: str | None) -> None:
    """Change the NodePool's template, so that workload Pods need this long on new nodes, or ``never``."""
    annotate_new_nodes(world, {kubelets.READY_AFTER: pods_ready_after})


def annotate_new_nodes(world: World, annotations: Mapping[str, str | None]) -> None:
    """Set or remove annotations in the NodePool's template, which makes the existing nodes drift."""
    template = {"metadata": {"annotations": dict(annotations)}}
    before = world.pool()["metadata"]["annotations"][NODEPOOL_HASH]
    world.api.patch("NodePool", world.name, {"spec": {"template": template}})
    world.place.wait_until(
        "Karpenter has seen the new template",
        lambda: world.pool()["metadata"]["annotations"][NODEPOOL_HASH] != before,
    )


def fail_pod(world: World, name: str, since: datetime | None = None) -> None:
    """Make a running Pod fail its readiness probe from now on. A Pod that replaces it is healthy."""
    pod = world.api.patch("Pod", name, {"metadata": {"annotations": NEVER_READY}}, NAMESPACE)
    change = not_ready(pod)
    for condition in change["status"]["conditions"]:
        if since is not None and condition["type"] == "Ready":
            condition["lastTransitionTime"] = stamp(since)
    world.api.patch("Pod", name, change, NAMESPACE, "status")
    assert not is_ready(world.api.get("Pod", name, NAMESPACE))


def crash_pod(world: World, name: str, ran: timedelta, now: datetime) -> None:
    """Put a Pod into a crash loop, in which its container was last OOM-killed after running for ``ran``."""
    pod = world.api.patch("Pod", name, {"metadata": {"annotations": NEVER_READY}}, NAMESPACE)
    # The annotation of a Node takes precedence over that of its Pods.
    world.annotate_node(pod["spec"]["nodeName"], {kubelets.READY_AFTER: "never"})
    podstatus.restarted(pod, now - ran, is_ready=True)
    podstatus.restarted(pod, now - ran, is_ready=True)
    podstatus.oom_killed(pod, now)
    world.api.patch("Pod", name, {"status": pod["status"]}, NAMESPACE, "status")


def not_ready(thing: Object) -> Object:
    """Return the patch that sets the Ready condition of a Pod or a Node to False."""
    conditions = [
        one | {"status": "False"} if one["type"] == "Ready" else one
        for one in thing["status"]["conditions"]
    ]
    return {"status": {"conditions": conditions}}


def set_drifted(world: World, claim: str, *, drifted: bool) -> None:
    """Make Karpenter set or clear the Drifted condition, by changing the NodeClaim's template hash."""
    value = "outdated" if drifted else world.pool()["metadata"]["annotations"][NODEPOOL_HASH]
    if world.claim(claim)["metadata"]["annotations"][NODEPOOL_HASH] != value:
        world.api.patch("NodeClaim", claim, {"metadata": {"annotations": {NODEPOOL_HASH: value}}})
