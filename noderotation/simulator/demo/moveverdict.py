"""Judges the last part of each scenario from its history: a Pod that tries the bad image must come back."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final

from hooks.rotation.model.reasons import Reason
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.comparison import shop_pods, shop_workloads
from noderotation.simulator.verdict.case import Case, Check
from noderotation.simulator.verdict.checks import ALWAYS, ANSWERS, Violation, violations
from noderotation.simulator.verdict.history import Moment
from noderotation.simulator.verdict.lifecycle import nothing_left
from noderotation.simulator.verdict.operators import forbidden_stay, operators_marks_kept
from noderotation.simulator.verdict.queries import is_leaving, is_ready, label
from noderotation.simulator.verdict.windows import inside_the_windows


@dataclass(slots=True)
class MoveOutcome:
    """What happened under ``strategy: MoveFirst`` while the node class named the bad image."""

    evicted: dict[str, str] = field(default_factory=dict)
    """The Node of each Ready Pod that was evicted, by the Pod's name."""
    drained: list[str] = field(default_factory=list)
    """The NodeClaims with the good image that were deleted."""
    most_unavailable_pods: int = 0
    has_outage: bool = False
    """Whether a workload had no Ready Pod at some time."""
    is_back: bool = False
    """Whether all Pods were Ready before the rollback, with one on each Node that had lost one."""
    return_message: str = ""
    """The message of the first MoveReturned Event, or empty if there was none."""

    def move_fields(self) -> dict[str, Any]:
        """Return the member ``moveFirst`` of the demo's JSON output."""
        return {
            "evictedPods": list(self.evicted),
            "drainedNodeClaims": self.drained,
            "mostUnavailablePods": self.most_unavailable_pods,
            "returnMessage": self.return_message or None,
        }


def move_outcome(case: Case, update: datetime, rollback: datetime) -> MoveOutcome:
    """Return what happened between an image update and its rollback."""
    outcome = MoveOutcome()
    for moment in case.moments():
        if update <= schedule.BEGIN + timedelta(seconds=moment.change.at) < rollback:
            _note_change(moment, outcome)
            _note_health(moment, outcome)
    return outcome


def _note_change(moment: Moment, outcome: MoveOutcome) -> None:
    change = moment.change
    if change.kind == "Event" and change.object.get("reason") == Reason.MOVE_RETURNED:
        outcome.return_message = outcome.return_message or change.object["message"]
    before = moment.before
    if before is None or is_leaving(before) or not is_leaving(change.object):
        return
    if (
        change.kind == "NodeClaim"
        and before.get("status", {}).get("imageID") == manifests.GOOD_IMAGE
    ):
        outcome.drained.append(change.name)
    if change.kind == "Pod" and is_ready(before) and label(before, "app") in manifests.APPS:
        outcome.evicted[change.name] = before["spec"]["nodeName"]


def _note_health(moment: Moment, outcome: MoveOutcome) -> None:
    workloads = list(shop_workloads(moment.world))
    unavailable = sum(lacking for _, lacking in workloads)
    outcome.most_unavailable_pods = max(outcome.most_unavailable_pods, unavailable)
    outcome.has_outage |= any(lacking >= wanted for wanted, lacking in workloads)
    used = {pod["spec"].get("nodeName") for pod in shop_pods(moment.world)}
    outcome.is_back = not unavailable and used.issuperset(outcome.evicted.values())


def one_pod_came_back(case: Case) -> list[str]:
    """Check that one Pod tried the bad image and returned, and that no node and no service was lost."""
    outcome = move_outcome(case, schedule.MOVE_WINDOW.start, schedule.MOVE_ROLLBACK)
    found = _failures_of_the_return(outcome)
    if len(outcome.evicted) != 1:
        found.append(f"{len(outcome.evicted)} Pods tried the bad image, instead of 1")
    return found


def every_pod_came_back(case: Case) -> list[str]:
    """Check that Pods tried the bad image one at a time and returned, and that nothing was lost."""
    outcome = move_outcome(case, schedule.IMAGE_WINDOW.start, schedule.IMAGE_ROLLBACK)
    found = _failures_of_the_return(outcome)
    if outcome.most_unavailable_pods != 1:
        found.append(f"{outcome.most_unavailable_pods} Pods were unavailable at once, instead of 1")
    return found


def _failures_of_the_return(outcome: MoveOutcome) -> list[str]:
    found = [f"NodeClaim {name} was deleted while the image was bad" for name in outcome.drained]
    if outcome.has_outage:
        found.append("a workload had no Ready Pod")
    if not outcome.is_back:
        found.append("the Pod was not Ready on its old node before the rollback")
    if f" {manifests.NAMESPACE}/" not in outcome.return_message:
        found.append("no MoveReturned Event named a workload")
    return found


_CHECKS: Final[tuple[Check, ...]] = (
    *ALWAYS,
    *ANSWERS,
    inside_the_windows,
    operators_marks_kept,
    forbidden_stay,
    nothing_left,
)


def judge_move(case: Case) -> list[Violation]:
    """Return the violations in the whole history of the scenario ``faults``."""
    return violations(case, (*_CHECKS, one_pod_came_back))


def judge_way_back(case: Case) -> list[Violation]:
    """Return the violations in the whole history of the scenario ``defaults``."""
    return violations(case, (*_CHECKS, every_pod_came_back))
