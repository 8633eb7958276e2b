"""Finds what belongs to the incident of a faulty image or template, and what noderotation is repairing.

The alerts page once for all workloads of an incident. Any other failure has a page of its own, so that one
team's lasting problem cannot hide a bad image.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.drift import failed_claims, is_corrected
from hooks.rotation.health.verdict import judge
from hooks.rotation.model.eviction import refusing_budgets
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadError, budgets_of
from hooks.rotation.model.records import FailedRotations
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.state.halt import halt_of

_LONGEST_REPAIR_DRAIN: Final = timedelta(hours=1)
"""A drain that takes longer than this does not count as a repair in progress, so a person is paged."""


def current_halt(view: View) -> FailedRotations | None:
    """Return the NodePool's halt, or None if it has none or no valid policy."""
    return halt_of(view.pool, view.governance.policy)


def is_halt_urgent(view: View) -> bool:
    """Return whether the NodePool is halted, and its next node would be like the one that has failed."""
    halt = current_halt(view)
    return halt is not None and not is_corrected(view.obs, halt)


def faulty_claims(view: View) -> list[Claim]:
    """Return the nodes that need a repair, and those that the halt blames. Those that wait come first."""
    names = set(view.pool.broken_nodes)
    # The broken nodes are recorded one sync after the pin. The page must not resolve in between.
    if halt := current_halt(view):
        names.update(claim.name for claim in failed_claims(view.obs, halt.move, halt.faulty))
    claims = [claim for claim in view.obs.claims if claim.name in names]
    return sorted(claims, key=lambda claim: _is_due_for_repair(view, claim))


def is_being_repaired(view: View, pods: Sequence[Pod]) -> bool:
    """Return whether a repair that is in progress will bring back the workload that has these Pods."""
    # A paused rotation keeps its lane for a while, but repairs nothing.
    if view.is_paused:
        return False
    due = {
        claim.node_name: claim for claim in faulty_claims(view) if _is_due_for_repair(view, claim)
    }
    # A request alone repairs nothing, because a pause or a start check can block it. The alerts wait for
    # longer than the gap between two rotations lasts.
    rotating = {lane.anchor for lane in view.pool.active_lanes}
    if all(claim.name not in rotating for claim in due.values()):
        return False
    for pod in pods:
        claim = due.get(pod.node_name)
        if claim is not None and not _outlasts_the_drain(view, claim, pod):
            return True
        # The Pod has been replaced already, and is starting.
        if claim is None and not pod.ready and not judge(pod, view.now, view.terms).is_failing:
            return True
    return False


def _outlasts_the_drain(view: View, claim: Claim, pod: Pod) -> bool:
    """Return whether a PodDisruptionBudget will keep the Pod on its draining node for over an hour."""
    grace = duration_or_none(claim.termination_grace_period)
    if grace is not None and grace <= _LONGEST_REPAIR_DRAIN:
        return False
    return is_refused(view, pod)


def is_refused(view: View, pod: Pod) -> bool:
    """Return whether a PodDisruptionBudget is known to refuse the Pod's eviction."""
    with suppress(ReadError):
        return bool(refusing_budgets(pod, budgets_of(view.failures_reader, (pod,))))
    return False


def _is_due_for_repair(view: View, claim: Claim) -> bool:
    """Return whether the faulty node is being replaced, or will be as soon as a lane is free."""
    # Otherwise each retry would resolve the page, and each failure would page again.
    if claim.failed_attempts or view.pool.returns.of_claim(claim.name):
        return False
    if claim.deleting_since is not None and view.now - claim.deleting_since > _LONGEST_REPAIR_DRAIN:
        return False
    if view.pool.lane_of(claim.name).anchor == claim.name:
        return True
    return view.pool.is_urgent(claim.name, view.now)
