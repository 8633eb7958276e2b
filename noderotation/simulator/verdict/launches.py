"""Bounds the nodes that noderotation causes Karpenter to launch in an hour.

Each launch costs money, and a part of the cloud account's quota of API calls. A loop that launches and
deletes nodes harms no Pod, so no other check would notice it.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator

from noderotation.simulator.verdict.history import Change, Replay
from noderotation.simulator.verdict.queries import CLOSED, POOL_LABEL, anchors, label, of_pool

_HOUR = 3600.0


def most_launches(nodes: int) -> int:
    """Return how many launches noderotation may cause in an hour, in a NodePool with so many nodes.

    The busiest legitimate hour replaces every node twice, in a rollout and in its rollback. Failed attempts
    need no more, because the default back-off allows a node two attempts in an hour. Four further nodes are
    for Pods that do not fit on a successor, and for the look for a newer image. A NodePool of six nodes may
    therefore launch 16, whereas a loop launches 60 even if a node takes a minute to join.
    """
    return 2 * nodes + 4


def excessive_launches(changes: Iterable[Change], pool: str, requested: int = 0) -> list[str]:
    """Describe the first hour with too many launches. ``requested`` more are allowed for users' actions."""
    launches = list(_launches(changes, pool))
    times = [launch.at for launch, _ in launches]
    for index, (first, nodes) in enumerate(launches):
        count = bisect_left(times, first.at + _HOUR) - index
        allowed = most_launches(nodes) + requested
        if count > allowed:
            since = first.object["metadata"]["creationTimestamp"]
            what = f"{count} nodes were launched in NodePool {pool} in the hour from {since}"
            return [f"{what}, although its {nodes} nodes justify at most {allowed}"]
    return []


def _launches(changes: Iterable[Change], pool: str) -> Iterator[tuple[Change, int]]:
    """Yield each launch that noderotation may have caused, with the number of NodeClaims before it."""
    for moment in map(Replay().see, changes):
        change = moment.change
        if change.kind != "NodeClaim" or change.type != "ADDED":
            continue
        if label(change.object, POOL_LABEL) != pool:
            continue
        # A rotation causes launches, and so does noderotation's taint, which keeps Pods off a Node.
        is_rotating = bool(anchors(moment.world["NodePool"].get(("", pool))))
        if is_rotating or any(label(node, CLOSED) for node in of_pool(moment.world, "Node", pool)):
            yield change, len(list(of_pool(moment.world, "NodeClaim", pool))) - 1
