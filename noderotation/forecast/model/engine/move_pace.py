"""Predict when a move of the MoveFirst strategy evicts each Pod of a node, and when its replacement is Ready.

:mod:`hooks.rotation.move.pace` chooses the Pods, as it does in the hook server. This module stands in for the
cluster, which applies the PodDisruptionBudgets (PDBs) and starts the new Pods. Every new Pod becomes Ready.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property
from typing import Final, NamedTuple

from hooks.rotation.model.durations import ALWAYS, NEVER, ZERO
from hooks.rotation.model.moves import MoveState, MovingWorkload, Stake
from hooks.rotation.model.pods import Budget, Pod
from hooks.rotation.model.verdicts import Sign, State, Verdict
from hooks.rotation.move.pace import Turn, next_turns
from hooks.rotation.move.progress import Progress

_SUCCESSOR: Final = "successor"
_ANY_TIME: Final = datetime(2000, 1, 1, tzinfo=UTC)
"""The time at which the pace is asked. Only refused evictions make the pace depend on the time."""
_ARRIVED: Final = Verdict(
    Pod("", node_name=_SUCCESSOR), State.HEALTHY, Sign.READY, _ANY_TIME, NEVER
)
_RUNNING: Final = replace(_ARRIVED, pod=Pod(""), state=State.STARTING, sign=Sign.NOT_READY)
_TIME_TO_RUN: Final = timedelta(seconds=30)
"""How long after an eviction the containers of the replacement are assumed to run."""


@dataclass(frozen=True, slots=True)
class MovableWorkload:
    """The Pods of one workload that a move takes off a node."""

    record: MovingWorkload
    pods: tuple[Pod, ...]
    """The Pods in the order of their eviction. A hung Pod, which is not Ready, comes first."""
    start_time: timedelta
    """The time from an eviction until the hook server sees that the replacement is Ready."""
    budgets: Mapping[str, Sequence[Budget]]
    """The PDBs of each Pod, by ``namespace/name``."""
    awaited: tuple[timedelta, ...] = ()
    """For a move in progress, how long each replacement that is not Ready yet still needs."""
    replaced: tuple[Verdict, ...] = ()
    """For a move in progress, the replacements that are healthy."""
    has_arrived: bool = False
    """For a move in progress, whether one of those replacements is on the successor."""
    soaks_from: datetime = ALWAYS
    """For a move in progress, since when the replacements that have to soak have all been healthy."""


class PodTimes(NamedTuple):
    """When a Pod is evicted and when its replacement is Ready, counted from the start of the move."""

    evicted: timedelta
    replaced: timedelta


class Timing(NamedTuple):
    """How long a move takes, and the times of each of its Pods by ``namespace/name``."""

    duration: timedelta
    pods: Mapping[str, PodTimes]

    def until(self, stop: timedelta) -> Timing:
        """Return the timing of a move that evicts no Pod after ``stop``, and awaits the earlier ones."""
        pods = {key: times for key, times in self.pods.items() if times.evicted <= stop}
        if len(pods) == len(self.pods):
            return self
        return Timing(max((stop, *(times.replaced for times in pods.values()))), pods)


@dataclass(frozen=True, eq=False)
class MovablePods:
    """The Pods that a move takes off one node. The workload that is best suited as a scout comes first."""

    workloads: tuple[MovableWorkload, ...]
    _timings: dict[object, Timing] = field(default_factory=dict, init=False, repr=False)

    @cached_property
    def keys(self) -> frozenset[str]:
        """The ``namespace/name`` of all Pods."""
        return frozenset(pod.key for each in self.workloads for pod in each.pods)

    @property
    def soaks_from(self) -> datetime:
        """Since when the replacements of a move in progress have been healthy without a break."""
        return max((each.soaks_from for each in self.workloads), default=ALWAYS)

    @cached_property
    def after_move(self) -> MovablePods:
        """The Pods that a later move takes off the node that has replaced this one."""
        settled = []
        for each in self.workloads:
            pods = tuple(pod for pod in each.pods if pod.ready)
            settled.append(MovableWorkload(each.record, pods, each.start_time, each.budgets))
        # The later nodes then share the timings, which are slow to compute.
        return self if tuple(settled) == self.workloads else MovablePods(tuple(settled))

    def timing(self, *, tests_successor: bool, without: frozenset[str]) -> Timing:
        """Return the timing of a move that leaves out the Pods named in ``without``."""
        if (tests_successor, without) not in self._timings:
            self._timings[tests_successor, without] = _Move(
                self.workloads, without, tests_successor=tests_successor
            ).run()
        return self._timings[tests_successor, without]


class _Workload:
    """The state of one workload during a simulated move."""

    def __init__(self, workload: MovableWorkload, without: frozenset[str]) -> None:
        self.workload = workload
        self.left = [pod for pod in workload.pods if pod.key not in without]
        self.arrivals = list(workload.awaited)
        self._working = [_ARRIVED] if workload.has_arrived else list(workload.replaced)
        self._known: Progress | None = None
        self.runs_at: timedelta | None = None
        """When the awaited Pod of a workload that is down will run, which lets the next such Pod go."""

    def evict(self, pod: Pod, replaced: timedelta) -> None:
        self.left = [other for other in self.left if other is not pod]
        self.arrivals.append(replaced)
        if self.workload.record.stake >= Stake.OUTAGE:
            self.runs_at = min(replaced - self.workload.start_time + _TIME_TO_RUN, replaced)
        self._known = None

    def progress_at(self, now: timedelta) -> Progress:
        if any(at <= now for at in self.arrivals):
            self.arrivals = [at for at in self.arrivals if at > now]
            self._working = [_ARRIVED]
            self._known = None
        if self.runs_at is not None and self.runs_at <= now:
            self.runs_at = None
            self._known = None
        if self._known is None:
            running = [_RUNNING] if self.arrivals and self.runs_at is None else []
            record = self.workload.record
            self._known = Progress(
                record=replace(record, left=len(self.left), since=None),
                target=record.workload.ready,
                missing=len(self.arrivals),
                size=record.workload.ready,
                ready=record.workload.ready - len(self.arrivals),
                on_old_node=self.left,
                to_move=self.left,
                replacements=[*self._working, *running],
                is_restarted=False,
            )
        return self._known


class _Move:
    """One simulated move. Its times count from its start."""

    def __init__(
        self,
        workloads: Sequence[MovableWorkload],
        without: frozenset[str],
        *,
        tests_successor: bool,
    ) -> None:
        self._state = MoveState(_ANY_TIME, _SUCCESSOR, scouts=tests_successor)
        self._workloads = [_Workload(each, without) for each in workloads]
        self._now = ZERO
        self._times: dict[str, PodTimes] = {}
        self._gaps = defaultdict[str, list[timedelta]](list)
        """For each PDB, when each Pod that has used up a disruption is replaced."""
        for each in workloads:
            for key in {pdb.key for budgets in each.budgets.values() for pdb in budgets}:
                self._gaps[key] += each.awaited

    def run(self) -> Timing:
        while True:
            progress = [each.progress_at(self._now) for each in self._workloads]
            owners = dict(zip(map(id, progress), self._workloads, strict=True))
            for turn in next_turns(self._state, progress, ZERO, _ANY_TIME):
                self._take(turn, [owners[id(each)] for each in turn.workloads])
            arrivals = [at for each in self._workloads for at in each.arrivals]
            if not arrivals:
                return Timing(self._now, self._times)
            self._now = min(
                (*arrivals, *(each.runs_at for each in self._workloads if each.runs_at))
            )

    def _take(self, turn: Turn, members: Sequence[_Workload]) -> None:
        count = turn.count
        candidates = [(each, pod) for each in members for pod in each.left]
        for member, pod in candidates:
            budgets = member.workload.budgets[pod.key]
            if count and all(map(self._allows_eviction, budgets)):
                count -= 1
                replaced = self._now + member.workload.start_time
                member.evict(pod, replaced)
                self._times[pod.key] = PodTimes(self._now, replaced)
                for budget in budgets:
                    self._gaps[budget.key].append(replaced)

    def _allows_eviction(self, budget: Budget) -> bool:
        # A PDB that stays closed is a hazard, and its Pods are left out of the move.
        missing = sum(at > self._now for at in self._gaps[budget.key])
        return missing < max(budget.allowed, 1)
