"""The promises about detached Pods, judged at each patch of a Pod, each delete and at rest.

Like :mod:`tests.support.search.judge`, this module does not ask the software. A detach must also keep all
promises of an eviction, which :mod:`tests.support.search.move_judge` verifies.
"""

from collections.abc import Iterable

from hooks import names
from hooks.rotation.model.writes import RestorePod
from tests.support.journeys.way_back import OLD_NODE
from tests.support.objects.workloads import is_ready
from tests.support.objects.world import DUE
from tests.support.search import move_judge
from tests.support.search.apps import is_detached, node_of, ready_at, unready
from tests.support.search.deployments import REPLICA_SET, replicas_of
from tests.support.search.detaching import after_detach, after_restore, count_ready
from tests.support.search.promises import expect
from tests.support.search.state import Job, State, drop, find
from tests.support.search.things import Thing


def decided(state: State, jobs: Iterable[Job]) -> None:
    """Judge each plan to evict a detached Pod instead of giving it back, by the Pods as they are."""
    for write in (job.write for job in jobs):
        if isinstance(write, RestorePod) and write.has_failed:
            others = count_ready(drop(state.apps, write.name))
            expect(
                holds=others >= replicas_of(state.deployment),
                promise="detach: gave up on a Pod before its replacement was Ready",
            )


def keeps_serving(state: State, pod: Thing) -> None:
    """Judge an eviction, which must leave the Deployment a Ready Pod."""
    if pod.name.startswith(REPLICA_SET) and is_ready(pod.obj):
        # A replacement can crash after a sync has read it. `move_judge.decided` judges that read.
        has_replacement = any(ready_at(each) for each in drop(state.apps, pod.name))
        expect(holds=has_replacement, promise="detach: evicted the only Ready Pod")


def patched(state: State, pod: Thing) -> State:
    """Judge a patch that detaches or restores a Pod, and return the state after it."""
    if not is_detached(pod):
        return _restored(after_restore(state, pod), pod)
    if node_of(pod) == OLD_NODE:
        has_extra = any(is_detached(each) and node_of(each) == OLD_NODE for each in state.apps)
        expect(holds=not has_extra, promise="detach: a second Pod of the old node was detached")
    before = find(state.apps, pod.name)
    assert before is not None
    new, extra = after_detach(state, pod)
    return move_judge.replaced(state, before, extra)._replace(apps=new.apps)


def _restored(state: State, pod: Thing) -> State:
    """Return the state in which a Pod of the old node has taken the place of one unready moved Pod."""
    if node_of(pod) != OLD_NODE:
        return state
    failing = [each.name for each in unready(state) if each.name in state.move.had_worked]
    facts = state.move._replace(
        had_worked=state.move.had_worked - set(failing[:1]),
        needs_way_back=state.move.needs_way_back and len(failing) > 1,
    )
    return state._replace(move=facts)


def evicted(state: State, pod: Thing) -> State:
    """Judge the eviction of a detached Pod, which nothing replaces, and return the state after it."""
    others = drop(state.apps, pod.name)
    if node_of(pod) == OLD_NODE and is_ready(pod.obj):
        is_last = not any(node_of(each) == OLD_NODE and _is_moved_later(each) for each in others)
        expect(holds=is_last, promise="detach: the extra Pod was evicted before its siblings")
    return state._replace(apps=others)


def _is_moved_later(pod: Thing) -> bool:
    # A Pod that has crashed is left to Karpenter's drain, even if it has just recovered.
    return is_ready(pod.obj) and ready_at(pod) == DUE


def deleted(state: State, claim: Thing) -> None:
    """Judge the delete of a rotated NodeClaim, whose drain must not have to violate the PDB."""
    host = claim.obj["status"]["nodeName"]
    if any(node_of(pod) == host for pod in state.apps):
        elsewhere = count_ready([pod for pod in state.apps if node_of(pod) != host])
        expect(
            holds=elsewhere >= state.min_available,
            promise="detach: deleted a node whose drain would violate the PDB",
        )
        is_replaced = any(ready_at(pod) for pod in state.apps if node_of(pod) != host)
        expect(
            holds=is_replaced or not any(map(is_detached, state.apps)),
            promise="detach: deleted the node of a detached Pod that has no replacement",
        )


def left(state: State) -> list[str]:
    """Return the Pods that are still detached at rest, and their mark, unless the NodePool is deleted."""
    if state.pool is None or state.pool.deleting:
        return []
    found = [f"detached Pod {pod.name}" for pod in state.apps if is_detached(pod)]
    return found + [key for key in state.pool.notes if key == names.HAS_DETACHED_PODS]
