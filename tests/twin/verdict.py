"""The rules that hold in every cluster. They read only the history, and use no code of ``hooks``."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from noderotation.simulator.cluster.controllers.conditions import condition_of, is_true
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    name_of,
    namespace_of,
)
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.launches import excessive_launches
from noderotation.simulator.verdict.repairs import fails_because_of
from noderotation.simulator.verdict.windows import is_requested_now
from tests.twin.clusters import DAY, HOUR, MINUTE, Cluster, Period
from tests.twin.detach_rules import misused_detaches
from tests.twin.feature_rules import load_balancer_faults, lost_last_replicas
from tests.twin.move_rules import (
    long_outages_after_evictions,
    needless_returns,
    neighbours_lost_to_successors,
    waits_after_returns,
)
from tests.twin.timeline import (
    DO_NOT_DISRUPT,
    DORMANT,
    LASTING,
    Attempt,
    Drain,
    Move,
    Stop,
    Timeline,
    breaks,
    is_bad,
    is_protected,
    is_service,
    is_serving,
    is_work,
    may_run_in,
    node_of,
    pool_of,
    time_of,
)

_CLOSED = "noderotation.io/closed"
_TURN = 30 * MINUTE
"""The part of a window that one rotation may use, with its verification and its cooldown."""
_SAMPLE = 5 * MINUTE
_RECOVERY_TIMEOUT = 15 * MINUTE


def breaches(ours: Timeline, alone: Timeline) -> list[str]:
    """Return every breach of a rule in the run with noderotation."""
    rules = {
        "forced": _forced_pods(ours, alone),
        "lost": _lost_volumes(ours),
        "killed": _killed_jobs(ours),
        "expired": _healthy_nodes_that_expired(ours),
        "overdue": _healthy_nodes_past_max_age(ours),
        "halted": _halts_without_cause(ours),
        "spread": _cost_of_bad_nodes(ours),
        "timing": _untimely_rotations(ours),
        "dead": _evictions_of_living_pods(ours),
        "detached": misused_detaches(ours),
        "balancer": load_balancer_faults(ours),
        "replica": lost_last_replicas(ours),
        "evicted": long_outages_after_evictions(ours),
        "neighbour": neighbours_lost_to_successors(ours),
        "returned": needless_returns(ours),
        "launched": _launch_loops(ours),
        "advice": _failed_advice(ours),
    }
    return [f"{rule}: {text}" for rule, found in rules.items() for text in found]


def _last_window(cluster: Cluster, deadline: datetime) -> Period:
    """Return the usable part of the last window in which a rotation can start and finish by the deadline."""
    pulls = cluster.features.get("prePull", {}).get("enabled", False)
    last_start = deadline - (cluster.grace or HOUR) - (27 if pulls else 17) * MINUTE
    last_start -= cluster.deregistration
    start, end = max(each for each in cluster.windows if each.start + MINUTE <= last_start)
    return Period(start, min(end, last_start))


def _is_last_chance(run: Timeline, drain: Drain) -> bool:
    if _is_past_drift_deadline(run, drain):
        return True
    return drain.at >= _last_window(run.cluster, drain.deadline).start


def _is_past_drift_deadline(run: Timeline, drain: Drain) -> bool:
    claim = drain.claim[-1].obj
    drifted = condition_of(claim, "Drifted")
    if run.cluster.drift_deadline is None or drifted is None or not is_true(claim, "Drifted"):
        return False
    since = datetime.fromisoformat(drifted["lastTransitionTime"])
    return drain.at >= since + run.cluster.drift_deadline


def _forced_pods(ours: Timeline, alone: Timeline) -> Iterator[str]:
    anyway = {stop.app for stop in alone.stops if stop.forced}
    for stop in (stop for stop in ours.stops if stop.forced):
        drain = stop.by
        if isinstance(drain, Move):
            if not _is_failed_replacement(stop, drain):
                yield f"{stop} was evicted in spite of its do-not-disrupt"
            continue
        if not drain.rotated:
            continue
        # A repair has no other way to take a dead Pod off its bad node, if a PDB protects that Pod.
        if drain.node in ours.bad_nodes and not is_serving(stop.pod):
            continue
        if stop.app not in anyway and not _was_lasting(ours, stop, drain):
            yield f"{stop} was forced, and Karpenter alone forces no Pod of {stop.app}"
        # The graceful drain can open a PDB, so a forced Pod is not always foreseen.
        foreseen = ours.is_blocked(stop.pod, drain.at) and not ours.cluster.graceful_drain
        named = any(name_of(stop.pod) in each for each in ours.messages("LastChance"))
        # A Pod that is not Ready never blocks its own node, so it gets no Warning.
        if foreseen and is_serving(stop.pod) and not named:
            yield f"{stop} was forced, and no Warning named it"


def _is_failed_replacement(stop: Stop, move: Move) -> bool:
    """Return whether a return has evicted an unready Pod whose ``do-not-disrupt`` is only a duration."""
    is_new = time_of(stop.pod) >= move.at.replace(microsecond=0)
    is_timed = annotations_of(stop.pod)[DO_NOT_DISRUPT] != "true"
    return move.returned is not None and is_new and is_timed and not is_serving(stop.pod)


def _was_lasting(run: Timeline, stop: Stop, drain: Drain) -> bool:
    if stop.app in run.declared(LASTING):
        return True
    if is_protected(stop.pod, stop.at):
        return is_service(stop.pod) and is_protected(stop.pod, drain.deadline)
    (budget,) = run.before("PodDisruptionBudget", stop.at, stop.app)
    closed = datetime.fromisoformat(budget["status"]["conditions"][0]["lastTransitionTime"])
    return drain.at - closed >= 7 * DAY


def _lost_volumes(run: Timeline) -> Iterator[str]:
    for stop in run.stops:
        if stop.by.rotated and _has_local_volume(stop.pod):
            yield f"{stop} lost its local volume before the node's expiry"


def _killed_jobs(run: Timeline) -> Iterator[str]:
    for stop in (stop for stop in run.stops if stop.killed):
        drain = stop.by
        if isinstance(drain, Move):
            yield f"{stop} was killed, although a move leaves Jobs to Karpenter"
        elif drain.rotated and stop.forced:
            yield f"the protected {stop} was killed"
        elif drain.rotated and not _is_last_chance(run, drain) and not _ends_an_outage(run, drain):
            yield f"{stop} was killed before the node's last window"
        elif is_true(drain.claim[-1].obj, "DisruptionReason") and drain.node in _closed(
            run, drain.at, drain.pool
        ):
            yield f"{stop} was killed, because Karpenter consolidated the closed node"


def _ends_an_outage(run: Timeline, drain: Drain) -> bool:
    """Return whether the node is a bad one, on which a workload that is down has a Pod."""
    pods = [pod for pod in run.before("Pod", drain.at) if is_service(pod)]
    up = {namespace_of(pod) for pod in pods if is_serving(pod)}
    here = {namespace_of(pod) for pod in pods if node_of(pod) == drain.node}
    return drain.node in run.bad_nodes and not here <= up


def _closed(run: Timeline, at: datetime, pool: str) -> set[str]:
    closed = (node for node in run.before("Node", at) if _CLOSED in labels_of(node))
    for_jobs = (node for node in closed if f"{_CLOSED}-for" not in annotations_of(node))
    return {name_of(node) for node in for_jobs if pool_of(node) == pool}


def _healthy_nodes_that_expired(run: Timeline) -> Iterator[str]:
    """Yield each expired node whose last window had time for it, beside the rotations that took place."""
    for drain in (drain for drain in run.drains if drain.expired):
        window = _last_window(run.cluster, drain.deadline)
        if drain.claim[0].at >= window.start:
            continue
        rotations = (each for each in run.drains if each.rotated and each.pool == drain.pool)
        others = sum(window.start <= each.at <= window.end for each in rotations)
        returns = (each for each in run.moves if each.returned and each.pool == drain.pool)
        others += sum(window.start <= each.at <= window.end for each in returns)
        free = _time_without_obstacle(run, drain, window)
        if free > (others + 1) * _TURN:
            yield f"{drain} expired, although its Pods were healthy for {free} of its last window"


def _healthy_nodes_past_max_age(run: Timeline) -> Iterator[str]:
    """Yield each node that exceeded ``maxAge``, although its last window before that age was undisturbed."""
    cluster = run.cluster
    for drain in run.drains if cluster.has_max_age else ():
        limit = drain.deadline - cluster.reserve
        if drain.at <= limit:
            continue
        window = _last_window(cluster, limit)
        if drain.claim[0].at >= window.start or _has_reason_to_wait(run, drain, window):
            continue
        rotations = (each for each in run.drains if each.rotated and each.pool == drain.pool)
        others = sum(window.start <= each.at <= window.end for each in rotations)
        free = _time_without_obstacle(run, drain, window)
        if free > (others + 1) * _TURN:
            yield f"{drain} exceeded maxAge, although its Pods were healthy for {free} of its window"


def _has_reason_to_wait(run: Timeline, drain: Drain, window: Period) -> bool:
    """Return whether the node had an obstacle that a last chance would override, but ``maxAge`` does not."""
    returns = (each.at for each in run.moves if each.returned and each.pool == drain.pool)
    if any(window.start - 8 * DAY <= at <= window.end for at in returns):
        return True
    for number in range((window.end - window.start) // _SAMPLE + 1):
        at = window.start + number * _SAMPLE
        pods = (pod for pod in run.before("Pod", at) if node_of(pod) == drain.node)
        if any(is_work(pod) and not is_service(pod) for pod in pods):
            return True
        if _broken(run, at, drain.pool):
            return True
    return False


def _time_without_obstacle(run: Timeline, drain: Drain, window: Period) -> timedelta:
    node = drain.node
    free, closable = timedelta(0), window.start + _SAMPLE
    for number in range(1, (window.end - window.start) // _SAMPLE + 1):
        at = window.start + number * _SAMPLE
        if (closed := _closed(run, at, drain.pool)) and node not in closed:
            closable = at + _SAMPLE
        pods = [pod for pod in run.before("Pod", at) if node_of(pod) == node and is_work(pod)]
        # Closing the node would have kept a later Job away, so such a Job is no excuse.
        pods = [pod for pod in pods if is_service(pod) or time_of(pod) <= closable]
        short = _short_of_pods(run, at)
        if run.is_halted(at, drain.pool) or waits_after_returns(run, drain, window, at):
            continue
        if any(move.node == node and move.at < at <= move.end for move in run.moves):
            continue
        if not any(
            is_terminating(pod)
            or run.is_blocked(pod, at)
            or namespace_of(pod) in short
            or _has_local_volume(pod)
            for pod in pods
        ):
            free += _SAMPLE
    return free


def _has_local_volume(pod: Obj) -> bool:
    """Return whether a drain destroys the Pod's data. Every volume in the catalogue is a local one."""
    return any("persistentVolumeClaim" in each for each in pod["spec"].get("volumes", ()))


