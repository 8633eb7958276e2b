"""What a pass decides for a lane: one value, which others apply, answer with, and tell of.

Owns the shape, and the words for the steps that a pass can take. :mod:`hooks.rotation.reconcile` says
which one it is.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Final, TypeAlias

from hooks.rotation.model.codes import Finding
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.objects import Examined, Stamp
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce, Write

RESYNC: Final = timedelta(seconds=60)
"""The longest time to the next look."""
POLL: Final = timedelta(seconds=10)
"""How often to look at what no event tells of: Pods, and other pools."""
SOON: Final = timedelta(seconds=2)
"""How soon a pass that stopped, or that is only the first part of something, is followed by another."""


class Step(StrEnum):
    """What one pass does, in the order of a rotation's life."""

    IDLE = "idle"
    START = "start"
    START_FALLBACK = "start-fallback"
    GIVE_WAY = "give-way"
    AWAIT_SUCCESSOR = "await-successor"
    DECIDE_DELETE = "decide-delete"
    WAIT_AGAIN = "wait-again"
    BEGIN_AGAIN = "begin-again"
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


Census: TypeAlias = tuple[tuple[str, int], ...]
"""(why a claim was passed over, how many), sorted by name."""
Value: TypeAlias = str | int | Mapping[str, int]
Manifest: TypeAlias = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Report:
    """One log line, written only after all writes of the pass have landed.

    ``once``: the name of the Event that makes it count; the line, also one that is written on change,
    is left out when that Event was there already. ``on_change``: the line depends on a level, and is
    written when it differs from the last one of this event and pool. ``about``: of which thing in the
    pool the level is, where one pass may tell of several; such a line stands for itself, whatever the
    pass decided. Fields named ``nodeclaim`` or ``reason`` go before those of the decision. ``level``:
    what is compared on change, where the fields also hold a text that others reword all the time.
    ``warning``: something for people to look at, which stays in the log when it is set to warnings
    alone.
    """

    event: str
    fields: tuple[tuple[str, Value], ...] = ()
    once: str | None = None
    on_change: bool = False
    about: str = ""
    level: str = ""
    warning: bool = False


@dataclass(frozen=True, slots=True)
class Figures:
    """What the gauges of a pool show; all zero where there is nothing to tell."""

    candidates: int = 0
    """Due and fit by what the NodeClaims tell, less those whose Nodes are known to be opted out."""
    in_progress: int = 0
    window_active: bool = False
    conflict: bool = False
    """Policies tie, or the governing one is invalid."""
    freeze_until: Stamp = None
    age_threshold: timedelta = ZERO
    chances: int = 0
    capacity: int = 0
    t_rot_est: timedelta = ZERO
    t_rot: timedelta = ZERO
    period: timedelta = ZERO
    short_lead: int = 0
    drain_stuck: bool = False
    retry_count: int = 0
    """The highest of the pool's claims."""
    next_window: datetime | None = None
    slack: timedelta = ZERO
    """Until the nearest deadline; negative when that is over, zero when there is none."""


@dataclass(frozen=True, slots=True)
class Decision:
    """The step that a pass takes, why, and everything that follows from it.

    ``writes`` go out first, in their order. ``annotations`` (of the NodePool; None removes one) and
    ``placeholder`` are the answer: the Pod that Metacontroller is to create or, told by its name
    alone, to keep; None has it removed. ``announcements`` are Events that tell of the pass once its
    writes have landed, the most important ones first; no write waits for them.
    """

    step: Step
    reason: Reason
    detail: str = ""
    claim: str | None = None
    writes: tuple[Write, ...] = ()
    annotations: Mapping[str, str | None] = field(default_factory=dict)
    placeholder: Manifest | None = None
    look_again: timedelta = RESYNC
    reports: tuple[Report, ...] = ()
    announcements: tuple[Announce, ...] = ()
    census: Census = ()
    examined: Mapping[str, Examined] = field(default_factory=dict)
    """What to keep in mind for a minute, by the claim's UID."""
    eligible: int | None = None
    """How many claims could be rotated, where that has been counted to choose one."""
    awaited: str | None = None
    """See :mod:`hooks.rotation.state.workloads`."""
    findings: tuple[Finding, ...] = ()
    figures: Figures = Figures()
    lane: int = 1


def look_again(now: datetime, *edges: datetime | None) -> timedelta:
    """The time to the nearest edge that matters, at least a second and at most RESYNC."""
    ahead = [edge - now for edge in edges if edge is not None and edge > now]
    nearest = min(ahead, default=RESYNC)
    return min(max(nearest, timedelta(seconds=1)), RESYNC)
