"""Find the Pods that the annotation ``move-in-window`` helps or would help, and word the advice on it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.drain_blockers import describe_held_pods, join_first
from hooks.rotation.checks.may_move.released_pods import released_pods
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.model.reader import CachingReader
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.hazards import expected_hazards
from noderotation.forecast.model.engine.simulated_node import NodeLoad, ProtectedPods

_ANNOTATION: Final = f'{names.MOVE_IN_WINDOW}: "true"'
AGAINST_CONSOLIDATION: Final = (
    "To keep Karpenter's consolidation from restarting such a Pod by day, add the annotations"
    f' {names.DO_NOT_DISRUPT}: "true" and {_ANNOTATION} to its template.'
)


def protected_pods_of(fleet: Fleet, candidate: Candidate) -> ProtectedPods:
    """Return what ``move-in-window`` means for the Pods of a node whose rotation moves them first."""
    claim = candidate.claim
    now = candidate.situation.now
    safety = candidate.situation.policy.safety
    pods = fleet.pods_on(claim.node_name)
    if not any(pod.do_not_disrupt for pod in pods):
        return ProtectedPods()
    released = candidate.released
    # The core's own rule says which Pods the annotation would help, so the advice cannot be in vain.
    annotated = CachingReader(fleet)
    annotated.pods_on = lambda node: tuple(
        replace(pod, move_in_window=names.TRUE) for pod in fleet.pods_on(node)
    )
    releasable = released_pods(annotated, safety, claim, now) - released
    if not released:
        return ProtectedPods(releasable=releasable)
    held = describe_held_pods(fleet, safety, claim)
    hazards = expected_hazards(fleet, safety, claim, now, disturbed=False, moves_first=False)
    return ProtectedPods(
        released=released,
        releasable=releasable,
        held={key: why for key, why in held.items() if key in released},
        hazards=tuple(each for each in hazards if safety.enforce and each.hazard.pod in released),
    )


def with_advice_on_annotation(advice: str, load: NodeLoad, blocking: Iterable[str]) -> str:
    """Return the advice, which begins with ``move-in-window`` if that would help a ``blocking`` Pod."""
    helped = sorted(load.protected.releasable.intersection(blocking))
    if not helped:
        return advice
    pods = join_first([f"Pod {key}" for key in helped], 3)
    return (
        f"To let noderotation move {pods} in a maintenance window, add the annotation {_ANNOTATION}"
        f" to the Pod template. Otherwise: {advice}"
    )