def _short_of_pods(run: Timeline, at: datetime) -> set[str]:
    """Return the workloads that have a Pod that is not Ready."""
    pods = run.before("Pod", at)
    return {namespace_of(pod) for pod in pods if is_work(pod) and not is_serving(pod)}


def _broken(run: Timeline, at: datetime, pool: str) -> set[str]:
    """Return the NodePool's workloads with a Pod that cannot start, although they have run before."""
    worked = {_workload_of(life[0].obj) for life in run.lives("Pod") if life.first(is_serving)}
    pods = (pod for pod in run.before("Pod", at) if is_work(pod) and not is_serving(pod))
    pods = (pod for pod in pods if may_run_in(pod, pool))
    return {_workload_of(pod) for pod in pods if at - time_of(pod) > 10 * MINUTE} & worked


def _workload_of(pod: Obj) -> str:
    return labels_of(pod).get("app", "")


def _halts_without_cause(run: Timeline) -> Iterator[str]:
    for pool in run.cluster.pools:
        yield from _halts_of_pool_without_cause(run, pool)


def _halts_of_pool_without_cause(run: Timeline, pool: str) -> Iterator[str]:
    """Yield a halt that begins without a cause, or that costs a whole window after its cause has ended."""
    bad_nodes = [life for life in run.bad_nodes.values() if pool_of(life[-1].obj) == pool]

    def has_bad_node(at: datetime) -> bool:
        return any(life.before(at) for life in bad_nodes) or run.launches_bad_nodes(at, pool)

    def has_cause(at: datetime) -> bool:
        return has_bad_node(at) or bool(_broken(run, at, pool))

    for at in sorted({change.at for change in run.pool(pool)}):
        begins = not run.is_halted(at, pool) and run.is_halted(at + timedelta.resolution, pool)
        if begins and not has_bad_node(at):
            yield f"NodePool {pool} was halted on {at:%a %d %b %H:%M}, although its nodes were good"
    for start, end in (each for each in run.cluster.windows if each.end < run.cluster.end):
        if all(run.is_halted(at, pool) and not has_cause(at) for at in (start, end)):
            yield f"NodePool {pool} was still halted on {start:%a %d %b}, although nothing was broken"
            return


