"""The decision table that allows or denies an eviction. The first matching row applies.

This module defines the order of the rows and the condition and reason of each. The patches, Events and
messages for a row are built in :mod:`hooks.drain.consequences`.
``docs/development/design.md#the-graceful-drain`` explains the rows.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from hooks.drain import consequences, last_replica
from hooks.drain.consequences import Consequences, Verdict
from hooks.drain.facts import Facts, is_opted_out
from hooks.drain.model import EvictionCase, Kind, Read, ReadFailure
from hooks.drain.reasons import Answer, Reason
from hooks.drain.tracking import State, format_stamp
from hooks.rotation.model.pods import FINISHED_PHASES


@dataclass(frozen=True, slots=True)
class Row:
    """One rule that allows or denies an eviction. The webhook applies the first rule that matches."""

    # The kind of object that must be read before the rule is checked, or None.
    after: Kind | None
    reason: Reason
    answer: Answer
    matches: Callable[[Facts], bool]
    # Builds the messages, Deployment patch and Events that accompany the answer.
    follows: Callable[[Facts], Consequences] = lambda _: Consequences()


_POD, _REPLICA_SET, _DEPLOYMENT = Kind.POD, Kind.REPLICA_SET, Kind.DEPLOYMENT
_ALLOW, _DENY = Answer.ALLOW, Answer.DENY

TABLE: Final[tuple[Row, ...]] = (
    Row(
        None,
        Reason.NOT_AN_EVICTION,
        _ALLOW,
        lambda f: not f.review.is_eviction,
        consequences.not_an_eviction,
    ),
    Row(None, Reason.DRY_RUN, _ALLOW, lambda f: f.review.dry_run, consequences.dry_run),
    Row(
        _POD,
        Reason.POD_NOT_READ,
        _ALLOW,
        lambda f: f.pod_read_failed_too_long,
        consequences.pod_not_read_for_long,
    ),
    Row(
        _POD,
        Reason.POD_NOT_READ,
        _DENY,
        lambda f: f.pod_read_failed,
        consequences.pod_not_read,
    ),
    Row(_POD, Reason.POD_GONE, _ALLOW, lambda f: f.case.pod is None),
    Row(_POD, Reason.ANOTHER_POD, _ALLOW, lambda f: f.is_another_pod),
    Row(_POD, Reason.POD_TERMINATING, _ALLOW, lambda f: f.pod.terminating),
    Row(_POD, Reason.POD_FINISHED, _ALLOW, lambda f: f.pod.phase in FINISHED_PHASES),
    Row(_POD, Reason.POD_NOT_READY, _ALLOW, lambda f: not f.pod.ready),
    Row(_POD, Reason.NO_DEPLOYMENT, _ALLOW, lambda f: f.replica_set_owner is None),
    Row(
        _REPLICA_SET,
        Reason.OWNER_NOT_READ,
        _ALLOW,
        lambda f: isinstance(f.case.replica_set, ReadFailure),
        consequences.owner_not_read,
    ),
    Row(_REPLICA_SET, Reason.OWNER_GONE, _ALLOW, lambda f: f.replica_set_is_gone),
    Row(_REPLICA_SET, Reason.NO_DEPLOYMENT, _ALLOW, lambda f: f.deployment_owner is None),
    Row(
        _DEPLOYMENT,
        Reason.OWNER_NOT_READ,
        _ALLOW,
        lambda f: isinstance(f.case.deployment, ReadFailure),
        consequences.owner_not_read,
    ),
    Row(_DEPLOYMENT, Reason.OWNER_GONE, _ALLOW, lambda f: f.deployment_is_gone),
    Row(_DEPLOYMENT, Reason.DEPLOYMENT_DELETING, _ALLOW, lambda f: f.deployment.deleting),
    Row(_DEPLOYMENT, Reason.OPTED_OUT, _ALLOW, lambda f: is_opted_out(f.deployment, f.terms)),
    Row(_DEPLOYMENT, Reason.NOT_A_SINGLETON, _ALLOW, lambda f: not f.is_singleton),
    Row(
        _DEPLOYMENT,
        Reason.TRACKING_UNREADABLE,
        _ALLOW,
        lambda f: f.tracking.state is State.UNUSABLE,
    ),
    Row(
        _DEPLOYMENT,
        Reason.ROLLOUT_TIMED_OUT,
        _ALLOW,
        lambda f: f.tracking.state is State.TIMED_OUT,
        consequences.timed_out,
    ),
    Row(
        Kind.NODE,
        Reason.NODE_INTERRUPTED,
        _ALLOW,
        lambda f: f.node_is_interrupted,
        consequences.interrupted,
    ),
    Row(
        _DEPLOYMENT,
        Reason.IS_SUCCESSOR,
        _DENY,
        lambda f: (
            f.is_tracked and f.has_two_ready and f.may_be_successor and not f.is_denied_too_long
        ),
        consequences.is_successor,
    ),
    Row(_DEPLOYMENT, Reason.SUCCESSOR_READY, _ALLOW, lambda f: f.has_ready_successor),
    Row(
        _DEPLOYMENT,
        Reason.ALREADY_ROLLED,
        _ALLOW,
        lambda f: not f.is_tracked and f.was_rolled_for,
        consequences.already_rolled,
    ),
    Row(
        _DEPLOYMENT,
        Reason.NO_SUCCESSOR_FIRST,
        _ALLOW,
        lambda f: f.has_rollout_obstacle,
        consequences.no_successor_first,
    ),
    Row(
        Kind.CLAIM,
        Reason.VOLUME_NOT_SHARED,
        _ALLOW,
        lambda f: bool(f.single_node_claim or f.exclusive_volume),
        consequences.volume_not_shared,
    ),
    Row(
        _DEPLOYMENT,
        Reason.ROLLOUT_TIMED_OUT,
        _ALLOW,
        lambda f: f.is_denied_too_long,
        consequences.denied_too_long,
    ),
    Row(
        _DEPLOYMENT,
        Reason.ROLLOUT_IN_PROGRESS,
        _DENY,
        lambda f: f.is_tracked,
        consequences.in_progress,
    ),
    Row(
        _DEPLOYMENT,
        Reason.ROLLOUT_ADOPTED,
        _DENY,
        lambda f: f.is_being_replaced,
        consequences.adopt_rollout,
    ),
    Row(
        _DEPLOYMENT,
        Reason.ROLLOUT_REQUESTED,
        _DENY,
        lambda _: True,
        consequences.request_rollout,
    ),
)
"""The rows that decide an eviction, in the order in which they are checked.

