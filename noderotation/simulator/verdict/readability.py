"""Validates a history: its objects must match the expected schemas, and no change may be missing.

The checks can then trust their input. An invalid history is a violation, because it would prove nothing.
"""

import math
from collections.abc import Sequence

from pydantic import ValidationError

from noderotation.simulator.verdict.history import Change, replay
from noderotation.simulator.verdict.schemas import ANY_OTHER, SCHEMAS

FARTHEST = 10.0**10
"""Seconds on a history's own clock: three hundred years."""


def readable(changes: Sequence[Change]) -> tuple[list[Change], list[str]]:
    """Return the valid changes, and a description of each invalid or missing change."""
    understood: list[Change] = []
    problems: list[str] = []
    for change in changes:
        problem = _misshapen(change)
        if problem is None:
            understood.append(change)
        else:
            problems.append(f"a recorded change is invalid: {problem}")
    # Only an object that exists can change, and only one that does not exist can be added.
    for moment in replay(understood):
        change, was_there = moment.change, moment.before is not None
        if (change.type == "ADDED") == was_there:
            what = f"{change.kind} {change.name} is {change.type}"
            known = "the object already existed" if was_there else "the object did not exist"
            problems.append(
                f"the history has a gap before revision {change.revision}: {what}, though {known}"
            )
    return understood, problems


def _misshapen(change: Change) -> str | None:
    # What came out of a file may be anything, whatever the types say.
    at: object = change.at
    revision: object = change.revision
    kind: object = change.kind
    if not isinstance(at, int | float) or not math.isfinite(at) or abs(at) > FARTHEST:
        return f"its time is {at!r:.40}"
    if not isinstance(revision, int) or revision < 1:
        return f"its revision is {revision!r:.40}"
    if change.type not in ("ADDED", "MODIFIED", "DELETED") or not isinstance(kind, str):
        return f"revision {revision} is {change.type!r:.40} of {kind!r:.40}"
    try:
        SCHEMAS.get(kind, ANY_OTHER).validate_python(change.object, strict=True)
    except ValidationError as error:
        first = error.errors(include_url=False, include_input=False)[0]
        where = "".join(f"{part}." for part in first["loc"]).rstrip(".") or "the object"
        return f"revision {revision}, {kind}: {where}: {first['msg']}"
    return None
