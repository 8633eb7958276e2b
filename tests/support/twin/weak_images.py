"""Builds clusters whose image fails under load, and reads how their Pods were healed."""

from collections.abc import Callable, Collection
from datetime import timedelta
from functools import partial

from hooks.names import ROTATION_STARTED
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed, unready
from noderotation.simulator.cluster.objects import Obj, annotations_of, name_of, namespace_of
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import LARGE, SMALL, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.measures import outages
from tests.support.twin.situations import app, minimal
from tests.support.twin.timeline import Timeline, is_service, is_serving, node_of

WEAK_IMAGE = Arrival("weak", incidents.new_image, 20 * HOUR)
LOAD = 3 * DAY + 9 * HOUR
PINNED = LOAD + 30 * MINUTE
NO_REPAIRS = {"repairOutsideWindows": False}


def nodes_with_image(it: App, image: str) -> set[str]:
    states = (claim.get("status", {}) for claim in it.api.find("NodeClaim"))
    return {each.get("nodeName", "") for each in states if each.get("imageID") == image} - {""}


def fail_under_load(it: App, apps: Collection[str] = (), *, crashes: bool = False) -> None:
    """From now on, the Pods of ``apps``, or all, hang or keep crashing on the weak image."""

    def is_hit(pod: Obj) -> bool:
        if not is_service(pod) or (apps and namespace_of(pod) not in apps):
            return False
        return node_of(pod) in nodes_with_image(it, "weak")

    def is_next(pod: Obj) -> bool:
        return is_hit(pod) and READY_AFTER not in annotations_of(pod)

    def hang_all() -> None:
        for pod in filter(is_next, it.api.find("Pod")):
            it.annotate(pod, READY_AFTER, "never")
            if is_serving(pod):
                it.change_status(pod, unready)
        it.when(is_next, timedelta(0), hang_all)

    if crashes:
        keep_crashing(it, is_hit, MINUTE)
    else:
        hang_all()


def keep_crashing(it: App, is_hit: Callable[[Obj], bool], every: timedelta) -> None:
    for pod in filter(is_hit, filter(is_serving, it.api.find("Pod"))):
        it.change_status(pod, oom_killed)
    it.after(every, partial(keep_crashing, it, is_hit, every))


def set_image(it: App, image: str = "first") -> None:
    it.api.patch("KWOKNodeClass", it.pool, {"spec": {"image": image}})


def weekend(
    *workloads: Arrival,
    fails: Collection[str] = (),
    crashes: bool = False,
    load: timedelta = LOAD,
    pin: timedelta = 30 * MINUTE,
    image: str = "first",
    lasts: timedelta = 5 * HOUR,
    **features: object,
) -> Cluster:
    incident = (
        WEAK_IMAGE,
        app(fail_under_load, load, apps=fails, crashes=crashes),
        app(set_image, load + pin, image=image),
    )
    return minimal(*workloads, *incident, until=load + lasts, **features)


def each_of(count: int, situation: Callable[..., None], **values: object) -> list[Arrival]:
    name = f"{situation.__name__}-{values.get('cpu', LARGE)}"
    after = (14 * HOUR + n * MINUTE for n in range(count))
    return [Arrival(f"{name}-{n}", partial(situation, **values), at) for n, at in enumerate(after)]


def last_outages(run: Timeline) -> dict[str, timedelta]:
    """Return how long each workload was down in the hours after the load began."""
    recent = MONDAY + min(e.after for e in run.cluster.arrivals if e.name == "fail-under-load")
    down: dict[str, timedelta] = {}
    for name, (start, end) in outages(run):
        if start >= recent:
            down[name] = down.get(name, timedelta(0)) + (end - start)
    return down


def starts(run: Timeline, after: timedelta) -> list[timedelta]:
    events = (life[0] for life in run.lives("Event") if life[0].obj["reason"] == ROTATION_STARTED)
    return sorted(each.at - MONDAY for each in events if each.at >= MONDAY + after)


def dead_pods(run: Timeline) -> list[str]:
    pods = filter(is_service, run.before("Pod", run.cluster.end))
    return [name_of(pod) for pod in pods if not is_serving(pod)]


WEBS = each_of(3, catalogue.web, pdb=False)
SINGLES = each_of(8, catalogue.single)
MIXED = [*each_of(3, catalogue.single), *each_of(6, catalogue.single, cpu=SMALL)]
