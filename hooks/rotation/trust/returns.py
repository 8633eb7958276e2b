"""Keeps the NodePool's record of the moves that went back, and of the workloads that a return has not helped.

The record outlasts the attempts. It delays the retries, raises the alert, and keeps ``do-not-disrupt`` on the
Nodes, because consolidation would otherwise move the Pods again.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.drift import next_node_differs
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import UNKNOWN_REVISION, Revision, Workload
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.model.writes import ProtectNode, Write
from hooks.rotation.move.fixes import (
    can_be_avoided,
    superseded,
    trial_of_return,
    without_fixed_workloads,
)
from hooks.rotation.policy.governance import GovernanceKind
from hooks.rotation.policy.schedule import storable_deadline
from hooks.rotation.reports.failed_workloads import read_outages
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.state.records import to_annotation

_CLOSED_FOR_SURROUNDINGS: Final = timedelta(hours=12)
"""How long a successor stays closed if its Pods lacked a registry or the like, which is usually back soon."""
_MAX_RETURNS: Final = 50
_MAX_WORKLOADS: Final = 50


def review_returns(view: View) -> Upkeep:
    """Return the changes that record new returns, forget obsolete ones, and protect their Nodes."""
    stored = view.pool.returns
    # A typing error during the fix must neither end the alert nor expose the old node to consolidation.
    is_faulty = view.governance.kind in {GovernanceKind.INVALID, GovernanceKind.CONFLICT}
    returns = {}
    slow: tuple[tuple[str, str], ...] = ()
    if is_faulty or view.policy.move_first:
        kept = (*_moves_stopped_by_releases(view), *_kept_returns(view))
        returns = {(each.claim, each.at): each for each in kept}
        slow = _slow_anywhere(view)
    # A return finishes even without its policy.
    for each in returns_in_progress(view):
        earlier = next((e for e in stored.of_claim(each.claim) if e.at == each.at), each)
        returns[each.claim, each.at] = replace(
            each,
            revision=earlier.revision,
            revision_gone=earlier.revision_gone,
            superseded=earlier.superseded,
        )
    in_order = sorted(returns.values(), key=lambda each: (each.at, each.claim))
    current = Returns(tuple(_updated(view, each) for each in in_order[-_MAX_RETURNS:]))
    changes: dict[str, str | None] = {}
    if slow != view.pool.slow_anywhere:
        changes[names.SLOW_ANYWHERE] = ",".join(map("=".join, slow)) or None
    if current == stored:
        return Upkeep(changes, writes=_protect_kept_nodes(view))
    return Upkeep(changes | {names.RETURNS: to_annotation(current) if current.moves else None})


def _moves_stopped_by_releases(view: View) -> Iterator[Return]:
    """Yield an entry that only keeps the old node, for each move in which a release may hide a bad image.

    Consolidation would otherwise put the last working Pods of the old version on the untested successor.
    """
    for claim, move in moves_in_progress(view):
        failures = tuple(
            FailedWorkload(each.key, workload=each.workload, versions=each.versions)
            for each in move.workloads
            if each.is_given_up and each.has_other_template and each.left
        )
        if failures and move.changes_revision:
            yield Return(
                claim.name,
                claim.node_name,
                move.started,
                drifted=claim.drifted,
                successor=move.successor,
                failures=failures,
                superseded=True,
            )


def _kept_returns(view: View) -> list[Return]:
    """Return the stored returns that still apply, without the workloads that have been fixed."""
    returns = view.pool.returns
    policy = view.governance.policy
    down = read_outages(view)
    if policy is not None and down:
        returns = without_fixed_workloads(
            view.failures_reader, view.pool, view.obs.all_claims, policy.safety, view.now, down
        )
    return [entry for entry in returns.moves if _is_current(view, entry, down)]


def _is_current(view: View, entry: Return, down: Mapping[Workload, bool]) -> bool:
    claim = view.remaining_claim(entry.claim)
    if claim is None:
        return False
    # Such a workload still runs only on its old node, whatever becomes of the revision.
    if entry.is_own_fault:
        return True
    # The change that failed has been taken back, so the node may not need a rotation for a long time.
    is_taken_back = entry.drifted and not claim.drifted
    if not is_taken_back or claim.move is not None:
        return True
    # A rollback restarts no Pod, so the alert and the way back are still needed.
    return any(down.get(each, False) for each in entry.taken_down)


def _slow_anywhere(view: View) -> tuple[tuple[str, str], ...]:
    """Return the entries of the ``slow-anywhere`` annotation, with what the moves in progress have shown."""
    keys = dict(view.pool.slow_anywhere)
    for claim, move in moves_in_progress(view):
        record = view.pool.lane_of(claim.name).record
        for each in (each for each in move.workloads if each.is_slow_anywhere):
            if each.has_failed:
                keys[each.key] = record.new_image
            elif each.has_arrived:
                # The Pods have started in time, so the workload gets its way back again.
                keys.pop(each.key, None)
    return tuple(keys.items())[-_MAX_WORKLOADS:]


def returns_in_progress(view: View) -> Iterator[Return]:
    """Yield the record of each move that is going back now."""
    for claim, move in moves_in_progress(view):
        if move.returned is None:
            continue
        failed = (each.key for each in move.failed_workloads)
        record = view.pool.lane_of(claim.name).record
        # The Pods that have gone back may have shown since that the successor was not at fault.
        is_cleared = all(each.points_to is Cause.WORKLOAD for each in move.failures)
        is_faulty = move.has_faulty_successor and not is_cleared
        yield Return(
            claim=claim.name,
            node=claim.node_name,
            at=move.returned,
            workloads=tuple(dict.fromkeys(failed))[:_MAX_WORKLOADS],
            cause=move.cause,
            expires=storable_deadline(claim, view.now),
            drifted=claim.drifted,
            faulty=move.successor if is_faulty else "",
            settled_on=move.successor if move.has_settled_pods and not is_faulty else "",
            successor=move.successor,
            pool=record.pool,
            failures=move.failures,
            revision=None if record.old.is_like(record.new) else record.new,
        )


def _updated(view: View, entry: Return) -> Return:
    """Return the entry without what no longer applies to its successor and to that node's revision."""
    obs = view.obs.of_pool(entry.pool)
    if not any(claim.node_name == entry.settled_on for claim in obs.remaining_claims):
        entry = replace(entry, settled_on="")
    # Until then, consolidation must not fill the node.
    causes = {each.points_to for each in entry.failures}
    if causes == {Cause.SURROUNDINGS} and view.now - entry.at > _CLOSED_FOR_SURROUNDINGS:
        entry = replace(entry, faulty="")
    if entry.revision is None:
        return entry
    if can_be_avoided(view.pool, entry, view.now):
        return superseded(entry)
    if _has_node_like(view, entry, entry.revision):
        return replace(entry, revision_gone=None)
    if _is_superseded(view, obs, entry):
        return superseded(entry)
    return replace(entry, revision_gone=entry.revision_gone or view.now.replace(microsecond=0))


