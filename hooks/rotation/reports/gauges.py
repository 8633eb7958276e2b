"""What the gauges of a pool show: counted anew at every pass, from its request alone.

Owns the counting. Leaves names and text to :mod:`hooks.telemetry`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from hooks.rotation.context import Governed, View
from hooks.rotation.model.decision import Decision, Figures
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.objects import Claim
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.feasibility import blockers_of_policy, is_short_of_lead
from hooks.rotation.policy.governance import Kind
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.windows import next_opening, open_occurrence
from hooks.rotation.selection.candidates import is_eligible
from hooks.rotation.state.lanes import in_flight


def short_leads(view: View) -> list[Claim]:
    """The claims whose own lifetime doesn't leave them the chances that they should have."""
    governed = view.governed
    if governed is None:
        return []
    policy, schedule = governed.policy, governed.schedule
    return [claim for claim in view.obs.claims if is_short_of_lead(policy, schedule, claim)]


def figures(view: View, decision: Decision, short: list[Claim]) -> Figures:
    """Count; a pool that no readable policy governs has its state and its deadlines alone to show.

    Without a deadline (Never, or none that can be read) what is derived from it is zero.
    """
    pool, claims = view.pool, view.obs.claims
    ends = (deadline(claim) for claim in claims if not claim.deleting)
    nearest = min((end for end in ends if end is not None), default=None)
    known = Figures(
        in_progress=len(in_flight(pool)),
        conflict=view.governance.kind in {Kind.CONFLICT, Kind.INVALID},
        freeze_until=pool.freeze if view.frozen else None,
        drain_stuck=decision.reason is Reason.DRAIN_STUCK,
        retry_count=max(
            (claim.retry_count for claim in claims if isinstance(claim.retry_count, int)), default=0
        ),
        slack=ZERO if nearest is None else nearest - view.now,
    )
    governed = view.governed
    return known if governed is None else _governed(governed, decision, short, known)


def of_the_pass(decisions: Sequence[Decision]) -> tuple[Figures, Reason]:
    """The figures and the one reason of all lanes: a stuck drain's, else that of the first."""
    stuck = any(each.reason is Reason.DRAIN_STUCK for each in decisions)
    reason = Reason.DRAIN_STUCK if stuck else decisions[0].reason
    return replace(decisions[-1].figures, drain_stuck=stuck), reason


def _governed(
    governed: Governed, decision: Decision, short: list[Claim], known: Figures
) -> Figures:
    obs, policy, schedule = governed.obs, governed.policy, governed.schedule
    now = obs.now
    eligible = decision.eligible
    if eligible is None:
        eligible = sum(is_eligible(obs, governed.situation, claim) for claim in obs.claims)
    return replace(
        known,
        conflict=any(blockers_of_policy(policy)),
        candidates=eligible,
        window_active=open_occurrence(policy.windows, now) is not None,
        age_threshold=schedule.age_threshold or ZERO,
        chances=schedule.chances or 0,
        capacity=schedule.capacity,
        t_rot_est=schedule.t_rot_est,
        t_rot=schedule.t_rot,
        period=schedule.period,
        short_lead=len(short),
        next_window=next_opening(policy.windows, now),
    )
