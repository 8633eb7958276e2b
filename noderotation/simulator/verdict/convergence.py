"""Checks that the cluster settled after each change.

Two steps that undo each other's writes would never stop.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Change, Moment, Object, Replay, key_of
from noderotation.simulator.verdict.queries import PREFIX, anchors, annotation, lane_key, node_of

MOST = 100
"""Changes of one object within a second; the busiest one of a good run has six."""
WRITES_OF_AN_ATTEMPT = 50
"""How often one attempt may change its lane, its old NodeClaim and its old Node, apart from moving Pods."""
WRITES_FOR_EACH_POD = 10
"""How often the record of a move may change for each Pod that is created during the attempt."""
_OF_A_LANE = ("active-rotation-state", "moves-first", "moving", "waiting", "workloads")


def comes_to_rest(case: Case) -> list[str]:
    """Check that no object is changed many times within one second."""
    often = Counter(
        (int(change.at), change.kind, *key_of(change.object)) for change in case.changes
    )
    return [
        f"{kind} {name} was changed {count} times within a second"
        for (_, kind, _, name), count in often.items()
        if count > MOST
    ]


@dataclass(slots=True)
class _Attempt:
    claim: str
    writes: int = 0
    new_pods: int = 0


def attempts_write_little(case: Case) -> list[str]:
    """Check that no attempt keeps writing. That finds a loop even if it is slow."""
    return excessive_writes(sorted(case.changes, key=lambda change: change.revision), case.pool)


def excessive_writes(changes: Iterable[Change], pool: str) -> list[str]:
    """Describe each attempt that has made more writes than its Pods justify."""
    found = []
    for attempt in _attempts(changes, pool):
        allowed = WRITES_OF_AN_ATTEMPT + WRITES_FOR_EACH_POD * attempt.new_pods
        if attempt.writes > allowed:
            what = f"an attempt to rotate NodeClaim {attempt.claim} made {attempt.writes} writes"
            found.append(f"{what}, although it may make {allowed}")
    return found


def _attempts(changes: Iterable[Change], pool: str) -> Iterator[_Attempt]:
    running: dict[int, _Attempt] = {}
    for moment in map(Replay().see, changes):
        change = moment.change
        for lane, attempt in running.items():
            attempt.writes += _is_write_of(moment, pool, lane, attempt.claim)
            # A placeholder Pod is no new work, because creating it again and again is a loop too.
            if change.kind == "Pod" and change.type == "ADDED":
                attempt.new_pods += not change.name.startswith("noderotation-")
        if (change.kind, change.name) == ("NodePool", pool):
            current = anchors(change.object)
            ended = [lane for lane, each in running.items() if current.get(lane) != each.claim]
            yield from map(running.pop, ended)
            for lane, claim in current.items():
                running.setdefault(lane, _Attempt(claim))
    yield from running.values()


def _is_write_of(moment: Moment, pool: str, lane: int, claim: str) -> bool:
    change = moment.change
    if (change.kind, change.name) == ("NodePool", pool):
        keys = (lane_key(lane, PREFIX + key) for key in _OF_A_LANE)
        return any(annotation(change.object, key) != annotation(moment.before, key) for key in keys)
    node = node_of(moment.world["NodeClaim"].get(("", claim), {}))
    if (change.kind, change.name) in {("NodeClaim", claim), ("Node", node)}:
        return _own_marks(change.object) != _own_marks(moment.before or {})
    return change.type == "ADDED" and change.name == f"noderotation-surge-{claim}"


def _own_marks(thing: Object) -> dict[tuple[str, str], str]:
    metadata = thing.get("metadata", {})
    return {
        (field, key): value
        for field in ("annotations", "labels")
        for key, value in metadata.get(field, {}).items()
        if key.startswith(PREFIX)
    }
