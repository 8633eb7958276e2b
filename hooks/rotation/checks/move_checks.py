"""The start checks of the MoveFirst strategy: its permissions, and the waits after a move has gone back."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from hooks.rotation.checks.candidate import Candidate, PoolSituation
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import NEVER, format_timestamp
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.move.retries import (
    is_in_last_window,
    next_attempt_at,
    nodepool_waits_until,
    returns_of_workloads,
    revision_blocks_until,
)
from hooks.rotation.move.wording import EVIDENCE_OF_RETURNS, return_advice
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.timetable import last_start
from hooks.rotation.state.halt import name_image


def move_is_permitted(situation: PoolSituation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if noderotation may not move Pods, and the node can still wait for a repair."""
    problem = situation.pool.move_problem
    if not situation.policy.move_first or not problem:
        return None
    at = claim.started_at if isinstance(claim.started_at, datetime) else situation.now
    if is_in_last_window(situation.timetable, claim, at):
        return None
    calendar = situation.timetable.calendar
    last = last_start(situation.policy, claim)
    until = calendar.few_left_from(last, 1) if last < calendar.end else None
    return StartBlocker(Reason.MOVE_NOT_PERMITTED, until, problem)


def returns_allow_rotations(situation: PoolSituation) -> StartBlocker | None:
    """Return a blocker while the returns of this window concern the whole NodePool, else None."""
    pool = situation.pool
    if not situation.policy.move_first or not pool.returns.moves:
        return None
    until, cause = nodepool_waits_until(situation.timetable, pool)
    if situation.now >= until:
        return None
    detail = (
        f"No further rotation starts before {format_timestamp(until)}, because {EVIDENCE_OF_RETURNS[cause]}."
        f" {pool.returns.moves[-1].cause} {return_advice(pool.name)}"
    )
    return StartBlocker(Reason.REPEATED_RETURNS, until, detail)


def revision_is_not_at_fault(situation: PoolSituation, claim: Claim) -> StartBlocker | None:
    """Return a blocker while the node waits for the repair of a revision that returns have blamed."""
    pool = situation.pool
    latest = situation.return_against_the_revision
    if latest is None:
        return None
    until = revision_blocks_until(situation.timetable, latest, claim)
    if situation.now >= until:
        return None
    detail = (
        f"The node waits for another image or template, because {EVIDENCE_OF_RETURNS[Cause.REVISION]}."
        f" The new image is {name_image(latest.revision)}. {latest.cause} {return_advice(pool.name)}"
    )
    return StartBlocker(Reason.WAITING_AFTER_RETURN, until, detail)


def node_may_be_tried_again(situation: PoolSituation, claim: Claim) -> StartBlocker | None:
    """Return a blocker while the node waits for a later window after its move went back, else None."""
    returns = situation.pool.returns.of_claim(claim.name) if situation.policy.move_first else ()
    if not returns:
        return None
    return _wait_after(situation, claim, returns, "The move of this node's Pods went back")


def workloads_may_be_tried_again(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker while a workload on the node waits for a later window after it failed in a move."""
    what = "A workload on this node failed when it was moved off another node"
    for returns in _returns_of_workloads(candidate):
        if blocker := _wait_after(candidate.situation, candidate.claim, returns, what):
            return blocker
    return None


def has_failed_before(candidate: Candidate) -> bool:
    """Return whether a move of the node, or of one of its workloads, has gone back."""
    own = candidate.situation.pool.returns.of_claim(candidate.claim.name)
    return bool(own or _returns_of_workloads(candidate))


def _returns_of_workloads(candidate: Candidate) -> list[list[Return]]:
    if not candidate.situation.policy.move_first or not candidate.workloads:
        return []
    pools = (candidate.situation.pool, *candidate.reservations.other_pools)
    return returns_of_workloads(pools, candidate.workloads)


def _wait_after(
    situation: PoolSituation, claim: Claim, returns: Sequence[Return], what: str
) -> StartBlocker | None:
    until = next_attempt_at(situation.timetable, claim, returns)
    if situation.now >= until:
        return None
    opens = situation.timetable.calendar.first_open(until)
    outlook = "No maintenance window is left for another attempt."
    if opens < (deadline(claim) or NEVER):
        outlook = f"The next attempt can start at {format_timestamp(opens)}."
    cause = max(returns, key=lambda each: each.at).cause
    detail = f"{what}. {cause} {outlook} {return_advice(situation.pool.name)}"
    return StartBlocker(Reason.WAITING_AFTER_RETURN, until, detail)
