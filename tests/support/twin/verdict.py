"""The rules that hold in every cluster. They read only the history, and use no code of ``hooks``."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from itertools import combinations

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    name_of,
    namespace_of,
)
from noderotation.simulator.cluster.store.storage import StoreEvent
from noderotation.simulator.verdict.convergence import excessive_writes
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.launches import excessive_launches
from noderotation.simulator.verdict.queries import CLOSED, anchors
from noderotation.simulator.verdict.windows import is_requested_now
from tests.support.twin.clusters import DAY, MINUTE, Cluster, Group, Period
from tests.support.twin.deadline_rules import (
    closed_for_jobs,
    has_local_volume,
    healthy_nodes_past_max_age,
    healthy_nodes_that_expired,
)
from tests.support.twin.detach_rules import has_ready_replacement, misused_detaches
from tests.support.twin.feature_rules import load_balancer_faults, lost_last_replicas
from tests.support.twin.measures import explained_outages, outages
from tests.support.twin.move_rules import (
    long_outages_after_evictions,
    needless_returns,
    neighbours_lost_to_successors,
)
from tests.support.twin.timeline import (
    DO_NOT_DISRUPT,
    DORMANT,
    LASTING,
    NEEDS,
    OWN_ALARM,
    Attempt,
    Cause,
    Drain,
    Life,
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

_RECOVERY_TIMEOUT = 15 * MINUTE
_HALF_AN_HOUR = 30 * MINUTE
_TIME_TO_COME_UP = 5 * MINUTE
"""By how much the same outage can differ between two runs, because a Pod waits for a node in one."""
_PROVISIONING = timedelta(seconds=15)
"""How soon after an eviction Karpenter launches a node for the Pod's replacement."""


def breaches(ours: Timeline, alone: Timeline) -> list[str]:
    """Return every breach of a rule in the run with noderotation."""
    rules = {
        "forced": _forced_pods(ours, alone),
        "lost": _lost_volumes(ours),
        "killed": _killed_jobs(ours),
        "expired": healthy_nodes_that_expired(ours),
        "overdue": healthy_nodes_past_max_age(ours),
        "halted": _halts_without_cause(ours),
        "spread": _cost_of_bad_nodes(ours),
        "timing": _untimely_rotations(ours),
        "dead": _evictions_of_living_pods(ours),
        "prolonged": prolonged_outages(ours, alone),
        "unpaged": _dead_pods_without_a_page(ours),
        "detached": misused_detaches(ours),
        "balancer": load_balancer_faults(ours),
        "replica": lost_last_replicas(ours),
        "evicted": long_outages_after_evictions(ours),
        "neighbour": neighbours_lost_to_successors(ours),
        "returned": needless_returns(ours),
        "launched": launch_loops(ours),
        "writes": _write_loops(ours),
        "advice": _failed_advice(ours),
    }
    return [f"{rule}: {text}" for rule, found in rules.items() for text in found]


def _has_waited_long_enough(run: Timeline, job: Obj, drain: Drain) -> bool:
    """Return whether the node is in its last window, or is past its drift deadline with an old Job.

    That Job must have outlasted an earlier window. See rule 2 of docs/reference/safety.md#workload-safety.
    """
    claim = drain.claim[-1].obj
    if run.is_in_last_window(claim, drain.at):
        return True
    has_outlasted_a_window = any(time_of(job) < e.end <= drain.at for e in run.cluster.windows)
    return has_outlasted_a_window and run.is_past_drift_deadline(claim, drain.at)


def _forced_pods(ours: Timeline, alone: Timeline) -> Iterator[str]:
    """Yield each Pod that a rotation has forced, unless Karpenter would have had to force it too.

    See rule 1 of docs/reference/safety.md#workload-safety.
    """
    anyway = {stop.app for stop in alone.stops if stop.forced}
    for stop in (stop for stop in ours.stops if stop.forced):
        drain = stop.by
        if isinstance(drain, Move):
            if not _is_failed_replacement(stop, drain):
                yield f"{stop} was evicted in spite of its do-not-disrupt"
            continue
        if not drain.rotated:
            continue
        if _had_no_way_back(ours, stop, drain):
            continue
        if stop.app not in anyway and not _was_lasting(ours, stop, drain):
            yield f"{stop} was forced, and Karpenter alone forces no Pod of {stop.app}"
        foreseen = ours.is_blocked(stop.pod, drain.at) and not _may_get_a_second_pod(ours, stop)
        named = any(name_of(stop.pod) in each for each in ours.messages("LastChance"))
        # A Pod that is not Ready never blocks its own node, so it gets no Warning.
        if foreseen and is_serving(stop.pod) and not named:
            yield f"{stop} was forced, and no Warning named it"


