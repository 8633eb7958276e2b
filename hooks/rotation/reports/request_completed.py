"""The end of a request for all nodes created before some time, told once.

An Event is gone after an hour and the request stays, so the NodePool keeps which one was told. The
Event goes first and is named after the request: a pass that is repeated makes no second one.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from hooks import names
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.objects import Observation
from hooks.rotation.reports.events import about_pool, event_name
from hooks.rotation.state.lanes import lanes_of


def with_renewal(obs: Observation, decision: Decision) -> Decision:
    """The decision, and the word that nothing is left of what was asked for, when that is news."""
    pool, before = obs.pool, obs.pool.due_before
    if not isinstance(before, datetime):
        return decision
    stamp = format_stamp(before)
    ends = (lane.last_rotation_at for lane in lanes_of(pool))
    rests = decision.step is Step.IDLE and any(
        isinstance(at, datetime) and at >= before for at in ends
    )
    if not (rests or decision.step is Step.COMPLETED) or pool.renewed_before == stamp:
        return decision
    # A request that shows no claim at all may come from a cache that is still empty.
    if not obs.claims or any(claim.created < before for claim in obs.claims):
        return decision
    name = event_name(pool.uid, names.RENEWAL_COMPLETED, stamp)
    note = f"all that was asked for is renewed: no node created before {stamp} is left"
    return replace(
        decision,
        writes=(*decision.writes, about_pool(pool, name, names.RENEWAL_COMPLETED, note, obs.now)),
        annotations={**decision.annotations, names.RENEWED_BEFORE: stamp},
    )
