"""The rules of the verdict that concern the evictions and the returns of the MoveFirst strategy."""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from itertools import product

from hooks.names import RETURNS
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES, listed
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, REJECTED_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.durations import timedelta_of
from noderotation.simulator.cluster.objects import Obj, annotations_of, name_of, namespace_of
from tests.support.twin.clusters import DAY, HOUR, Period
from tests.support.twin.detach_rules import can_be_detached
from tests.support.twin.measures import Outage, long_outages
from tests.support.twin.timeline import (
    Cause,
    Drain,
    Life,
    Move,
    Timeline,
    breaks,
    is_serving,
    is_work,
    node_of,
    time_of,
)

_RETURNS_THAT_END_A_WINDOW = 2
_REST_OF_THE_WEEK = 6 * DAY
"""A wait of a week covers the windows that open up to so long after the window of the return."""
_START_THAT_NO_MOVE_AWAITS = 4 * HOUR
"""A Pod that needs this long takes a whole window to start, so its move goes back in every attempt.

See docs/reference/safety.md#limits-of-a-move.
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
    limits = {
        "Karpenter expired the old node during the move": _has_expired_during_the_move,
        "a PDB refused the eviction of the unready replacement": _was_kept_by_its_pdb,
        "the last chance stopped a Pod that can start on no node": _was_taken_for_a_lock,
    }
    if not run.cluster.graceful_drain:
        limits["a Pod whose tag was deleted has missed the old node"] = _has_lost_its_tag
        limits["without the graceful drain, the Pod can start on no node"] = _can_start_on_no_node
    return next((limit for limit, applies in limits.items() if applies(run, outage)), None)


def _has_expired_during_the_move(run: Timeline, outage: Outage) -> bool:
    """Return whether the old node expired in mid-move. See docs/evaluate.md#nodes-still-expire."""
    expiries = {(drain.node, drain.at) for drain in run.drains if drain.expired}
    moves = (move for move in run.moves if move.at <= outage.period.start <= move.end)
    return any((move.node, move.end) in expiries for move in moves if outage.app in move.apps)


def _was_kept_by_its_pdb(run: Timeline, outage: Outage) -> bool:
    """Return whether a PDB has refused to release a replacement Pod, and has never given way.

    The Pod must be one that cannot be detached. See docs/reference/safety.md#limits-of-a-move.
    """
    if can_be_detached(run, outage.pod, outage.period.start):
        return False
    start, end = outage.period
    requests = [each for each in run.evictions if each.app == outage.app and start < each.at < end]
    released = {each.uid for each in requests if each.accepted}
    refused = {each.uid for each in requests if each.refused_by_pdb} - released
    return any(time_of(run.life_of("Pod", uid)[0].obj) >= start for uid in refused)


def _has_lost_its_tag(run: Timeline, outage: Outage) -> bool:
    """Return whether the Pod's image was deleted, and no replacement has reached the old node, which has it.

    See docs/reference/safety.md#limits-of-a-move.
    """
    image = outage.pod["spec"]["containers"][0]["image"]
    nodes = run.before("Node", outage.period.start)
    is_missing = any(image in listed(node, MISSING_IMAGES) for node in nodes)
    return is_missing and _has_gone_back(run, outage) and not _replacements_on_old_node(run, outage)


def _can_start_on_no_node(run: Timeline, outage: Outage) -> bool:
    """Return whether a replacement went back to the old node, and hung there for a fault of its own.

    See docs/evaluate.md#an-app-that-cannot-start-elsewhere-keeps-its-node-unpatched.
    """
    replacements = _replacements_on_old_node(run, outage)
    return any(life.first(_never_starts) for life in replacements)


def _was_taken_for_a_lock(run: Timeline, outage: Outage) -> bool:
    """Return whether a last chance has stopped, with a Warning, a Pod whose replacements all hang.

    See docs/reference/safety.md#limits-of-a-move.
    """
    start = outage.period.start
    if not any(name_of(outage.pod) in each for each in run.messages("PodStopsFirst")):
        return False
    states = ((each, each["status"].get("nodeName")) for each in run.before("NodeClaim", start))
    (claim,) = (each for each, node in states if node == node_of(outage.pod))
    is_last_chance = run.is_in_last_window(claim, start) or run.is_past_drift_deadline(claim, start)
    return is_last_chance and _can_start_on_no_node(run, outage)


def _never_starts(pod: Obj) -> bool:
    return annotations_of(pod).get(READY_AFTER) == "never"


def _has_gone_back(run: Timeline, outage: Outage) -> bool:
    moves = (move for move in run.moves if move.at <= outage.period.start <= move.end)
    return any(outage.app in move.failed for move in moves)


