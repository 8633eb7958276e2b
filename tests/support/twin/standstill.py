"""The measures that a controller loses by standing still: late patches, work for people, and spare nodes."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from decimal import Decimal
from itertools import groupby, islice
from math import ceil, inf
from operator import attrgetter

from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    controller_ref,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.resources import amounts_of, requests_of
from noderotation.simulator.cluster.store.storage import StoreEvent
from tests.support.twin.clusters import DAY, HOUR
from tests.support.twin.measures import MISSING, missing_pod_hours, outages
from tests.support.twin.timeline import (
    BAD_IMAGE,
    GOOD_IMAGE,
    NEEDS,
    OWN_ALARM,
    Life,
    Page,
    Timeline,
    breaks,
    is_bad,
    is_service,
    is_work,
    node_of,
    pool_of,
    time_of,
)

MOST_PATCHED = "Hours until 90 % of the nodes have a new image"
ALL_PATCHED = "Hours until all nodes have a new image"
UNPATCHED = "Node-hours on an outdated image"
PAGES = "Pages"
NEEDLESS_PAGES = "Pages while nothing was down"
UNCALLED_PAGES = "Pages of noderotation that were not called for"
ALERT_HOURS = "Hours with a critical alert of noderotation"
COMMANDS = "Commands that a person had to run"
SPARE = "Spare node-hours"


def measure_standstill(run: Timeline) -> dict[str, float]:
    """Return the measures. Those of the patches are missing if the cluster gets no good image."""
    down = [period for _, period in outages(run)]
    needless = (e for e in run.pages if not any(start <= e.at <= end for start, end in down))
    return {
        MISSING: sum(missing_pod_hours(run).values()),
        PAGES: len(run.pages),
        NEEDLESS_PAGES: len(list(needless)),
        UNCALLED_PAGES: len(uncalled_pages(run)),
        ALERT_HOURS: _time_with_an_alert(run) / HOUR,
        COMMANDS: len(run.commands),
        SPARE: sum(_spare_node_hours(run, pool) for pool in run.cluster.pools),
        **_measure_patches(run),
    }


def uncalled_pages(run: Timeline) -> list[Page]:
    """Return noderotation's pages without an outage that they name, a bad node, or a stuck node's expiry.

    The rule knows the faults of the run, and reads nothing that noderotation has concluded. See
    docs/evaluate.md#it-can-page-while-nothing-is-down.
    """
    down = list(outages(run))
    uncalled = []
    for page in run.pages:
        is_down = (app for app, (start, end) in down if start <= page.at <= end)
        if page.alert == OWN_ALARM or page.names_any_of(list(is_down)):
            continue
        if not _has_bad_node(run, page) and not _stuck_node_expires(run, page):
            uncalled.append(page)
    return uncalled


def has_missed_a_page(run: Timeline) -> bool | None:
    """Return whether noderotation paged for a bad image never, or over an hour after it first hit a Pod.

    Return None if the cluster has no bad image.
    """
    is_released = any(
        life.first(lambda each: BAD_IMAGE in annotations_of(each))
        for life in run.lives("KWOKNodeClass")
    )
    if not is_released and not run.bad_nodes:
        return None
    pages = [e.at for e in run.pages if e.alert != OWN_ALARM and _has_bad_node(run, e)]
    return not pages or any(min(pages) - hit > HOUR for hit in _hits_of_bad_nodes(run))


def _hits_of_bad_nodes(run: Timeline) -> Iterator[datetime]:
    """Yield when each Pod of a healthy service was first on a node that had a fault which breaks it."""
    healthy = {app for app, number in run.declared(NEEDS).items() if int(number)}
    for life in run.lives("Pod"):
        pod = life[-1].obj
        node = run.bad_nodes.get(node_of(pod))
        if node is None or not is_service(pod) or namespace_of(pod) not in healthy:
            continue
        bound, spoiled = life.first(node_of), node.first(is_bad)
        if bound and spoiled and spoiled.at < run.end_of(life) and breaks(node[-1].obj, pod):
            yield max(bound.at, spoiled.at)


def _has_bad_node(run: Timeline, page: Page) -> bool:
    # A return deletes the bad successor, and the alert fires a little later.
    lives = (life for life in run.bad_nodes.values() if pool_of(life[0].obj) == page.pool)
    has_node = any(life[0].at <= page.at <= run.end_of(life) + HOUR for life in lives)
    return has_node or run.launches_bad_nodes(page.at, page.pool)


def _stuck_node_expires(run: Timeline, page: Page) -> bool:
    """Return whether a node expires within three days, or would have without the repair of a workload."""
    pods = (pod for pod in run.before("Pod", page.at) if is_work(pod))
    stuck = {node_of(pod) for pod in pods if namespace_of(pod) in page.broken}
    stuck.update(drain.node for drain in run.drains if drain.expired)
    for life in _claims_at(run, page.pool, page.at):
        claim = life[-1].obj
        if claim["spec"]["expireAfter"] == "Never":
            continue
        is_near = time_of(claim) + run.cluster.lifetime - page.at <= 3 * DAY
        if is_near and claim.get("status", {}).get("nodeName") in stuck:
            return True
    return False


def _time_with_an_alert(run: Timeline) -> timedelta:
    total = timedelta(0)
    counted_until = run.changes[0].at
    for page in (page for page in run.pages if page.alert != OWN_ALARM):
        end = max(page.resolved or run.cluster.end, counted_until)
        total += end - max(page.at, counted_until)
        counted_until = end
    return total


def _measure_patches(run: Timeline) -> dict[str, float]:
    waits = sorted(hours_until_patched(run).values())
    if not waits:
        return {}
    outdated = outdated_since(run).items()
    spans = (run.end_of(run.life_of("NodeClaim", uid)) - at for uid, at in outdated)
    return {
        MOST_PATCHED: waits[ceil(0.9 * len(waits)) - 1],
        ALL_PATCHED: waits[-1],
        UNPATCHED: sum(span / HOUR for span in spans),
    }


def outdated_since(run: Timeline) -> dict[str, datetime]:
    """Return when the release of a good image first made each NodeClaim outdated, by the NodeClaim's UID."""
    found: dict[str, datetime] = {}
    for pool in run.cluster.pools:
        for released in _releases(run, pool):
            for life in _claims_at(run, pool, released):
                found.setdefault(uid_of(life[0].obj), released)
    return found


