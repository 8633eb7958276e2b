"""Finds what belongs to the incident of a faulty image or template.

The alerts page once for all workloads of an incident. Any other failure has a page of its own, so that one
team's lasting problem cannot hide a bad image.
"""

from hooks.rotation.context import View
from hooks.rotation.health.drift import is_corrected
from hooks.rotation.model.trial import Halt
from hooks.rotation.state.halt import halt_of


def current_halt(view: View) -> Halt | None:
    """Return the NodePool's halt, or None if it has none or no valid policy."""
    return halt_of(view.pool, view.policy)


def is_halt_urgent(view: View) -> bool:
    """Return whether the NodePool is halted, and its next node would be like the one that has failed."""
    halt = current_halt(view)
    return halt is not None and not is_corrected(view.obs, halt)
