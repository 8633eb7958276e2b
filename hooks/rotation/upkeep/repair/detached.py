"""Gives back the dead Pods that a repair has detached, once their replacements have had their try.

The ReplicaSet then deletes a Pod that is not Ready, so the dead Pod needs no eviction.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.controllers import belongs_to
from hooks.rotation.health.dead_pods import read_siblings
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.urgent import Eviction
from hooks.rotation.upkeep.repair.evictions import TIME_TO_JUDGE

_MAX_READ: Final = 10
"""How many of the evictions that stay recorded one sync looks at."""


def finished_trials(view: View, kept: Sequence[Eviction]) -> list[Pod]:
    """Return the detached Pods to give back. ``kept`` are the evictions that the NodePool will record."""
    stored = [each for each in view.pool.evictions if not each.in_vain]
    # Nothing would find these Pods once the record has changed.
    pods = [pod for each in stored if each not in kept for pod in _detached_for(view, each)]
    policy = view.governance.policy
    if policy is not None and not policy.safety.detaches:
        return pods
    remaining = [each for each in stored if each in kept]
    for eviction in share_of(remaining, _MAX_READ, turn_at(view.now, POLL_DELAY)):
        detached = _detached_for(view, eviction)
        if detached and not _awaits_replacement(view, eviction):
            pods += detached
    return pods


def _detached_for(view: View, eviction: Eviction) -> list[Pod]:
    claim = view.claim_named(eviction.claim)
    # A move gives back all detached Pods on its old node.
    if claim is None or claim.is_moving:
        return []
    pods = view.reader.pods_on(claim.node_name)
    return [pod for pod in pods if pod.detached and belongs_to(pod, eviction.workload)]


def _awaits_replacement(view: View, eviction: Eviction) -> bool:
    if view.now - eviction.at >= TIME_TO_JUDGE:
        return False
    siblings = read_siblings(view.reader, eviction.workload, ())
    replacements = [pod for pod in siblings if pod.is_newer(eviction.at)]
    if not replacements:
        return eviction.is_open(view.now)
    return not all(pod.ready for pod in replacements)