def _may_get_a_second_pod(run: Timeline, stop: Stop) -> bool:
    """Return whether the graceful drain was expected to open the PDB of a Deployment's only Pod.

    Such a PDB does not block a rotation. See docs/reference/safety.md#nodes-that-are-skipped.
    """
    if not run.cluster.graceful_drain or is_protected(stop.pod, stop.at):
        return False
    return any(
        each["spec"]["replicas"] == 1 for each in run.before("Deployment", stop.at, stop.app)
    )


def _had_no_way_back(run: Timeline, stop: Stop, drain: Drain) -> bool:
    """Return whether a PDB closed in mid-drain, because another Pod's replacement could not pull its image.

    Only ``MoveFirst`` can go back then. See docs/reference/safety.md#other-settings.
    """
    if run.cluster.moves_first or run.is_blocked(stop.pod, drain.at):
        return False
    pods = run.before("Pod", stop.at, stop.app)
    began = drain.at.replace(microsecond=0)
    return any(time_of(pod) >= began and is_pull_failing(pod) for pod in pods)


def _is_failed_replacement(stop: Stop, move: Move) -> bool:
    """Return whether a return has evicted a failed Pod whose ``do-not-disrupt`` is only a duration.

    See docs/reference/safety.md#going-back.
    """
    is_new = time_of(stop.pod) >= move.at.replace(microsecond=0)
    is_timed = annotations_of(stop.pod)[DO_NOT_DISRUPT] != "true"
    return stop.app in move.failed and is_new and is_timed and not is_serving(stop.pod)


def _was_lasting(run: Timeline, stop: Stop, drain: Drain) -> bool:
    """Return whether the Pod's blocker was permanent, or had lasted for so long that it looked permanent.

    See docs/reference/safety.md#the-last-chance and docs/evaluate.md#nodes-still-expire.
    """
    if stop.app in run.declared(LASTING):
        return True
    if is_protected(stop.pod, stop.at):
        return is_service(stop.pod) and is_protected(stop.pod, drain.deadline)
    (budget,) = run.before("PodDisruptionBudget", stop.at, stop.app)
    closed = datetime.fromisoformat(budget["status"]["conditions"][0]["lastTransitionTime"])
    return drain.at - closed >= 7 * DAY


def _lost_volumes(run: Timeline) -> Iterator[str]:
    for stop in run.stops:
        if stop.by.rotated and has_local_volume(stop.pod):
            yield f"{stop} lost its local volume before the node's expiry"


def _killed_jobs(run: Timeline) -> Iterator[str]:
    for stop in (stop for stop in run.stops if stop.killed):
        drain = stop.by
        if isinstance(drain, Move):
            yield f"{stop} was killed, although a move leaves Jobs to Karpenter"
        elif drain.rotated and stop.forced:
            yield f"the protected {stop} was killed"
        elif drain.rotated:
            if not _has_waited_long_enough(run, stop.pod, drain):
                yield f"{stop} was killed before the node's last window"
        elif is_true(drain.claim[-1].obj, "DisruptionReason") and drain.node in closed_for_jobs(
            run, drain.at, drain.pool
        ):
            yield f"{stop} was killed, because Karpenter consolidated the closed node"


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
    """Yield a halt that begins without a cause, or that costs a whole window after its cause has ended.

    A halt lasts while a workload is broken. See docs/reference/safety.md#halt-and-resume.
    """
    bad_nodes = [life for life in run.bad_nodes.values() if pool_of(life[-1].obj) == pool]

    def has_bad_node(at: datetime) -> bool:
        return any(life.before(at) for life in bad_nodes) or run.launches_bad_nodes(at, pool)

    def has_cause(at: datetime) -> bool:
        return has_bad_node(at) or bool(_broken(run, at, pool))

    for at in sorted({change.at for change in run.pool(pool)}):
        begins = not run.is_halted(at, pool) and run.is_halted(at + timedelta.resolution, pool)
        if not begins or has_bad_node(at):
            continue
        limits = (_is_only_witness_down, _has_no_comparison, _has_long_lacked_the_registry)
        if not any(applies(run, pool, at) for applies in limits):
            yield f"NodePool {pool} was halted on {at:%a %d %b %H:%M}, although its nodes were good"
    for start, end in (each for each in run.cluster.windows if each.end < run.cluster.end):
        if all(run.is_halted(at, pool) and not has_cause(at) for at in (start, end)):
            yield f"NodePool {pool} was still halted on {start:%a %d %b}, although nothing was broken"
            return


