"""Adds the NodePool's present state to the notifications that a sync is about to send."""

from collections.abc import Iterable
from dataclasses import replace

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.moves import Returns
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reader import CachingReader, Reader
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import affected_workloads
from hooks.rotation.trust.returns import returns_in_progress


def with_present(
    events: Iterable[EmitEvent], obs: Observation, reader: Reader, decision: Decision | None = None
) -> list[EmitEvent]:
    """Return the Events that have a notice, with the present state in it. Without any, nothing is read."""
    notices = [(event, event.notice) for event in events if event.notice is not None]
    if not notices:
        return []
    reader = CachingReader(reader)
    view = View(obs if decision is None else _after(obs, reader, decision), reader)
    present = present_of(view, affected_workloads(view))
    return [replace(event, notice=notice._replace(present=present)) for event, notice in notices]


def _after(obs: Observation, reader: Reader, decision: Decision) -> Observation:
    """Return the observation with the return that the decision begins, and without the halt that it ends."""
    pool = obs.pool
    if decision.annotations.get(names.VERIFICATION_FAILED, "") is None:
        pool = replace(pool, halt=None)
    if decision.move is not None:
        claims = (
            replace(claim, move=decision.move) if claim.name == decision.claim else claim
            for claim in obs.claims
        )
        obs = replace(obs, claims=tuple(claims))
        begun = returns_in_progress(View(obs, reader))
        pool = replace(pool, returns=Returns((*pool.returns.moves, *begun)))
    return replace(obs, pool=pool)