def _replacements_on_old_node(run: Timeline, outage: Outage) -> list[Life]:
    """Return the workload's Pods that were created in the outage's first hour, and got the old node."""
    start = outage.period.start
    pods = (life for life in run.lives("Pod") if namespace_of(life[0].obj) == outage.app)
    in_time = (life for life in pods if start <= life[0].at <= start + HOUR)
    return [life for life in in_time if node_of(life[-1].obj) == node_of(outage.pod)]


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
        if not unready and not _has_a_pod_on_a_bad_node(run, move, move.returned):
            yield f"{move} went back, although every Pod was Ready"
        elif unready and not any(_cannot_start_in_time(run, pod) for pod in unready):
            yield f"{move} went back, although {name_of(unready[0])} would have become Ready"


def _has_a_pod_on_a_bad_node(run: Timeline, move: Move, at: datetime) -> bool:
    """Return whether a failed workload had a Pod on a bad node, where it can be Ready between two crashes.

    A Pod that keeps relapsing goes back. See docs/reference/safety.md#going-back.
    """
    pods = (pod for pod in run.before("Pod", at) if namespace_of(pod) in move.failed)
    return any(node_of(pod) in run.bad_nodes for pod in pods)


def _cannot_start_in_time(run: Timeline, pod: Obj) -> bool:
    """Return whether the Pod has no node, cannot pull its image, is too slow, or is broken by its node.

    One failed pull can be enough. See docs/reference/safety.md#limits-of-a-move.
    """
    if not node_of(pod) or is_pull_failing(pod):
        return True
    needs = annotations_of(pod).get(READY_AFTER, "0s")
    if needs == "never" or timedelta_of(needs) >= _START_THAT_NO_MOVE_AWAITS:
        return True
    bad_node = run.bad_nodes.get(node_of(pod))
    return bad_node is not None and breaks(bad_node[-1].obj, pod)


def waits_in_its_last_window(run: Timeline, drain: Drain, window: Period, at: datetime) -> bool:
    """Return whether returns in the node's last window keep it from being rotated. Earlier ones do not.

    See docs/reference/safety.md#what-a-return-stops.
    """
    returns = [move for move in _standing_returns(run, at) if move.end >= window.start]
    if any(_returns_that_concern(run, drain, at, returns)):
        return True
    return len(_returns_in_a_row(run, drain.pool, at, returns)) >= _RETURNS_THAT_END_A_WINDOW


def waits_after_returns(run: Timeline, drain: Drain, at: datetime) -> bool:
    """Return whether returns delay the node at a time in a window that is not its last one.

    The waits are those of the table in docs/reference/safety.md#what-a-return-stops.
    """
    opened = max(each.start for each in run.cluster.windows if each.start <= at)
    returns = _standing_returns(run, at)

    def lasts(related: Sequence[Move], *, for_a_week: bool) -> bool:
        since = opened - _REST_OF_THE_WEEK if for_a_week else opened
        return any(move.end >= since for move in related)

    for related in _returns_that_concern(run, drain, at, returns):
        if lasts(related, for_a_week=len(related) > 1):
            return True
    tonight = [move for move in returns if move.end >= opened]
    in_a_row = _returns_in_a_row(run, drain.pool, at, tonight)
    if len({name for move in in_a_row for name in _failed_workloads(move)}) > 1:
        return True
    of_the_pool = (move for move in returns if move.pool == drain.pool)
    against = [move for move in of_the_pool if move.record["successor"] in run.bad_nodes]
    successors = (run.bad_nodes[move.record["successor"]][-1].obj for move in against)
    is_rejected = any(REJECTED_IMAGES in annotations_of(node) for node in successors)
    return (is_rejected or len(against) > 1) and lasts(against, for_a_week=True)


def _standing_returns(run: Timeline, at: datetime) -> list[Move]:
    """Return the moves that have gone back, unless a fix or ``resume`` has ended their waits."""
    found = []
    for move in (move for move in run.moves if move.returned and move.returned <= at):
        pool = run.pool(move.pool).before(at) or {}
        if f'"{name_of(move.claim[0].obj)}"' in annotations_of(pool).get(RETURNS, ""):
            found.append(move)
    return found


def _returns_that_concern(
    run: Timeline, drain: Drain, at: datetime, returns: Sequence[Move]
) -> Iterator[list[Move]]:
    """Yield the node's own returns, and then those that each of its workloads has caused in any NodePool."""
    yield [move for move in returns if move.node == drain.node]
    for app in {namespace_of(pod) for pod in run.before("Pod", at) if node_of(pod) == drain.node}:
        yield [move for move in returns if app in move.failed]


def _returns_in_a_row(
    run: Timeline, pool: str, at: datetime, returns: Sequence[Move]
) -> list[Move]:
    """Return those of the NodePool's returns that no successful rotation has followed."""
    rotations = [e.at for e in run.drains if e.rotated and e.pool == pool and e.at <= at]
    own = (move for move in returns if move.pool == pool)
    return [move for move in own if all(each <= move.end for each in rotations)]


def _failed_workloads(move: Move) -> list[tuple[str, ...]]:
    """Return the namespace, the kind and the name of each workload because of which the move went back."""
    workloads = move.record.get("workloads", ())
    return [tuple(each["workload"]) for each in workloads if "failed_at" in each]
