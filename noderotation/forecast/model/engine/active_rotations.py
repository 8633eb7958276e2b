"""Find a NodePool's rotations in progress by reading the annotations of the NodePool and its NodeClaims."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime

from hooks.rotation.checks.may_write.deregistration import deregistered_since
from hooks.rotation.model.durations import known
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason


@dataclass(frozen=True, slots=True)
class ActiveRotation:
    """A rotation that is in progress in the cluster snapshot.

    ``deleted`` is when the old NodeClaim was deleted. It is None during a surge and during a move.
    """

    claim: Claim
    lane: Lane
    """The lane that records the rotation. It has no anchor for a drain that no lane records."""
    start: datetime
    deleted: datetime | None
    successor: Claim | None
    deregistered: datetime | None = None
    """Since when the old node has been out of its load balancers, if the rotation has taken it out."""

    @property
    def is_moving(self) -> bool:
        """Whether a move of the old node's Pods has been decided or has begun, and has yet to end."""
        return self.deleted is None and (self.lane.moves_first or self.claim.is_moving)

    @property
    def move(self) -> MoveState | None:
        """The record of the rotation's move, or None if there is no valid one."""
        return self.claim.move if isinstance(self.claim.move, MoveState) else None

    @property
    def is_stopping(self) -> bool:
        """Whether the move has been ended, or its record is damaged, so that the old node is kept."""
        if self.deleted is not None or not self.claim.is_moving:
            return False
        return self.move is None or bool(self.move.ended) or not self.lane.moves_first

    @property
    def is_aborted(self) -> bool:
        """Whether a user has aborted the rotation in time."""
        return self.lane.abort == self.claim.name and not self.claim.deleting

    @property
    def stop_reason(self) -> str | None:
        """The reason for which the move evicts no further healthy Pod, or None if none is recorded."""
        move = self.move
        if move is None or not self.is_moving:
            return None
        if move.ended:
            return move.ended
        if move.has_turned_back:
            return Reason.MOVE_RETURNED
        # An abort replaces the reason of an earlier stop.
        if self.is_aborted:
            return Reason.ABORTED
        return None if move.stopped is None else move.stop_reason

    @property
    def is_canary(self) -> bool:
        """Whether the rotation moves Pods onto an unproven revision."""
        return self.lane.record.canary and self.lane.record.claim == self.claim.name

    @property
    def tests_a_change(self) -> bool:
        """Whether the rotation is a canary whose new node differs from the old one."""
        record = self.lane.record
        if not self.is_canary:
            return False
        # The successor's revision is recorded only when the Pods are about to move.
        return self.claim.drifted if record.new is None else record.changes_revision


def active_rotations_of(obs: Observation) -> tuple[ActiveRotation, ...]:
    """Return the NodePool's rotations that are in progress, ordered by start time."""
    lanes = {lane.anchor: lane for lane in obs.pool.active_lanes}
    rotations = []
    untracked = Lane(mode=obs.pool.lanes[0].mode)
    for claim in obs.claims:
        lane = lanes.get(claim.name, untracked)
        deleted = claim.deleting_since
        # A NodeClaim is being rotated if one of the NodePool's active-rotation annotations names it. A
        # NodeClaim that noderotation has deleted also counts while it drains, even without the annotation.
        if (
            claim.state is ClaimState.DRAINING
            if deleted
            else lane.is_rotating(claim.name, claim.uid)
        ):
            deleted = deleted or _decided_deletion(lane, claim, obs.now)
            start = min(known(claim.started_at) or deleted or obs.now, obs.now)
            node = next((each for each in obs.nodes if each.name == claim.node_name), None)
            since = deregistered_since(claim, node, obs.now)
            rotations.append(ActiveRotation(claim, lane, start, deleted, None, since))
    return tuple(_with_successors(obs, sorted(rotations, key=lambda rotation: rotation.start)))


def _decided_deletion(lane: Lane, claim: Claim, now: datetime) -> datetime | None:
    """Return the time of a deletion that the hook server is about to send, or None if there is none."""
    if not lane.delete_decided or claim.is_moving:
        return None
    if lane.moves_first:
        # The decision is recorded before the move, which can still stop or go back.
        return now if claim.state is ClaimState.DRAINING else None
    return known(lane.draining_at) or now


def _with_successors(obs: Observation, rotations: list[ActiveRotation]) -> Iterator[ActiveRotation]:
    """Yield each rotation with its ``successor`` field set to the NodeClaim that replaces the old node.

    The field stays None if Karpenter has not created such a NodeClaim.
    """
    taken = {name for other in rotations for name in (other.claim.name, other.claim.surge_claim)}
    # Another NodePool's rotations have successors of their own.
    for other in obs.other_pools:
        taken.update(claim.surge_claim for claim in other.claims)
    not_deleting = sorted(
        (c for c in obs.all_claims if not c.deleting), key=lambda claim: claim.created
    )
    for rotation in rotations:
        named = [claim for claim in not_deleting if claim.name == rotation.claim.surge_claim]
        # The new NodeClaim's name is recorded on the old NodeClaim only after the placeholder Pod, which
        # makes Karpenter provision the new node, is scheduled. Until then, guess: take the first NodeClaim
        # that was created since the rotation started and belongs to no other rotation.
        matches = named
        # A move begins only once its successor is recorded.
        if not named and not (rotation.is_moving and rotation.claim.surge_claim):
            matches = [
                c for c in not_deleting if c.created >= rotation.start and c.name not in taken
            ]
        taken.update(claim.name for claim in matches[:1])
        yield replace(rotation, successor=matches[0]) if matches else rotation
