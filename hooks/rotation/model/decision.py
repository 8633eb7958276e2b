"""Defines :class:`Decision`, which describes everything that a NodePool sync does for one rotation.

:mod:`hooks.rotation.reconcile` builds the decision. Other packages carry the decision out: they write to
the API server, respond to Metacontroller, and emit log lines and Events.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Final, NamedTuple

from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.codes import Finding
from hooks.rotation.model.durations import ALWAYS, ZERO
from hooks.rotation.model.moves import MoveState, Return
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.present import Present
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from hooks.rotation.model.trial import Halt
from hooks.rotation.model.writes import EmitEvent, Write

DEFAULT_RESYNC_DELAY: Final = timedelta(seconds=60)
"""The maximum time between two syncs of a NodePool."""
POLL_DELAY: Final = timedelta(seconds=10)
"""The time between syncs while waiting on Pods or other NodePools, whose changes do not trigger a sync."""
# Used when a sync was stopped early or did only the first part of a step.
SHORT_RESYNC_DELAY: Final = timedelta(seconds=2)
"""The delay before the next sync, if this sync left work unfinished."""


class Step(StrEnum):
    """The name of the action that a NodePool sync takes, such as starting a rotation or deleting a node."""

    # The actions are listed in the order in which a rotation reaches them.
    IDLE = "idle"
    START = "start"
    START_FALLBACK = "start-fallback"
    GIVE_WAY = "give-way"
    AWAIT_SUCCESSOR = "await-successor"
    DECIDE_DELETE = "decide-delete"
    WAIT_AGAIN = "wait-again"
    BEGIN_AGAIN = "begin-again"
    BEGIN_MOVE = "begin-move"
    MOVE_PODS = "move-pods"
    NEXT_ROUND = "next-round"
    GO_BACK = "go-back"
    STOP_MOVE = "stop-move"
    END_MOVE = "end-move"
    DELETE = "delete"
    DELETE_WITHOUT_SUCCESSOR = "delete-without-successor"
    RESUME_DELETE = "resume-delete"
    STEP_BACK = "step-back"
    DRAINING = "draining"
    COMPLETED = "completed"
    VANISHED = "vanished"
    DELETED_BY_OTHERS = "deleted-by-others"
    EXPIRED = "expired"
    GOVERNANCE_LOST = "governance-lost"
    STAND_DOWN = "stand-down"
    ROLL_BACK = "roll-back"
    ABORT_FALLBACK = "abort-fallback"
    WITHDRAW_FALLBACK = "withdraw-fallback"
    RETRY = "retry"
    REST = "rest"
    STOP = "stop"


ADVANCING_STEPS: Final = frozenset(
    {
        Step.RETRY,
        Step.AWAIT_SUCCESSOR,
        Step.DECIDE_DELETE,
        Step.BEGIN_MOVE,
        Step.MOVE_PODS,
        Step.NEXT_ROUND,
        Step.DELETE,
        Step.DELETE_WITHOUT_SUCCESSOR,
        Step.RESUME_DELETE,
    }
)
"""The steps that take a started rotation closer to the deletion of its node. A return is not among them."""

type SkipCounts = tuple[tuple[str, int], ...]
"""Pairs of a reason for skipping NodeClaims and the number of NodeClaims skipped, sorted by reason."""
type LogValue = str | int | Mapping[str, int]
type Manifest = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class LogLine:
    """A log line that is written only after all API writes of the sync have succeeded."""

    event: str
    fields: tuple[tuple[str, LogValue], ...] = ()
    """The fields of the line. ``nodeclaim`` and ``reason`` override the values from the decision."""
    # `once` applies even if `on_change` is set.
    once: str | None = None
    """The name of a Kubernetes Event, or None. If that Event already existed, the line is not logged."""
    # The line is compared with the last line that had the same `event` and NodePool.
    on_change: bool = False
    """Whether the line describes an ongoing condition, and is logged only when the line changes."""
    # Needed if one sync can log several lines of this kind. Each subject is tracked regardless of what the
    # sync decided.
    about: str = ""
    """The subject of the line, so that ``on_change`` tracks the changes of each subject separately."""
    change_key: str = ""
    """The value that ``on_change`` compares in place of ``fields``. If empty, ``fields`` is compared.

    This is useful when a field quotes a message that another component keeps rewording.
    """
    warning: bool = False
    """Whether the line needs an administrator's attention and is logged at the warning level."""


