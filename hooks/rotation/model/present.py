"""Defines what a person on call needs first: what is down, what stops rotations, and the one next step.

:mod:`hooks.rotation.reports.present` derives it from the cluster. Nothing of it is stored.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from itertools import chain
from typing import Final, NamedTuple

from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.records import Workload


class Action(StrEnum):
    """The kinds of next step, most urgent first. The values are part of the JSON output of ``status``."""

    DELETE_POD = "DeletePod"
    ABORT = "Abort"
    PIN_IMAGE = "PinImage"
    REVERT_CHANGE = "RevertChange"
    REPLACE_NODES = "ReplaceNodes"
    INVESTIGATE = "Investigate"
    UNBLOCK = "Unblock"
    RESUME = "Resume"
    WAIT = "Wait"
    NONE = "None"


class NextStep(NamedTuple):
    """What to do. If there is a ``command``, the ``text`` leads up to it, and ends with a colon."""

    action: Action
    text: str
    command: str = ""

    @property
    def message(self) -> str:
        """The text and the command in one line."""
        return f"{self.text} `{self.command}`." if self.command else self.text

    @property
    def needs_a_person(self) -> bool:
        """Whether the step is more than to wait."""
        return self.action not in {Action.WAIT, Action.NONE}


NO_STEP: Final = NextStep(Action.NONE, "Nothing.")


class Condition(StrEnum):
    """How a workload is doing now. The values are part of the JSON output of ``status``."""

    DOWN = "Down"
    DEGRADED = "Degraded"
    UNKNOWN = "Unknown"
    WAS_DOWN = "WasDown"
    UP = "Up"
    GONE = "Gone"


_LABELS: Final = {
    Condition.DOWN: "Down now",
    Condition.DEGRADED: "Up, but with failing Pods",
    Condition.UNKNOWN: "Not checked",
    Condition.WAS_DOWN: "Was down, and is up again",
    Condition.GONE: "Deleted or scaled to zero",
}


class WorkloadState(NamedTuple):
    """A workload that a rotation has affected, as it is now."""

    workload: Workload
    condition: Condition
    failing: tuple[Pod, ...] = ()
    """The Pods that report an error, or have used up their time to start."""
    cause: str = ""
    """What Kubernetes reports about those Pods now, without the final period."""


@dataclass(frozen=True, slots=True)
class Present:
    """The state of one or several NodePools at the time ``at``."""

    at: datetime
    workloads: tuple[WorkloadState, ...] = ()
    stops: tuple[str, ...] = ()
    """Sentences about each thing that stops rotations, even in a maintenance window."""
    step: NextStep = NO_STEP

    def titles(self, condition: Condition) -> list[str]:
        """Return the titles of the workloads in this condition."""
        found = (each.workload.title for each in self.workloads if each.condition is condition)
        return list(dict.fromkeys(found))

    @property
    def is_quiet(self) -> bool:
        """Whether there is nothing to report."""
        return not self.stops and self.step == NO_STEP and not self.titles(Condition.WAS_DOWN)

    @property
    def urgency(self) -> tuple[bool, int]:
        """A key that sorts the NodePool first whose step should be taken first."""
        # The reader takes the step for the answer to "Down now", even if that step is only to wait.
        ends_an_outage = bool(self.titles(Condition.DOWN)) and self.step != NO_STEP
        return not ends_an_outage, list(Action).index(self.step.action)

    def describe_workloads(self, most: int = 3) -> Iterator[str]:
        """Yield a sentence for each condition, which names up to ``most`` workloads."""
        if not self.titles(Condition.DOWN) and not self.titles(Condition.UNKNOWN):
            yield "Down now: nothing that a rotation has affected."
        for condition, label in _LABELS.items():
            if titles := self.titles(condition):
                yield f"{label}: {format_name_list(titles, most)}."

    @property
    def cause(self) -> str:
        """A sentence that quotes why the worst workload fails now, or ""."""
        worst_first = sorted(self.workloads, key=lambda each: each.condition is not Condition.DOWN)
        return next((f"{each.cause}." for each in worst_first if each.cause), "")


def combine(by_pool: Mapping[str, Present], now: datetime) -> Present:
    """Return the state of several NodePools together, with the step of the most urgent one."""
    pools = sorted(by_pool, key=lambda name: by_pool[name].urgency)
    stopped = defaultdict(list)
    for name in pools:
        for stop in by_pool[name].stops:
            stopped[stop].append(name)
    stops = []
    for stop, names in stopped.items():
        noun = "NodePool" if len(names) == 1 else "NodePools"
        where = f"{noun} {format_name_list(names, 3)}: " if len(names) < len(pools) else ""
        stops.append(where + stop)
    workloads = chain.from_iterable(by_pool[name].workloads for name in pools)
    step = next((by_pool[name].step for name in pools), NO_STEP)
    return Present(now, tuple(workloads), tuple(stops), step)
