"""Keeps the NodePool's ``repair`` annotation, which names the broken nodes that a change has made Drifted.

Karpenter's drift would replace such a node at once. A repair is the request with which noderotation does the
same, like a ``rotate --now`` that nobody had to type. :mod:`hooks.rotation.health.broken_nodes` finds the
nodes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.broken_nodes import BrokenNode, NodeExaminer
from hooks.rotation.health.drift import is_corrected, is_outdated
from hooks.rotation.health.verdict import RECENT
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY, Decision, Step, Upkeep
from hooks.rotation.model.durations import ALWAYS, HALF_A_DAY, add_clamped
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import FailedRotations
from hooks.rotation.model.urgent import Repairs
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.policy.due import has_drift_loop
from hooks.rotation.reports.events import event_about, event_name
from hooks.rotation.state.halt import halt_of, may_replace_during_halt
from hooks.rotation.state.records import to_annotation

MAX_EXAMINED: Final = 20
"""How many Drifted nodes a NodePool examines in a minute, and how many broken ones in a sync."""


def review_repairs(view: View, decision: Decision) -> Upkeep:
    """Return the change of the ``repair`` annotation, or the Event that reports the stored repairs."""
    # A rotation needs the time of the sync. The next one does not start before the record is up to date.
    current = current_repairs(view, searches=decision.step is Step.IDLE)
    changes = store_repairs(view, current)
    return Upkeep(changes) if changes else Upkeep(events=_events(view))


def current_repairs(view: View, selected: str = "", *, searches: bool = True) -> Repairs | None:
    """Return what the annotation should be.

    The broken nodes that are ``selected`` or await a successor are always read again.
    """
    policy = view.governance.policy
    stored = view.pool.repairs
    if policy is None:
        # A typing error in the policy must not lose the evidence.
        return stored if view.governance.names else None
    wanted = _wanted(view, policy, selected, searches=searches)
    # The request lasts for its whole time. Further nodes can break, and a return waits for its end.
    if wanted is None and (lasting := view.pool.open_repairs(view.now)) is not None:
        return replace(lasting, claims=frozenset(), broken=frozenset())
    return wanted


def changes_the_choice(pool: Pool, current: Repairs | None) -> bool:
    """Return whether the selection could choose otherwise once it sees this value of the annotation."""
    if current is None:
        return bool(pool.broken_nodes)
    needs_a_window_again = pool.repairs is not None and not pool.repairs.claims <= current.claims
    return current.broken != pool.broken_nodes or needs_a_window_again


def store_repairs(view: View, current: Repairs | None) -> dict[str, str | None]:
    """Return the change that gives the annotation this value, if it has another one."""
    if current == view.pool.repair:
        return {}
    return {names.REPAIR: None if current is None else to_annotation(current)}


def _wanted(view: View, policy: Policy, selected: str, *, searches: bool) -> Repairs | None:
    pool = view.pool
    halt = halt_of(pool, policy)
    eligible = _eligible(view, policy, halt)
    # The drain removes the broken Pods, which must not take the repair away again.
    draining = pool.broken_nodes & {e.anchor for e in pool.active_lanes if e.delete_decided}
    eligible = [claim for claim in eligible if claim.name not in draining]
    known = [claim for claim in eligible if claim.name in pool.broken_nodes]
    broken = draining | {claim.name for claim in known}
    urgent: set[str] = set()
    waiting: set[str] = set()
    others = [claim for claim in eligible if claim.name not in pool.broken_nodes]
    examined = _to_examine(view, policy, halt, known, others) if searches else []
    next_ones = {selected, *(lane.anchor for lane in pool.active_lanes)}
    examined += [claim for claim in known if claim.name in next_ones and claim not in examined]
    try:
        found = NodeExaminer(view.failures_reader, view.obs, policy.safety, halt).broken_nodes(
            examined, pool.broken_nodes
        )
    except ReadError:
        # No node is added or removed on the strength of a failed read.
        pass
    else:
        broken = broken.difference(claim.name for claim in examined)
        broken |= {each.claim.name for each in found}
        urgent = {each.claim.name for each in found if _needs_no_window(policy, each)}
        # A workload is no longer down when its first node is repaired, but it still needs the others.
        if not policy.repairs_outside_windows:
            waiting = {each.claim.name for each in found} - urgent
        view.examined.update((_key(claim), NodeCheckResult()) for claim in examined)
    if not broken:
        return None
    return _updated(view, frozenset(broken), frozenset(urgent), waiting)


def _updated(
    view: View, broken: frozenset[str], urgent: frozenset[str], waiting: set[str]
) -> Repairs:
    """Return the record with the nodes that have become ``urgent``, and those that are ``waiting`` again."""
    stored = view.pool.repairs
    now = view.now.replace(microsecond=0)
    if stored is None or not stored.is_plausible(now) or (urgent and not stored.is_open(now)):
        return Repairs(now, now + HALF_A_DAY, urgent, broken)
    return replace(stored, claims=(stored.claims | urgent) & (broken - waiting), broken=broken)


def _needs_no_window(policy: Policy, node: BrokenNode) -> bool:
    # A window limits when working Pods are disturbed.
    if node.runs_nothing:
        return True
    return node.keeps_down and policy.repairs_outside_windows and policy.rotate_drifted


def _eligible(view: View, policy: Policy, halt: FailedRotations | None) -> list[Claim]:
    """Return the nodes that a repair could replace with a different one."""
    if policy.dry_run or not (policy.rotate_drifted or halt):
        return []
    # If a repair's own successor has failed, the change has repaired nothing.
    if halt is not None and not is_corrected(view.obs, halt):
        return []
    claims = [claim for claim in view.obs.claims if claim.drifted and not claim.deleting]
    if halt is not None and not policy.rotate_drifted:
        claims = [claim for claim in claims if may_replace_during_halt(halt, claim)]
    if has_drift_loop(view.pool):
        return [claim for claim in claims if is_outdated(view.obs, claim)]
    return claims


def _to_examine(
    view: View,
    policy: Policy,
    halt: FailedRotations | None,
    known: Sequence[Claim],
    others: Sequence[Claim],
) -> list[Claim]:
    """Return a bounded number of the nodes that are ``known`` to be broken, and of the suspect ``others``."""
    # A Pod that has failed before the change has had its time by then. Later, only an incident causes a look.
    span = add_clamped(view.now, -RECENT - policy.safety.recovery_timeout)
    if view.pool.open_repairs(view.now) is not None:
        span = ALWAYS
    suspects = []
    fresh = []
    for claim in others:
        if halt is not None and may_replace_during_halt(halt, claim):
            suspects.append(claim)
        elif claim.drifted_at is not None and claim.drifted_at >= span:
            fresh.append(claim)
    chosen = _this_minutes_share(view, [*known, *suspects])
    # Karpenter marks the nodes one by one, and each causes a sync. Their Pods are weighed together.
    share = _this_minutes_share(view, fresh)
    if any(_key(claim) not in view.obs.examined for claim in share):
        chosen += share
    return chosen


def _this_minutes_share(view: View, claims: Sequence[Claim]) -> list[Claim]:
    """Return up to ``MAX_EXAMINED`` of the NodeClaims. An idle NodePool is synced once in each minute."""
    shares = -(-len(claims) // MAX_EXAMINED)
    minute = int(view.now.timestamp() // DEFAULT_RESYNC_DELAY.total_seconds())
    return list(claims[minute % shares :: shares]) if claims else []


def _key(claim: Claim) -> str:
    return f"repair/{claim.uid}"


def _events(view: View) -> tuple[EmitEvent, ...]:
    stored = view.pool.repairs
    if stored is None or not stored.broken:
        return ()
    nodes = format_name_list(sorted(stored.claims or stored.broken), 5)
    when = "now, without waiting for a maintenance window"
    if not stored.claims:
        when = (
            "first in the next maintenance window, because other Pods work there. To replace them"
            f" earlier, run the command that `noderotation status {view.pool.name}` prints"
        )
    note = (
        f"Pods fail on NodeClaim {nodes}, whose image or template has since been changed. noderotation"
        f" replaces the broken nodes {when}."
    )
    name = event_name(
        view.pool.uid, names.REPAIR_PLANNED, stored.since.isoformat(), str(bool(stored.claims))
    )
    return (event_about(view.pool, name, names.REPAIR_PLANNED, note, view.now),)
