"""Extracts a NodePool's rotations from a history, and measures how long their phases took."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from statistics import median

from noderotation.simulator.verdict.history import Change, Moment, replay
from noderotation.simulator.verdict.queries import (
    anchors,
    begins_a_move,
    claim_of,
    has_condition,
    host_of,
    is_cordoned_for,
    is_leaving,
    missing_successor,
    node_of,
    placeholders,
)

type Interval = tuple[Change | None, Change | None]
"""The first and the last change of a phase. A change that has not happened is None."""


@dataclass(slots=True)
class Rotation:
    """One rotation, from its start on the NodePool. A step that has not happened is None."""

    claim: str
    node: str
    anchored: Change
    cordoned: Change | None = None
    placeholder: Change | None = None
    ready: Change | None = None
    """The first change after which the successor was up."""
    successor: str = ""
    """The NodeClaim of the Node that was up then."""
    held: Change | None = None
    """The change after which a successor was up without a break, until the delete."""
    host: str = ""
    """The NodeClaim of that successor's Node."""
    deleted: Change | None = None
    gone: Change | None = None
    cleared: Change | None = None
    lane: int = 1
    initialized: Change | None = None
    """The first change after which it was up and Karpenter had initialized it: ours begins here."""
    moved: Change | None = None
    """The change with which noderotation began to move the Pods itself, with the MoveFirst strategy."""


def rotations(changes: Sequence[Change], pool: str) -> list[Rotation]:
    """Return all rotations of a NodePool, in the order in which they began."""
    found: list[Rotation] = []
    latest: dict[int, Rotation] = {}
    for moment in replay(changes):
        change = moment.change
        if change.kind == "NodePool" and change.name == pool:
            found += _follow_anchors(latest, moment)
        elif change.kind in {"Node", "NodeClaim"} or change.name.startswith("noderotation-surge-"):
            for rotation in latest.values():
                _follow(rotation, moment, pool)
    return found


def _follow_anchors(latest: dict[int, Rotation], moment: Moment) -> list[Rotation]:
    """Track the latest rotation of each lane, and return the rotations that begin with this change."""
    now = anchors(moment.change.object)
    new = dict(sorted(now.items() - anchors(moment.before).items()))
    for lane, rotation in list(latest.items()):
        if rotation.cleared is None and now.get(lane) != rotation.claim:
            rotation.cleared = moment.change
        if rotation.cleared is not None and rotation.claim in new.values():
            del latest[lane]
    for lane, claim in new.items():
        candidate = moment.world["NodeClaim"].get(("", claim), {})
        latest[lane] = Rotation(claim, node_of(candidate), moment.change, lane=lane)
    return [latest[lane] for lane in new]


def successions(found: Sequence[Rotation]) -> list[tuple[Rotation, Rotation]]:
    """Pair each rotation with the next rotation of its lane."""
    by_lane = sorted(found, key=lambda one: one.lane)
    return [(one, after) for one, after in pairwise(by_lane) if one.lane == after.lane]


def most_at_once(found: Sequence[Rotation]) -> int:
    """Return the largest number of rotations that were in progress at the same time."""
    return max((len(in_flight(found, one.anchored.revision)) for one in found), default=0)


def in_flight(found: Sequence[Rotation], revision: int) -> list[Rotation]:
    """Return the rotations that were in progress after this revision."""
    begun = (one for one in found if one.anchored.revision <= revision)
    return [one for one in begun if one.cleared is None or revision < one.cleared.revision]


def _follow(rotation: Rotation, moment: Moment, pool: str) -> None:
    change, claim = moment.change, rotation.claim
    if change.kind == "NodeClaim" and change.name == claim:
        if rotation.moved is None and begins_a_move(moment):
            rotation.moved = change
        if rotation.deleted is None and is_leaving(change.object):
            rotation.deleted = change
        if change.type == "DELETED":
            rotation.gone = change
    elif change.kind == "Node" and change.name == rotation.node and rotation.cordoned is None:
        rotation.cordoned = change if is_cordoned_for(change.object, claim) else None
    elif change.kind == "Pod" and rotation.placeholder is None:
        rotation.placeholder = change if any(placeholders(moment.world, claim)) else None
    if rotation.placeholder is not None and None in (rotation.ready, rotation.deleted):
        _follow_successor(rotation, moment, pool)


def _follow_successor(rotation: Rotation, moment: Moment, pool: str) -> None:
    host = host_of(moment.world, rotation.claim)
    missing = missing_successor(moment.world, pool, rotation.claim, rotation.node)
    up = "" if host is None or missing else claim_of(moment.world, host["metadata"]["name"])
    if up and rotation.ready is None:
        rotation.ready, rotation.successor = moment.change, up
    elif rotation.successor and moment.change.kind == "NodeClaim":
        # Karpenter lets Pods onto a Node before it writes the Node's name into the NodeClaim.
        rotation.successor = claim_of(moment.world, rotation.successor)
    successor = moment.world["NodeClaim"].get(("", up), {})
    if up and rotation.initialized is None and has_condition(successor, "Initialized"):
        rotation.initialized = moment.change
    if rotation.deleted is None and up != rotation.host:
        rotation.held, rotation.host = (moment.change, up) if up else (None, "")


@dataclass(frozen=True, slots=True)
class Medians:
    """The median seconds of a whole rotation, of Karpenter's part, and of noderotation's three parts."""

    whole: float
    karpenter: float
    anchor_to_cordon: float
    ready_to_delete: float
    gone_to_next_anchor: float

    @property
    def own(self) -> float:
        """The seconds spent in noderotation's hooks and in Metacontroller together."""
        return self.anchor_to_cordon + self.ready_to_delete + self.gone_to_next_anchor

    def describe(self) -> str:
        """Return the medians as one line of text."""
        return (
            f"medians: a whole rotation {self.whole:.1f} s, Karpenter's own part {self.karpenter:.1f} s; "
            f"our share {self.own:.3f} s (anchor to cordon {self.anchor_to_cordon:.3f}, "
            f"ready to delete {self.ready_to_delete:.3f}, gone to next anchor {self.gone_to_next_anchor:.3f})"
        )


def own_intervals(found: Sequence[Rotation]) -> dict[str, list[Interval]]:
    """Return the three kinds of interval in which the rotations waited only for noderotation."""
    return {
        "anchor to cordon": [(one.anchored, one.cordoned) for one in found],
        "ready to delete": [(one.initialized or one.ready, one.deleted) for one in found],
        "gone to next anchor": [(one.gone, after.anchored) for one, after in successions(found)],
    }


def medians(found: Sequence[Rotation]) -> Medians:
    """Return the medians of the finished rotations. Raise ``StatisticsError`` if there are none."""
    whole = [_between(one.anchored, one.cleared) for one in found]
    own = ([_between(*interval) for interval in each] for each in own_intervals(found).values())
    # From the cordon to the successor, and from the delete to the end of the claim.
    karpenter = [
        _between(one.cordoned, one.initialized or one.ready) + _between(one.deleted, one.gone)
        for one in found
    ]
    return Medians(*map(median, (whole, karpenter, *own)))


def _between(earlier: Change | None, later: Change | None) -> float:
    if earlier is None or later is None:
        message = "only a rotation that went through all its steps can be measured"
        raise ValueError(message)
    return later.at - earlier.at
