"""The rules of the verdict that concern load balancers and ``protectLastReplica``."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import Obj, labels_of, name_of, namespace_of, uid_of
from tests.support.twin.clusters import MINUTE
from tests.support.twin.timeline import Drain, Move, Timeline, is_serving, node_of

_EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
_TIMEOUT = 10 * MINUTE
"""The graceful drain's default ``rolloutTimeout``, after which it lets a Deployment's last Pod be evicted.

See docs/guides/drain.md#several-replicas.
"""


def _is_taken_out(node: Obj | None) -> bool:
    return node is not None and labels_of(node).get(_EXCLUDED) == "noderotation"


def _is_being_emptied(run: Timeline, node: str, at: datetime) -> bool:
    """Return whether a move of the Node's Pods, or the Node's drain, is in progress.

    The simulation takes no time, so a move that has only dead Pods to evict progresses as soon as it begins.
    """
    is_moving = any(move.node == node and move.at <= at <= move.end for move in run.moves)
    return is_moving or any(drain.node == node and drain.at <= at for drain in run.drains)


def _has_a_warning(run: Timeline, rotation: Drain | Move) -> bool:
    """Return whether a Warning has said, since the rotation's start, that the node does not wait."""
    claim = name_of(rotation.claim[0].obj)
    started = max(
        each.at for each in run.attempts if each.claim == claim and each.at <= rotation.at
    )
    for life in run.lives("Event"):
        event = life[-1].obj
        is_excuse = event["reason"] in {"DeregistrationSkipped", "ForcefulFallback"}
        # A Node's name contains the name of its NodeClaim.
        if is_excuse and claim in event["message"] and life[-1].at >= started:
            return True
    return False


def load_balancer_faults(run: Timeline) -> Iterator[str]:
    """Yield each drain or move that did not wait, each Service that was cut off, and each label left.

    A Warning excuses only the rotation that it belongs to. See
    docs/guides/before-the-drain.md#when-the-wait-is-skipped.
    """
    nodes, delay = {name_of(e[0].obj): e for e in run.lives("Node")}, run.cluster.deregistration
    rotations: list[Drain | Move] = [drain for drain in run.drains if drain.rotated]
    for drain in (*rotations, *run.moves) if delay else ():
        waited = all(
            _is_taken_out(nodes[drain.node].before(at)) for at in (drain.at - delay, drain.at)
        )
        if not waited and not _has_a_warning(run, drain):
            yield f"{drain} neither waited for its load balancers nor had a Warning"
    for name, life in nodes.items():
        for change in (change for change in life if _is_taken_out(change.obj)):
            has_reason = bool(delay) or _is_being_emptied(run, name, change.at)
            if not has_reason or "noderotation.io/surge-for" not in labels_of(change.obj):
                yield f"Node {name} was out of its load balancers outside a wait"
            for service in run.before("Service", change.at):
                # The simulation takes no time, so the Pod change that caused this one has the same time.
                just_after = change.at + timedelta.resolution
                pods = filter(is_serving, run.before("Pod", just_after, namespace_of(service)))
                if service["spec"]["externalTrafficPolicy"] == "Local" and {
                    *map(node_of, pods)
                } == {name}:
                    yield f"Service {name_of(service)} lost its only target, Node {name}"


def lost_last_replicas(run: Timeline) -> Iterator[str]:
    """Yield each eviction that left several replicas without a Ready Pod, before the webhook's timeout."""
    if not run.cluster.protect_last_replica:
        return
    drains = {drain.node: drain for drain in run.drains}
    causes = {uid_of(stop.pod): stop.by for stop in run.stops}
    serving: dict[str, set[str]] = {}
    for change in (change for change in run.changes if change.resource.kind == "Pod"):
        pod, app = change.obj, namespace_of(change.obj)
        ready = serving.setdefault(app, set())
        if change.type != "DELETED" and is_serving(pod):
            ready.add(uid_of(pod))
            continue
        was_last = ready == {uid_of(pod)}
        ready.discard(uid_of(pod))
        drain = causes.get(uid_of(pod)) or drains.get(node_of(pod))
        if (
            was_last
            and drain
            and is_true(pod, "DisruptionTarget")
            and change.at - drain.at < _TIMEOUT
        ):
            deployments = run.before("Deployment", change.at, app)
            if any(each["spec"]["replicas"] > 1 for each in deployments):
                yield f"{drain} evicted the last Ready Pod of {app}"
