"""Records since when the workloads that a rotation moves have lacked Ready Pods."""

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.lasting import LASTING_AGE
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.health.shortages import shortages_on
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.records import Shortages
from hooks.rotation.policy.schedule import max_rotation_time
from hooks.rotation.state.annotations import Changes
from hooks.rotation.state.records import to_annotation

_MAX_WORKLOADS: Final = 50
"""The number of shortages that a NodePool records. The oldest records are forgotten first."""
_DRAIN_TIME: Final = timedelta(hours=1)


def record_shortages(candidate: Candidate) -> Changes:
    """Return the change of the NodePool's ``shortages`` annotation for a rotation that starts now."""
    situation = candidate.situation
    now = situation.now.replace(microsecond=0)
    stored = situation.pool.shortages.workloads
    until = add_clamped(now, max_rotation_time(situation.policy, _DRAIN_TIME))
    found = tuple(shortages_on(candidate.reader, candidate.claim.node_name, now, until))
    titles = {each.workload for each in found}
    # After a week, the new Pods' own conditions show that the shortage is lasting.
    kept = (e for e in stored if e.workload not in titles and now - e.until < LASTING_AGE)
    current = (*kept, *found)[-_MAX_WORKLOADS:]
    if current == stored:
        return {}
    return {names.SHORTAGES: to_annotation(Shortages(current)) if current else None}
