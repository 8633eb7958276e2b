"""Defines the phases of a verification, which follows each rotation that has moved Pods.

A verification is :class:`Recovering` first, then :class:`Soaking` if it tests a changed revision, and finally
:class:`Verified`. A lane's ``verifying`` annotation stores all three as a :class:`VerificationRecord`, which
describes the fields. :func:`phase_of` finds the phase of a record, and ``to_record`` returns the record.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from typing import Self, TypeAlias

from hooks.rotation.model.records import Revision, VerificationRecord, Workload


@dataclass(frozen=True, slots=True)
class FinishedRotation:
    """The facts about a rotation that every phase keeps."""

    claim: str
    started: datetime
    completed: datetime | None
    surge: bool
    template: str
    old: Revision
    outdated: bool
    successor: str
    pool: str
    new: Revision | None
    drifted: bool
    unsteady: tuple[str, ...]
    slow_anywhere: tuple[str, ...]

    @classmethod
    def of(cls, record: VerificationRecord) -> Self:
        """Return the facts that the record contains."""
        return cls(
            claim=record.claim,
            started=record.started,
            completed=record.completed,
            surge=record.surge,
            template=record.template,
            old=record.old,
            outdated=record.outdated,
            successor=record.successor,
            pool=record.pool,
            new=record.new,
            drifted=record.drifted,
            unsteady=record.unsteady,
            slow_anywhere=record.slow_anywhere,
        )

    def to_record(self) -> VerificationRecord:
        """Return a record that has these facts and nothing else."""
        return VerificationRecord(
            claim=self.claim,
            started=self.started,
            completed=self.completed,
            surge=self.surge,
            template=self.template,
            old=self.old,
            outdated=self.outdated,
            successor=self.successor,
            pool=self.pool,
            new=self.new,
            drifted=self.drifted,
            unsteady=self.unsteady,
            slow_anywhere=self.slow_anywhere,
        )


@dataclass(frozen=True, slots=True)
class Recovering:
    """The moved workloads have yet to get back their Ready Pods."""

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
    def of(cls, record: VerificationRecord) -> Self:
        """Return the recovery of the record's workloads. A soak that the record has begun is dropped."""
        return cls(
            rotation=FinishedRotation.of(record),
            workloads=record.workloads,
            startups=record.startups,
            canary=record.canary,
            proven=record.proven,
            relapsed=record.relapsed,
            stalled=record.stalled,
            versions=record.versions,
            waiting=record.waiting,
        )

    def to_record(self) -> VerificationRecord:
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

    The phase keeps what :class:`Recovering` needs if a Pod relapses.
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
    def of(cls, record: VerificationRecord, recovered: datetime) -> Self:
        """Return the soak of the record's workloads, which counts from the time ``recovered``."""
        return cls(
            rotation=FinishedRotation.of(record),
            recovered=recovered,
            workloads=record.workloads,
            startups=record.startups,
            proven=record.proven,
            relapsed=record.relapsed,
            stalled=record.stalled,
            versions=record.versions,
        )

    def to_record(self) -> VerificationRecord:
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
    def of(cls, record: VerificationRecord) -> Self:
        """Return what remains of the record once its rotation has been verified."""
        return cls(FinishedRotation.of(record), record.tests_revision)

    def to_record(self) -> VerificationRecord:
        """Return the record that stores this phase."""
        record = self.rotation.to_record()
        if self.tests_revision:
            # `canary` would say the same, but it would also block the other lanes.
            return replace(record, proven=False)
        return record


VerificationPhase: TypeAlias = Recovering | Soaking | Verified


def phase_of(record: VerificationRecord) -> VerificationPhase:
    """Return the phase that the record of a finished rotation stores."""
    if not record.pending:
        return Verified.of(record)
    if record.recovered is not None:
        return Soaking.of(record, record.recovered)
    return Recovering.of(record)