def _has_node_like(view: View, entry: Return, failed: Revision) -> bool:
    """Return whether a current node has the revision on which the Pods have failed."""
    for claim in view.obs.all_claims:
        if claim.drifted or claim.deleting:
            continue
        if claim.pool in {"", entry.pool or view.pool.name}:
            is_alike = claim.revision.is_like(failed)
        else:
            # NodePools often share a new image. Trying it in each would take the workload down each time.
            has_same_image = claim.revision.image == failed.image != ""
            is_alike = entry.drifted and has_same_image and claim.created > entry.at
        if is_alike:
            return True
    return False


def _is_superseded(view: View, obs: Observation, entry: Return) -> bool:
    old = view.claim_named(entry.claim)
    if old is None:
        return False
    trial = trial_of_return(entry, old)
    # An old node that was never Drifted cannot show a pin.
    return next_node_differs(
        obs, trial if entry.drifted else replace(trial, old=UNKNOWN_REVISION), entry.at
    )


def _protect_kept_nodes(view: View) -> tuple[Write, ...]:
    """Return the writes that put ``do-not-disrupt`` back on the Nodes of returns that have lost it."""
    protected = {node.name for node in view.obs.all_nodes if node.marked and node.do_not_disrupt}
    returns = view.pool.returns.moves
    lost = {node: e.claim for e in returns for node in e.kept_nodes if node not in protected}
    writes: tuple[Write, ...] = ()
    if lost:
        with suppress(ReadError):
            # The request can show a record that `noderotation resume` has removed.
            pool = view.reader.briefly().pool(view.pool.name)
            kept = (each for each in lost.items() if pool and pool.returns.keeps(*each))
            writes = tuple(ProtectNode(node, claim, cordon=False) for node, claim in kept)
    return writes