def _has_no_comparison(run: Timeline, pool: str, at: datetime) -> bool:
    """Return whether two healthy workloads have gone down together, and no old node is left to compare with.

    See docs/reference/safety.md#limits-of-a-rollout.
    """
    claims = (each for each in run.before("NodeClaim", at) if pool_of(each) == pool)
    if any(is_true(each, "Drifted") for each in claims):
        return False
    crashed = (each for each in explained_outages(run) if each.cause is Cause.CRASH)
    return sum(each.period.start <= at <= each.period.end for each in crashed) > 1


def _has_long_lacked_the_registry(run: Timeline, pool: str, at: datetime) -> bool:
    """Return whether two Pods on new nodes have failed to pull for half an hour, while old nodes are left.

    A bad image can look just the same. See docs/reference/safety.md#limits-of-a-rollout.
    """
    claims = [each for each in run.before("NodeClaim", at) if pool_of(each) == pool]
    new = {e.get("status", {}).get("nodeName") for e in claims if not is_true(e, "Drifted")}
    pods = (pod for pod in run.before("Pod", at) if node_of(pod) in new and is_pull_failing(pod))
    has_old_nodes = any(is_true(each, "Drifted") for each in claims)
    return has_old_nodes and sum(at - time_of(pod) >= 30 * MINUTE for pod in pods) > 1


def _is_only_witness_down(run: Timeline, pool: str, at: datetime) -> bool:
    """Return whether a drained canary's Pod hangs on a new revision, on which no other Pod works.

    Without a way back, that one Pod is enough, even if it can start on no node. See
    docs/reference/safety.md#halt-and-resume.
    """
    if run.cluster.moves_first:
        return False
    claims = (each for each in run.before("NodeClaim", at) if pool_of(each) == pool)
    new = {e.get("status", {}).get("nodeName") for e in claims if not is_true(e, "Drifted")}
    pods = [pod for pod in run.before("Pod", at) if is_service(pod) and node_of(pod) in new]
    if any(map(is_serving, pods)):
        return False
    hanging = {namespace_of(e) for e in pods if annotations_of(e).get(READY_AFTER) == "never"}
    stops = (stop for stop in run.stops if stop.by.rotated and stop.at <= at)
    drained = (stop for stop in stops if is_true(stop.by.claim[-1].obj, "Drifted"))
    return any(stop.app in hanging and is_serving(stop.pod) for stop in drained)


def nodes_lost_to_bad_nodes(run: Timeline) -> list[Drain]:
    """Return the rotations that stopped a healthy Pod whose replacement was then broken by its node."""
    pods = (life for life in run.lives("Pod") if is_service(life[-1].obj))
    on_bad_nodes = (life for life in pods if node_of(life[-1].obj) in run.bad_nodes)
    victims = [life for life in on_bad_nodes if _was_doomed(run, life[-1].obj)]

    def replaces(life: Life, stop: Stop) -> bool:
        pod = life[-1].obj
        during = stop.by.at - MINUTE <= time_of(pod) <= stop.at + MINUTE
        if not during or namespace_of(pod) != stop.app:
            return False
        return _must_await_a_soak(run, stop.by) or not _worked_until_the_fault(run, life)

    stops = (stop for stop in run.stops if stop.by.rotated and _is_healthy(stop.pod))
    lost = (stop.by.node for stop in stops if any(replaces(life, stop) for life in victims))
    drains = {drain.node: drain for drain in run.drains}
    return [drains[node] for node in dict.fromkeys(lost)]


def _was_doomed(run: Timeline, pod: Obj) -> bool:
    """Return whether its Node breaks the Pod, and a soak could have shown that before the Pod's creation.

    A soak misses a fault if its day is quiet. See docs/evaluate.md#a-bad-image-can-get-through.
    """
    node = run.bad_nodes[node_of(pod)][-1].obj
    hidden_until = annotations_of(node).get(DORMANT)
    if hidden_until is not None and time_of(pod) < datetime.fromisoformat(hidden_until):
        return False
    return breaks(node, pod)


def _worked_until_the_fault(run: Timeline, pod: Life) -> bool:
    """Return whether the Pod was Ready on its node before any node of the NodePool showed a fault.

    Without a soak, an image that fails only under the day's load can reach every node in one night. See
    docs/reference/safety.md#limits-of-a-rollout.
    """
    pool = pool_of(run.bad_nodes[node_of(pod[-1].obj)][0].obj)
    ready = pod.first(is_serving)
    if ready is None:
        return False
    return not any(is_bad(e) and pool_of(e) == pool for e in run.before("Node", ready.at))