def nodes_lost_to_bad_nodes(run: Timeline) -> list[Drain]:
    """Return the rotations that stopped a healthy Pod whose replacement was then broken by its node."""
    pods = (life[-1].obj for life in run.lives("Pod"))
    on_bad_nodes = (pod for pod in pods if is_service(pod) and node_of(pod) in run.bad_nodes)
    victims = [pod for pod in on_bad_nodes if _was_doomed(run.bad_nodes[node_of(pod)][-1].obj, pod)]

    def replaces(pod: Obj, stop: Stop) -> bool:
        during = stop.by.at - MINUTE <= time_of(pod) <= stop.at + MINUTE
        return during and namespace_of(pod) == stop.app

    stops = (stop for stop in run.stops if stop.by.rotated and _is_healthy(stop.pod))
    lost = (stop.by.node for stop in stops if any(replaces(pod, stop) for pod in victims))
    drains = {drain.node: drain for drain in run.drains}
    return [drains[node] for node in dict.fromkeys(lost)]


def _was_doomed(node: Obj, pod: Obj) -> bool:
    """Return whether the Node breaks the Pod, and a soak could have shown that before the Pod's creation."""
    hidden_until = annotations_of(node).get(DORMANT)
    if hidden_until is not None and time_of(pod) < datetime.fromisoformat(hidden_until):
        return False
    return breaks(node, pod)


