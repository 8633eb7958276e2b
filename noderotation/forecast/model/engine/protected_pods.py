"""Find the Pods that ``move-in-window`` or ``detachPods`` helps or would help, and word the advice."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.drain_blockers import describe_held_pods
from hooks.rotation.checks.may_move.released_pods import released_pods
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.model.reader import CachingReader, budgets_of
from hooks.rotation.move.movable import may_be_evicted
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.hazards import expected_hazards
from noderotation.forecast.model.engine.minimum import closing_budgets_on
from noderotation.forecast.model.engine.simulated_node import Cause, NodeLoad, ProtectedPods
from noderotation.forecast.wording import named

_ANNOTATION: Final = f'{names.MOVE_IN_WINDOW}: "true"'
AGAINST_CONSOLIDATION: Final = (
    "To keep Karpenter's consolidation from restarting such a Pod by day, add the annotations"
    f' {names.DO_NOT_DISRUPT}: "true" and {_ANNOTATION} to its template.'
)
DETACH_ADVICE: Final = "With the defaults of strategy and safety.detachPods, neither has to change."
_USE_THE_DETACH: Final = "remove safety.detachPods: false from the RotationPolicy"
_INSTEAD_OF_A_PDB: Final = (
    "give its PodDisruptionBudget maxUnavailable: 1 and unhealthyPodEvictionPolicy: AlwaysAllow. The"
    f' annotations {names.DO_NOT_DISRUPT}: "true" and {_ANNOTATION} in the Pod template then keep'
    " Karpenter's consolidation away"
)


def protected_pods_of(fleet: Fleet, candidate: Candidate) -> ProtectedPods:
    """Return which of a node's protected Pods a move takes off it, and which it could with other settings."""
    claim = candidate.claim
    now = candidate.situation.now
    safety = candidate.situation.policy.safety
    released = candidate.released
    detached = frozenset() if safety.detaches else _detached_by_a_move(fleet, candidate)
    helped = ProtectedPods(
        releasable=_helped_by_annotation(fleet, candidate) - released,
        detachable=detached - released,
        kept_singles=frozenset(_kept_singles(fleet, candidate)),
    )
    if not released:
        return helped
    held = describe_held_pods(fleet, safety, claim)
    hazards = expected_hazards(fleet, safety, claim, now, disturbed=False, moves_first=False)
    return replace(
        helped,
        released=released,
        held={key: why for key, why in held.items() if key in released},
        hazards=tuple(each for each in hazards if each.hazard.pod in released),
    )


def protected_pods_without_move(fleet: Fleet, candidate: Candidate) -> ProtectedPods:
    """Return which of a node's Pods ``detachPods`` would help, under a policy that lacks MoveFirst."""
    return ProtectedPods(lack_move_first=_detached_by_a_move(fleet, candidate))


def _helped_by_annotation(fleet: Fleet, candidate: Candidate) -> frozenset[str]:
    if not any(pod.do_not_disrupt for pod in fleet.pods_on(candidate.claim.node_name)):
        return frozenset()
    # The core's own rule says which Pods the annotation would help, so the advice cannot be in vain.
    annotated = CachingReader(fleet)
    annotated.pods_on = lambda node: tuple(
        replace(pod, move_in_window=names.TRUE) for pod in fleet.pods_on(node)
    )
    situation = candidate.situation
    return released_pods(annotated, situation.policy.safety, candidate.claim, situation.now)


def _detached_by_a_move(fleet: Fleet, candidate: Candidate) -> frozenset[str]:
    now = candidate.situation.now
    safety = candidate.situation.policy.safety
    closing = closing_budgets_on(fleet, safety, candidate.claim)
    at_minimum = {each.pod.key for each in closing if each.may_be_detached(fleet, now)}
    return released_pods(fleet, replace(safety, detaches=True), candidate.claim, now) | at_minimum


def _kept_singles(fleet: Fleet, candidate: Candidate) -> Iterator[str]:
    for pod in fleet.pods_on(candidate.claim.node_name):
        if pod.controller_kind != "StatefulSet" or not pod.has_builtin_controller:
            continue
        budgets = budgets_of(fleet, (pod,))
        # An operator's PDB is not the user's to change.
        if len(budgets) != 1 or not budgets[0].never_allows or budgets[0].owner:
            continue
        controller = fleet.controller(pod.namespace, pod.controller_kind, pod.controller_name)
        consenting = replace(pod, move_in_window=names.TRUE)
        is_only_pod = controller is not None and controller.wanted == 1
        if is_only_pod and may_be_evicted(consenting, candidate.situation.now):
            yield pod.key


def advised(cause: Cause, load: NodeLoad, pool: str) -> Cause:
    """Return the cause of a node's hazards with the advice that fits the node's blocking Pods."""
    alike = [each for each in load.hazards if each.hazard.reason == cause.code]
    own = next((each.advice for each in alike if each.advice), "")
    blocking = [each.hazard.pod for each in alike]
    if not own and not advice_on_protection(load, blocking):
        return cause
    general = own or causes.advice_for(cause, pool)
    return replace(cause, advice=with_advice_on_protection(general, load, blocking))


def with_advice_on_protection(advice: str, load: NodeLoad, blocking: Iterable[str]) -> str:
    """Return the advice, which begins with the settings that would let a move take a ``blocking`` Pod."""
    own = advice_on_protection(load, blocking)
    return f"{own} Otherwise: {advice}" if own else advice


def advice_on_protection(load: NodeLoad, blocking: Iterable[str]) -> str:
    """Return sentences about the settings that would let a move take the ``blocking`` Pods, or ""."""
    keys = set(blocking)
    remedies = (
        (load.protected.releasable, f"add the annotation {_ANNOTATION} to the Pod template"),
        (load.protected.detachable, _USE_THE_DETACH),
        (load.protected.lack_move_first, "use the default strategy, MoveFirst"),
        (load.protected.kept_singles, _INSTEAD_OF_A_PDB),
    )
    sentences = []
    for pods, remedy in remedies:
        if helped := sorted(pods & keys):
            which = named("Pod", helped)
            sentences.append(f"To let noderotation move {which} in a maintenance window, {remedy}.")
    return " ".join(sentences)
