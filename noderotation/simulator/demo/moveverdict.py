"""Judges the last part of each scenario from its history: a Pod that tries the bad image must come back."""

from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Final

from hooks import names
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
    events: dict[str, str] = field(default_factory=dict)
    """The first message of each kind of Event since the update."""

    def image_fields(self) -> dict[str, Any]:
        """Return the member ``badImage`` of the demo's JSON output."""
        return {
            "drainedNodeClaims": self.drained,
            "haltMessage": self.events.get(names.ROTATION_HALTED),
            "resumed": names.ROTATION_RESUMED in self.events,
        }

    def move_fields(self) -> dict[str, Any]:
        """Return the member ``moveFirst`` of the demo's JSON output."""
        return {
            "evictedPods": list(self.evicted),
            "drainedNodeClaims": self.drained,
            "mostUnavailablePods": self.most_unavailable_pods,
            "returnMessage": self.events.get(Reason.MOVE_RETURNED),
        }


def move_outcome(case: Case) -> MoveOutcome:
    """Return what happened between the image update and its rollback."""
    outcome = MoveOutcome()
    for moment in case.moments():
        at = schedule.BEGIN + timedelta(seconds=moment.change.at)
        if schedule.IMAGE_WINDOW.start <= at and moment.change.kind == "Event":
            event = moment.change.object
            outcome.events.setdefault(event.get("reason", ""), event.get("message", ""))
        if schedule.IMAGE_WINDOW.start <= at < schedule.IMAGE_ROLLBACK:
            _note_change(moment, outcome)
            _note_health(moment, outcome)
    return outcome


def _note_change(moment: Moment, outcome: MoveOutcome) -> None:
    change = moment.change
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


def every_pod_came_back(case: Case) -> list[str]:
    """Check that Pods tried the bad image one at a time and returned, and that nothing was lost."""
    outcome = move_outcome(case)
    found = [f"NodeClaim {name} was deleted while the image was bad" for name in outcome.drained]
    if outcome.most_unavailable_pods != 1:
        found.append(f"{outcome.most_unavailable_pods} Pods were unavailable at once, instead of 1")
    if outcome.has_outage:
        found.append("a workload had no Ready Pod")
    if not outcome.is_back:
        found.append("the Pod was not Ready on its old node before the rollback")
    if f" {manifests.NAMESPACE}/" not in outcome.events.get(Reason.MOVE_RETURNED, ""):
        found.append("no MoveReturned Event named a workload")
    return found


_CHECKS: Final[tuple[Check, ...]] = (
    *ALWAYS,
    *ANSWERS,
    inside_the_windows,
    operators_marks_kept,
    forbidden_stay,
    nothing_left,
    every_pod_came_back,
)


def judge_way_back(case: Case) -> list[Violation]:
    """Return the violations in the whole history of the demo."""
    return violations(case, _CHECKS)
