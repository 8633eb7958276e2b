"""The vocabulary of a forecast: what it assumes, and what becomes of each node."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Literal

from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.objects import Claim, Mode, Policy, Resources, Span
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import known, t_rot_est


@dataclass(frozen=True, slots=True)
class Assumptions:
    """What no object of the cluster tells. A duration that is None is the policy's estimate."""

    span: timedelta = timedelta(days=30)
    provisioning: timedelta | None = None
    drain: timedelta | None = None
    failure_rate: float = 0.0
    seed: int = 0

    def surge_time(self, policy: Policy) -> timedelta:
        """From the start of a rotation until its successor is ready."""
        return t_rot_est(policy, ZERO) if self.provisioning is None else self.provisioning

    def drain_time(self, policy: Policy, grace: Span) -> timedelta:
        """From the delete until the node is gone, where nothing holds its Pods."""
        if self.drain is None:
            return t_rot_est(policy, grace) - t_rot_est(policy, ZERO)
        limit = known(grace)
        return self.drain if limit is None else min(self.drain, limit)


@dataclass(frozen=True, slots=True)
class Cause:
    """Why a node is late: a code of :mod:`forecast.model.causes`, and what is special in its case."""

    code: str
    detail: str = ""


@dataclass(frozen=True, slots=True)
class Load:
    """What a node's Pods mean for its rotation. They move on to its successor together."""

    workloads: frozenset[str] = frozenset()
    held: tuple[str, ...] = ()
    """The Pods that no eviction removes."""
    short: tuple[str, ...] = ()
    """The resources of which the pool's limits leave too little for a successor."""
    size: Resources = field(default_factory=dict)
    """What a successor counts towards them."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """One try at a node. ``deleted`` None: it is rolled back; ``end`` None: its drain never ends."""

    mode: Mode
    start: datetime
    deleted: datetime | None
    end: datetime | None


@dataclass(slots=True, eq=False)
class Life:
    """A node of today, or the ``generation``-th that takes the place of ``origin``."""

    claim: Claim
    origin: str
    deadline: datetime | None
    load: Load = field(default_factory=Load)
    generation: int = 0
    refusal: Cause | None = None
    """Why it is passed over, however long it waits."""
    no_fallback: Cause | None = None
    """Why it is passed over once it is too late for a surge."""
    due: datetime | None = None
    trigger: Literal["Due", "Requested", "Drifted"] = "Due"
    attempts: list[Attempt] = field(default_factory=list)
    replaced: bool = False
    """Another node has come for it."""
    missed: bool = False
    cause: Cause | None = None
    """Of a miss or a fallback."""

    @property
    def rotation(self) -> Attempt | None:
        """The attempt that deletes it."""
        return self.attempts[-1] if self.attempts and self.attempts[-1].deleted else None

    @property
    def is_stranded(self) -> bool:
        """Whether it has Pods that would never reach the next node."""
        stranding = {Reason.NO_SUCCESSOR_POSSIBLE, Reason.DRAIN_CANNOT_END}
        return self.refusal is not None and self.refusal.code in stranding

    @property
    def failures(self) -> list[Attempt]:
        """The attempts that are rolled back."""
        return [attempt for attempt in self.attempts if attempt.deleted is None]

    @property
    def turn(self) -> datetime | None:
        """When it is rotated or expires; None: after the end of the forecast."""
        rotation = self.rotation
        if rotation is not None:
            return rotation.start
        return self.deadline if self.missed else None
