"""Finds the dead Pods that a repair has detached, and whose replacements have had their try.

Such a Pod is evicted if its PDB has opened. Otherwise its ReplicaSet adopts it, and deletes a dead one.
"""

from collections.abc import Sequence
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.dead_pods import read_siblings
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.urgent import Eviction
from hooks.rotation.model.writes import RestorePod
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.trust.repair.evictions import TIME_TO_JUDGE

_MAX_READ: Final = 10
"""How many of the workloads that stay recorded one sync looks at."""


def end_finished_trials(view: View, kept: Sequence[Eviction]) -> list[RestorePod]:
    """Return the writes that end a detach. ``kept`` are the evictions that the NodePool will record."""
    return [
        # A Pod that has recovered must not make way for a replacement that fails.
        RestorePod(pod.namespace, pod.name, not pod.ready or _is_replaced(view, eviction))
        for eviction in _finished_trials(view, kept)
        for pod in _detached_for(view, eviction)
    ]


def _finished_trials(view: View, kept: Sequence[Eviction]) -> list[Eviction]:
    stored, current = _latest_by_workload(view.pool.evictions), _latest_by_workload(kept)
    # Nothing would find these Pods once the record has changed.
    finished = [each for key, each in stored.items() if key not in current]
    policy = view.governance.policy
    if policy is not None and not policy.safety.detaches:
        return finished
    remaining = [each for key, each in current.items() if key in stored]
    examined = share_of(remaining, _MAX_READ, turn_at(view.now, POLL_DELAY))
    in_trial = (each for each in examined if _detached_for(view, each))
    return finished + [each for each in in_trial if not _awaits_replacement(view, each)]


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
    if not _replacements(view, eviction):
        return eviction.is_open(view.now)
    return not _is_replaced(view, eviction)


def _is_replaced(view: View, eviction: Eviction) -> bool:
    replacements = _replacements(view, eviction)
    return bool(replacements) and all(pod.ready for pod in replacements)


def _replacements(view: View, eviction: Eviction) -> list[Pod]:
    siblings = read_siblings(view.reader, eviction.workload, ())
    return [pod for pod in siblings if pod.is_newer(eviction.at)]
