"""Whether a successor was one, as the embedded scheduler judges a history of either cluster."""

from collections.abc import Sequence

from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.cluster.scheduling.placement import Snapshot, refusal
from noderotation.simulator.cluster.scheduling.snapshot import is_finished, node_name_of
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.queries import SURGE_FOR, host_of, is_leaving, label, node_of
from tests.support.scenarios.stage import Object


def successor_usable(case: Case) -> list[str]:
    """When a candidate is deleted, all of its unfinished Pods could run on the placeholder's host."""
    found: list[str] = []
    for moment in case.deletes():
        world, claim = moment.world, moment.change
        host = host_of(world, claim.name)
        if host is None:
            continue
        old = node_of(claim.object)
        pods = [
            pod
            for pod in world["Pod"].values()
            if not label(pod, SURGE_FOR) and not is_finished(pod)
        ]
        movers = [p for p in pods if node_name_of(p) == old and is_work(p) and not is_leaving(p)]
        snapshot = Snapshot.of(world["Node"].values(), (p for p in pods if node_name_of(p) != old))
        found += [
            f"{claim.name} was deleted although {why}"
            for why in unplaced(movers, name_of(host), snapshot)
        ]
    return found


def is_work(pod: Object) -> bool:
    """Whether it is neither a placeholder nor a DaemonSet's."""
    owners = pod["metadata"].get("ownerReferences", ())
    return not label(pod, SURGE_FOR) and all(one["kind"] != "DaemonSet" for one in owners)


def unplaced(pods: Sequence[Object], host: str, snapshot: Snapshot) -> list[str]:
    """Put Pods on a host for as long as one more fits, and say why each of the others doesn't."""
    left, place = list(pods), snapshot.places[host]
    while pod := next((one for one in left if not refusal(one, place, snapshot)), None):
        snapshot.put(pod, host)
        left.remove(pod)
    return [f"{name_of(one)} can't run on {host}: {refusal(one, place, snapshot)}" for one in left]