class Urgency(StrEnum):
    """Why a failed workload needs a person at once. The values are those of a metric's label."""

    NONE = "None"
    WORKLOAD_DOWN = "WorkloadDown"
    REVISION_AT_FAULT = "RevisionAtFault"
    NODE_EXPIRING = "NodeExpiring"


class Trouble(NamedTuple):
    """A workload that has failed in a move or a drain, as the alerts see it."""

    node: str
    """The old Node to which the move went back, or empty after a drain."""
    workload: Workload | None
    """None if an older release has recorded the return."""
    urgency: Urgency
    returned_at: datetime | None = None
    """The time of the first standing return to that Node, which a retry does not change."""
    in_incident: bool = False
    """Whether a faulty image or template is to blame. All such workloads share one page."""


@dataclass(frozen=True, slots=True)
class PoolGauges:
    """The values of a NodePool's Prometheus gauges. A value that does not apply is zero."""

    # Eligibility is judged by the NodeClaims alone, except that NodeClaims whose Nodes are known to have
    # opted out are not counted.
    candidates: int = 0
    """The number of NodeClaims that are due for rotation and eligible for it."""
    in_progress: int = 0
    window_active: bool = False
    conflict: bool = False
    """Whether several RotationPolicies tie for the NodePool, or the one that governs it is invalid."""
    freeze_until: datetime = ALWAYS
    age_threshold: timedelta = ZERO
    max_age: timedelta = ZERO
    chances: int = 0
    capacity: int = 0
    expected_rotation_time: timedelta = ZERO
    max_rotation_time: timedelta = ZERO
    period: timedelta = ZERO
    short_lead: int = 0
    drain_stuck: bool = False
    retry_count: int = 0
    """The highest number of failed rotation attempts among the NodePool's NodeClaims."""
    next_window: datetime | None = None
    slack: timedelta = ZERO
    """The time until the next NodeClaim expires. Negative if that is overdue, and zero if none expires."""
    verifying: int = 0
    """The number of finished rotations whose workloads have not been verified yet."""
    verifications_overdue: int = 0
    """The number of those rotations that have outlasted ``recoveryTimeout`` and ``canarySoak``."""
    waiting_drains: int = 0
    canary: bool = False
    """Whether a rotation onto an unproven revision is in progress or is being verified."""
    health_unknown: bool = False
    """Whether a rotation or a verification waits because the health of a workload cannot be determined."""
    halt: Halt | None = None
    """The failures that have halted the NodePool, or None if the NodePool is not halted."""
    halt_urgent: bool = False
    """Whether the NodePool is halted, and its image or template has not been corrected."""
    returns: tuple[Return, ...] = ()
    """The latest return of each node whose move went back, and that has not been rotated since."""
    troubles: tuple[Trouble, ...] = ()
    present: Present | None = None
    """What the critical alerts begin with, or None if no halt or failed workload causes one."""
    long_hold: bool = False
    """Whether a hold has lasted for a whole maintenance window, or for a day."""
    soaking_moves: int = 0
    """The number of old nodes that are only kept as the way back, because all their Pods have moved."""
    move_not_permitted: bool = False
    unprotected: bool = False
    """Whether the NodePool lacks disruption budgets that its policy relies on. A dry run relies on none."""
    handing_back: bool = False
    """Whether Drifted nodes are left to Karpenter, because no rotation could start by their deadline."""
    drift_loop: bool = False
    ahead: int = 0
    """The number of NodeClaims that are planned to be rotated before they are due."""
    pre_pull: bool = False
    """Whether the policy enables the pre-pull, so that its counter is exported."""
    closed_nodes: int = 0
    oldest_age: timedelta = ZERO
    """The age of the NodePool's oldest NodeClaim."""


