"""The rules of the verdict that concern the evictions and the returns of the MoveFirst strategy."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from itertools import product

from hooks.names import RETURNS
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES, listed
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.durations import timedelta_of
from noderotation.simulator.cluster.objects import Obj, annotations_of, name_of, namespace_of
from tests.twin.clusters import HOUR, Period
from tests.twin.measures import Outage, long_outages
from tests.twin.timeline import (
    Cause,
    Drain,
    Timeline,
    breaks,
    is_serving,
    is_work,
    node_of,
    time_of,
)

_RETURNS_THAT_END_A_WINDOW = 2
_START_THAT_NO_MOVE_AWAITS = 4 * HOUR
"""A Pod that needs this long takes a whole window to start, so its move goes back in every attempt.

``docs/reference/safety.md`` states this limit.
"""


def long_outages_after_evictions(run: Timeline) -> Iterator[str]:
    """Yield each outage of over an hour that began with noderotation's eviction, unless a limit applies."""
    for outage in long_outages(run):
        if outage.cause is Cause.OUR_EVICTION and limit_of(run, outage) is None:
            yield str(outage)


def neighbours_lost_to_successors(run: Timeline) -> Iterator[str]:
    """Yield each node that Karpenter consolidated into a move's successor, with an outage of over an hour."""
    down = [outage for outage in long_outages(run) if outage.cause is Cause.CONSOLIDATION]
    pods = (life[-1].obj for life in run.lives("Pod"))
    hosts = {(namespace_of(pod), node_of(pod)) for pod in pods}
    for drain in run.drains:
        apps = sorted({outage.app for outage in down if node_of(outage.pod) == drain.node})
        # A successor can stay half empty long after its move has gone back.
        moves = (move for move in run.moves if move.returned or drain.at <= move.end)
        successors = [move.record["successor"] for move in moves if move.at <= drain.at]
        if hosts.intersection(product(apps, successors)):
            yield f"Karpenter consolidated {drain} into a successor, which took {', '.join(apps)} down"


def limit_of(run: Timeline, outage: Outage) -> str | None:
    """Return the documented limit of MoveFirst that has kept an evicted Pod from coming back, if any."""
    if outage.cause is not Cause.OUR_EVICTION:
        return None
    if _has_expired_during_the_move(run, outage):
        return "Karpenter expired the old node during the move"
    if _was_kept_by_its_pdb(run, outage):
        return "a PDB refused the eviction of the unready replacement"
    if not run.cluster.graceful_drain and _has_lost_its_tag(run, outage):
        return "without the graceful drain, a Pod whose tag was deleted needs the old node's image"
    return None


def _has_expired_during_the_move(run: Timeline, outage: Outage) -> bool:
    expiries = {(drain.node, drain.at) for drain in run.drains if drain.expired}
    moves = (move for move in run.moves if move.at <= outage.period.start <= move.end)
    return any((move.node, move.end) in expiries for move in moves if outage.app in move.apps)


def _was_kept_by_its_pdb(run: Timeline, outage: Outage) -> bool:
    """Return whether a PDB has refused to release a replacement Pod, and has never given way."""
    start, end = outage.period
    requests = [each for each in run.evictions if each.app == outage.app and start < each.at < end]
    released = {each.uid for each in requests if each.accepted}
    refused = {each.uid for each in requests if each.refused_by_pdb} - released
    return any(time_of(run.life_of("Pod", uid)[0].obj) >= start for uid in refused)


def _has_lost_its_tag(run: Timeline, outage: Outage) -> bool:
    image = outage.pod["spec"]["containers"][0]["image"]
    nodes = run.before("Node", outage.period.start)
    return any(image in listed(node, MISSING_IMAGES) for node in nodes)


def needless_returns(run: Timeline) -> Iterator[str]:
    """Yield each move that went back although its new Pods were only starting."""
    for move in run.moves:
        if move.returned is None:
            continue
        pods = (pod for pod in run.before("Pod", move.returned) if is_work(pod))
        unready = [pod for pod in pods if namespace_of(pod) in move.failed and not is_serving(pod)]
        # The record has whole seconds, and a pull can fail within the second of the return.
        names = set(map(name_of, unready))
        later = run.before("Pod", move.returned + timedelta(seconds=1))
        unready += (pod for pod in later if name_of(pod) in names)
        if not unready and not run.bad_nodes:
            yield f"{move} went back, although every Pod was Ready"
        elif unready and not any(_cannot_start_in_time(run, pod) for pod in unready):
            yield f"{move} went back, although {name_of(unready[0])} would have become Ready"


def _cannot_start_in_time(run: Timeline, pod: Obj) -> bool:
    if not node_of(pod) or is_pull_failing(pod):
        return True
    needs = annotations_of(pod).get(READY_AFTER, "0s")
    if needs == "never" or timedelta_of(needs) >= _START_THAT_NO_MOVE_AWAITS:
        return True
    bad_node = run.bad_nodes.get(node_of(pod))
    return bad_node is not None and breaks(bad_node[-1].obj, pod)


def waits_after_returns(run: Timeline, drain: Drain, window: Period, at: datetime) -> bool:
    """Return whether returns in this window keep the node from being rotated, until somebody resumes."""
    pool = run.pool(drain.pool).before(at)
    if pool is None or RETURNS not in annotations_of(pool):
        return False
    returns = [move for move in run.moves if move.returned and window.start <= move.returned <= at]
    apps = {namespace_of(pod) for pod in run.before("Pod", at) if node_of(pod) == drain.node}
    if any(move.node == drain.node or move.failed & apps for move in returns):
        return True
    rotations = (each.at for each in run.drains if each.rotated and each.pool == drain.pool)
    last_success = max((each for each in rotations if each <= at), default=window.start)
    in_a_row = [move for move in returns if move.pool == drain.pool and move.end >= last_success]
    return len(in_a_row) >= _RETURNS_THAT_END_A_WINDOW
