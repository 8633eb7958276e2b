"""The rules of the verdict that concern the Pods that noderotation takes out of their ReplicaSets."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from itertools import dropwhile, groupby

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import (
    Obj,
    is_terminating,
    labels_of,
    name_of,
    namespace_of,
)
from noderotation.simulator.cluster.store.store import StoreEvent
from tests.support.twin.clusters import HOUR, MINUTE
from tests.support.twin.timeline import Life, Timeline, is_serving, node_of, time_of

_LONGEST_TRIAL = HOUR
"""How long a dead Pod may stay detached. No Pod of the catalogue that recovers at all takes so long.

Its label is restored if its replacement fails too. See
docs/reference/safety.md#a-pdb-that-allows-no-eviction.
"""


def is_detached(pod: Obj) -> bool:
    # Release 0.8.0 has stored the label without its first part.
    return any(key.endswith("noderotation.io/detached") for key in labels_of(pod))


def can_be_detached(run: Timeline, pod: Obj, at: datetime) -> bool:
    """Return whether ``safety.detachPods`` can give the Pod's workload an extra Pod.

    See docs/reference/safety.md#a-pdb-that-allows-no-eviction.
    """
    app = namespace_of(pod)
    if not run.cluster.spec["safety"]["detachPods"]:
        return False
    # Each quota of the catalogue is full.
    if run.before("ResourceQuota", at, app):
        return False
    return any(not each["spec"].get("paused") for each in run.before("Deployment", at, app))


def has_ready_replacement(run: Timeline, pod: Obj, at: datetime) -> bool:
    """Return whether the Pod is detached, and all Pods that its workload has got since then are Ready.

    Such a Pod is surplus, and is evicted even if it is Ready between two crashes. See
    docs/reference/safety.md#healing.
    """
    detach = run.life_of("Pod", pod["metadata"]["uid"]).first(is_detached)
    if detach is None or not is_detached(pod):
        return False
    pods = run.before("Pod", at + timedelta.resolution, namespace_of(pod))
    # A Pod shows its creation only to the second.
    replacements = [each for each in pods if time_of(each) >= detach.at.replace(microsecond=0)]
    return bool(replacements) and all(map(is_serving, replacements))


def misused_detaches(run: Timeline) -> Iterator[str]:
    """Yield each Pod that was detached without a reason, or that stayed detached after its reason ended."""
    for life in run.lives("Pod"):
        for is_out, group in groupby(life, lambda each: _stays_detached(each.obj)):
            if is_out and (problem := _problem_of_detach(run, life, next(group))):
                yield problem


def _problem_of_detach(run: Timeline, life: Life, first: StoreEvent) -> str:
    pod = first.obj
    what = f"Pod {name_of(pod)} was detached on {first.at:%a %d %b %H:%M}"
    since = dropwhile(lambda each: each is not first, life)
    ended = next((each.at for each in since if not _stays_detached(each.obj)), run.end_of(life))
    moves = [each for each in run.moves if each.at <= ended and first.at <= each.end]
    moves = [e for e in moves if e.node == node_of(pod) or namespace_of(pod) in e.failed]
    # Healing can detach a dead Pod shortly before a move, or as soon as that has ended.
    if any(each.at <= first.at < each.end for each in moves):
        is_only_pod = [
            e["spec"]["replicas"] for e in run.before("Deployment", first.at, namespace_of(pod))
        ] == [1]
        if not is_only_pod and not _was_refused(run, pod, first.at):
            return f"{what}, although its PDB was open"
        is_late = ended > _end_of_need(run, life, max(each.end for each in moves))
        return f"{what}, and stayed so after its move" if is_late else ""
    problem = _problem_of_healing(run, pod, first.at, ended)
    return problem and f"{what} outside a move, {problem}"


def _stays_detached(pod: Obj) -> bool:
    return is_detached(pod) and not is_terminating(pod)


def _was_refused(run: Timeline, pod: Obj, at: datetime) -> bool:
    own = (
        e for e in run.lives("PodDisruptionBudget") if namespace_of(e[0].obj) == namespace_of(pod)
    )
    # The PDB can close in the same instant.
    states = (
        obj for life in own for obj in (life.before(at), *(e.obj for e in life if e.at == at))
    )
    return any(each and not each.get("status", {}).get("disruptionsAllowed") for each in states)


def _end_of_need(run: Timeline, pod: Life, move_ended: datetime) -> datetime:
    """Return until when the Pod may stay detached. The drain of its node evicts it instead.

    See docs/reference/safety.md#a-pdb-that-allows-no-eviction.
    """
    drains = (each for each in run.drains if each.node == node_of(pod[-1].obj))
    return max((move_ended, *(each.gone for each in drains if each.at <= move_ended))) + MINUTE


def _problem_of_healing(run: Timeline, pod: Obj, at: datetime, ended: datetime) -> str:
    claims = run.before("NodeClaim", at + timedelta.resolution)
    drifted = {each["status"].get("nodeName") for each in claims if is_true(each, "Drifted")}
    if is_serving(pod) or at - time_of(pod) < 15 * MINUTE:
        return "although it was not dead"
    if node_of(pod) not in drifted:
        return "although its node was not Drifted"
    if not any(name_of(pod) in each for each in run.messages("DeadPodEvicted")):
        return "and no Event said why"
    return f"and stayed so for {ended - at}" if ended - at > _LONGEST_TRIAL else ""
