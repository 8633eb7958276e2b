"""Verifies finished rotations: waits until the moved workloads have recovered and a canary has soaked.

A verification begins when the old NodeClaim is gone, and is stored in the lane's ``verifying`` annotation.
Each sync reviews the verifications of all lanes together, because they share one count of failures.
:mod:`hooks.rotation.steps.setbacks` keeps that count.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.guards import is_being_removed
from hooks.rotation.checks.node_checks import claim_is_due
from hooks.rotation.context import View
from hooks.rotation.health.controllers import belongs_to, read_pods
from hooks.rotation.health.evidence import (
    fails_on_new_node,
    got_no_node,
    lags_during_drain,
    recovered_only_elsewhere,
)
from hooks.rotation.health.recovery import (
    has_relapsed,
    has_scaled_down,
    is_progressing,
    is_stuck,
    missing_pods,
    pods_after_move,
    quote_cause,
)
from hooks.rotation.health.revisions import proven_at
from hooks.rotation.model.decision import (
    POLL_DELAY,
    Decision,
    LogLine,
    Step,
    Upkeep,
    delay_until_next_sync,
)
from hooks.rotation.model.durations import ZERO, add_clamped, elapsed, format_go_duration
from hooks.rotation.model.lane import Lane, lane_key
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ListTooLongError, ReadError, budgets_of
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Broken, Move, Workload
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.schedule import is_overdue
from hooks.rotation.reports.events import with_period
from hooks.rotation.reports.safety_events import move_event
from hooks.rotation.selection.candidates import is_pressed_for_time
from hooks.rotation.state.records import (
    blocks_lane,
    recovery_deadline,
    startup_allowance,
    time_to_recover,
    to_annotation,
)
from hooks.rotation.state.workloads import workloads_of
from hooks.rotation.steps.waiting import may_wait_from

_NO_POLICY: Final = Policy("", Selector(), (), cooldown_after=ZERO)
"""The settings by which a verification ends if no valid RotationPolicy applies any more."""


@dataclass(frozen=True, slots=True)
class Setback:
    """A rotation after which workloads have not recovered, or whose successor has turned NotReady."""

    move: Move
    """The rotation. Its ``workloads`` are the affected ones."""
    blames_nodes: bool
    """Whether this rotation alone is evidence against the new nodes."""
    broken: tuple[Broken, ...] = ()
    """The workloads that have not recovered. It is empty if the successor has turned NotReady."""
    on_new_nodes: bool = True
    """Whether a Pod fails on a new node, proven or not, or has no node at all."""


@dataclass(frozen=True, slots=True)
class Review:
    """What one sync found out about the NodePool's finished rotations."""

    upkeep: Upkeep = field(default_factory=Upkeep)
    setbacks: tuple[Setback, ...] = ()
    succeeded: bool = False
    """Whether a rotation has just shown that new nodes can run workloads."""
    verified: Move | None = None
    """The record of a rotation whose verification has just ended without a failure."""

    def __add__(self, other: Review) -> Review:
        return Review(
            self.upkeep + other.upkeep,
            self.setbacks + other.setbacks,
            self.succeeded or other.succeeded,
            self.verified or other.verified,
        )


def review_rotations(view: View, decision: Decision) -> Review:
    """Advance the verification of each lane's last rotation, and watch the successor of a verified one.

    ``decision`` is what this sync has decided for the lane of ``view``.
    """
    policy = view.governance.policy or _NO_POLICY
    review = Review()
    lanes = [(lane, lane.verifying) for lane in view.pool.lanes if lane.verifying is not None]
    for lane, move in lanes:
        review += _Verification(view, policy, lane, move).review()
    for lane in view.pool.active_lanes:
        review += _review_long_drain(view, policy, lane)
    if decision.step is Step.COMPLETED and not lanes:
        review = _verify_at_once(view, policy)
    watched = view.pool.last_verified
    if watched is None:
        return review
    forget = Upkeep({names.LAST_VERIFIED: None})
    if view.now >= _deadline(watched, policy) or not _has_more_to_rotate(view):
        return Review(forget) + review
    reported = any(move.claim == watched.claim and move.tests_revision for _, move in lanes)
    if _leads_to_a_drain(view, decision) and not reported and _successor_has_failed(view, watched):
        return review + Review(forget, (Setback(watched, blames_nodes=True),))
    return review


