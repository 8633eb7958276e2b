"""Checks that the only Pod of a Deployment stayed until its replacement was Ready.

A singleton is a Deployment with one replica and a strategy that starts the new Pod first. A Pod that fails by
itself is no violation, and neither is an eviction after the rollout has timed out.
"""

from dataclasses import dataclass, field
from datetime import timedelta

from noderotation.simulator.verdict.budgets import is_sent_away
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object, key_of
from noderotation.simulator.verdict.queries import (
    World,
    annotation,
    controller_of,
    is_leaving,
    is_ready,
    label,
    node_of,
    pods_on,
)
from noderotation.simulator.verdict.rollouts import LAST_POD_UID, PREFIX
from noderotation.simulator.verdict.times import SLACK, parse_duration

ROLLOUT_TIMEOUT = f"{PREFIX}rollout-timeout"
USUAL_TIMEOUT = timedelta(minutes=10)
SERVICE_NAME = "kubernetes.io/service-name"


def ready_pod_remains(case: Case) -> list[str]:
    """Check that a singleton's Ready Pod is evicted only while another of its Pods is Ready."""
    found: list[str] = []
    watch = _Watch()
    for moment in case.moments():
        watch.see(moment)
        pod = moment.change.object
        name = watch.promised_to(moment, pod)
        if name and is_sent_away(moment) and not ready_pods(moment.world, name):
            what = f"the only Ready Pod of Deployment {'/'.join(name)}"
            found.append(f"{moment.change.name} was evicted although it was {what}")
    return found


def ready_endpoint_remains(case: Case) -> list[str]:
    """Check that a singleton's Service always has a ready endpoint, unless its Pod fails by itself."""
    found: list[str] = []
    watch = _Watch()
    for moment in case.moments():
        watch.see(moment)
        if moment.change.kind != "EndpointSlice" or ready_endpoints(moment):
            continue
        lost = [one for one in ready_in(moment.before) if _was_taken(moment.world, one)]
        names = [name for one in lost if (name := watch.promised_to(moment, one))]
        if names:
            service = label(moment.change.object, SERVICE_NAME)
            gone = f"Pod {lost[0]['metadata']['name']} was removed before its replacement was Ready"
            found.append(f"Service {names[0][0]}/{service} had no ready endpoint: {gone}")
    return found


def singletons_there(case: Case) -> list[str]:
    """Check that at least one deleted node ran the Ready Pod of a singleton behind a Service."""
    for moment in case.departures():
        world = moment.world
        for pod in filter(is_ready, pods_on(world, node_of(moment.change.object))):
            if not _is_singleton(world, owner_of(world, pod)):
                continue
            slices = world["EndpointSlice"].values()
            if any(key_of(pod) == key_of(one) for each in slices for one in ready_in(each)):
                return []
    return ["no Pod on any of the deleted nodes was the only one of a Deployment, behind a Service"]


def ready_pods(world: World, deployment: tuple[str, str]) -> list[Object]:
    """Return the Ready Pods of the Deployment with this namespace and name."""
    return [
        pod for pod in world["Pod"].values() if is_ready(pod) and owner_of(world, pod) == deployment
    ]


def owner_of(world: World, pod: Object) -> tuple[str, str] | None:
    """Return the namespace and name of the Deployment that owns the Pod's ReplicaSet."""
    namespace = pod["metadata"].get("namespace", "")
    kind, name = controller_of(pod)
    replica_set = world["ReplicaSet"].get((namespace, name))
    if kind != "ReplicaSet" or replica_set is None:
        return None
    kind, name = controller_of(replica_set)
    return (namespace, name) if kind == "Deployment" and name else None


def ready_endpoints(moment: Moment) -> list[Object]:
    """Return the ready endpoints of the Service whose EndpointSlice has changed, each shaped like a Pod."""
    namespace = moment.change.object["metadata"].get("namespace", "")
    service = label(moment.change.object, SERVICE_NAME)
    return [
        endpoint
        for (place, _), one in moment.world["EndpointSlice"].items()
        if place == namespace and label(one, SERVICE_NAME) == service
        for endpoint in ready_in(one)
    ]


def ready_in(endpoint_slice: Object | None) -> list[Object]:
    """Return the Pods that an EndpointSlice lists as ready, keyed by name."""
    if endpoint_slice is None:
        return []
    namespace = endpoint_slice["metadata"].get("namespace", "")
    return [
        {"metadata": {"namespace": namespace, "name": one["targetRef"]["name"]}}
        for one in endpoint_slice.get("endpoints") or ()
        # Nothing said means ready.
        if one.get("conditions", {}).get("ready") is not False and "targetRef" in one
    ]


@dataclass(slots=True)
class _Watch:
    """Remembers the Deployment of each Pod, and when its replacement was requested."""

    owners: dict[tuple[str, str], tuple[str, str]] = field(default_factory=dict)
    uids: dict[tuple[str, str], str] = field(default_factory=dict)
    since: dict[str, float] = field(default_factory=dict)

    def see(self, moment: Moment) -> None:
        """Take the next change into account."""
        thing = moment.change.object
        if moment.change.kind == "Deployment":
            uid = annotation(thing, LAST_POD_UID)
            if uid is not None:
                self.since.setdefault(uid, moment.change.at)
        elif moment.change.kind == "Pod":
            owner = owner_of(moment.world, thing)
            if owner is not None:
                self.owners[key_of(thing)] = owner
                self.uids[key_of(thing)] = thing["metadata"].get("uid", "")

    def promised_to(self, moment: Moment, pod: Object) -> tuple[str, str] | None:
        """Return the singleton whose Pod must stay, or None if the Pod is not protected at this moment."""
        owner = self.owners.get(key_of(pod))
        if owner is None or not _is_singleton(moment.world, owner):
            return None
        since = self.since.get(self.uids[key_of(pod)])
        waited = since is not None and timedelta(seconds=moment.change.at - since) + SLACK
        return None if waited and waited >= _timeout(moment.world["Deployment"][owner]) else owner


def _is_singleton(world: World, key: tuple[str, str] | None) -> bool:
    """Return whether the Deployment has one replica and starts a new Pod before it removes the old one."""
    deployment = None if key is None else world["Deployment"].get(key)
    if deployment is None:
        return False
    spec = deployment.get("spec", {})
    return (
        spec.get("replicas", 1) == 1
        and _comes_first(spec.get("strategy", {}))
        and not spec.get("paused")
        and not is_leaving(deployment)
    )


def _comes_first(strategy: Object) -> bool:
    """Return whether a rollout of one replica creates the new Pod before it removes the old one."""
    if strategy.get("type", "RollingUpdate") != "RollingUpdate":
        return False
    limits = strategy.get("rollingUpdate", {})
    most, missing = limits.get("maxSurge", "25%"), limits.get("maxUnavailable", "25%")
    whole = 100
    if isinstance(missing, str):
        # Rounded down: all of one, or none of it.
        missing = int(missing.removesuffix("%")) >= whole
    return most not in {0, "0%"} and not missing


def _timeout(deployment: Object) -> timedelta:
    try:
        own = parse_duration(annotation(deployment, ROLLOUT_TIMEOUT) or "")
    except ValueError:
        own = None
    return USUAL_TIMEOUT if own is None else own


def _was_taken(world: World, pod: Object) -> bool:
    there = world["Pod"].get(key_of(pod))
    return there is None or is_leaving(there)
