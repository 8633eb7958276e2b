"""Chooses the Nodes that are closed to new Pods because their turn is near, so that their Jobs finish.

A Node is closed when it is due for a window that is open within ``closeBefore``. Only as many nodes of the
queue count as can be rotated in that time. A node far behind them would take a place under
``maxClosedNodes`` for days. The Node is reopened only when its turn is further away even without a queue.
Between the two conditions nothing changes, so a shifting queue cannot make the taint come and go. A Node that
a window has not rotated stays closed until the next window. Otherwise a nightly Job would return to the Node
before every window.

Without a lead time, which is the default, the queue does not matter. A Node is closed when a rotation has had
to skip it or to wait for its Jobs, so a NodePool without Jobs costs no read.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.hazards import JOB_REASONS
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.closing import AT_LIMITS, pool_obstacle
from hooks.rotation.context import View
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.closing import ClosingCheck
from hooks.rotation.model.decision import (
    DEFAULT_RESYNC_DELAY,
    SHORT_RESYNC_DELAY,
    Decision,
    delay_until_next_sync,
)
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped
from hooks.rotation.model.nodes import Claim, Node, remains
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.model.writes import DeleteRotatedClaim
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.policy.due import order_key
from hooks.rotation.policy.windows import HORIZON, occurrences
from hooks.rotation.selection.candidates import queue_key
from hooks.rotation.selection.closing_checks import ClosingChecks
from hooks.rotation.selection.early_rotations import without_opted_out_nodes
from hooks.rotation.selection.turns import are_all_lanes_stuck, count_starts, first_start
from hooks.rotation.state.closed_nodes import closed_since
from hooks.rotation.successor.nodepool_limits import has_no_room_for

MAX_CHANGES: Final = 10
"""The most Nodes that one sync closes, and the most that it reopens. Each change causes the next sync."""
_MUCH_LONGER: Final = 2
"""How many times as long one long Job must have run as another, before its Node gives way to the other's."""
_DEFAULT_PATIENCE: Final = timedelta(hours=1)
"""The age at which a Job counts as a long one if ``closeBefore`` is zero."""
_NOT_FAULTY: Final = "no halt keeps it closed"
"""A Node does not record why it was closed, so the Event after a halt has to cover both purposes."""


@dataclass(frozen=True, slots=True)
class JobsPlan:
    """The Nodes that should be closed for their Jobs."""

    closed: tuple[str, ...] = ()
    reopened: Mapping[str, str] = field(default_factory=dict)
    """Why each of the other closed Nodes is reopened, as a clause that follows "because"."""
    resync_after: timedelta = DEFAULT_RESYNC_DELAY
    examined: Mapping[str, NodeCheckResult] = field(default_factory=dict)


def plan_for_jobs(view: View, decision: Decision, closed: list[Node]) -> JobsPlan:
    """Return the plan for the NodePool. ``closed`` are the closed Nodes that have no other reason to be."""
    situation = view.situation
    jobs = view.policy.jobs
    busy = [] if view.policy.closes_ahead else _held_up_by_jobs(view, decision)
    needed = closed or busy or view.policy.closes_ahead
    # The response to a delete removes the placeholder Pod, and must not be delayed.
    if not needed or any(isinstance(write, DeleteRotatedClaim) for write in decision.writes):
        return _keeping(closed, {})
    if situation is None or jobs is None:
        obstacle = f"{_NOT_FAULTY}, and no valid RotationPolicy that waits for Jobs applies to the NodePool"
        return _keeping(closed, {node.name: obstacle for node in closed})
    if obstacle := pool_obstacle(situation):
        return _keeping(closed, {node.name: obstacle for node in closed})
    # A Node whose move has stopped or is going back is reopened.
    returning = {}
    for claim in filter(None, map(view.claim_of, closed)):
        # The request does not show yet what this sync stores.
        move = decision.move if decision.move and decision.claim == claim.name else claim.progress
        if not move.is_advancing:
            returning[claim.node_name] = "its Pods may have to come back"
    if returning:
        return _keeping(closed, returning)
    return _Review(view, situation, jobs, closed, busy).plan()


def _held_up_by_jobs(view: View, decision: Decision) -> list[Claim]:
    """Return the NodeClaims whose rotation may be waiting for Jobs, most urgent first."""
    results = {**view.obs.examined, **decision.examined}
    uids = {uid for uid, result in results.items() if (why := result.obstacle) and why.awaits_jobs}
    name = decision.claim if decision.reason in JOB_REASONS else None
    return sorted((c for c in view.obs.claims if c.uid in uids or c.name == name), key=order_key)


def _keeping(closed: list[Node], reasons: Mapping[str, str]) -> JobsPlan:
    """Return the plan that keeps the Nodes closed, except for the first few that ``reasons`` names."""
    reopened = dict(list(reasons.items())[:MAX_CHANGES])
    return JobsPlan(tuple(node.name for node in closed if node.name not in reopened), reopened)


