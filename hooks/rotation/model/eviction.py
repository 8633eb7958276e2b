"""The rules by which Karpenter and the Eviction API refuse to evict a Pod."""

from collections.abc import Iterable
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.model.durations import (
    NEVER,
    ZERO,
    add_clamped,
    format_timestamp,
    parse_duration,
)
from hooks.rotation.model.pods import Budget, Pod, budgets_selecting
from hooks.rotation.model.reader import Reader, budgets_of

_MAX_QUOTED_LENGTH: Final = 32


def do_not_disrupt_blocker(pod: Pod, now: datetime) -> str:
    """Return a message if the Pod's ``do-not-disrupt`` annotation blocks eviction at ``now``, or else ""."""
    # The value is "true", or a duration that counts from the Pod's start. A missing, invalid or expired
    # annotation does not block.
    text = pod.do_not_disrupt or ""
    if text == names.TRUE:
        return names.DO_NOT_DISRUPT
    try:
        duration = parse_duration(text)
    except ValueError:
        return ""
    if duration <= ZERO:
        return ""
    if pod.started == NEVER:
        return f"{names.DO_NOT_DISRUPT} for {text} from the Pod's start"
    until = add_clamped(pod.started, duration)
    return f"{names.DO_NOT_DISRUPT} until {format_timestamp(until)}" if now < until else ""


def remark_on_move_in_window(pod: Pod) -> str:
    """Return the end of a sentence that says why ``move-in-window`` does not help a blocking Pod, or ""."""
    if pod.move_in_window is None:
        return ""
    if not pod.consents_to_move:
        found = pod.move_in_window[:_MAX_QUOTED_LENGTH]
        return f', and its {names.MOVE_IN_WINDOW} is {found!r} but must be "true"'
    if pod.runs_to_completion:
        return f", and {names.MOVE_IN_WINDOW} does not apply to a Pod that runs to completion"
    if not pod.ready:
        return f", and {names.MOVE_IN_WINDOW} does not apply while the Pod is not Ready"
    return f", and {names.MOVE_IN_WINDOW} applies only if MoveFirst can evict the Pod"


def refusing_budgets(pod: Pod, budgets: Iterable[Budget]) -> list[Budget]:
    """Return the PodDisruptionBudgets because of which the Eviction API refuses to evict the Pod now."""
    if pod.phase == "Pending":
        return []
    matching = sorted(budgets_selecting(budgets, pod), key=lambda pdb: pdb.name)
    if len(matching) > 1:
        return matching
    return [pdb for pdb in matching if refuses_eviction(pdb, pod)]


def read_refusals(reader: Reader, pod: Pod) -> list[Budget]:
    """Read the Pod's PodDisruptionBudgets, and return its :func:`refusing_budgets`."""
    return refusing_budgets(pod, budgets_of(reader, (pod,)))


def refuses_eviction(budget: Budget, pod: Pod) -> bool:
    """Return whether the PodDisruptionBudget, which selects the running Pod, refuses its eviction now."""
    ready = any(kind == "Ready" and status == "True" for kind, status, _ in pod.conditions)
    evicts_unready = budget.always_evicts_unhealthy or budget.enough_healthy
    return budget.allowed <= 0 and (ready or not evicts_unready)