@dataclass(frozen=True, slots=True)
class Decision:
    """What one NodePool sync has decided to do for one rotation, and why.

    A decision lists the API writes, the response to Metacontroller, the log lines and the Events.
    """

    step: Step
    reason: Reason
    detail: str = ""
    claim: str | None = None
    # The writes are sent to the API server first, in order.
    writes: tuple[Write, ...] = ()
    # `annotations` and `placeholder` form the hook response to Metacontroller. The annotations are set on
    # the NodePool, and a value of None removes the annotation.
    annotations: Mapping[str, str | None] = field(default_factory=dict)
    # The manifest of the placeholder Pod to create, or only the Pod's name to keep an existing Pod. None
    # makes Metacontroller delete the Pod.
    placeholder: Manifest | None = None
    pre_pull_pod: Manifest | None = None
    """The pre-pull Pod to create or keep, in the same form as ``placeholder``."""
    resync_after: timedelta = DEFAULT_RESYNC_DELAY
    reports: tuple[LogLine, ...] = ()
    # The Events to emit after the writes have succeeded, most important first. No write waits for them.
    events: tuple[EmitEvent, ...] = ()
    move: MoveState | None = None
    """The record that the old NodeClaim has after the writes, if this step continues a move."""
    spare_pods: tuple[Pod, ...] = ()
    """The detached Pods that this move no longer needs."""
    census: SkipCounts = ()
    examined: Mapping[str, NodeCheckResult] = field(default_factory=dict)
    """The results of the Node checks, by NodeClaim UID. The hook server caches them for a minute."""
    eligible: int | None = None
    """The number of NodeClaims that could be rotated, or None if this sync did not count them."""
    ahead: int = 0
    """The number of NodeClaims that will be rotated early. It is counted together with ``eligible``."""
    awaited: str | None = None
    """The value for the NodePool's ``awaited`` annotation. See :mod:`hooks.rotation.state.workloads`."""
    forced_pods: tuple[str, ...] = ()
    """The Pods that Karpenter is deleting without an eviction, for the rotation's record."""
    findings: tuple[Finding, ...] = ()
    figures: PoolGauges = PoolGauges()
    lane: int = 1

    @property
    def all_events(self) -> list[EmitEvent]:
        """The Events among the writes, and those that follow the writes."""
        return [*(write for write in self.writes if isinstance(write, EmitEvent)), *self.events]


@dataclass(frozen=True, slots=True)
class Upkeep:
    """Work that a sync does for the whole NodePool beside the steps of its rotations, such as a halt."""

    annotations: Mapping[str, str | None] = field(default_factory=dict)
    """The changes to the NodePool's annotations. The keys already have their lane's prefix."""
    writes: tuple[Write, ...] = ()
    reports: tuple[LogLine, ...] = ()
    events: tuple[EmitEvent, ...] = ()
    resync_after: timedelta = DEFAULT_RESYNC_DELAY

    def __add__(self, other: Upkeep) -> Upkeep:
        return Upkeep(
            {**self.annotations, **other.annotations},
            self.writes + other.writes,
            self.reports + other.reports,
            self.events + other.events,
            min(self.resync_after, other.resync_after),
        )


def delay_until_next_sync(now: datetime, *times: datetime | None) -> timedelta:
    """Return the delay until the earliest future time in ``times``, for scheduling the next sync.

    The delay is at least one second and at most :data:`DEFAULT_RESYNC_DELAY`.
    """
    delays = [time - now for time in times if time is not None and time > now]
    nearest = min(delays, default=DEFAULT_RESYNC_DELAY)
    return min(max(nearest, timedelta(seconds=1)), DEFAULT_RESYNC_DELAY)
