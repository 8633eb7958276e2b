"""Finds what belongs to the incident of a faulty image or template.

The alerts page once for all workloads of an incident. Any other failure has a page of its own, so that one
team's lasting problem cannot hide a bad image.
"""

from contextlib import suppress

from hooks.rotation.context import View
from hooks.rotation.health.drift import failed_claims, is_corrected
from hooks.rotation.model.eviction import refusing_budgets
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadError, budgets_of
from hooks.rotation.model.trial import Halt
from hooks.rotation.state.halt import halt_of


def current_halt(view: View) -> Halt | None:
    """Return the NodePool's halt, or None if it has none or no valid policy."""
    return halt_of(view.pool, view.policy)


def is_halt_urgent(view: View) -> bool:
    """Return whether the NodePool is halted, and its next node would be like the one that has failed."""
    halt = current_halt(view)
    return halt is not None and not is_corrected(view.obs, halt)


def faulty_claims(view: View) -> list[Claim]:
    """Return the nodes with a dead Pod that only a user can remove, and those that the halt blames."""
    halt = current_halt(view)
    keeping = dict.fromkeys(each.claim for each in view.pool.healing.kept)
    blamed = [] if halt is None else failed_claims(view.obs, halt.trial)
    return [*filter(None, map(view.claim_named, keeping)), *blamed]


def is_refused(view: View, pod: Pod) -> bool:
    """Return whether a PodDisruptionBudget is known to refuse the Pod's eviction."""
    with suppress(ReadError):
        return bool(refusing_budgets(pod, budgets_of(view.failures_reader, (pod,))))
    return False
