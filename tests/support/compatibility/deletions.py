"""What no release may do to a node: the promises about the deletion of a NodeClaim."""

from collections.abc import Iterator, Mapping

from tests.support.api.live import CLAIM, NODE, POD, POOL
from tests.support.compatibility.clusters import Json
from tests.support.compatibility.marks import PLACEHOLDER, SYNCED_POOL, lane_prefixes, note
from tests.support.objects.workloads import app_of, is_ready

Objects = Mapping[str, Mapping[str, Json]]


def faults(objects: Objects, claim: Json) -> Iterator[str]:
    """What is wrong with the deletion of a claim that is about to happen."""
    name = claim["metadata"]["name"]
    pool = objects[POOL][SYNCED_POOL]
    lanes = {note(pool, "active-rotation", lane): lane for lane in lane_prefixes(pool)}
    if name not in lanes:
        if _lives_on(objects, claim):
            yield f"{name} was deleted with Pods on its node"
        return
    yield from (f"{name} was deleted beside {other}" for other in _draining(objects) - lanes.keys())
    if note(pool, "moves-first", lanes[name]):
        yield from (
            f"{name} was deleted before {pod} had moved" for pod in _unmoved(objects, claim)
        )
    elif note(pool, "rotation-mode", lanes[name]) is None and not _has_successor(objects, claim):
        yield f"{name} was deleted without a successor"


def _draining(objects: Objects) -> set[str]:
    """Claims that are being rotated, and deleted already."""
    return {
        name
        for name, claim in objects[CLAIM].items()
        if "deletionTimestamp" in claim["metadata"] and note(claim, "state") == "draining"
    }


def _lives_on(objects: Objects, claim: Json) -> list[str]:
    """The Pods on its node that somebody would miss."""
    return [
        name
        for name, pod in objects[POD].items()
        if pod["spec"].get("nodeName") == claim["status"]["nodeName"]
        if not name.startswith(PLACEHOLDER)
        if all(one["kind"] != "DaemonSet" for one in pod["metadata"]["ownerReferences"])
    ]


def _unmoved(objects: Objects, claim: Json) -> list[str]:
    """Return the Pods that are still on the NodeClaim's node, and the replacements that are not Ready."""
    unready = [name for name, pod in objects[POD].items() if app_of(pod) and not is_ready(pod)]
    return _lives_on(objects, claim) + unready


def _has_successor(objects: Objects, claim: Json) -> bool:
    """Whether its placeholder runs on another node that takes Pods."""
    pod = objects[POD].get(PLACEHOLDER + claim["metadata"]["name"])
    if pod is None or pod["status"]["phase"] != "Running":
        return False
    host = objects[NODE][pod["spec"]["nodeName"]]
    ready = {one["type"]: one["status"] for one in host["status"]["conditions"]}["Ready"]
    return (
        host["metadata"]["name"] != claim["status"]["nodeName"]
        and ready == "True"
        and not host["spec"].get("unschedulable")
        and not host["spec"].get("taints")
    )