The last row always matches. It handles a ready Pod that is the only replica of its Deployment and that
no rollout is replacing yet.
"""


def decide_eviction(case: EvictionCase, first_row: int = 0) -> Verdict | Read:
    """Return the decision to allow or deny an eviction, or the next object that the decision needs.

    ``case`` contains the eviction request and the Kubernetes objects read so far. If the result is a
    :class:`Read`, fetch the object that it names and call again with that object included in ``case``.
    Pass its ``row`` as ``first_row`` to skip the rows that have already failed to match.
    """
    facts = Facts(case)
    # The last row always matches, and no row has side effects.
    number, row = next(
        (number, row)
        for number, row in enumerate(TABLE[first_row:], first_row)
        if facts.next_read(row.after) or row.matches(facts)
    )
    read = facts.next_read(row.after)
    if read is not None:
        return replace(read, row=number)
    is_kept = row.reason is Reason.NOT_A_SINGLETON and case.terms.protect_last_replica
    if is_kept and facts.deployment.replicas > 1:
        return last_replica.decide(facts)
    # The caller must apply any patch in the verdict before responding. After a resourceVersion conflict,
    # the caller reads the Deployment again and calls again. If the patch fails for another reason, or time
    # runs out, the caller responds with `allow_after_failure`.
    return consequences.build_verdict(facts, row.answer, row.reason, row.follows(facts))


def allow_after_failure(reason: Reason, what: str) -> Verdict:
    """Return a decision that allows the eviction because the webhook itself has failed.

    The client gets a warning that includes ``what``, a sentence about the failure without its full stop.
    """
    return Verdict(
        Answer.ALLOW,
        reason,
        warnings=(f"{consequences.MESSAGE_PREFIX}: {what}. {consequences.NOT_PROTECTED}",),
    )


def denial_after_failure(failure: Verdict, until: datetime | None) -> Verdict:
    """Return a denial to send instead of ``failure``. ``until`` is the end of a delay that has begun."""
    cause = failure.warnings[0].removesuffix(consequences.NOT_PROTECTED)
    outlook = "The Pod stays, because a move can wait."
    if until is not None:
        ends = format_stamp(until.replace(microsecond=0))
        outlook = f"The eviction stays delayed, and the wait times out at {ends}."
    return replace(failure, answer=Answer.DENY, message=cause + outlook, warnings=())
