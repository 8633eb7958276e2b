"""Puts together the present state of a NodePool."""

from collections.abc import Sequence

from hooks.rotation.context import View
from hooks.rotation.model.present import NO_STEP, Present
from hooks.rotation.model.records import Workload
from hooks.rotation.reports.failed_workloads import MAX_READ_WORKLOADS
from hooks.rotation.reports.present.next_step import steps_after_failures
from hooks.rotation.reports.present.stops import describe_failures, find_obstacles
from hooks.rotation.reports.present.workloads import read_states
from hooks.rotation.state.halt import halt_of


def present_of(
    view: View, workloads: Sequence[Workload], most: int = MAX_READ_WORKLOADS
) -> Present:
    """Return which of the ``workloads`` are down, what stops the NodePool's rotations, and the next step.

    This reads up to ``most`` workloads. A failed read makes a workload unknown, and raises no error.
    """
    halt = halt_of(view.pool, view.policy)
    states = read_states(view, workloads, most)
    obstacles = find_obstacles(view)
    stops = (*describe_failures(view, halt), *(each.description for each in obstacles))
    steps = (*steps_after_failures(view, halt, states), *(each.step for each in obstacles))
    step = min(steps, key=lambda each: not each.needs_a_person, default=NO_STEP)
    return Present(view.now, states, stops, step)
