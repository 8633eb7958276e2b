"""Compares the RotationRecords with what really happened to the nodes.

The truth is derived only from the recorded changes of NodeClaims and NodePools. Every end of a node and
every attempt that left its node alive must have exactly one record, and no other record may exist. A
record may be missing or have the outcome ``Unknown`` only inside a gap that the history declares.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from noderotation.simulator.verdict.deadlines import deadline_of
from noderotation.simulator.verdict.history import Change, Object, replay
from noderotation.simulator.verdict.queries import POOL_LABEL, PREFIX, label
from noderotation.simulator.verdict.times import parse_time

type Period = tuple[datetime, datetime]
type Key = tuple[str, str]
"""The UID of a NodeClaim, and the start of an attempt that left the node alive ("" for the node's end)."""

_DISRUPTIONS = {"Drifted": "Drifted", "Empty": "Consolidated", "Underutilized": "Consolidated"}
_ROUNDING = timedelta(seconds=2)
"""Stored times have whole seconds, and a watch reports a change a moment after it happened."""
_PROMPT = timedelta(seconds=150)
"""The documented time within which an end counts as observed."""


@dataclass(frozen=True, slots=True)
class Happening:
    """The end of a node or of an attempt. ``claim`` is the NodeClaim as it was at that time."""

    outcome: str
    at: datetime
    claim: Object


def happenings(
    changes: Sequence[Change], pool: str, time_of: Callable[[Change], datetime]
) -> dict[Key, Happening]:
    """Return everything in the NodePool that must have a record."""
    found: dict[Key, Happening] = {}
    claims: dict[str, Object] = {}
    causes: dict[str, str] = {}
    failures_at_start: dict[Key, int] = {}
    for moment in replay(changes):
        change, before, now = moment.change, moment.before or {}, moment.change.object
        if change.kind == "NodeClaim" and label(now, POOL_LABEL) == pool:
            uid = now["metadata"]["uid"]
            claims[uid] = now
            if "deletionTimestamp" in now["metadata"] or change.type == "DELETED":
                causes.setdefault(uid, _cause(now))
            started = _note(before, "started-at")
            if started and started != _note(now, "started-at") and _note(now, "state") != "expired":
                went_back = '"returned":"' in _note(before, "move")
                failed = went_back or _failures(now) > _failures(before)
                found[uid, started] = _ended_attempt(time_of(change), now, failed=failed)
            if change.type == "DELETED" and now.get("status", {}).get("nodeName"):
                found[uid, ""] = Happening(causes[uid], time_of(change), now)
        elif change.kind == "NodePool" and change.name == pool:
            running = set(_attempts_without_successor(now))
            for key in running:
                failures_at_start.setdefault(key, _failures(claims.get(key[0], {})))
            for key in set(_attempts_without_successor(before)) - running:
                claim = claims[key[0]]
                failed = _failures(claim) > failures_at_start[key]
                if failed or key[0] not in causes:
                    found[key] = _ended_attempt(time_of(change), claim, failed=failed)
    return found


def _ended_attempt(at: datetime, claim: Object, *, failed: bool) -> Happening:
    return Happening("Failed" if failed else "Cancelled", at, claim)


def _note(thing: Object, key: str) -> str:
    return str((thing.get("metadata", {}).get("annotations") or {}).get(PREFIX + key, ""))


def _failures(claim: Object) -> int:
    return int(_note(claim, "retry-count") or 0)


def _attempts_without_successor(pool: Object) -> Iterator[Key]:
    notes = pool.get("metadata", {}).get("annotations") or {}
    for key in notes:
        if key.endswith(PREFIX + "rotation-mode"):
            lane = key.removesuffix("rotation-mode")
            yield notes[lane + "active-rotation-uid"], notes[lane + "draining-at"]


def _cause(claim: Object) -> str:
    """Return who has deleted a NodeClaim, from the first version that shows the deletion."""
    if _note(claim, "state") == "draining":
        return "Rotated"
    deadline = deadline_of(claim)
    deleted = claim["metadata"].get("deletionTimestamp")
    if deadline and deleted and parse_time(deleted) >= deadline:
        return "Expired"
    for condition in claim.get("status", {}).get("conditions", ()):
        if condition["type"] == "DisruptionReason" and condition["status"] == "True":
            return _DISRUPTIONS[condition["reason"]]
    return "Deleted"


def _key_of(record: Object) -> Key:
    is_attempt = record["outcome"] in {"Failed", "Cancelled"}
    return record["node"]["uid"], record["times"]["startedAt"] if is_attempt else ""


def differences(
    truth: dict[Key, Happening], records: Sequence[Object], gaps: Sequence[Period]
) -> list[str]:
    """Return each way in which the specs in ``records`` differ from the truth, outside the declared gaps."""
    by_key = {_key_of(record): record for record in records}
    counts = Counter(map(_key_of, records))
    found = [f"{key} has {count} records" for key, count in counts.items() if count > 1]
    found += [f"this never happened: {by_key[key]}" for key in by_key.keys() - truth.keys()]
    for key, real in truth.items():
        in_gap = any(start - _ROUNDING <= real.at <= end + _ROUNDING for start, end in gaps)
        what = f"{real.claim['metadata']['name']} {key[1]} {real.outcome} at {real.at:%H:%M:%S}"
        if key not in by_key:
            found += [] if in_gap else [f"{what} has no record"]
            continue
        problems = _mistakes(by_key[key], real, in_gap=in_gap)
        found += [f"{what}: {problem}: {by_key[key]}" for problem in problems]
    return found


def _mistakes(record: Object, real: Happening, *, in_gap: bool) -> Iterator[str]:
    node, times, meta = record["node"], record["times"], real.claim["metadata"]
    if record["outcome"] != real.outcome and not (in_gap and record["outcome"] == "Unknown"):
        yield "the outcome is wrong"
    status = real.claim["status"]
    facts = (meta["name"], status["nodeName"], status.get("imageID"), meta["creationTimestamp"])
    if tuple(map(node.get, ("nodeClaim", "name", "imageID", "createdAt"))) != facts:
        yield "the node is described wrongly"
    ended = parse_time(times["endedAt"])
    if node.get("ageSeconds") != (ended - parse_time(meta["creationTimestamp"])).total_seconds():
        yield "the age is wrong"
    if record["outcome"] in {"Failed", "Cancelled"}:
        if abs(ended - real.at) > _PROMPT and not in_gap:
            yield "the end is wrong"
        return
    earliest = parse_time(times["lastSeenAt"]) if "lastSeenAt" in times else ended - _PROMPT
    if not earliest - _ROUNDING <= real.at <= ended + _ROUNDING:
        yield "the end is wrong"


def unfounded(gaps: Sequence[Period], outages: Sequence[Period]) -> list[str]:
    """Return a complaint about each declared gap during which nothing was down."""
    return [
        f"nothing was down from {start:%H:%M:%S} to {end:%H:%M:%S}"
        for start, end in gaps
        if not any(since <= end + _ROUNDING and start <= until for since, until in outages)
    ]
