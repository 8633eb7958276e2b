"""Record the start of a rotation that ``rotateAhead`` brings forward."""

from __future__ import annotations

from hooks import names
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.policy.ahead import Ahead
from hooks.rotation.policy.due import rotates_for_drift
from hooks.rotation.state.annotations import Changes


def starts_early(candidate: Candidate, ahead: Ahead) -> bool:
    """Return whether the NodeClaim was selected because the plan ``ahead`` asks for an early rotation."""
    claim = candidate.claim
    situation = candidate.situation
    for_drift = claim.drifted and rotates_for_drift(situation.policy, situation.pool)
    is_reserve = claim.name in ahead.reserves and not for_drift
    return is_reserve or ahead.is_due(claim.name, situation.now)


def record_nodes_at_risk(ahead: Ahead) -> Changes:
    """Return the change to the ``ahead-until`` annotation, if the plan has found more nodes at risk."""
    return {} if ahead.until is None else {names.AHEAD_UNTIL: format_timestamp(ahead.until)}
