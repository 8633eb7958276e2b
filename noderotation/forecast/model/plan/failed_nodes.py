"""Find the nodes whose last rotation attempt has failed, or is failing now.

The simulation lets the next attempt succeed, so every answer about such a node is conditional.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import NamedTuple

from hooks.rotation.model.durations import ALWAYS, known
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.unrotatable import allows_only_reserved_capacity
from hooks.rotation.reports.events import with_period
from hooks.rotation.steps.move_end import NOT_FAILURES
from noderotation.forecast.kept_nodes import describe_kept_node, kept_after_releases
from noderotation.forecast.model.engine.failing_moves import (
    expected_return,
    with_expected_stop,
    workloads_down,
)
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.engine.simulation import InitialPoolState
from noderotation.forecast.model.plan.move_status import pool_wait_of


class FailureKind(StrEnum):
    """How an attempt has failed. The values are part of the JSON output."""

    MOVE_FAILING = "MoveFailing"
    RETURNING = "Returning"
    MOVE_RETURNED = "MoveReturned"
    MOVE_STOPPED = "MoveStopped"
    NO_NEW_NODE = "NoNewNode"
    ROTATION_FAILED = "RotationFailed"


class Failure(NamedTuple):
    """One failed attempt."""

    kind: FailureKind
    at: datetime | None
    """When the attempt failed, or when a failing move will go back. None if the record is invalid."""
    cause: str
    workloads: tuple[str, ...] = ()
    """The keys of the workloads that have failed in a move."""
    has_outage: bool = False
    """Whether the attempt has left a workload without a Ready Pod now."""
    is_abort: bool = False
    """Whether a user has ended the attempt, so that there is nothing to fix."""


@dataclass(frozen=True, slots=True)
class FailedNode:
    """A node that is still in service after a failed attempt."""

    life: SimulatedNode
    policy: Policy
    last: Failure
    count: int
    """The number of the node's failed attempts, including one that is failing now."""
    next_attempt: datetime | None
    """When the next attempt starts or has started, or None if the forecast has none."""
    is_retrying: bool
    affected: Sequence[Claim]
    """The nodes whose rotations the cause endangers: this one, and those that wait because of its return."""

    @property
    def first_expiry(self) -> datetime:
        """When the first affected node expires if the attempts keep failing, or NEVER."""
        return min(deadline(claim) for claim in self.affected)


def find_failed_nodes(
    states: Sequence[InitialPoolState], lives: Iterable[SimulatedNode]
) -> list[FailedNode]:
    """Return the failed nodes among the simulated ``lives``. Those whose Pods have failed come first."""
    by_pool = {state.obs.pool.name: state for state in states}
    in_service = [life for life in lives if not life.generation and not life.claim.deleting]
    examined = (_failed_node(by_pool[life.claim.pool], life, in_service) for life in in_service)
    found = [node for node in examined if node is not None]
    return sorted(
        found,
        key=lambda node: (not node.last.has_outage, not node.last.workloads, node.first_expiry),
    )


def affecting(nodes: Iterable[FailedNode], is_asked: Callable[[Claim], bool]) -> list[FailedNode]:
    """Return the failed nodes that matter for a question about some NodeClaims."""
    narrowed = (replace(node, affected=list(filter(is_asked, node.affected))) for node in nodes)
    return [node for node in narrowed if node.affected]


def _failed_node(
    state: InitialPoolState, life: SimulatedNode, in_service: Sequence[SimulatedNode]
) -> FailedNode | None:
    policy = state.governance.policy
    pool = state.obs.pool
    now = state.obs.now
    if policy is None:
        return None
    # The simulation has added its own failures to its copy of the NodeClaim.
    claim = state.fleet.claims[life.claim.name]
    recorded, count = _recorded_failures(pool, claim)
    current = _failure_in_progress(state.fleet, policy, claim, now)
    last = current or max(recorded, key=lambda each: each.at or ALWAYS, default=None)
    if last is None or claim.state is ClaimState.DRAINING:
        return None
    if current is not None and all(each.at != current.at for each in recorded):
        count += 1
    is_rotating = any(lane.is_rotating(claim.name, claim.uid) for lane in pool.active_lanes)
    attempts = life.attempts
    if is_rotating and current is not None:
        attempts = attempts[1:]
    stops_pool = bool(pool.returns.of_claim(claim.name) and pool_wait_of(pool, policy, now))
    affected = []
    for other in in_service:
        # The failed Pods leave the successor.
        if other is not life and other.claim.name == claim.surge_claim:
            continue
        shares_workload = not other.load.workloads.isdisjoint(last.workloads)
        if other is life or shares_workload or (stops_pool and other.claim.pool == pool.name):
            affected.append(other.claim)
    return FailedNode(
        life,
        policy,
        last,
        count,
        next_attempt=attempts[0].start if attempts else None,
        is_retrying=is_rotating and current is None and claim.state is not ClaimState.FAILED,
        affected=affected,
    )