class _Review:
    """One sync's review of a NodePool that may have closed Nodes."""

    def __init__(
        self, view: View, situation: Situation, jobs: Jobs, closed: list[Node], busy: list[Claim]
    ) -> None:
        self._view = view
        self._jobs = jobs
        self._closed = closed
        self._lead = min(jobs.close_before, HORIZON)
        self._busy = busy
        self._patience = self._lead or _DEFAULT_PATIENCE
        margin = max(min(situation.schedule.start_interval, self._lead), DEFAULT_RESYNC_DELAY)
        until = add_clamped(view.now, self._lead + margin)
        # Follow the same plan as the selection, or a Node is closed for an early turn that never comes.
        if situation.plans_ahead and situation.timetable.calendar.first_open(view.now) <= until:
            situation = view.loads.inform(situation)
        with suppress(ReadError):
            situation = without_opted_out_nodes(situation, view.reader.briefly(), until)
        self._situation = situation
        self._until = until
        self._is_stuck = are_all_lanes_stuck(situation)
        self._checks = ClosingChecks(situation, view.reader, jobs)
        self._lanes = {lane.anchor: lane for lane in view.pool.active_lanes}
        # A surge changes the number of NodeClaims. The limit for closing counts neither the old nodes nor
        # those being deleted, and the limit for staying closed counts both.
        staying = sum(claim.name not in self._lanes for claim in view.obs.remaining_claims)
        self._limit = max_closed_nodes(jobs, staying)
        self._next_closing: datetime | None = None

    def plan(self) -> JobsPlan:
        """Return this sync's plan. A sync that reopens a Node closes none, so the limit always applies."""
        view = self._view
        checks = self._checks
        reasons = {node.name: why for node in self._closed if (why := self._why_reopen(node))}
        reasons = reasons or self._surplus()
        closings: tuple[str, ...] = ()
        room = self._limit - len(self._closed)
        if not reasons:
            if room > 0:
                closings = self._confirmed(self._wanted(min(room, MAX_CHANGES)))
            else:
                reasons = self._give_way()
        plan = _keeping(self._closed, reasons)
        return replace(
            plan,
            closed=(*plan.closed, *closings),
            resync_after=min(
                checks.recheck_after, delay_until_next_sync(view.now, self._next_closing)
            ),
            examined=checks.to_cache(),
        )

    # --- Reopening. ---

    def _why_reopen(self, node: Node) -> str:
        claim = self._idle_claim_of(node)
        since = closed_since(node)
        if since is None:
            return "its taint, label or annotation was changed"
        if claim is None:
            # The Node stays closed through its rotation, and until it is gone.
            return ""
        if has_no_room_for(self._view.pool, node):
            return AT_LIMITS
        # A Node that has been closed during a window may wait for the next window.
        now = self._view.now
        until = self._until
        opens = self._situation.timetable.calendar.first_open(now)
        if opens < NEVER and occurrences(self._situation.policy.windows, since, now):
            until = max(until, add_clamped(opens, DEFAULT_RESYNC_DELAY))
        if not self._can_start_by(claim, until):
            return f"{_NOT_FAULTY}, and its rotation cannot start within jobs.closeBefore"
        check = self._checks.get(claim)
        check = self._checks.confirm(claim) if check and check.obstacle else None
        if check is None or not check.obstacle:
            return ""
        return f"{_NOT_FAULTY}, and {check.obstacle}"

    def _can_start_by(self, claim: Claim, until: datetime) -> bool:
        """Return whether the NodeClaim's turn could come by ``until``, if no other node were ahead of it.

        Rotations can be much faster than their estimate, so a long queue does not rule that out.
        """
        return not self._is_stuck and first_start(self._situation, claim) <= until

    def _waiting(self) -> Iterator[tuple[Node, Claim]]:
        """Yield the closed Nodes whose rotation has not started, with their NodeClaims."""
        for node in self._closed:
            if claim := self._idle_claim_of(node):
                yield node, claim

    def _idle_claim_of(self, node: Node) -> Claim | None:
        """Return the Node's NodeClaim, or None if that is being rotated or deleted."""
        claim = self._view.claim_of(node)
        return claim if remains(claim) and claim.name not in self._lanes else None

    def _surplus(self) -> dict[str, str]:
        """Return the least urgent of the closed Nodes that exceed ``maxClosedNodes``, with the reason."""
        count = len(self._closed) - max_closed_nodes(self._jobs, len(self._view.obs.claims))
        waiting = sorted(self._waiting(), key=lambda each: order_key(each[1]), reverse=True)
        why = "more nodes are closed than jobs.maxClosedNodes allows"
        return {node.name: why for node, _ in waiting[: max(count, 0)]}

    def _give_way(self) -> dict[str, str]:
        """Return a Node that has outlasted ``closeBefore`` while another waits for its place, if any."""
        overdue = [
            (self._age(self._checks.known(claim)), node.name, claim)
            for node, claim in self._waiting()
            if self._view.now - (closed_since(node) or self._view.now) > self._patience
        ]
        age, name, claim = max(overdue, key=lambda each: each[:2], default=(ZERO, "", None))
        if claim is None or age <= self._patience:
            return {}
        for rival in self._wanted(1):
            age, rival_age = (self._age(self._checks.confirm(each)) for each in (claim, rival))
            limit = self._patience
            is_ahead = rival_age <= limit < age or age > rival_age * _MUCH_LONGER > limit
            if is_ahead and _is_wanted(self._checks.known(rival)):
                why = (
                    "its Pods have outlasted jobs.closeBefore, and another node needs to be closed"
                )
                return {name: why}
        return {}

    def _age(self, check: ClosingCheck | None) -> timedelta:
        """Return how long the Node's oldest awaited Pod has been running, or zero if that is unknown."""
        since = None if check is None else check.busy_since
        return ZERO if since is None else self._view.now - since

    # --- Closing. ---

    def _wanted(self, count: int) -> list[Claim]:
        """Return up to ``count`` NodeClaims whose open Nodes should be closed, most urgent first."""
        closed = {node.name for node in self._closed}
        wanted: list[Claim] = []
        slow: list[tuple[timedelta, str, Claim]] = []
        for claim, check in self._upcoming() if self._lead else self._held_up():
            if claim.node_name in closed or claim.has_begun_move or not _is_wanted(check):
                continue
            if self._age(check) > self._patience and claim.name not in self._lanes:
                slow.append((self._age(check), claim.name, claim))
                continue
            wanted.append(claim)
            if len(wanted) == count:
                return wanted
        # A Pod that has already run for longer than closeBefore may never finish, so its Node comes last.
        return (wanted + [each[-1] for each in sorted(slow) if not self._checks.partial])[:count]

    def _held_up(self) -> Iterator[tuple[Claim, ClosingCheck | None]]:
        """Yield the NodeClaims that only their Jobs keep from being rotated now."""
        for claim in self._busy:
            if claim.name in self._lanes or self._can_start_by(claim, self._until):
                yield claim, self._checks.get(claim)

    def _upcoming(self) -> Iterator[tuple[Claim, ClosingCheck | None]]:
        """Yield the NodeClaims being rotated, and then those whose turn is within ``closeBefore``."""
        checks = self._checks
        for name, lane in self._lanes.items():
            claim = self._view.remaining_claim(name)
            # With `cordon: WhenReady`, Jobs can still arrive during the surge.
            if claim is not None and not lane.delete_decided:
                yield claim, checks.get(claim)
        situation = self._situation
        soon = add_clamped(self._view.now, self._lead)
        opens = situation.timetable.calendar.first_open(self._view.now)
        if opens > soon:
            self._next_closing = opens - self._lead
            return
        starts = count_starts(situation, soon)
        idle = (claim for claim in self._view.obs.claims if claim.name not in self._lanes)
        near = (claim for claim in idle if self._can_start_by(claim, soon))
        for claim in sorted(near, key=partial(queue_key, situation)):
            check = checks.get(claim) if starts else None
            if check is None:
                return
            yield claim, check
            # A node that will be skipped does not delay the nodes behind it.
            if not check.obstacle and self._age(check) <= self._patience:
                starts -= 1

    def _confirmed(self, claims: list[Claim]) -> tuple[str, ...]:
        """Return the names of the Nodes, as far as the API server confirms that they need closing."""
        nodes = [claim.node_name for claim in claims if _is_wanted(self._checks.confirm(claim))]
        if not nodes:
            return ()
        view = self._view
        reader = self._checks.reader
        # The request can lack a freeze, or a Node that an earlier sync or another replica has just closed.
        selector = Selector(
            ((names.NODEPOOL_LABEL, view.pool.name),), (Requirement(names.CLOSED, "Exists"),)
        )
        try:
            pool = reader.pool(view.pool.name)
            closed = {node.name for node in reader.some_nodes(selector, self._limit + 1)}
        except ReadError:
            self._next_closing = view.now + SHORT_RESYNC_DELAY
            return ()
        policy = self._situation.policy
        if pool is None or pool_obstacle(Situation(replace(view.obs, pool=pool), policy)):
            return ()
        still_open = [name for name in nodes if name not in closed]
        room = max(self._limit - len(closed), 0)
        return tuple(still_open[:room])


def _is_wanted(check: ClosingCheck | None) -> bool:
    return check is not None and not check.obstacle and check.busy_since is not None
