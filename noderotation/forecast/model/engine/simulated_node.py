"""The data types of a forecast: its assumptions, and what happens to each simulated node."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final, Literal

from hooks.rotation.checks.may_move.hazards import Hazard
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import ParsedDuration
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from hooks.rotation.policy.schedule import (
    duration_or_none,
    expected_drain_time,
    expected_rotation_time,
    expected_wait_after_ready,
)
from noderotation.forecast.model.engine.move_pace import MovablePods, PodTimes
from noderotation.forecast.model.engine.working_hours import WorkingHours

_DRAIN_AFTER_MOVE: Final = timedelta(minutes=1)
"""How long Karpenter is assumed to take, at least, to remove a node whose Pods have been moved."""


@dataclass(frozen=True, slots=True)
class Assumptions:
    """The inputs of a forecast that cannot be read from the cluster, such as how long a drain takes."""

    # How far the forecast looks ahead.
    span: timedelta = timedelta(days=30)
    # How long a new node and a drain take. None means that the estimate in the RotationPolicy applies.
    provisioning: timedelta | None = None
    drain: timedelta | None = None
    # The fraction of attempts in which the new node does not become Ready in time.
    failure_rate: float = 0.0
    # The random seed that picks the attempts that fail.
    seed: int = 0
    # How long the Jobs that run now keep running. See `job_ends.py` for the meaning of None.
    job_time: timedelta | None = None
    working_hours: WorkingHours = field(default_factory=WorkingHours)
    # The time zone of the working hours. None means the zone of the first maintenance window, or else UTC.
    working_zone: str | None = None
    # Whether to save time by planning early rotations less often, as is always done in a large NodePool.
    quick: bool = False
    # When to record why each existing node is still waiting.
    explain_at: datetime | None = None

    def surge_time(self, policy: Policy) -> timedelta:
        """Return the assumed time from the start of a rotation until the new node is Ready."""
        if self.provisioning is not None:
            return self.provisioning
        return expected_rotation_time(policy, ZERO) - expected_wait_after_ready(policy)

    def drain_time(self, policy: Policy, grace: ParsedDuration) -> timedelta:
        """Return the assumed time to drain and remove a node whose Pods can all be evicted.

        The result is capped at ``grace``, the node's ``terminationGracePeriod``.
        """
        if self.drain is None:
            return expected_drain_time(policy, grace)
        limit = duration_or_none(grace)
        return self.drain if limit is None else min(self.drain, limit)

    def drain_time_after(
        self, move: PlannedMove | None, policy: Policy, grace: ParsedDuration
    ) -> timedelta:
        """Return what is left of :meth:`drain_time` after a move, which does most of a drain's work."""
        usual = self.drain_time(policy, grace)
        if move is None:
            return usual
        return max(usual - move.duration, min(usual, _DRAIN_AFTER_MOVE))


@dataclass(frozen=True, slots=True)
class Cause:
    """The reason why a node expires, or has to be drained before its replacement exists.

    ``code`` is a code from :mod:`noderotation.forecast.model.engine.causes`, such as ``WindowsFull``.
    ``detail`` adds specifics, such as the Pods that cannot be evicted.
    """

    code: str
    detail: str = ""
    advice: str = ""
    """Advice for this case, such as a tested change, or "" if the general advice for ``code`` applies."""


@dataclass(frozen=True, slots=True)
class ExpectedHazard:
    """A reason why the drain of a node would harm a Pod, and how long the forecast expects it to last."""

    hazard: Hazard
    until: datetime | None = None
    """When a timed ``do-not-disrupt`` or the Pod's Job ends. None for a hazard without an end."""
    moves_with_pod: bool = False
    """Whether the node that takes over the Pod will have the same hazard."""
    is_estimate: bool = False
    """Whether ``until`` is the assumed end of a Job, which can turn out to be wrong."""
    unready_pods: frozenset[str] = frozenset()
    """The Pods that keep a PodDisruptionBudget closed, if their replacement by a move ends the hazard."""
    advice: str = ""
    """Advice that takes the place of the general advice for the hazard's reason, or empty."""