def _must_await_a_soak(run: Timeline, rotation: Drain | Move) -> bool:
    """Return whether the policy has ``drift.soak``, and the node was not due for its age.

    The soak delays no such node. See docs/reference/safety.md#the-drift-soak.
    """
    cluster = run.cluster
    if not cluster.has_soak:
        return False
    created = time_of(rotation.claim[0].obj)
    due = cluster.last_window(created + (cluster.max_age or cluster.lifetime)).start
    if cluster.spec["ageThreshold"] == "calendar" and cluster.max_age is None:
        due = min(due, created + cluster.lifetime - min(7 * DAY, cluster.lifetime / 4))
    return rotation.at < due


def _is_healthy(pod: Obj) -> bool:
    """Return whether the Pod is Ready, and not just between two of its hundreds of crashes.

    Pods that were already crashing can hide a bad image. See docs/reference/safety.md#limits-of-a-rollout.
    """
    states = pod["status"].get("containerStatuses", ())
    return is_serving(pod) and all(each["restartCount"] < 100 for each in states)


def _cost_of_bad_nodes(run: Timeline) -> Iterator[str]:
    """Yield each NodePool in which a bad revision has cost more than ``failureThreshold`` healthy nodes.

    A fault that shows late, or only for some workloads, may cost one more. See rule 4 of
    docs/reference/safety.md#workload-safety.
    """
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
    """Yield each rotation that started outside the windows, or that gained nothing.

    A user's request needs neither (docs/guides/commands.md#rotate-outside-the-windows). The rotation of a
    Drifted node gains its image under ``rotateDrifted``.
    """
    cluster = run.cluster
    for attempt in unrequested_starts_outside_windows(run):
        when = f"{attempt.at:%a %d %b %H:%M}"
        yield f"the rotation of NodeClaim {attempt.claim} started outside the windows, on {when}"
    for drain in (drain for drain in run.drains if drain.rotated):
        started = _attempt_of(run, drain).at
        if _was_requested_now(run, drain, started):
            continue
        window = max(each for each in cluster.windows if each.start <= started)
        if cluster.spec["rotateDrifted"] and is_true(drain.claim[-1].obj, "Drifted"):
            continue
        ages = filter(None, (cluster.lifetime, cluster.max_age))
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
    created = drain.deadline - cluster.lifetime
    own = cluster.last_window(created + age).start
    return window.start < own and cluster.last_window(drain.at + age).start <= own


def unrequested_starts_outside_windows(run: Timeline) -> list[Attempt]:
    """Return the rotations that started outside the windows without ``rotate --now``."""
    found = []
    for attempt in run.attempts:
        if any(start <= attempt.at < end for start, end in run.cluster.windows):
            continue
        if not is_requested_now(attempt.pool, attempt.claim, attempt.at):
            found.append(attempt)
    return found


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
    """Yield each removal outside a move whose Pod was Ready or young, or whose node was not Drifted."""
    for eviction in run.evictions_without_a_move:
        versions = (e.obj for e in run.life_of("Pod", eviction.uid) if e.at <= eviction.at)
        *_, pod = (each for each in versions if not is_terminating(each))
        claims = run.before("NodeClaim", eviction.at + timedelta.resolution)
        drifted = {e["status"].get("nodeName") for e in claims if is_true(e, "Drifted")}
        what = f"Pod {name_of(pod)} was evicted outside a move on {eviction.at:%a %d %b %H:%M}"
        is_living = is_serving(pod) and not has_ready_replacement(run, pod, eviction.at)
        if is_living or eviction.at - time_of(pod) < _RECOVERY_TIMEOUT:
            yield f"{what}, although it was not dead"
        elif node_of(pod) not in drifted:
            yield f"{what}, although its node was not Drifted"
        elif not any(name_of(pod) in each for each in run.messages("DeadPodEvicted")):
            yield f"{what}, and no Event said why"


def prolonged_outages(ours: Timeline, alone: Timeline) -> Iterator[str]:
    """Yield each outage that outlasted stock Karpenter's after noderotation had removed a Pod during it.

    Only a cluster without a bad node has the same outages in both runs.
    """
    if ours.bad_nodes:
        return
    theirs = list(outages(alone))
    for outage in (each for each in explained_outages(ours) if each.cause is Cause.CRASH):
        start, end = outage.period
        own = (each for each in ours.evictions if each.accepted and each.app == outage.app)
        if not any(start <= each.at < end for each in own):
            continue
        ends = (e.end for app, e in theirs if app == outage.app and e.start < end and start < e.end)
        if end - max(ends, default=start) > _TIME_TO_COME_UP:
            yield f"{outage}, and noderotation removed one of its Pods meanwhile"


