"""Reports the nodes that expire while a maintenance window is open.

Such a node has missed its last window too, but is gone before that window closes.
"""

from dataclasses import replace

from hooks import names
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.policy.calendar import calendar_of
from hooks.rotation.policy.governance import resolve_governance
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.events import event_about, event_name
from hooks.rotation.reports.missed_windows import REPORT_PERIOD


def expiry_events(obs: Observation) -> list[EmitEvent]:
    """Return a Warning if nodes have just expired in an open window. A NodePool gets one for each hour."""
    policy = resolve_governance(obs.policies, obs.pool).in_force
    if policy.dry_run:
        return []
    expired = {}
    for claim in obs.claims:
        # noderotation itself has deleted a NodeClaim that is draining.
        if claim.deleting_since is None or claim.state is ClaimState.DRAINING:
            continue
        # Only a recent expiry counts, and no deletion that came before it.
        expiry = deadline(claim)
        if claim.deleting_since < expiry or not ZERO <= obs.now - expiry <= REPORT_PERIOD:
            continue
        if calendar_of(policy, expiry).first_open(expiry) <= expiry:
            expired[claim.name] = expiry
    if not expired:
        return []
    pool = obs.pool
    note = (
        "Karpenter has expired these NodeClaims during a maintenance window, before noderotation could rotate"
        f" them: {format_name_list(list(expired))}. {'' if pool.hold is None else pool.hold.message}"
    )
    name = event_name(pool.uid, names.EXPIRED_IN_WINDOW, f"{max(expired.values()):%Y-%m-%dT%H}")
    event = event_about(pool, name, names.EXPIRED_IN_WINDOW, note.rstrip(), obs.now)
    advice = (
        f"Check the workloads. `noderotation history --pool {pool.name}` shows what was in the way."
    )
    title = f"NodePool {pool.name} has lost nodes in their last window"
    return [replace(event, notice=Notice(title, advice, keeps_advice=True))]