@dataclass(frozen=True, slots=True)
class ProtectedPods:
    """The Pods of a node that only a move can take off it, or could, by ``namespace/name``."""

    released: frozenset[str] = frozenset()
    """The Pods that a move evicts, because they have ``move-in-window`` or can be detached."""
    releasable: frozenset[str] = frozenset()
    """The Pods that a move would evict if they had ``move-in-window``."""
    detachable: frozenset[str] = frozenset()
    """The Pods that a move would evict if the policy had ``safety.detachPods``."""
    lack_move_first: frozenset[str] = frozenset()
    """The Pods that the policy's ``safety.detachPods`` would help if the strategy were MoveFirst."""
    kept_singles: frozenset[str] = frozenset()
    """The only Pods of their StatefulSets, which a PDB keeps from a move as from consolidation."""
    held: Mapping[str, str] = field(default_factory=dict)
    """What the released Pods add to :attr:`NodeLoad.held` if the node is drained without a move."""
    hazards: tuple[ExpectedHazard, ...] = ()
    """What they add to :attr:`NodeLoad.hazards` in that case."""


@dataclass(frozen=True, slots=True)
class NodeLoad:
    """The facts about a node's Pods that affect its rotation, such as which Pods cannot be evicted."""

    workloads: frozenset[str] = frozenset()
    held: Mapping[str, str] = field(default_factory=dict)
    """A description of each Pod that cannot be evicted and never finishes, by ``namespace/name``."""
    exceeded_limits: tuple[str, ...] = ()
    """The names of the NodePool limits that a successor node would exceed."""
    size_class: str = ""
    """The zone and rough size of the successor. See :mod:`hooks.rotation.successor.size_class`."""
    hazards: tuple[ExpectedHazard, ...] = ()
    """The reasons to skip the node for the sake of its Pods."""
    blocked: frozenset[str] = frozenset()
    """Those of the ``workloads`` that have a Pod whose eviction is refused."""
    jobs_end: datetime | None = None
    """When the last Pod that cannot be evicted but runs to completion finishes, or None if there is none."""
    moved: tuple[Workload, ...] = ()
    """The workloads with Ready Pods that a drain moves, and whose recovery is verified afterwards."""
    job_wait: Reason | None = None
    """Why the node is skipped until the Pods that ``spec.jobs`` waits for end, or None if it runs none."""
    movable: MovablePods | None = None
    """The Pods that the MoveFirst strategy moves before the drain, or None if a rotation moves none."""
    missing_failover: Cause | None = None
    """Why each attempt to rotate the node is rolled back, if a database will not fail over."""
    room_elsewhere_from: datetime | None = None
    """From when another NodePool can provide the successor, or None if none can."""
    pools_elsewhere: frozenset[str] = frozenset()
    """The names of those NodePools."""
    protected: ProtectedPods = field(default_factory=ProtectedPods)
    missed_window: str = ""
    """A sentence about the PDB for which the existing node has missed the last window, or empty."""

    def without_move(self) -> NodeLoad:
        """Return the load for a forceful fallback, which leaves the released Pods to Karpenter's drain."""
        if not self.protected.released:
            return self
        return replace(
            self,
            held={**self.held, **self.protected.held},
            hazards=self.hazards + self.protected.hazards,
        )

    @property
    def blocking_limits(self) -> tuple[str, ...]:
        """The ``exceeded_limits``, unless another NodePool can provide the successor."""
        return self.exceeded_limits if self.room_elsewhere_from is None else ()

    def after_move(self) -> NodeLoad:
        """Return the load of the node that takes over the Pods, without Jobs and temporary hazards."""
        movable = self.movable and self.movable.after_move
        is_lasting = self.jobs_end is None and self.missing_failover is None and not self.hazards
        if is_lasting and movable is self.movable and not self.missed_window:
            return self
        return replace(
            self,
            jobs_end=None,
            hazards=tuple(each for each in self.hazards if each.moves_with_pod),
            movable=movable,
            missing_failover=None,
            missed_window="",
        )

    @property
    def awaits_jobs(self) -> bool:
        """Whether the node's rotation depends on when a Job is assumed to finish."""
        return any(each.is_estimate for each in self.hazards)

    def hazards_at(self, at: datetime) -> tuple[Hazard, ...]:
        """Return the hazards that are expected to exist at the given time, most serious first."""
        return tuple(each.hazard for each in self.hazards if each.until is None or at < each.until)