def _is_healthy(pod: Obj) -> bool:
    """Return whether the Pod is Ready, and not just between two of its hundreds of crashes."""
    states = pod["status"].get("containerStatuses", ())
    return is_serving(pod) and all(each["restartCount"] < 100 for each in states)


def _cost_of_bad_nodes(run: Timeline) -> Iterator[str]:
    all_lost = nodes_lost_to_bad_nodes(run)
    for pool in run.cluster.pools:
        bad_nodes = (life[-1].obj for life in run.bad_nodes.values())
        allowed = run.cluster.failure_threshold
        # One workload that fails late, or beside healthy ones, does not prove that the node is at fault.
        if not any(pool_of(e) == pool and READY_AFTER in annotations_of(e) for e in bad_nodes):
            allowed += 1
        lost = [drain for drain in all_lost if drain.pool == pool]
        if len(lost) > allowed:
            yield f"a bad revision cost {len(lost)} nodes: {', '.join(map(str, lost))}"


def _untimely_rotations(run: Timeline) -> Iterator[str]:
    """Yield each rotation that started outside the windows, or that gained nothing."""
    cluster = run.cluster
    for attempt in unrequested_starts_outside_windows(run):
        if not _is_repair(run, attempt) and not _frees_a_dead_pod(run, attempt):
            when = f"{attempt.at:%a %d %b %H:%M}"
            yield f"the rotation of NodeClaim {attempt.claim} started outside the windows, on {when}"
    for drain in (drain for drain in run.drains if drain.rotated):
        started = _start_of(run, drain)
        if _was_requested_now(run, drain, started):
            continue
        window = max(each for each in cluster.windows if each.start <= started)
        may_follow_drift = cluster.features.get("rotateDrifted") or run.is_halted(
            started, drain.pool
        )
        if may_follow_drift and is_true(drain.claim[-1].obj, "Drifted"):
            continue
        ages = [cluster.expire_after]
        if cluster.has_max_age:
            ages.append(cluster.lifetime)
        if drain.claim[0].at >= window.start:
            yield f"{drain} was rotated in the window of its creation"
        elif all(_gains_nothing(cluster, drain, window, age) for age in ages):
            yield f"{drain} was rotated early, although its successor has the same last window"


def _was_requested_now(run: Timeline, drain: Drain, started: datetime) -> bool:
    claim = name_of(drain.claim[0].obj)
    at_the_start = (change.obj for change in run.pool(drain.pool) if change.at == started)
    return any(is_requested_now(pool, claim, started) for pool in at_the_start)


def _gains_nothing(cluster: Cluster, drain: Drain, window: Period, age: timedelta) -> bool:
    """Return whether the node had a later window before this age, and its successor has no later one."""
    created = drain.deadline - cluster.expire_after
    own = _last_window(cluster, created + age).start
    return window.start < own and _last_window(cluster, drain.at + age).start <= own


def unrequested_starts_outside_windows(run: Timeline) -> list[Attempt]:
    """Return the rotations that started outside the windows without ``rotate --now``, including repairs."""
    found = []
    for attempt in run.attempts:
        if any(start <= attempt.at < end for start, end in run.cluster.windows):
            continue
        if not is_requested_now(attempt.pool, attempt.claim, attempt.at):
            found.append(attempt)
    return found