def _review_long_drain(view: View, policy: Policy, lane: Lane) -> Review:
    """Report the workloads that a drain has broken, without waiting for the drain's last Pod."""
    move = lane.moving
    # Other rotations may move the workloads that a drain has released, unless they wait for it as a canary.
    released = lane.reserved != lane.workloads
    if move is None or not lane.delete_decided or (released and not move.canary):
        return Review()
    claim = view.claim_named(lane.anchor)
    since = None if claim is None else claim.deleting_since
    if claim is None or since is None or view.now - since < policy.safety.recovery_timeout:
        return Review()
    reader, move = view.reader, replace(move, completed=since)
    with suppress(ReadError):
        leaving = [pod for pod in reader.pods_on(claim.node_name) if pod.deleting]
        stuck = [
            each
            for each in move.workloads
            if not any(belongs_to(pod, each) for pod in leaving)
            and lags_during_drain(reader, view.obs.claims, move, each)
            and is_stuck(reader, move, each, view.now - time_to_recover(move, policy.safety, each))
        ]
        if stuck and (setback := _Verification(view, policy, lane, move).setback(stuck)):
            key = lane_key(lane.number, names.MOVING)
            return _continue_without(key, replace(move, completed=None), setback)
    return Review()


def _continue_without(key: str, move: Move, setback: Setback) -> Review:
    """Report the setback, and keep only the other workloads of ``move`` in the annotation ``key``."""
    rest = tuple(each for each in move.workloads if each not in setback.move.workloads)
    record = to_annotation(replace(move, workloads=rest)) if rest else None
    return Review(Upkeep({key: record}), (setback,))


def _verify_at_once(view: View, policy: Policy) -> Review:
    """Verify the rotation that this sync completes, if its workloads have already recovered.

    That saves a sync, because Pods are usually Ready again before the old instance has terminated. Any
    other result is left to the next sync, which finds the ``verifying`` annotation in its request.
    """
    moving = view.lane.moving
    if moving is None or moving.canary or not moving.surge:
        return Review()
    move = replace(moving, completed=view.now.replace(microsecond=0))
    review = _Verification(view, policy, view.lane, move).review()
    if review.verified is None:
        return Review()
    # The record is stored even without a cooldown, because the successor still has its markers.
    key = lane_key(view.lane.number, names.VERIFYING)
    return review + Review(Upkeep({key: to_annotation(review.verified)}))


def _leads_to_a_drain(view: View, decision: Decision) -> bool:
    """Return whether this sync should check that the watched successor is still Ready."""
    # The result matters only to further drains, so an idle NodePool reads nothing. It also comes too late
    # for a delete in this sync. The other steps that are listed here cause another sync at once.
    if decision.step in {Step.DELETE, Step.COMPLETED} or (
        decision.step is Step.AWAIT_SUCCESSOR and decision.writes
    ):
        return len(view.pool.active_lanes) > 1
    return decision.step in {Step.START, Step.START_FALLBACK} or bool(view.pool.active_lanes)


def _has_more_to_rotate(view: View) -> bool:
    governed = view.governed
    return bool(view.pool.active_lanes) or (
        governed is not None
        and any(claim_is_due(governed.situation, claim) is None for claim in view.obs.claims)
    )


def _deadline(move: Move, policy: Policy) -> datetime:
    return add_clamped(move.completed or move.started, policy.safety.recovery_timeout)


def _successor_has_failed(view: View, move: Move) -> bool:
    """Return whether the successor is NotReady. A node that is being removed has not failed."""
    known = view.node_named(move.successor)
    return (known is None or not known.ready) and _is_not_ready(view, move.successor)


def _is_not_ready(view: View, name: str) -> bool:
    node = view.reader.node(name) if name else None
    return node is not None and not node.ready and not is_being_removed(node, view.claim_of(node))


