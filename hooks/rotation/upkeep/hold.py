"""Puts a NodePool on hold while a query of its policy's ``safety.holdWhile`` returns a series or fails.

A hold is the NodePool's ``hold`` annotation, which all steps and guards treat like a freeze. The queries run
before each step that takes a rotation further. If one of them holds, the sync only stores the annotation. If
that response is lost, the next sync wants the same step, and runs the queries again.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.pool_checks import window_is_open
from hooks.rotation.checks.start import POOL_CHECKS, pool_blocker
from hooks.rotation.context import Governed, stop
from hooks.rotation.model.decision import ADVANCING_STEPS, Decision, LogLine, Step
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.holds import Hold, RunQueries
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.policy.calendar import calendar_of
from hooks.rotation.policy.due import is_due
from hooks.rotation.policy.governance import resolve_governance
from hooks.rotation.reports.events import event_about, event_name
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import to_annotation

_HELD_STEPS: Final = ADVANCING_STEPS | {Step.START, Step.START_FALLBACK}
_POLL_DELAY: Final = timedelta(seconds=20)
_MIN_AGE: Final = timedelta(minutes=1)
"""How long a recorded result stays. Each write causes a sync, so a result that keeps changing would loop."""
_REPORT_TIME: Final = timedelta(minutes=2)
"""How long a hold outlasts its maintenance window, so that the reports about that window can name it."""
_LASTING_CHECKS: Final = tuple(
    check
    for check in POOL_CHECKS
    if check.reopens or not check.routine or check.run is window_is_open
)


def with_hold(obs: Observation, decision: Decision, run_queries: RunQueries) -> Decision:
    """Return the lane's decision with the beginning or the end of a hold, if one is due."""
    if obs.pool.hold is not None:
        return _review(obs, obs.pool.hold, decision, run_queries) if obs.last_turn else decision
    if decision.step not in _HELD_STEPS or obs.pool.is_frozen(obs.now):
        return decision
    hold = _first_hold(obs, _policy_of(obs), run_queries)
    if hold is None:
        return decision
    return replace(
        stop(obs, Reason.ON_HOLD),
        detail=hold.message,
        annotations={names.HOLD: to_annotation(hold)},
        figures=decision.figures,
        lane=decision.lane,
    )


def _policy_of(obs: Observation) -> Policy | None:
    return resolve_governance(obs.policies, obs.pool.labels).policy


def _first_hold(obs: Observation, policy: Policy | None, run_queries: RunQueries) -> Hold | None:
    """Run the policy's queries, and return the record of the first one that holds, or None."""
    if policy is None or not policy.safety.hold_while:
        return None
    queries = policy.safety.hold_while
    now = obs.now.replace(microsecond=0)
    for query, result in zip(queries, run_queries(queries), strict=True):
        if result.series or result.error:
            return Hold(query.name, now, now, result.series, result.error)
    return None


def _review(obs: Observation, hold: Hold, decision: Decision, run_queries: RunQueries) -> Decision:
    """Return the decision with the reports about the stored hold, and with its update or its removal."""
    current: Hold | None = hold
    # A return must not fail for lack of time to run the queries.
    with suppress(ReadTimeoutError):
        current = _current_hold(obs, hold, run_queries)
    event = _event(obs, hold)
    lines = (LogLine("hold began", (("detail", hold.message),), once=event.name, warning=True),)
    changes: dict[str, str | None] = {}
    if current != hold:
        changes[names.HOLD] = None if current is None else to_annotation(current)
    ended = (LogLine("hold ended", (("query", hold.name),)),) if current is None else ()
    return replace(
        decision,
        annotations={**decision.annotations, **changes},
        resync_after=min(decision.resync_after, _POLL_DELAY),
        reports=(*lines, *decision.reports, *ended),
        events=(event, *decision.events),
    )


def _current_hold(obs: Observation, stored: Hold, run_queries: RunQueries) -> Hold | None:
    policy = _policy_of(obs)
    if policy is None:
        return None
    if not _could_rotate(obs, policy):
        closed = calendar_of(policy, obs.now).last_closing(obs.now)
        return stored if obs.now - closed < _REPORT_TIME else None
    found = _first_hold(obs, policy, run_queries)
    if found is None:
        return None
    is_unchanged = found.cause == stored.cause
    if is_unchanged or abs(obs.now - stored.at) < _MIN_AGE:
        return stored
    is_same_hold = found.name == stored.name and bool(found.error) == bool(stored.error)
    return replace(found, since=stored.since) if is_same_hold else found


def _could_rotate(obs: Observation, policy: Policy) -> bool:
    """Return whether a rotation might start or continue without the hold.

    This must be true whenever a step would advance. Otherwise the hold would begin and end in turns.
    """
    draining = {claim.name for claim in obs.claims if claim.deleting}
    if any(lane.anchor not in draining for lane in obs.pool.active_lanes):
        return True
    situation = Governed(replace(obs, pool=replace(obs.pool, hold=None)), policy).situation
    if (halt := halt_of(obs.pool, policy)) and not situation.is_urgent:
        situation.rotated_claim = halt.trial
    if pool_blocker(situation, _LASTING_CHECKS) is not None:
        return False
    # Only the search for a candidate knows which nodes are rotated early.
    if policy.rotate_ahead:
        return True
    remaining = (claim for claim in obs.claims if not claim.deleting)
    return any(is_due(situation.timetable, claim, obs.now) for claim in remaining)


def _event(obs: Observation, hold: Hold) -> EmitEvent:
    if hold.error:
        # A Prometheus that fails now and then begins many holds. One Warning a day is enough.
        name = event_name(obs.pool.uid, hold.name, hold.since.date().isoformat())
        advice = "Correct the query or the hook server's access to Prometheus, and run `noderotation doctor`."
        return event_about(
            obs.pool, name, names.HOLD_QUERY_FAILED, f"{hold.message} {advice}", obs.now
        )
    name = event_name(obs.pool.uid, hold.name, format_timestamp(hold.since))
    advice = (
        "Rotations continue when no query returns a series. Until then, nodes can still expire."
    )
    return event_about(obs.pool, name, Reason.ON_HOLD, f"{hold.message} {advice}", obs.now)