def hours_until_patched(run: Timeline) -> dict[str, float]:
    """Return by how long each NodeClaim outlived the release of its NodePool's first good image.

    Only the old nodes are counted, so a spare new node does not improve a share. The time of a node that is
    still there at the end is infinite.
    """
    waits = {}
    for pool in run.cluster.pools:
        for released in _releases(run, pool)[:1]:
            for *_, last in _claims_at(run, pool, released):
                is_gone = last.type == "DELETED"
                waits[name_of(last.obj)] = (last.at - released) / HOUR if is_gone else inf
    return waits


def _releases(run: Timeline, pool: str) -> list[datetime]:
    """Return when the NodePool's node class got a good image."""
    life = next(life for life in run.lives("KWOKNodeClass") if name_of(life[0].obj) == pool)
    by_image = groupby(life, lambda change: annotations_of(change.obj).get(GOOD_IMAGE))
    return [next(changes).at for image, changes in by_image if image]


def _claims_at(run: Timeline, pool: str, at: datetime) -> Iterator[Life]:
    claims = (life for life in run.lives("NodeClaim") if pool_of(life[0].obj) == pool)
    return (life for life in claims if life.before(at))


def _spare_node_hours(run: Timeline, pool: str) -> float:
    """Return the hours of the nodes that a tight packing of the scheduled Pods would not have needed."""
    usage = _Usage(pool)
    hours = 0.0
    since = run.changes[0].at
    for at, changes in groupby(run.changes, attrgetter("at")):
        hours += usage.spare_nodes() * (at - since) / HOUR
        since = at
        for change in changes:
            usage.note(change)
    return hours + usage.spare_nodes() * (run.cluster.end - since) / HOUR


class _Usage:
    """Follows the CPUs that a NodePool has, and those that its Pods request."""

    def __init__(self, pool: str) -> None:
        self._pool = pool
        self._nodes: dict[str, Decimal] = {}
        self._requests: dict[tuple[str, str], dict[str, Decimal]] = defaultdict(dict)
        """The request of each Pod, by the namespace and name of its Deployment, if it has one."""
        self._replicas: dict[tuple[str, str], int] = {}

    def note(self, change: StoreEvent) -> None:
        obj = change.obj
        if change.resource.kind == "Deployment":
            self._replicas[namespace_of(obj), name_of(obj)] = obj["spec"]["replicas"]
        elif change.resource.kind == "Node" and pool_of(obj) == self._pool:
            self._nodes[name_of(obj)] = amounts_of(obj["status"]["allocatable"])["cpu"]
            if change.type == "DELETED":
                del self._nodes[name_of(obj)]
        elif change.resource.kind == "Pod":
            requests = self._requests[namespace_of(obj), _deployment_of(obj)]
            requests.pop(uid_of(obj), None)
            if change.type != "DELETED" and is_work(obj) and node_of(obj) in self._nodes:
                requests[uid_of(obj)] = requests_of(obj)["cpu"]

    def spare_nodes(self) -> int:
        wanted: list[Decimal] = []
        for deployment, requests in self._requests.items():
            # The graceful drain's second Pod must not make its node look needed.
            wanted += islice(requests.values(), self._replicas.get(deployment))
        return _unneeded_nodes(wanted, self._nodes.values())


def _deployment_of(pod: Obj) -> str:
    owner = controller_ref(pod) or {}
    return str(owner["name"].rpartition("-")[0]) if owner.get("kind") == "ReplicaSet" else ""


def _unneeded_nodes(requests: Iterable[Decimal], nodes: Iterable[Decimal]) -> int:
    """Return how many nodes stay empty if each Pod takes the first that fits, with the largest first."""
    free = sorted(nodes, reverse=True)
    used: set[int] = set()
    for request in sorted(requests, reverse=True):
        node = next((node for node, left in enumerate(free) if request <= left), None)
        if node is None:
            return 0
        free[node] -= request
        used.add(node)
    return len(free) - len(used)
