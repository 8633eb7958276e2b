"""Decides whether the failure that has caused a return is over, so that nothing has to wait for it.

A workload counts as fixed if it is deleted, or has started a Pod that stays healthy for
``recoveryTimeout``. That Pod must come from a new release, or run on another node. If the failure points to
the revision, that node must have the same revision.
"""

from collections.abc import Container, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.soak import soak_end
from hooks.rotation.health.verdict import Terms, judge
from hooks.rotation.model.blame import returns_against_the_revision
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.records import Workload
from hooks.rotation.model.trial import Trial
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.move.progress import read_members
from hooks.rotation.move.terms import is_new_version
from hooks.rotation.policy.unrotatable import could_surge

_TIME_BEFORE_AVOIDING: Final = timedelta(hours=12)
"""How long after a return successors begin to come from another NodePool. That is the next window."""
_TIME_TO_GO_BACK: Final = timedelta(hours=1)
"""How long after a return a new Pod may still be the one that was sent back, and so shows no fix."""


def without_fixed_workloads(
    reader: Reader,
    pool: Pool,
    claims: Sequence[Claim],
    safety: Safety,
    now: datetime,
    to_read: Container[Workload | None],
) -> Returns:
    """Return the NodePool's returns that still have a failed workload, without the fixed workloads.

    ``claims`` are the NodePool's NodeClaims. A workload that is not in ``to_read`` stays failed.
    """
    rotating = {lane.anchor for lane in pool.active_lanes}
    against = returns_against_the_revision(pool.returns)
    kept = []
    for entry in pool.returns.moves:
        fixed = []
        # The Pods of a new attempt show nothing before that attempt has ended.
        for failure in () if entry.claim in rotating else entry.failures:
            if failure.workload not in to_read:
                continue
            with suppress(ReadError):
                if _is_fixed(
                    reader, entry, failure, claims, safety, now, blames_revision=entry in against
                ):
                    fixed.append(failure)
        if not fixed:
            kept.append(entry)
        elif failures := tuple(each for each in entry.failures if each not in fixed):
            gone = {each.key for each in fixed} - {each.key for each in failures}
            keys = tuple(key for key in entry.workloads if key not in gone)
            kept.append(replace(entry, failures=failures, workloads=keys))
    return Returns(tuple(kept))


def can_be_avoided(own: Pool, entry: Return, now: datetime) -> bool:
    """Return whether the failed revision is another NodePool's, and ``own`` can provide successors instead.

    That applies from the next night on. If the old node is Drifted, ``own`` may have the same bad image.
    """
    if not entry.pool or entry.revision is None or entry.drifted:
        return False
    return could_surge(own) and now - entry.at > _TIME_BEFORE_AVOIDING


def trial_of_return(entry: Return, old: Claim) -> Trial:
    """Return the trial that the successor has failed, from which a move has gone back to ``old``."""
    return Trial(entry.at, old.revision, entry.revision, (entry.successor,), pool=entry.pool)


def superseded(entry: Return) -> Return:
    """Return the entry as it is once the next successor will have another revision."""
    return replace(entry, revision=None, revision_gone=None, superseded=not entry.is_own_fault)


def _is_fixed(
    reader: Reader,
    entry: Return,
    failure: FailedWorkload,
    claims: Sequence[Claim],
    safety: Safety,
    now: datetime,
    *,
    blames_revision: bool,
) -> bool:
    """Return whether the workload is gone, or has since started a Pod that shows a fix."""
    # An older release has recorded only the workload's key.
    if failure.workload is None:
        return False
    if not read_health(reader, failure.workload).size:
        return True
    soak = max(safety.canary_soak, safety.recovery_timeout)
    for pod in read_members(reader, failure.workload, (entry.node, entry.successor)).pods:
        verdict = judge(pod, now, Terms(safety.recovery_timeout))
        # A Pod that worked before the return explains nothing, and neither does one between two relapses.
        if verdict.since <= entry.at or now < soak_end((verdict,), soak):
            continue
        # A release on an old node says nothing about a revision on which other workloads have failed too.
        if is_new_version(pod, failure) and not blames_revision:
            return True
        if _has_started_elsewhere(pod, entry, failure, claims):
            return True
    return False


def _has_started_elsewhere(
    pod: Pod, entry: Return, failure: FailedWorkload, claims: Sequence[Claim]
) -> bool:
    if pod.node_name == entry.successor:
        return True
    if failure.points_to is Cause.REVISION and entry.revision is not None:
        alike = (
            claim
            for claim in claims
            if claim.revision.is_like(entry.revision) and not claim.drifted
        )
        return any(claim.node_name == pod.node_name for claim in alike)
    # The Pod that was sent back can land on any node that still has its image.
    return pod.node_name != entry.node and pod.is_newer(add_clamped(entry.at, _TIME_TO_GO_BACK))
