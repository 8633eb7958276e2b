"""Finds the dead Pods that a repair has detached, and whose replacements have had their try.

Such a Pod is evicted if its PDB has opened. Otherwise its ReplicaSet adopts it, and deletes a dead one.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.dead_pods import read_siblings
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.urgent import Eviction
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.upkeep.repair.evictions import TIME_TO_JUDGE

_MAX_READ: Final = 10
"""How many of the workloads that stay recorded one sync looks at."""


def finished_trials(view: View, kept: Sequence[Eviction]) -> list[Pod]:
    """Return the detached Pods to give back. ``kept`` are the evictions that the NodePool will record."""
    stored, current = _latest_by_workload(view.pool.evictions), _latest_by_workload(kept)
    # Nothing would find these Pods once the record has changed.
    pods = [
        p for key, each in stored.items() if key not in current for p in _detached_for(view, each)
    ]
    policy = view.governance.policy
    if policy is not None and not policy.safety.detaches:
        return pods
    remaining = [each for key, each in current.items() if key in stored]
    for eviction in share_of(remaining, _MAX_READ, turn_at(view.now, POLL_DELAY)):
        detached = _detached_for(view, eviction)
        if detached and not _awaits_replacement(view, eviction):
            pods += detached
    return pods


def _latest_by_workload(evictions: Sequence[Eviction]) -> dict[tuple[str, ...], Eviction]:
    in_order = sorted(evictions, key=lambda each: each.at)
    return {each.workload.identity: each for each in in_order if not each.in_vain}


def _detached_for(view: View, eviction: Eviction) -> list[Pod]:
    """Return the workload's detached Pods in this NodePool, apart from those that a move gives back."""
    successors = {move.successor for _, move in moves_in_progress(view)}
    nodes = {claim.node_name for claim in view.obs.claims if not claim.is_moving} - successors
    # A workload that is too large to be listed is read on the nodes of its evictions.
    own = (view.claim_named(e.claim) for e in view.pool.evictions if e.is_of(eviction.workload))
    pods = read_siblings(view.reader, eviction.workload, [each.node_name for each in own if each])
    return [pod for pod in pods if pod.detached and pod.node_name in nodes]


def _awaits_replacement(view: View, eviction: Eviction) -> bool:
    if view.now - eviction.at >= TIME_TO_JUDGE:
        return False
    siblings = read_siblings(view.reader, eviction.workload, ())
    replacements = [pod for pod in siblings if pod.is_newer(eviction.at)]
    if not replacements:
        return eviction.is_open(view.now)
    return not all(pod.ready for pod in replacements)
