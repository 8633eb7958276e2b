"""Gives back each detached Pod that nothing needs any more. No step restores a Pod itself.

A Pod stays detached only while a stored record needs it: a move of its workload is in progress, or healing
awaits its replacement. So no way of ending a move needs its own cleanup.

The Pods are listed only while a move or healing is under way. The NodePool's ``has-detached-pods``
annotation outlasts those records until the last Pod is back.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.controllers import belongs_to
from hooks.rotation.health.verdict import judge
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import WHOLE_LIST_LIMIT, ReadError, remaining_claim
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.model.writes import RestorePod
from hooks.rotation.move.detached import is_replaced, is_superseded

_DETACHED: Final = tuple(
    Selector(match_expressions=(Requirement(key, "Exists"),)) for key in names.DETACHED_LABELS
)


def with_detached_pods(view: View, decision: Decision) -> Decision:
    """Return the decision with the writes that give detached Pods back to their ReplicaSets."""
    left: list[Pod] = []
    # The last lane of a sync looks after the whole NodePool.
    if view.obs.last_turn:
        must_look = _is_healing(view) or any(claim.has_begun_move for claim in view.obs.claims)
        if must_look or view.pool.has_detached_pods:
            try:
                left = [pod for pod in _left_behind(view) if pod not in decision.spare_pods]
                must_look = must_look or bool(left)
            except ReadError:
                must_look = True
        if must_look != view.pool.has_detached_pods:
            mark = {names.HAS_DETACHED_PODS: names.TRUE if must_look else None}
            decision = replace(decision, annotations={**decision.annotations, **mark})
    # The decision's writes may erase the last record that would make a later sync look for those Pods.
    writes = (*_restores(view, left), *decision.writes, *_restores(view, decision.spare_pods))
    return replace(decision, writes=writes)


def _restores(view: View, pods: Sequence[Pod]) -> list[RestorePod]:
    writes = []
    for pod in pods:
        is_healthy = judge(pod, view.now, view.terms).is_healthy
        failed_for_good = not is_healthy and is_replaced(view.reader, pod)
        is_between_crashes = failed_for_good and pod.ready
        writes.append(RestorePod(pod.namespace, pod.name, failed_for_good, is_between_crashes))
    return writes


def _is_healing(view: View) -> bool:
    undecided = (each for each in view.pool.evictions if each.is_undecided(view.now))
    return any(each.workload.kind == names.DEPLOYMENT_KIND for each in undecided)


def _left_behind(view: View) -> list[Pod]:
    listed = (
        pod for each in _DETACHED for pod in view.reader.active_pods(None, each, WHOLE_LIST_LIMIT)
    )
    return [pod for pod in listed if pod.stays_detached and not _is_needed(view, pod)]


def _is_needed(view: View, pod: Pod) -> bool:
    """Return whether a record needs the Pod. They are read again, because the request can be stale."""
    reader = view.reader
    if is_superseded(reader, pod):
        return False
    # The drain evicts the Pod. Given back, it would cost its replacement its place.
    if any(claim.deleting and claim.node_name == pod.node_name for claim in view.obs.claims):
        return True
    lanes = (lane for pool in reader.pools() for lane in pool.active_lanes)
    for lane in lanes:
        claim = remaining_claim(reader, lane.claim) if lane.is_moving else None
        if claim is None or claim.progress.ended:
            continue
        # A move needs the Pods of its workloads while it is running.
        if any(belongs_to(pod, each.workload) for each in claim.progress.workloads):
            return True
    evictions = (each for pool in reader.pools() for each in pool.evictions)
    is_awaited = any(belongs_to(pod, e.workload) for e in evictions if e.is_undecided(view.now))
    # Healing needs a dead Pod until it has recovered, or its workload is complete without it.
    is_dead = not judge(pod, view.now, view.terms).is_healthy
    return is_awaited and is_dead and not is_replaced(reader, pod)