def _failure_in_progress(
    fleet: Fleet, policy: Policy, claim: Claim, now: datetime
) -> Failure | None:
    move = with_expected_stop(fleet, policy, claim, now).move
    if not isinstance(move, MoveState):
        return None
    down = workloads_down(fleet, policy, claim, now)
    outage = f"No Pod of {format_name_list(down, 3)} is Ready now. " if down else ""
    if entry := expected_return(fleet, policy, claim, now):
        kind = FailureKind.MOVE_FAILING if not move.has_turned_back else FailureKind.RETURNING
        cause = with_period(entry.cause) if entry.cause else ""
        cause = f"{outage}{cause}".rstrip()
        return Failure(kind, entry.at, cause, entry.workloads, has_outage=bool(down))
    if move.is_advancing or (move.ended or move.stop_reason) in NOT_FAILURES:
        return None
    because = f", because {move.cause}" if move.cause else ""
    cause = with_period(f"{outage}The move has stopped{because}")
    return Failure(
        FailureKind.MOVE_STOPPED,
        move.stopped or now,
        cause,
        has_outage=bool(down),
        is_abort=move.stop_reason == Reason.ABORTED,
    )


def _recorded_failures(pool: Pool, claim: Claim) -> tuple[list[Failure], int]:
    """Return the failures of which the annotations have a record, and the number of all failures."""
    failures = []
    for entry in pool.returns.of_claim(claim.name):
        cause = entry.cause
        if entry.superseded:
            cause = f"{cause} The image or the template has changed since.".lstrip()
        failures.append(Failure(FailureKind.MOVE_RETURNED, entry.at, cause, entry.workloads))
    count = len(failures)
    # A retry changes the state, and keeps the count.
    rollbacks = claim.retry_count if isinstance(claim.retry_count, int) else 0
    if rollbacks or claim.state is ClaimState.FAILED:
        failure = _last_rollback(pool, claim)
        # A release can be the reason why the node stays protected.
        if kept := next((e for e in kept_after_releases(pool) if e.claim == claim.name), None):
            failure = failure._replace(cause=f"{describe_kept_node(kept)} {failure.cause}")
        failures.append(failure)
        count += max(rollbacks, 1)
    return failures, count


def _last_rollback(pool: Pool, claim: Claim) -> Failure:
    at = known(claim.failed_at)
    if claim.failure_cause:
        kind = FailureKind.MOVE_STOPPED if claim.moved_in_vain else FailureKind.ROTATION_FAILED
        return Failure(kind, at, with_period(claim.failure_cause), is_abort=claim.was_aborted)
    if claim.state is ClaimState.FAILED and claim.pre_pull is not None and claim.pre_pull.detail:
        return Failure(FailureKind.ROTATION_FAILED, at, with_period(claim.pre_pull.detail))
    if claim.moved_in_vain:
        cause = "The move stopped after some Pods had left. The NodeClaim's Events say why."
        return Failure(FailureKind.MOVE_STOPPED, at, cause)
    if not claim.other_failures:
        cause = (
            "No new node was available within surge.readyTimeout. Check Karpenter's log for a lack of"
            " capacity."
        )
        if allows_only_reserved_capacity(pool):
            cause += (
                " The NodePool allows only reserved capacity. If the reservation is full, every retry in"
                " this NodePool fails: enlarge the reservation, allow on-demand capacity, or run"
                f" `noderotation suggest --recreate {pool.name}`."
            )
        return Failure(FailureKind.NO_NEW_NODE, at, cause)
    cause = "The NodeClaim's Events name the cause, such as a rejected placeholder Pod."
    return Failure(FailureKind.ROTATION_FAILED, at, cause)
