"""Builds worlds whose nodes run Jobs, under a policy with ``spec.jobs``."""

from typing import Any, Final

from hooks import names
from tests.support.api.live import NODE, Json, Live
from tests.support.objects.world import World, node, nodeclaim, policy, workload

TAINT: Final = {"key": names.CLOSED, "effect": "NoSchedule"}
RECENTLY: Final = "2026-11-29T19:50:00Z"


def job_pod(on: str, started: str = RECENTLY, name: str = "") -> Json:
    """Return a running Pod of a Job on the Node of the NodeClaim ``on``."""
    pod = workload(name or f"job-{on}", on, "100m", apiVersion="batch/v1", kind="Job")
    pod["metadata"]["ownerReferences"][0]["name"] = f"job-{on}"
    pod["spec"]["restartPolicy"] = "Never"
    pod["status"]["startTime"] = started
    return pod


def pending_job_pod(on: str, started: str, states: dict[str, Json]) -> Json:
    """Return a Job's Pod with containers in these states. ``init`` and ``sidecar`` are init containers."""
    pod = job_pod(on, started)
    spec, status = pod["spec"], pod["status"]
    spec |= {"containers": [], "initContainers": []}
    status |= {"phase": "Pending", "containerStatuses": [], "initContainerStatuses": []}
    for name, state in states.items():
        kind = "initContainer" if name in {"init", "sidecar"} else "container"
        restarts = {"restartPolicy": "Always"} if name == "sidecar" else {}
        spec[f"{kind}s"].append({"name": name, **restarts})
        status[f"{kind}Statuses"].append({"name": name, "state": state})
    return pod


def close(host: Json, since: str = RECENTLY) -> None:
    """Give the Node the marks of a closed Node."""
    host["metadata"]["labels"][names.CLOSED] = names.TRUE
    host["metadata"]["annotations"][names.CLOSED_AT] = since
    host["spec"]["taints"] = [*host["spec"].get("taints", ()), dict(TAINT)]


def busy(count: int = 1, jobs: Json | None = None, **spec: Any) -> World:
    """Return a world with the due nodes ``n0``, ``n1`` and so on, in that order. Each runs a Job."""
    world = World(policies=[policy(jobs=jobs or {}, **spec)])
    for number in range(count):
        name, created = f"n{number}", f"2026-11-16T19:{number // 60:02}:{number % 60:02}Z"
        world.claims.append(nodeclaim(name, created=created))
        world.nodes.append(node(name, created=created))
        world.pods.append(job_pod(name))
    return world


def closed_nodes(cluster: Live) -> list[str]:
    """Return the NodeClaims whose Nodes have the taint."""
    nodes = cluster.objects[NODE].items()
    return [n.removeprefix("node-") for n, host in nodes if TAINT in host["spec"].get("taints", ())]