class _Verification:
    """The verification of one lane's last rotation, as one sync sees it."""

    def __init__(self, view: View, policy: Policy, lane: Lane, move: Move) -> None:
        self._view = view
        self._policy = policy
        self._move = move
        self._key = lane_key(lane.number, names.VERIFYING)
        self._completed = move.completed or move.started

    def review(self) -> Review:
        """Return what the sync should change and report."""
        view, move = self._view, self._move
        try:
            watchable = move.pending or view.node_named(move.successor) is not None
            # Any node can fail. That says something only about a revision that has not been proven.
            if move.tests_revision and watchable and _successor_has_failed(view, move):
                return self._end_with(Setback(self._with_successor(), blames_nodes=True))
            return self._await_workloads() if move.pending else Review(self._store(move))
        except ReadError as error:
            # Without a result the lane stays taken, even beyond recoveryTimeout.
            note = (
                "The next rotation waits, because noderotation cannot check whether the "
                f"workloads evicted from NodeClaim {move.claim} have recovered. The error is: "
                f"{with_period(str(error))} If the problem persists, check the API server and "
                "noderotation's RBAC permissions."
            )
            # A short API outage needs no Event.
            lasting = view.now - self._completed > POLL_DELAY * 6
            return self._wait(Reason.HEALTH_UNKNOWN, note, warn=lasting)

    def _await_workloads(self) -> Review:
        view, move, policy = self._view, self._move, self._policy
        lagging = (each for each in move.workloads if missing_pods(view.reader, each, move.started))
        first = next(lagging, None)
        if first is None:
            return self._soak()
        soak = ZERO if move.recovered is None else policy.safety.canary_soak
        # The other workloads are read only if one of them may be allowed more time.
        awaited = [first, *lagging] if move.startups else [first]
        in_time = [
            each
            for each in awaited
            if view.now < add_clamped(recovery_deadline(move, policy.safety, (each,)), soak)
        ]
        if not in_time:
            return self._judge([*awaited, *lagging])
        first, overdue = in_time[0], [each for each in awaited if each not in in_time]
        waiting, recovered = self._wait_for(first), move.recovered
        # A slow workload does not delay the verdict on the others.
        if overdue and policy.safety.enforce and (setback := self.setback(overdue)):
            return waiting + _continue_without(self._key, move, setback)
        if self._only_waits(in_time):
            return waiting + self._begin_waiting(first)
        if recovered is None or not has_relapsed(view.reader, move, first, recovered):
            return waiting + self._note_stall(first)
        # Pods that crash a while after each start must not pass the soak between two crashes.
        relapsed = replace(move, recovered=None, relapsed=True)
        return waiting + Review(Upkeep({self._key: to_annotation(relapsed)}))

    def _note_stall(self, workload: Workload) -> Review:
        """Record a Pod's failure on a canary's node, because the Pod may be replaced before the verdict."""
        view, move = self._view, self._move
        since = view.now - time_to_recover(move, self._policy.safety, workload) / 2
        is_tested = move.canary and move.surge and move.changes_revision and not workload.finite
        stalls = (
            is_tested
            and not move.stalled
            and self._completed <= since
            and is_stuck(view.reader, move, workload, since)
            and fails_on_new_node(view.reader, view.obs.claims, move, workload)
        )
        return Review(self._store(replace(move, stalled=workload.title))) if stalls else Review()

    def _only_waits(self, awaited: list[Workload]) -> bool:
        """Return whether the lane's place should now be freed, because all lagging workloads start slowly."""
        move, now = self._move, self._view.now
        if move.waiting or move.canary or not move.surge:
            return False
        return now >= may_wait_from(self._policy, self._completed) and all(
            now - self._completed < startup_allowance(move, each) for each in awaited
        )

    def _begin_waiting(self, workload: Workload) -> Review:
        view, move = self._view, self._move
        took = format_go_duration(startup_allowance(move, workload) / 2)
        note = (
            f"{workload.title} is still starting after the rotation of NodeClaim {move.claim}. Its Pod"
            f" needed {took} the last time. noderotation continues with nodes that share no workload"
            " with the rotated node."
        )
        event = move_event(view.pool, move, names.ROTATION_WAITING, note, view.now)
        changes = {self._key: to_annotation(replace(move, waiting=True))}
        return Review(Upkeep(changes, writes=(event,)))

    def _wait_for(self, workload: Workload) -> Review:
        move = self._move
        note = (
            f"noderotation is waiting for {workload.title} to recover. It has fewer Ready Pods"
            f" than before the rotation of NodeClaim {move.claim}."
        )
        late = not move.surge and is_overdue(self._policy, self._completed, self._view.now)
        if late:
            with suppress(ListTooLongError):
                unready = [p.key for p in read_pods(self._view.reader, workload) if not p.ready]
                note += f" Pod {min(unready)} is not Ready." if unready else ""
            note += " The next rotation waits. Find out why the workload's Pods are not Ready."
        return self._wait(Reason.AWAITING_REPLACEMENT, note, warn=late)

    def _wait(self, reason: Reason, note: str, *, warn: bool) -> Review:
        view, move = self._view, self._move
        fields = (("nodeclaim", move.claim), ("reason", reason.value), ("detail", note))
        line = LogLine("verification waits", fields, on_change=True, about=move.claim, warning=warn)
        events = (move_event(view.pool, move, reason, note, view.now),) if warn else ()
        # Changes to Pods cause no sync. Most Pods are Ready soon, so look often at first.
        delay = min(max(elapsed(self._completed, view.now) / 5, timedelta(seconds=1)), POLL_DELAY)
        return Review(Upkeep(reports=(line,), events=events, resync_after=delay))

    def _judge(self, lagging: list[Workload]) -> Review:
        """End a verification that has timed out, and report the workloads that are broken."""
        setback = self.setback(lagging)
        if setback is None:
            return self._soak()
        # With `workloadChecks: Warn` no halt follows, so the lane of a Recreate stays taken instead.
        if setback.on_new_nodes and not self._move.surge and not self._policy.safety.enforce:
            return self._wait_for(setback.move.workloads[0]) + Review(setbacks=(setback,))
        return self._end_with(setback)

    def setback(self, lagging: list[Workload]) -> Setback | None:
        """Return what is broken among workloads whose time to recover has run out, or None if nothing is."""
        view, reader, move = self._view, self._view.reader, self._with_successor()
        recently = view.now - self._policy.safety.recovery_timeout / 2
        # While a drain waits, a later rotation can move and break a workload that the drain has released.
        later = {
            e.workload.identity for e in view.pool.unrecovered.broken if e.started > move.started
        }
        broken = [
            each
            for each in lagging
            if each.identity not in later
            and not has_scaled_down(reader, move, each)
            and not is_progressing(reader, move, each, recently)
        ]
        if not broken:
            return None
        on_new_node = any(fails_on_new_node(reader, view.obs.claims, move, e) for e in broken)
        no_node = any(got_no_node(reader, move, each) for each in broken)
        return Setback(
            replace(move, workloads=tuple(broken), startups=(), waiting=False),
            blames_nodes=no_node or (on_new_node and move.tests_revision),
            broken=tuple(self._describe(each) for each in broken),
            on_new_nodes=on_new_node or no_node,
        )

    def _describe(self, workload: Workload) -> Broken:
        reader, move = self._view.reader, self._move
        pods = pods_after_move(reader, move, workload)
        groups = tuple(sorted(workloads_of(pods, budgets_of(reader, pods))))
        cause = quote_cause(reader, workload, pods)
        return Broken(workload, move.claim, move.started, cause, groups, suspect=True)

    def _end_with(self, setback: Setback) -> Review:
        changes: dict[str, str | None] = {self._key: None}
        watched = self._view.pool.last_verified
        if watched is not None and watched.claim == setback.move.claim:
            changes[names.LAST_VERIFIED] = None
        return Review(Upkeep(changes), (setback,))

    def _with_successor(self) -> Move:
        """Return the record with a successor. For a rotation without a surge, that is the first new node."""
        move = self._move
        new_claims = (
            c for c in self._view.obs.claims if c.created >= move.started and not c.deleting
        )
        first = min(new_claims, key=lambda c: (not c.ready, c.created, c.name), default=None)
        if move.successor or first is None:
            return move
        node = first.node_name if first.ready else ""
        move = replace(move, successor=node, new=first.revision, drifted=first.drifted)
        if move.tests_revision or not move.changes_revision:
            return move
        # The node may have another revision than the one that was expected when the rotation started.
        view, soak = self._view, self._policy.safety.canary_soak
        proof = proven_at(view.reader, view.obs.claims, move.new, soak, move.started)
        return move if proof is not None and proof <= move.started else replace(move, proven=False)

    def _soak(self) -> Review:
        """Finish the verification of recovered workloads, unless a changed revision must soak first."""
        view, move, safety = self._view, self._with_successor(), self._policy.safety
        may_be_unproven = safety.enforce and (move.canary or not move.surge)
        proof = (
            proven_at(view.reader, view.obs.claims, move.new, safety.canary_soak, view.now)
            if may_be_unproven
            else None
        )
        # The request can still show the successor as Ready when the search for a proof finds it NotReady.
        unproven = may_be_unproven and move.tests_revision and proof is None
        if unproven and _is_not_ready(view, move.successor):
            return self._end_with(Setback(move, blames_nodes=True))
        stalled = next((each for each in move.workloads if each.title == move.stalled), None)
        if unproven and stalled and recovered_only_elsewhere(view.reader, move, stalled):
            cause = "A Pod stayed unready on that Node, and only a Pod on another node became Ready"
            failed, broken = (
                replace(move, workloads=(stalled,)),
                replace(self._describe(stalled), cause=cause),
            )
            return self._end_with(Setback(failed, blames_nodes=True, broken=(broken,)))
        recovered = move.recovered or view.now.replace(microsecond=0)
        # Pods that landed on old nodes prove nothing, so there is nothing to wait for. The next rotation is
        # then a canary again. Nor does a soak add anything if the old node had the same revision.
        if proof is not None and move.changes_revision:
            soaked = add_clamped(recovered, safety.canary_soak)
            # After a relapse, a proof by some other Pod does not end the soak, and neither does haste.
            until = soaked if move.relapsed else min(proof, soaked)
            if view.now < until and (move.relapsed or not self._is_pressed_for_time()):
                soaking = replace(move, canary=True, recovered=recovered, waiting=False)
                delay = delay_until_next_sync(view.now, until, view.now + POLL_DELAY * 2)
                return Review(self._store(soaking) + Upkeep(resync_after=delay))
        verified = replace(move, workloads=(), canary=False, recovered=None, relapsed=False)
        proven = False if move.tests_revision else None
        verified = replace(verified, proven=proven, startups=(), waiting=False, stalled="")
        took = format_go_duration(elapsed(self._completed, view.now))
        fields = (("nodeclaim", move.claim), ("took", took))
        line = LogLine(
            "rotation verified", fields, on_change=True, about=move.claim, change_key="1"
        )
        upkeep = self._store(verified) + self._watch(verified) + Upkeep(reports=(line,))
        succeeded = proof is not None and not self._has_had_a_setback()
        return Review(upkeep, succeeded=succeeded, verified=verified)

    def _has_had_a_setback(self) -> bool:
        """Return whether the rotation has broken a workload that its record no longer lists."""
        pool, claim = self._view.pool, self._move.claim
        failed = pool.failures is not None and pool.failures.move.claim == claim
        return failed or any(each.claim == claim for each in pool.unrecovered.broken)

    def _is_pressed_for_time(self) -> bool:
        """Return whether a node would miss its deadline if the NodePool waited for the soak."""
        governed = self._view.governed
        return governed is not None and is_pressed_for_time(governed.situation)

    def _watch(self, move: Move) -> Upkeep:
        """Return the change that keeps watching the successor, unless an earlier one is still watched."""
        # One successor is enough. A fault that all new nodes share shows on the oldest of them first.
        now, watched = self._view.now, self._view.pool.last_verified
        busy = watched is not None and now < _deadline(watched, self._policy)
        over = now >= _deadline(move, self._policy) or not _has_more_to_rotate(self._view)
        if busy or over or not move.successor or not move.tests_revision:
            return Upkeep()
        return Upkeep({names.LAST_VERIFIED: to_annotation(move)})

    def _store(self, move: Move) -> Upkeep:
        """Return the change that stores ``move``, or removes it once it no longer protects the successor."""
        cooldown_end = add_clamped(self._completed, self._policy.cooldown_after)
        protects = self._policy.safety.enforce and move.surge and self._view.now < cooldown_end
        if not protects and not blocks_lane(move, self._policy):
            return Upkeep({self._key: None})
        changes = {} if move == self._move else {self._key: to_annotation(move)}
        return Upkeep(changes, resync_after=delay_until_next_sync(self._view.now, cooldown_end))
