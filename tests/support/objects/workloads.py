"""Builds workloads whose health can be read: Pods with a Ready condition, and the ReplicaSets that own them.

The Pods of :func:`tests.support.objects.world.workload` have no ReplicaSet, so no rotation verifies them.
"""

from collections import Counter
from collections.abc import Iterable
from typing import Final, override

from hooks import names
from tests.support.api.live import Json
from tests.support.objects.world import DUE, World, uid_of, workload

APP: Final = "app"
"""The label by which each ReplicaSet selects its Pods. The value is the ReplicaSet's name."""


def replica(app: str, on: str, *, ready: bool = True) -> Json:
    """Return a Pod of the ReplicaSet ``app`` on the Node of the NodeClaim ``on``."""
    pod = workload(f"{app}-of-{on}", on, "200m", "256Mi", name=app)
    pod["metadata"]["labels"] = {APP: app}
    set_ready(pod, DUE if ready else None)
    return pod


def sibling(pod: Json) -> Json:
    """Return the Pod under another name, as the second replica of its ReplicaSet."""
    name = pod["metadata"]["name"] + "-2"
    pod["metadata"] |= {"name": name, "uid": uid_of(name)}
    return pod


def set_ready(pod: Json, since: str | None) -> None:
    """Make the Pod Ready from the time ``since``. For None, make it a Pod that has never been Ready."""
    status = {"status": "True", "lastTransitionTime": since} if since else {"status": "False"}
    pod["status"]["conditions"] = [{"type": "Ready", **status}]


def fail_to_pull(pod: Json, message: str = "i/o timeout") -> None:
    """Make the Pod report a failed pull. By default, the registry does not answer."""
    waiting = {"reason": "ImagePullBackOff", "message": message}
    name = pod["spec"]["containers"][0]["name"]
    pod["status"]["containerStatuses"] = [{"name": name, "state": {"waiting": waiting}}]


def recreate(pod: Json, node: str, now: str) -> None:
    """Turn an evicted Pod into its replacement on ``node``, which has the same name and is not Ready yet."""
    pod["spec"]["nodeName"] = node
    pod["metadata"]["creationTimestamp"] = now
    pod["status"].pop("containerStatuses", None)
    set_ready(pod, None)


def replace_evicted(pod: Json, now: str) -> None:
    """Turn an evicted Pod into its replacement, which has the same name, another UID and no node yet."""
    meta = pod["metadata"]
    meta |= {"uid": uid_of(meta["uid"]), "creationTimestamp": now}
    meta.pop("deletionTimestamp", None)
    meta.pop("deletionGracePeriodSeconds", None)
    pod["spec"].pop("nodeName", None)
    pod["status"].pop("containerStatuses", None)
    set_ready(pod, None)


def protected(pod: Json, value: str = names.TRUE) -> Json:
    """Give the Pod the annotation ``do-not-disrupt``, and return the Pod."""
    pod["metadata"]["annotations"] = {names.DO_NOT_DISRUPT: value}
    pod["status"]["startTime"] = DUE
    return pod


def app_of(pod: Json) -> str | None:
    """Return the name of the ReplicaSet of a Pod that :func:`replica` built, and None for any other Pod."""
    app: str | None = pod["metadata"].get("labels", {}).get(APP)
    return app


def is_ready(pod: Json) -> bool:
    """Return whether a Pod that :func:`replica` built is Ready."""
    return bool(pod["status"]["conditions"][0]["status"] == "True")


def replica_sets(pods: Iterable[Json]) -> dict[str, Json]:
    """Return the ReplicaSets of the given Pods by namespace and name. Each wants as many Pods as it has."""
    return {
        f"default/{app}": {
            "apiVersion": "apps/v1",
            "kind": "ReplicaSet",
            "metadata": {"name": app, "namespace": "default", "resourceVersion": "900"},
            "spec": {"replicas": count, "selector": {"matchLabels": {APP: app}}},
        }
        for app, count in Counter(filter(None, map(app_of, pods))).items()
    }


class WorldWithReplicaSets(World):
    """A world in which the ReplicaSets of the Pods exist."""

    @override
    def live(self) -> dict[str, dict[str, Json]]:
        return super().live() | {"replicasets": replica_sets(self.pods)}


def with_replicas(world: World, *pods: Json) -> World:
    """Return a copy of the world that also has the given Pods and their ReplicaSets."""
    return WorldWithReplicaSets(
        world.pool, world.policies, world.claims, world.nodes, [*world.pods, *pods]
    )


def give_old_image(*claims: Json) -> None:
    """Give the NodeClaims an image that new nodes do not have, so that a rotation changes the revision."""
    for claim in claims:
        claim["status"]["imageID"] = "image-old"


def set_drifted(claim: Json, since: str | None) -> None:
    """Mark the NodeClaim as Drifted from the time ``since``. For None, remove the condition."""
    others = [each for each in claim["status"]["conditions"] if each["type"] != "Drifted"]
    drifted = {"type": "Drifted", "status": "True", "lastTransitionTime": since}
    claim["status"]["conditions"] = [*others, drifted] if since else others
