"""The rules of the verdict that concern the nodes which expire, or which exceed ``maxAge``."""

from collections.abc import Callable, Container, Iterator
from datetime import datetime, timedelta
from functools import partial

from noderotation.simulator.cluster.controllers.podstatus import restarts_of
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    name_of,
    namespace_of,
)
from noderotation.simulator.verdict.queries import CLOSED
from tests.support.twin.clusters import MINUTE, Period
from tests.support.twin.move_rules import (
    waits_after_returns,
    waits_in_its_last_window,
)
from tests.support.twin.timeline import (
    LASTING,
    OPTED_OUT,
    Drain,
    Timeline,
    is_bad,
    is_service,
    is_serving,
    is_work,
    node_of,
    pool_of,
    time_of,
)

_TURN = 30 * MINUTE
"""The part of a window that one rotation may use, with its verification and its cooldown."""
_SAMPLE = 5 * MINUTE


def closed_for_jobs(run: Timeline, at: datetime, pool: str) -> set[str]:
    closed = (node for node in run.before("Node", at) if CLOSED in labels_of(node))
    for_jobs = (node for node in closed if f"{CLOSED}-for" not in annotations_of(node))
    return {name_of(node) for node in for_jobs if pool_of(node) == pool}


def healthy_nodes_that_expired(run: Timeline) -> Iterator[str]:
    """Yield each expired node whose last window had time for it, beside the rotations that took place."""
    for drain in (drain for drain in run.drains if drain.expired):
        window = run.cluster.last_window(drain.deadline)
        waits = partial(waits_in_its_last_window, run, drain, window)
        could_force = _was_free_when_force_was_due(run, drain, window)
        forced = _forced_on_a_last_chance(run) if could_force else ()
        free = _time_without_obstacle(run, drain, window, waits, forced)
        if free > _time_needed(run, drain, window):
            yield f"{drain} expired, although its Pods were healthy for {free} of its last window"


def _was_free_when_force_was_due(run: Timeline, drain: Drain, window: Period) -> bool:
    """Return whether the node had only permanent blockers at some time in the end of its last window.

    A forced drain starts as late as it can, so a new obstacle can prevent it. One such obstacle is that the
    node's own move goes back. See docs/reference/safety.md#the-last-chance.
    """
    due = window.end - (run.cluster.grace or timedelta(0)) - 2 * _TURN
    if any(move.node == drain.node and move.returned and move.end >= due for move in run.moves):
        return False

    def waits(at: datetime) -> bool:
        return at < due or waits_in_its_last_window(run, drain, window, at)

    return bool(_time_without_obstacle(run, drain, window, waits, _forced_on_a_last_chance(run)))


def _forced_on_a_last_chance(run: Timeline) -> Container[str]:
    """Return the workloads whose permanent blocker is no reason to let a node expire.

    See docs/reference/safety.md#the-last-chance.
    """
    may_force = run.cluster.features.get("safety", {}).get("onLastChance") != "Expire"
    # Without a terminationGracePeriod, a forced drain could not finish.
    return run.declared(LASTING) if may_force and run.cluster.grace is not None else ()


def healthy_nodes_past_max_age(run: Timeline) -> Iterator[str]:
    """Yield each node that exceeded ``maxAge``, although its last window before that age had time for it."""
    cluster = run.cluster
    if cluster.max_age is None:
        return
    for drain in run.drains:
        limit = time_of(drain.claim[0].obj) + cluster.max_age
        if drain.at <= limit:
            continue
        window = cluster.last_window(limit)
        free = _time_without_obstacle(run, drain, window, partial(_has_reason_to_wait, run, drain))
        if free > _time_needed(run, drain, window):
            yield f"{drain} exceeded maxAge, although its Pods were healthy for {free} of its window"


def _time_needed(run: Timeline, drain: Drain, window: Period) -> timedelta:
    """Return a turn for the node, and one for each rotation and each return of its NodePool in the window.

    The windows can be too short for their nodes. See docs/guides/sizing.md#many-nodes-of-the-same-age.
    """
    rotations = (each for each in run.drains if each.rotated and each.pool == drain.pool)
    others = sum(window.start <= each.at <= window.end for each in rotations)
    returns = (each for each in run.moves if each.returned and each.pool == drain.pool)
    others += sum(window.start <= each.at <= window.end for each in returns)
    return (others + 1) * _TURN