@dataclass(frozen=True, slots=True)
class PlannedMove:
    """The part of an attempt in which noderotation evicts the old node's Pods, and awaits the new ones."""

    start: datetime
    end: datetime
    """When the last replacement is Ready. The soak of a canary comes afterwards."""
    counted_from: datetime
    """The time from which the times in ``pods`` count. It is later than ``start`` for a move in progress."""
    pods: Mapping[str, PodTimes]
    """The Pods that the move has yet to evict, by ``namespace/name``."""
    is_complete: bool
    """False if the move is stopped, because its maintenance window has closed."""

    @property
    def duration(self) -> timedelta:
        """The time from the first eviction until the last replacement is Ready."""
        return self.end - self.start


@dataclass(frozen=True, slots=True)
class Attempt:
    """One simulated attempt to rotate a node: when it starts, deletes the old NodeClaim and ends.

    An attempt that fails is rolled back and keeps the old node.
    """

    mode: Mode
    start: datetime
    # When the old NodeClaim is deleted, or None if the attempt is rolled back.
    deleted: datetime | None
    # When the drain or the rollback ends, or None if the drain never ends.
    end: datetime | None
    canary: bool = False
    """Whether the Pods move onto an unproven revision, so that no other rotation starts meanwhile."""
    last_chance: bool = False
    """Whether the node is drained in spite of a hazard, because this is its last chance."""
    closed: datetime | None = None
    """When the node is closed to new Pods for this attempt, or None if the node stays open."""
    ready_at: datetime | None = None
    """When the new node is Ready, if a pre-pull, a deregistration or a move then delays the delete."""
    waits_from: datetime | None = None
    """From when only blocked Pods remain, so that the drain no longer counts against ``parallelism``."""
    move: PlannedMove | None = None
    is_cancelled: bool = False
    """Whether the attempt is rolled back without counting as a failure, as it is after a halt."""

    @property
    def evicts_from(self) -> datetime | None:
        """When the move or else the drain begins, or None if the attempt evicts no Pod."""
        return self.deleted if self.move is None else self.move.start


@dataclass(frozen=True, slots=True)
class TimeRange:
    """The earliest and the latest time of something that the forecast cannot time exactly."""

    earliest: datetime
    latest: datetime


@dataclass(frozen=True, slots=True)
class DriftReplacement:
    """Karpenter's own replacement of a Drifted node."""

    # When Karpenter taints the node, and asks for a new node if one is needed.
    start: datetime
    # When the drain begins.
    deleted: datetime
    # When the node is gone, or None if the drain never ends.
    end: datetime | None
    has_capacity: bool = True
    """Whether a new node is Ready before the drain begins, or no Pod needs one."""
    drain_range: TimeRange | None = None
    """When the drain can begin, if that depends on whether a poll of Karpenter finds a PDB open."""

    @property
    def earliest_drain(self) -> datetime:
        """The earliest time at which the drain can begin."""
        return self.deleted if self.drain_range is None else self.drain_range.earliest


