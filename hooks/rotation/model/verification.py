"""Defines the phases of a verification, which follows each rotation that has moved Pods.

A verification is :class:`Recovering` first, then :class:`Soaking` if it tests a changed revision, and finally
:class:`Verified`. A lane's ``verifying`` annotation stores all three as a :class:`Move`, without naming the
phase. :func:`phase_of` finds the phase of a stored record, and ``to_record`` returns the record to store.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from typing import Self, TypeAlias

from hooks.rotation.model.records import Move, Revision, Workload


@dataclass(frozen=True, slots=True)
class FinishedRotation:
    """The facts about a rotation that every phase keeps. :class:`Move` describes the fields."""

    claim: str
    started: datetime
    completed: datetime | None
    surge: bool
    template: str
    old: Revision
    outdated: bool
    successor: str
    new: Revision | None
    drifted: bool

    @classmethod
    def of(cls, move: Move) -> Self:
        """Return the facts that the record contains."""
        return cls(
            claim=move.claim,
            started=move.started,
            completed=move.completed,
            surge=move.surge,
            template=move.template,
            old=move.old,
            outdated=move.outdated,
            successor=move.successor,
            new=move.new,
            drifted=move.drifted,
        )

    def to_record(self) -> Move:
        """Return a record that has these facts and nothing else."""
        return Move(
            claim=self.claim,
            started=self.started,
            completed=self.completed,
            surge=self.surge,
            template=self.template,
            old=self.old,
            outdated=self.outdated,
            successor=self.successor,
            new=self.new,
            drifted=self.drifted,
        )


@dataclass(frozen=True, slots=True)
class Recovering:
    """The moved workloads have yet to get back their Ready Pods. :class:`Move` describes the fields."""

    rotation: FinishedRotation
    workloads: tuple[Workload, ...]
    startups: tuple[tuple[str, int], ...]
    canary: bool
    proven: bool | None
    relapsed: bool
    stalled: str
    versions: str
    waiting: bool

    @classmethod
    def of(cls, move: Move) -> Self:
        """Return the recovery of the record's workloads. A soak that the record has begun is dropped."""
        return cls(
            rotation=FinishedRotation.of(move),
            workloads=move.workloads,
            startups=move.startups,
            canary=move.canary,
            proven=move.proven,
            relapsed=move.relapsed,
            stalled=move.stalled,
            versions=move.versions,
            waiting=move.waiting,
        )

    def to_record(self) -> Move:
        """Return the record that stores this phase."""
        return replace(
            self.rotation.to_record(),
            workloads=self.workloads,
            startups=self.startups,
            canary=self.canary,
            proven=self.proven,
            relapsed=self.relapsed,
            stalled=self.stalled,
            versions=self.versions,
            waiting=self.waiting,
        )


@dataclass(frozen=True, slots=True)
class Soaking:
    """The workloads have recovered, and must now stay Ready for ``canarySoak``.

    The phase keeps what :class:`Recovering` needs if a Pod relapses. :class:`Move` describes the fields.
    """

    rotation: FinishedRotation
    recovered: datetime
    workloads: tuple[Workload, ...]
    startups: tuple[tuple[str, int], ...]
    proven: bool | None
    relapsed: bool
    stalled: str
    versions: str

    @classmethod
    def of(cls, move: Move, recovered: datetime) -> Self:
        """Return the soak of the record's workloads, which counts from the time ``recovered``."""
        return cls(
            rotation=FinishedRotation.of(move),
            recovered=recovered,
            workloads=move.workloads,
            startups=move.startups,
            proven=move.proven,
            relapsed=move.relapsed,
            stalled=move.stalled,
            versions=move.versions,
        )

    def to_record(self) -> Move:
        """Return the record that stores this phase."""
        return replace(
            self.rotation.to_record(),
            # No other node is drained during a soak, even if the rotation did not start as a canary.
            canary=True,
            recovered=self.recovered,
            workloads=self.workloads,
            startups=self.startups,
            proven=self.proven,
            relapsed=self.relapsed,
            stalled=self.stalled,
            versions=self.versions,
        )


@dataclass(frozen=True, slots=True)
class Verified:
    """Nothing is awaited any more. The record stays to protect the successor during the cooldown."""

    rotation: FinishedRotation
    tests_revision: bool
    """Whether the revision was unproven before the drain, so that a NotReady successor is still a failure."""

    @classmethod
    def of(cls, move: Move) -> Self:
        """Return what remains of the record once its rotation has been verified."""
        return cls(FinishedRotation.of(move), move.tests_revision)

    def to_record(self) -> Move:
        """Return the record that stores this phase."""
        record = self.rotation.to_record()
        if self.tests_revision:
            # `canary` would say the same, but it would also block the other lanes.
            return replace(record, proven=False)
        return record


VerificationPhase: TypeAlias = Recovering | Soaking | Verified


def phase_of(move: Move) -> VerificationPhase:
    """Return the phase that the record of a finished rotation stores."""
    if not move.pending:
        return Verified.of(move)
    if move.recovered is not None:
        return Soaking.of(move, move.recovered)
    return Recovering.of(move)