def _has_reason_to_wait(run: Timeline, drain: Drain, at: datetime) -> bool:
    """Return whether the node has an obstacle that a last chance would override, but ``maxAge`` does not.

    See docs/reference/policy.md#maximum-age.
    """
    if waits_after_returns(run, drain, at):
        return True
    pods = (pod for pod in run.before("Pod", at) if node_of(pod) == drain.node)
    return any(is_work(pod) and not is_service(pod) for pod in pods)


def _time_without_obstacle(
    run: Timeline,
    drain: Drain,
    window: Period,
    waits: Callable[[datetime], bool],
    forced: Container[str] = (),
) -> timedelta:
    """Return for how much of the window noderotation could have begun to rotate the node."""
    # A node is never rotated in the window of its creation.
    if drain.claim[0].at >= window.start:
        return timedelta(0)
    node = drain.node
    free, closable = timedelta(0), window.start + _SAMPLE
    counts_from = _after_return_from_a_bad_node(run, drain, window)
    for number in range(1, (window.end - window.start) // _SAMPLE + 1):
        at = window.start + number * _SAMPLE
        if (closed := closed_for_jobs(run, at, drain.pool)) and node not in closed:
            closable = at + _SAMPLE
        pods = [pod for pod in run.before("Pod", at) if node_of(pod) == node and is_work(pod)]
        # Closing the node would have kept a later Job away, so such a Job is no excuse.
        pods = [pod for pod in pods if is_service(pod) or time_of(pod) <= closable]
        if any(move.node == node and move.at < at <= move.end for move in run.moves):
            continue
        if at < counts_from or waits(at):
            continue
        if _is_opted_out(run, node, at) or _is_stopped(run, drain.pool, at):
            continue
        if not any(
            _keeps_its_node(run, pod, at) for pod in pods if namespace_of(pod) not in forced
        ):
            free += _SAMPLE
    return free


def _after_return_from_a_bad_node(run: Timeline, drain: Drain, window: Period) -> datetime:
    """Return when the node's move last went back from a bad successor, or else the window's start.

    An earlier start would have met the same image, which gets one move in a window. See
    docs/reference/safety.md#what-a-return-stops.
    """
    own = (move for move in run.moves if move.node == drain.node and move.returned)
    failed = (move.at for move in own if move.record["successor"] in run.bad_nodes)
    return max((at for at in failed if window.start <= at <= window.end), default=window.start)


def _is_opted_out(run: Timeline, node: str, at: datetime) -> bool:
    """Return whether a user has given the Node ``do-not-disrupt``, which not even a last chance overrides.

    See ``OptedOut`` in docs/reference/reasons.md#why-a-node-is-skipped.
    """
    return any(
        name_of(e) == node and OPTED_OUT in annotations_of(e) for e in run.before("Node", at)
    )


def _is_stopped(run: Timeline, pool: str, at: datetime) -> bool:
    """Return whether the NodePool is halted, or two workloads keep crashing on its bad nodes.

    Either blocks every drain. See docs/reference/safety.md#halt-and-resume and
    docs/reference/safety.md#limits-of-a-rollout. ``_halts_without_cause`` judges the halt.
    """
    if run.is_halted(at, pool):
        return True
    nodes = (node for node in run.before("Node", at) if is_bad(node) and pool_of(node) == pool)
    bad = set(map(name_of, nodes))
    pods = (pod for pod in run.before("Pod", at) if is_service(pod) and node_of(pod) in bad)
    return len({labels_of(pod).get("app") for pod in pods if restarts_of(pod)}) > 1


def _keeps_its_node(run: Timeline, pod: Obj, at: datetime) -> bool:
    """Return whether the Pod is a reason to skip its node.

    See docs/reference/safety.md#nodes-that-are-skipped, and docs/evaluate.md#nodes-still-expire.
    """
    if is_terminating(pod) or run.is_blocked(pod, at) or has_local_volume(pod):
        return True
    # A workload is not degraded if all its unready Pods are on this node.
    siblings = filter(is_work, run.before("Pod", at, namespace_of(pod)))
    return any(not is_serving(each) and node_of(each) != node_of(pod) for each in siblings)


def has_local_volume(pod: Obj) -> bool:
    """Return whether a drain destroys the Pod's data. Every volume in the catalogue is a local one."""
    return any("persistentVolumeClaim" in each for each in pod["spec"].get("volumes", ()))
