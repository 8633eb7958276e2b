"""Judges the second part of the demo from its history: a bad image must be stopped after one node."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from hooks import names
from noderotation.simulator.demo import manifests
from noderotation.simulator.verdict.case import Case, Check
from noderotation.simulator.verdict.checks import ALWAYS, ANSWERS, Violation, violations
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.lifecycle import nothing_left
from noderotation.simulator.verdict.operators import forbidden_stay, operators_marks_kept
from noderotation.simulator.verdict.queries import is_leaving, is_ready
from noderotation.simulator.verdict.windows import inside_the_windows


@dataclass(frozen=True, slots=True)
class ImageOutcome:
    """How noderotation responded to the bad image."""

    drained: tuple[str, ...]
    """The NodeClaims that were deleted while the node class named the bad image."""
    halt_message: str
    """The message of the first RotationHalted Event, or empty if there was none."""
    resumed: bool
    """Whether a RotationResumed Event followed the rollback."""

    def image_fields(self) -> dict[str, Any]:
        """Return the member ``badImage`` of the demo's JSON output."""
        return {
            "drainedNodeClaims": list(self.drained),
            "haltMessage": self.halt_message or None,
            "resumed": self.resumed,
        }


def before_the_update(changes: Sequence[Change]) -> list[Change]:
    """Return the changes of the demo's first part, which ends when the image changes."""
    updates = _image_changes(changes)
    return [one for one in changes if not updates or one.revision < updates[0]]


def image_outcome(case: Case) -> ImageOutcome:
    """Return what happened between the image update and the rollback, and whether rotations resumed."""
    end = max(one.revision for one in case.changes)
    update, rollback, *_ = (*_image_changes(case.changes), end, end)
    deletes = (moment.change for moment in case.deletes())
    halts = _events(case, names.ROTATION_HALTED, update, rollback)
    return ImageOutcome(
        drained=tuple(one.name for one in deletes if update < one.revision <= rollback),
        halt_message=halts[0] if halts else "",
        resumed=bool(_events(case, names.ROTATION_RESUMED, rollback, end)),
    )


def bad_image_stopped(case: Case) -> list[str]:
    """Check that one node was drained onto the bad image, and that an Event explained the halt."""
    outcome = image_outcome(case)
    found = []
    if len(outcome.drained) != 1:
        found.append(
            f"{len(outcome.drained)} nodes were drained while the image was bad, instead of 1"
        )
    expected = (f" {manifests.NAMESPACE}/", manifests.BAD_IMAGE, manifests.GOOD_IMAGE)
    if not all(text in outcome.halt_message for text in expected):
        found.append("no RotationHalted Event named a workload and both images")
    return found


def rollback_recovers(case: Case) -> list[str]:
    """Check that rotations resumed after the rollback, the bad image is gone, and all Pods are Ready."""
    *_, last = case.moments()
    found = (
        [] if image_outcome(case).resumed else ["no RotationResumed Event followed the rollback"]
    )
    found += [
        f"NodeClaim {name} still has the bad image"
        for (_, name), claim in last.world["NodeClaim"].items()
        if claim.get("status", {}).get("imageID") == manifests.BAD_IMAGE
    ]
    return found + [
        f"Pod {name} is not Ready at the end"
        for (namespace, name), pod in last.world["Pod"].items()
        if namespace == manifests.NAMESPACE and not is_leaving(pod) and not is_ready(pod)
    ]


_CHECKS: Final[tuple[Check, ...]] = (
    bad_image_stopped,
    rollback_recovers,
    *ALWAYS,
    *ANSWERS,
    inside_the_windows,
    operators_marks_kept,
    forbidden_stay,
    nothing_left,
)
"""The checks of the whole history. The first part's other checks expect each node to be rotated once."""


def judge_image_update(case: Case) -> list[Violation]:
    """Return the violations in the history of a demo that has run both of its parts."""
    return violations(case, _CHECKS)


def _image_changes(changes: Sequence[Change]) -> list[int]:
    """Return the revisions at which the node class changed. The demo changes only its image."""
    return sorted(c.revision for c in changes if (c.kind, c.type) == ("KWOKNodeClass", "MODIFIED"))


def _events(case: Case, reason: str, after: int, until: int) -> list[str]:
    return [
        one.object["message"]
        for one in case.changes
        if one.kind == "Event" and after < one.revision <= until
        if one.object.get("reason") == reason
    ]