def _dead_pods_without_a_page(run: Timeline) -> Iterator[str]:
    """Yield when two Pods had first been dead on bad nodes for half an hour, if noderotation never paged."""
    has_new_image = run.cluster.group in {Group.BAD_IMAGE, Group.LISTED_BUDGETS}
    if not has_new_image or any(e.alert != OWN_ALARM for e in run.pages):
        return
    lasting = sorted(
        Period(start + _HALF_AN_HOUR, end)
        for start, end in _deaths_on_bad_nodes(run)
        if end - start >= _HALF_AN_HOUR
    )
    for earlier, later in combinations(lasting, 2):
        if later.start <= earlier.end:
            yield f"two Pods had been dead on bad nodes for half an hour on {later.start:%a %d %b %H:%M}"
            return


def _deaths_on_bad_nodes(run: Timeline) -> Iterator[Period]:
    """Yield each period in which a Pod of a healthy service was not Ready on a node that breaks it."""
    healthy = {app for app, number in run.declared(NEEDS).items() if int(number)}
    for life in run.lives("Pod"):
        pod = life[-1].obj
        node = run.bad_nodes.get(node_of(pod))
        spoiled = None if node is None else node.first(is_bad)
        if node is None or spoiled is None or namespace_of(pod) not in healthy:
            continue
        if not is_service(pod) or not breaks(node[-1].obj, pod) or _is_past_trial(run, spoiled):
            continue
        since = None
        for change in (each for each in life if node_of(each.obj)):
            is_dead = not is_serving(change.obj) and not is_terminating(change.obj)
            if is_dead and change.type != "DELETED":
                since = since or max(change.at, spoiled.at)
            elif since is not None:
                yield Period(since, change.at)
                since = None
        if since is not None:
            yield Period(since, run.cluster.end)


def _is_past_trial(run: Timeline, spoiled: StoreEvent) -> bool:
    """Return whether the Node got its fault when all nodes had the image, and one had for over a day.

    See docs/reference/safety.md#limits-of-a-rollout.
    """
    claims = [e for e in run.before("NodeClaim", spoiled.at) if pool_of(e) == pool_of(spoiled.obj)]
    if any(is_true(each, "Drifted") for each in claims):
        return False
    return any(spoiled.at - time_of(each) > DAY for each in claims)


def launch_loops(run: Timeline) -> Iterator[str]:
    """Yield an hour in which noderotation caused more launches than the NodePool's size justifies."""
    changes = []
    for each in run.changes:
        kind, how = each.resource.kind, each.type
        if kind == "NodeClaim" and how == "ADDED" and _follows_a_consolidation(run, each):
            # Only an addition counts as a launch.
            how = "MODIFIED"
        if kind in {"NodePool", "NodeClaim", "Node"}:
            changes.append(Change(each.at.timestamp(), each.revision, kind, how, each.obj))
    for pool in run.cluster.pools:
        yield from excessive_launches(changes, pool)


def _write_loops(run: Timeline) -> Iterator[str]:
    for pool in run.cluster.pools:
        yield from excessive_writes(run.history(), pool)


def _follows_a_consolidation(run: Timeline, launch: StoreEvent) -> bool:
    """Return whether Karpenter has just consolidated a node that noderotation had nothing to do with.

    The simulated consolidation can loop by itself. See tests/simulated/twin/README.md.
    """
    pool = pool_of(launch.obj)
    if anchors(run.pool(pool).before(launch.at)):
        return False
    for drain in run.drains:
        is_recent = timedelta(0) <= launch.at - drain.at <= _PROVISIONING
        if is_recent and drain.pool == pool and drain.disruption == "Underutilized":
            (node,) = (life for life in run.lives("Node") if name_of(life[0].obj) == drain.node)
            return node.first(lambda each: CLOSED in labels_of(each)) is None
    return False


def _failed_advice(run: Timeline) -> Iterator[str]:
    for command in run.commands:
        if command.error:
            yield f"`{command.text}` failed on {command.at:%a %d %b %H:%M}: {command.error}"


def _attempt_of(run: Timeline, drain: Drain) -> Attempt:
    """Return the start of the rotation that has ended with the drain."""
    name = name_of(drain.claim[0].obj)
    *_, last = (each for each in run.attempts if each.claim == name and each.at <= drain.at)
    return last