@dataclass(slots=True, eq=False)
class SimulatedNode:
    """One existing or future node in a forecast, and what happens to the node during the simulation."""

    claim: Claim
    # The name of the existing NodeClaim that this node is, or that this node descends from.
    origin: str
    # When Karpenter expires the node, or None if the node never expires.
    deadline: datetime | None
    load: NodeLoad = field(default_factory=NodeLoad)
    # A node that exists in the cluster has generation 0. Its replacement has generation 1, and so on.
    generation: int = 0
    skip_cause: Cause | None = None
    """The reason why the node is always skipped, however long it waits. None if the node can be rotated."""
    fallback_skip_cause: Cause | None = None
    """The reason, if any, why the node is skipped once it is too late to provision a successor first."""
    due: datetime | None = None
    trigger: Literal["Due", "Requested", "Drifted", "Ahead"] = "Due"
    given_up: timedelta = ZERO
    """How long before becoming due the node's last rotation attempt starts, under ``rotateAhead``."""
    attempts: list[Attempt] = field(default_factory=list)
    replaced: bool = False
    """Whether a replacement for this node already exists in the simulation."""
    missed: bool = False
    cause: Cause | None = None
    """The reason, if any, why the node misses its deadline or needs a fallback rotation (no successor)."""
    wait_cause: Cause | None = None
    """Why the node still waits at :attr:`Assumptions.explain_at`."""
    later_cause: Cause | None = None
    """The reason, if any, why an existing node will expire after the end of the forecast period."""
    overdue_cause: Cause | None = None
    """Why the node is not rotated by ``maxAge``, or why it still waits if it is older from the start."""
    soak_wait: tuple[datetime, datetime] | None = None
    """The first and the last time at which the node is skipped for ``drift.soak``."""
    node_name: str = ""
    """The name of the Node, or "" for a future node and for a NodeClaim that has no Node yet."""
    drift: DriftReplacement | None = None
    """Set if Karpenter replaces the node for drift. The node is then not rotated, and does not expire."""
    drift_blocker: str = ""
    """Why Karpenter skips the Drifted node, as a clause. Empty if the node only waits for its turn."""

    def is_due(self, now: datetime) -> bool:
        """Return whether the node needs a rotation at ``now``."""
        return self.due is not None and self.due <= now

    @property
    def rotation(self) -> Attempt | None:
        """The attempt that successfully rotates this node, or None if no attempt succeeds."""
        return self.attempts[-1] if self.attempts and self.attempts[-1].deleted else None

    @property
    def successor_name(self) -> str:
        """The name of the future node that replaces this one. No real NodeClaim can have such a name."""
        return f"{self.origin}+{self.generation + 1}"

    @property
    def is_rotated_early(self) -> bool:
        """Whether the node is rotated before it is due, so that other nodes do not expire."""
        return self.trigger == "Ahead" and self.rotation is not None

    @property
    def counts_on_job(self) -> bool:
        """Whether the node is rotated only if a Pod finishes as assumed."""
        return self.load.awaits_jobs and self.rotation is not None and not self.rotation.last_chance

    @property
    def waits_for_jobs(self) -> bool:
        """Whether a Job, protected or not, can delay the node's rotation."""
        return self.counts_on_job or self.load.job_wait is not None

    @property
    def has_unmovable_pods(self) -> bool:
        """Whether Pods block this node's rotation, because they cannot be evicted or fit on no new node."""
        blocking_codes = {Reason.NO_SUCCESSOR_POSSIBLE, Reason.DRAIN_CANNOT_END}
        return self.skip_cause is not None and self.skip_cause.code in blocking_codes

    @property
    def failures(self) -> list[Attempt]:
        """The rotation attempts that fail and are rolled back."""
        return [attempt for attempt in self.attempts if attempt.deleted is None]

    @property
    def turn(self) -> datetime | None:
        """The time at which the node's rotation or its replacement for drift starts, or the node expires.

        None means that none of these happens within the forecast period.
        """
        replacement = self.rotation or self.drift
        if replacement is not None:
            return replacement.start
        return self.deadline if self.missed else None

    @property
    def deleted_at(self) -> datetime | None:
        """When the node's drain begins, for whatever reason. None if the node stays."""
        replacement = self.rotation or self.drift
        return self.turn if replacement is None else replacement.deleted

    @property
    def has_new_node_first(self) -> bool:
        """Whether the new node is Ready before this node's drain begins."""
        if self.drift is not None:
            return self.drift.has_capacity
        return self.rotation is not None and self.rotation.mode is Mode.SURGE
