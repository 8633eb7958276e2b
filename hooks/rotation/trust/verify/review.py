"""Defines what a sync finds out when it reviews the finished rotations of a NodePool."""

from dataclasses import dataclass, field

from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.records import Broken, VerificationRecord


@dataclass(frozen=True, slots=True)
class Setback:
    """A rotation after which workloads have not recovered."""

    record: VerificationRecord
    """The rotation. Its ``workloads`` are the affected ones."""
    broken: tuple[Broken, ...]


@dataclass(frozen=True, slots=True)
class Review:
    """What one sync found out about the NodePool's finished rotations."""

    upkeep: Upkeep = field(default_factory=Upkeep)
    setbacks: tuple[Setback, ...] = ()
    succeeded: bool = False
    """Whether a rotation has just shown that new nodes can run workloads."""
    verified: VerificationRecord | None = None
    """The record of a rotation whose verification has just ended without a failure."""
    judged: tuple[VerificationRecord, ...] = ()
    """The rotations that have just passed or had a setback, with the workloads that the verdict covers."""

    def __add__(self, other: Review) -> Review:
        return Review(
            self.upkeep + other.upkeep,
            self.setbacks + other.setbacks,
            self.succeeded or other.succeeded,
            self.verified or other.verified,
            self.judged + other.judged,
        )
