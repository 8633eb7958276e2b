"""The demo's closing report and its JSON form: the verdict, the rotations, and the comparison."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from hooks.rotation.model.durations import format_timestamp
from noderotation.simulator.demo.comparison import Comparison
from noderotation.simulator.demo.moveverdict import MoveOutcome
from noderotation.simulator.demo.schedule import Window
from noderotation.simulator.verdict.calls import SYNC_ERROR
from noderotation.simulator.verdict.checks import Verdict
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.rotations import Rotation

_SECOND = timedelta(seconds=1)


@dataclass(frozen=True, slots=True)
class RotationReport:
    """The times of one rotation, in whole seconds. A phase that never ended is None."""

    claim: str
    node: str
    successor: str
    start: datetime
    end: datetime | None
    surge: timedelta | None
    """The time from the start of the rotation until the successor was Ready and stayed Ready."""
    drain: timedelta | None
    """The time from the deletion of the NodeClaim until it was gone."""
    total: timedelta | None
    window: Window | None

    def rotation_fields(self) -> dict[str, Any]:
        """Return one entry of ``rotations``."""
        return {
            "nodeClaim": self.claim,
            "node": self.node,
            "successor": self.successor or None,
            "start": format_timestamp(self.start),
            "end": None if self.end is None else format_timestamp(self.end),
            "surgeSeconds": _seconds(self.surge),
            "drainSeconds": _seconds(self.drain),
            "totalSeconds": _seconds(self.total),
            "window": None if self.window is None else format_timestamp(self.window.start),
        }


@dataclass(frozen=True, slots=True)
class Report:
    """Everything that the demo reports at its end."""

    verdict: Verdict
    rotations: tuple[RotationReport, ...]
    failed_syncs: int = 0
    """How often the controller got no good answer from the hooks."""
    first_failure: str = ""
    move: MoveOutcome | None = None
    """The outcome of the bad image, or None if the night failed."""
    comparison: Comparison | None = None
    """The comparison with Karpenter alone, or None if the verdict is a fail."""
    has_faults: bool = False

    @property
    def replaced(self) -> int:
        """Return how many nodes were replaced. A node whose rotation started twice counts once."""
        return len({one.claim for one in self.rotations if one.end is not None})

    def report_fields(self) -> dict[str, Any]:
        """Return what ``--output json`` prints."""
        return {
            "verdict": "pass" if self.verdict.is_pass else "fail",
            "violations": [str(one) for one in self.verdict.violations],
            "failedSyncs": self.failed_syncs,
            "rotations": [rotation.rotation_fields() for rotation in self.rotations],
            # Null in the scenario `defaults`, in which `moveFirst` describes the way back.
            "badImage": self.move.image_fields() if self.move and self.has_faults else None,
            "moveFirst": None if self.move is None else self.move.move_fields(),
            # Null after a violation of a safety rule.
            "comparison": None if self.comparison is None else self.comparison.comparison_fields(),
        }


def report(
    verdict: Verdict, start: datetime, windows: Sequence[Window], changes: Sequence[Change] = ()
) -> Report:
    """Return the report on a verdict. ``start`` is the time from which the history counts its seconds.

    ``changes`` is searched for hook calls that failed.
    """
    rotations = tuple(_rotation(one, start, windows) for one in verdict.rotations)
    failures: dict[str, int] = {}
    first = ""
    for change in changes:
        if change.kind == "Event" and change.object.get("reason") == SYNC_ERROR:
            failures[change.name] = max(failures.get(change.name, 0), change.object.get("count", 1))
            first = first or change.object.get("message", "")
    return Report(verdict, rotations, sum(failures.values()), first)


def _rotation(rotation: Rotation, start: datetime, windows: Sequence[Window]) -> RotationReport:
    begun = start + timedelta(seconds=rotation.anchored.at)
    total = _between(rotation.anchored, rotation.gone)
    return RotationReport(
        claim=rotation.claim,
        node=rotation.node,
        successor=rotation.host or rotation.successor,
        start=begun,
        end=None if total is None else begun + total,
        surge=_between(rotation.anchored, rotation.held or rotation.ready),
        drain=_between(rotation.deleted, rotation.gone),
        total=total,
        window=next((one for one in windows if one.start <= begun < one.end), None),
    )


def _between(earlier: Change | None, later: Change | None) -> timedelta | None:
    if earlier is None or later is None:
        return None
    return timedelta(seconds=later.at - earlier.at) // _SECOND * _SECOND


def _seconds(span: timedelta | None) -> int | None:
    return None if span is None else span // _SECOND
