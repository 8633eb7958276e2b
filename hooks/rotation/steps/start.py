"""The beginning: a pool in which nothing rotates gives its next node to a rotation, or says why not."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.pods_ready import is_to_be_confirmed, unreplaced
from hooks.rotation.checks.start import CAPACITY_CHECKS, candidate_blocker
from hooks.rotation.context import Governed, GovernedRotation, View
from hooks.rotation.model.codes import Code, Finding
from hooks.rotation.model.decision import Decision, Report, Step, Value, look_again
from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.objects import Claim, ClaimState, Mode, StartBlocker
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.policy.due import mode_for, next_gate_edge
from hooks.rotation.policy.findings import findings
from hooks.rotation.policy.governance import Governance, Kind
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.events import about_claim, about_pool, event_name
from hooks.rotation.selection.select import Selection, select
from hooks.rotation.state.annotations import anchor, clear, holding
from hooks.rotation.state.lanes import in_flight
from hooks.rotation.state.workloads import WorkloadReservation, awaiting
from hooks.rotation.steps.protect import unprotect

NOT_GOVERNED: Final = {
    Kind.NONE: Reason.NO_POLICY,
    Kind.CONFLICT: Reason.POLICY_CONFLICT,
    Kind.INVALID: Reason.POLICY_INVALID,
}
MENDABLE: Final = frozenset(
    {
        Reason.POLICY_CONFLICT,
        Reason.POLICY_INVALID,
        Reason.FATAL_FINDING,
        Reason.MALFORMED_STATE,
        Reason.STATIC_NODE_POOL,
        Reason.NO_HEADROOM,
        Reason.NO_SUCCESSOR_POSSIBLE,
        Reason.DRAIN_CANNOT_END,
        Reason.NODE_POOL_NOT_READY,
    }
)
"""Reasons why nothing starts that wait for somebody to change something."""
_MOST_TRIED: Final = 6
_MOST_OF_A_TYPE: Final = 2


def begin(view: View) -> Decision:
    """The anchor for the next candidate, if the gates and the pool let one go; else why not.

    A dry run is the last gate: it looks for a candidate too, to tell what it would do.
    """
    governed = view.governed
    if governed is None:
        why = StartBlocker(NOT_GOVERNED[view.governance.kind], detail=_whose(view.governance))
        return _idle(view, why, Selection())
    gate = governed.pool_blocker
    if gate is not None and gate.reason is not Reason.DRY_RUN:
        return _idle(view, gate, Selection())
    selection = select(view.obs, governed.situation, view.reader)
    claim = selection.claim
    if claim is None:
        return _idle(view, _nobody(selection), selection)
    held = _capacity_blocker(view, governed, claim)
    if held is not None:
        smaller = _smaller(view, governed, claim) if held.reason is Reason.NO_HEADROOM else None
        if smaller is None:
            return _idle(view, held, selection)
        claim, selection = smaller
    mode = mode_for(governed.policy, claim, view.now)
    if gate is not None:
        return _idle(view, StartBlocker(gate.reason, detail=_would(claim, mode)), selection)
    return _start(view, claim, mode, selection)


def _capacity_blocker(view: View, governed: Governed, claim: Claim) -> StartBlocker | None:
    """Run the capacity checks for the selected NodeClaim, and return the first blocker, or None."""
    candidate = governed.candidate(view.reader, claim, mode_for(governed.policy, claim, view.now))
    return candidate_blocker(candidate, CAPACITY_CHECKS)


def _smaller(view: View, governed: Governed, first: Claim) -> tuple[Claim, Selection] | None:
    """A later one that the limits have room for; a few of each instance type are tried."""
    tried = [first]

    def has_had_its_try(claim: Claim) -> bool:
        alike = [each.name for each in tried if each.instance_type == claim.instance_type]
        return claim.name in alike or len(alike) >= _MOST_OF_A_TYPE or len(tried) >= _MOST_TRIED

    while True:
        found = select(view.obs, governed.situation, view.reader, has_had_its_try)
        if found.claim is None:
            return None
        if _capacity_blocker(view, governed, found.claim) is None:
            return found.claim, found
        tried.append(found.claim)


def _start(view: View, claim: Claim, mode: Mode, selection: Selection) -> Decision:
    """The anchor, written alone: everything else rests on its being persisted."""
    late = mode is Mode.FALLBACK
    return Decision(
        Step.START_FALLBACK if late else Step.START,
        Reason.FORCEFUL_FALLBACK if late else Reason.ROTATION_STARTED,
        claim=claim.name,
        annotations=anchor(view.pool, claim, mode, view.now)
        | holding(view.pool, selection.workloads),
        reports=_refusals(selection),
        announcements=_warnings(view, selection),
        census=selection.census,
        examined=selection.examined,
        eligible=selection.eligible,
        findings=_findings(view),
    )


def give_way(rotation: GovernedRotation) -> Decision:
    """Nothing is marked yet, and a freeze has come, or another rotation holds a workload: the anchor goes.

    Two pools may write their anchors at the same moment. Neither goes on while it sees the other's;
    the first by name keeps its own, and waits for the other to give way.
    """
    rivals = () if rotation.view.frozen else rotation.rivals
    if rivals and all(_will_give_way(rotation, rival) for rival in rivals):
        return rotation.view.stop(Reason.WORKLOAD_BUSY)
    return Decision(
        Step.GIVE_WAY,
        Reason.WORKLOAD_BUSY if rivals else Reason.FROZEN,
        detail=rivals[0].worded if rivals else "",
        claim=rotation.claim.name,
        writes=(rotation.claim_precondition(), *unprotect(rotation.view)),
        annotations=clear(rotation.pool),
    )


def _will_give_way(rotation: GovernedRotation, rival: WorkloadReservation) -> bool:
    later = rival.pool.name > rotation.pool.name
    claim = rotation.reader.claim(rival.pool.anchor) if later and rival.pool.anchor else None
    return claim is not None and claim.state in {None, ClaimState.FAILED}


def _nobody(selection: Selection) -> StartBlocker:
    """Why none of those that are due may go: the reason of the first in line."""
    if not selection.blocked:
        return StartBlocker(Reason.NO_CANDIDATE)
    claim, gate = selection.blocked[0]
    until = min((each.until for _, each in selection.blocked if each.until), default=None)
    return replace(gate, until=until, detail=f"NodeClaim {claim.name}: {gate.detail}")


def _refusals(selection: Selection) -> tuple[Report, ...]:
    return tuple(
        Report(
            "node passed over",
            (("nodeclaim", claim.name), ("reason", gate.reason.value), ("detail", gate.detail)),
            on_change=True,
            about=claim.uid,
            warning=True,
        )
        for claim, gate in selection.blocked
        if gate.reason in MENDABLE
    )


def _warnings(view: View, selection: Selection) -> tuple[Announce, ...]:
    """Once a day for each node and reason: it will expire unless somebody acts."""
    day = view.now.date().isoformat()
    return tuple(
        about_claim(
            claim, event_name(claim.uid, gate.reason, day), gate.reason, gate.detail, view.now
        )
        for claim, gate in selection.blocked
        if gate.reason in MENDABLE
    )


def _awaited(view: View, selection: Selection) -> str | None:
    """Other pools make way only for a node that could go then."""
    if selection.awaited is None or view.governed is None:
        return None
    claim, workloads = selection.awaited
    return None if _capacity_blocker(view, view.governed, claim) else awaiting(claim, workloads)


def _overdue(view: View, why: StartBlocker) -> Announce:
    """Once a day for each rotation that is waited for."""
    pool, day = view.pool, view.now.date().isoformat()
    name = event_name(pool.uid, why.reason, str(pool.last_rotation_at), day)
    note = f"{why.detail}, for longer than readyTimeout; no further node goes without a successor"
    return about_pool(pool, name, why.reason, note, view.now)


def _idle(view: View, why: StartBlocker, selection: Selection) -> Decision:
    """Nothing starts: the first reason why, and when to look again."""
    edges: list[datetime | None] = [selection.next_change, why.until]
    missing, replaced = None, False
    if view.governed is not None:
        edges.append(next_gate_edge(view.governed.policy, view.now))
        if is_to_be_confirmed(view.pool, view.governed.policy, view.now):
            missing = unreplaced(view.obs, view.governed.policy, view.reader)
            replaced = missing is None
    late = [_overdue(view, each) for each in (why, missing) if each is not None and each.overdue]
    fields: list[tuple[str, Value]] = [("why", why.reason.value)]
    if why.detail:
        fields.append(("detail", why.detail))
    if selection.census:
        fields.append(("passed_over", dict(selection.census)))
    # With each attempt that ended it is said anew: what was so before it has been otherwise since.
    level = repr((fields, view.pool.last_rotation_at, view.pool.last_failure_at, why.overdue))
    mendable = why.reason in MENDABLE or why.overdue
    line = Report("no candidate", tuple(fields), on_change=True, level=level, warning=mendable)
    return Decision(
        Step.IDLE,
        why.reason,
        detail=why.detail,
        claim=selection.claim.name if selection.claim is not None else None,
        annotations={names.LAST_WORKLOADS: None} if replaced else {},
        look_again=look_again(view.now, *edges),
        # A census in parts would be another one at each pass; the one that ends it tells.
        reports=_refusals(selection) + (() if selection.partial else (line,)),
        announcements=(*_warnings(view, selection), *late[:1]),
        awaited=_awaited(view, selection),
        census=selection.census,
        examined=selection.examined,
        eligible=selection.eligible,
        findings=_findings(view),
    )


def _whose(governance: Governance) -> str:
    """The policies that claim the pool, and what is wrong with an unreadable one."""
    problems = "; ".join(found.message for found in governance.problems)
    return ", ".join(governance.names) + (f" ({problems})" if problems else "")


def _would(claim: Claim, mode: Mode) -> str:
    due = deadline(claim)
    by = f", deadline {format_stamp(due)}" if due is not None else ""
    # Nothing here may change by the mere passing of time: it is told on change.
    return f"would rotate {claim.name} ({mode.value}), created {format_stamp(claim.created)}{by}"


def _findings(view: View) -> tuple[Finding, ...]:
    governed = view.governed
    if governed is None:
        return ()
    found = findings(governed.policy, view.pool, view.obs.claims, governed.schedule, view.now)
    # Limits that our own successors fill are nothing to mend.
    return tuple(
        each for each in found if each.code != Code.NO_HEADROOM or not in_flight(view.pool)
    )