def _is_repair(run: Timeline, attempt: Attempt) -> bool:
    """Return whether the node was bad and Drifted, and a Pod had failed on it.

    The rule knows the faults of the run, and does not read what noderotation has recorded about a repair.
    """
    # The change that lets the rotation start can have the same time as the start.
    (claims,) = (life for life in run.lives("NodeClaim") if name_of(life[0].obj) == attempt.claim)
    *_, claim = (each.obj for each in claims if each.at <= attempt.at)
    name = claim.get("status", {}).get("nodeName")
    if name not in run.bad_nodes or not is_true(claim, "Drifted"):
        return False
    spoiled = run.bad_nodes[name].first(is_bad)
    if spoiled is None or spoiled.at > attempt.at:
        return False
    for life in (life for life in run.lives("Pod") if node_of(life[-1].obj) == name):
        versions = [each.obj for each in life if spoiled.at <= each.at <= attempt.at]
        versions += filter(None, [life.before(spoiled.at)])
        if any(node_of(pod) and fails_because_of(spoiled.obj, pod) for pod in versions):
            return True
    return False


def _frees_a_dead_pod(run: Timeline, attempt: Attempt) -> bool:
    """Return whether the node was Drifted, and a PDB kept a dead Pod there that may need the new image.

    That is the known exception to the windows, which ``healthy_pods_stopped_by_day`` counts.
    """
    moment = attempt.at + timedelta.resolution
    (claim,) = (each for each in run.before("NodeClaim", moment) if name_of(each) == attempt.claim)
    budgets = run.before("PodDisruptionBudget", moment)
    closed = {
        namespace_of(each)
        for each in budgets
        if not each["status"]["disruptionsAllowed"]
        and each["spec"].get("unhealthyPodEvictionPolicy") != "AlwaysAllow"
    }
    pods = (pod for pod in run.before("Pod", moment) if namespace_of(pod) in closed)
    hosts = {node_of(pod) for pod in pods if is_service(pod) and not is_serving(pod)}
    return is_true(claim, "Drifted") and claim["status"].get("nodeName") in hosts


def healthy_pods_stopped_by_day(run: Timeline) -> list[Stop]:
    """Return the Ready Pods that were stopped by rotations which started outside the windows, unrequested."""
    starts = {each.claim: each.at for each in unrequested_starts_outside_windows(run)}
    found = []
    for stop in run.stops:
        started = starts.get(name_of(stop.by.claim[0].obj))
        is_ours = isinstance(stop.by, Move) or stop.by.rotated
        if started is not None and started <= stop.at and is_ours and is_serving(stop.pod):
            found.append(stop)
    return found


def _evictions_of_living_pods(run: Timeline) -> Iterator[str]:
    """Yield each eviction outside a move whose Pod was Ready or young, or whose node was not Drifted."""
    for eviction in run.evictions_without_a_move:
        versions = (e.obj for e in run.life_of("Pod", eviction.uid) if e.at <= eviction.at)
        *_, pod = (each for each in versions if not is_terminating(each))
        claims = run.before("NodeClaim", eviction.at + timedelta.resolution)
        drifted = {e["status"].get("nodeName") for e in claims if is_true(e, "Drifted")}
        what = f"Pod {name_of(pod)} was evicted outside a move on {eviction.at:%a %d %b %H:%M}"
        if is_serving(pod) or eviction.at - time_of(pod) < _RECOVERY_TIMEOUT:
            yield f"{what}, although it was not dead"
        elif node_of(pod) not in drifted:
            yield f"{what}, although its node was not Drifted"
        elif not any(name_of(pod) in each for each in run.messages("DeadPodEvicted")):
            yield f"{what}, and no Event said why"


def _launch_loops(run: Timeline) -> Iterator[str]:
    """Yield an hour in which noderotation caused more launches than the NodePool's size justifies."""
    changes = [
        Change(each.at.timestamp(), each.revision, each.resource.kind, each.type, each.obj)
        for each in run.changes
        if each.resource.kind in {"NodePool", "NodeClaim", "Node"}
    ]
    for pool in run.cluster.pools:
        yield from excessive_launches(changes, pool)


def _failed_advice(run: Timeline) -> Iterator[str]:
    for command in run.commands:
        if command.error:
            yield f"`{command.text}` failed on {command.at:%a %d %b %H:%M}: {command.error}"


def _start_of(run: Timeline, drain: Drain) -> datetime:
    """Return when the NodePool last began to name the NodeClaim as an active rotation."""
    pool = run.pool(drain.pool)
    name, started, was_named = name_of(drain.claim[0].obj), drain.at, False
    for change in (change for change in pool if change.at <= drain.at):
        annotations = annotations_of(change.obj).items()
        named = any(key.endswith("active-rotation") and value == name for key, value in annotations)
        if named and not was_named:
            started = change.at
        was_named = named
    return started
