"""Keeps the NodePool's ``repair`` annotation, and removes the dead Pods that it names.

One sync records the decision, the next ones close the Drifted Nodes, and then the Pods are removed.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.context import View
from hooks.rotation.healing.outcomes import judged, with_needed_nodes, worth_keeping
from hooks.rotation.healing.rules import Cure, Diagnosis, Examiner
from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.drift import is_corrected, is_outdated
from hooks.rotation.health.recovery import quote_pod
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.health.verdict import failing_since
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY, Upkeep
from hooks.rotation.model.durations import ALWAYS, NEVER, format_timestamp
from hooks.rotation.model.healing import NOTHING_TO_HEAL, Eviction, Healing, KeptPod, Removal
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.writes import EmitEvent, EvictDeadPod
from hooks.rotation.policy.due import has_drift_loop
from hooks.rotation.reports.events import event_about, event_name
from hooks.rotation.reports.held_by import policy_held_by
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.state.evictions import claims_to_close, claims_to_heal, is_evicting
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import annotation_or_removal

MAX_EXAMINED: Final = 20
"""How many Drifted nodes a NodePool examines in one turn."""
_MAX_EVICTIONS: Final = 15
"""How many Pods one sync evicts."""
_MAX_KEPT: Final = 10
_REFUSALS: Final = {Removal.DELETE: " Its PodDisruptionBudget refuses an eviction."}
_BUSY_TURN: Final = timedelta(seconds=10)
"""The length of a turn while dead Pods are evicted. At other times, a turn lasts a minute."""
_TIME_TO_CLOSE: Final = timedelta(minutes=1)
"""How long the evictions wait for Nodes that cannot be closed."""


def review_healing(view: View) -> Upkeep:
    """Return the change of the ``repair`` annotation, the removals, and the Events about kept Pods."""
    situation = view.situation
    if situation is None:
        # A typing error in the policy must not lose the evidence.
        return _store(view, view.pool.healing if view.governance.names else NOTHING_TO_HEAL)
    if not _is_in_use(view, situation.policy):
        return _store(view, NOTHING_TO_HEAL)
    eligible = _eligible(view, situation.policy)
    diagnosis, evictions = _examine(view, situation, eligible)
    due = [cure for cure in diagnosis.cures if cure.dead.is_chosen(view)]
    if not due:
        now = view.now.replace(microsecond=0)
        chosen = (cure.dead for cure in diagnosis.cures[:_MAX_EVICTIONS])
        evictions += (Eviction(dead.claim.name, dead.workload, now) for dead in chosen)
    # A kept Pod that a user has removed counts as evicted, so that its replacement avoids that Node. The Pod
    # can have gone at any time since the last turn.
    last_turn = (view.now - DEFAULT_RESYNC_DELAY).replace(microsecond=0)
    for each in view.pool.healing.kept:
        if each.claim in diagnosis.weighed and each.pod not in diagnosis.present:
            evictions.append(replace(each.eviction, at=last_turn))
    unread = {claim.name for claim in eligible} - diagnosis.weighed
    kept = {each for each in view.pool.healing.kept if each.claim in unread}.union(diagnosis.kept)
    in_order = sorted(kept, key=lambda each: each.pod)[:_MAX_KEPT]
    removals = due[:_MAX_EVICTIONS] if _may_evict_now(view) else ()
    return _store(view, Healing(worth_keeping(view, evictions), tuple(in_order))) + Upkeep(
        writes=tuple(_removal_of(view, cure) for cure in removals),
        events=tuple(_kept_pod_event(view, each) for each in in_order),
        # Changes to Pods cause no sync.
        resync_after=_turn_length(view),
    )


def _is_in_use(view: View, policy: Policy) -> bool:
    """Return whether Drifted nodes may have to wait, and their Pods would get a better node."""
    if policy.dry_run:
        return False
    halt = halt_of(view.pool, policy)
    if halt is None:
        return policy.delays_drift
    # While new nodes are faulty, the Drifted ones are needed for new Pods. After the correction, the user's
    # own disruption budgets may keep Karpenter from replacing the faulty nodes, whatever the policy says.
    return is_corrected(view.obs, halt)


def _eligible(view: View, policy: Policy) -> list[Claim]:
    """Return the nodes whose dead Pods may be replaced now."""
    if view.is_paused or policy_held_by(policy, view.now, suspended=view.obs.settings.suspended):
        return []
    # A move attends to the Pods on its successor.
    successors = {move.successor for _, move in moves_in_progress(view)}
    claims = [
        c for c in claims_to_heal(view.pool, view.obs.claims) if c.node_name not in successors
    ]
    # An eviction must not launch node after node into a drift loop.
    if has_drift_loop(view.pool):
        return [claim for claim in claims if is_outdated(view.obs, claim)]
    if halt_of(view.pool, policy) or any(c.ready and not c.drifted for c in view.obs.claims):
        return claims
    first = min((each.at for each in view.pool.evictions), default=NEVER)
    return [claim for claim in claims if claim.created < first or is_outdated(view.obs, claim)]


def _examine(
    view: View, situation: Situation, eligible: Sequence[Claim]
) -> tuple[Diagnosis, list[Eviction]]:
    """Read this turn's share of the nodes, unless an earlier sync has."""
    pool = view.pool
    turn = turn_at(view.now, _turn_length(view))
    key = f"repair/{pool.uid}/{turn}/{len(eligible)}/{pool.last_eviction}/{_may_evict_now(view)}"
    if not eligible or key in view.obs.examined:
        return Diagnosis(), list(pool.evictions)
    view.examined[key] = NodeCheckResult()
    reader = view.survey_reader
    examiner = Examiner(view, reader, situation.policy)
    awaited = _awaited_nodes(view)
    first = [claim for claim in eligible if claim.node_name in awaited][:MAX_EXAMINED]
    claims = {claim.name: claim for claim in (*first, *share_of(eligible, MAX_EXAMINED, turn))}
    diagnosis = examiner.diagnose(list(claims.values()), turn)
    first_kept = sorted(diagnosis.kept, key=lambda each: each.pod)[:_MAX_KEPT]
    diagnosis.kept = list(with_needed_nodes(view, situation, reader, first_kept))
    return diagnosis, judged(view, situation, reader, examiner, turn)


def _awaited_nodes(view: View) -> set[str]:
    """Return the Nodes that cannot wait for their turn, because an eviction or a move is under way."""
    pool = view.pool
    latest = (e for e in pool.evictions if e.at == pool.last_eviction and e.is_open(view.now))
    nodes = {claim.node_name for each in latest if (claim := view.claim_named(each.claim))}
    for _, move in moves_in_progress(view):
        for each in move.workloads:
            if each.since is None or view.now - each.since < view.terms.timeout:
                continue
            with suppress(ReadError):
                pods = read_health(view.survey_reader, each.workload).pods
                nodes.update(pod.node_name for pod in pods if not pod.ready)
    return nodes


def _may_evict_now(view: View) -> bool:
    """Return whether the Drifted Nodes are closed, so that no replacement can land on one."""
    latest = view.pool.last_eviction
    if latest == ALWAYS:
        return False
    closed = view.obs.closed_nodes
    if all(claim.node_name in closed for claim in claims_to_close(view.obs)):
        return True
    return view.now - latest >= _TIME_TO_CLOSE


def _turn_length(view: View) -> timedelta:
    return _BUSY_TURN if is_evicting(view.obs) else DEFAULT_RESYNC_DELAY


def _store(view: View, record: Healing) -> Upkeep:
    wanted = None if record == NOTHING_TO_HEAL else record
    if wanted == view.pool.repair:
        return Upkeep()
    return Upkeep({names.REPAIR: annotation_or_removal(wanted)})


def _removal_of(view: View, cure: Cure) -> EvictDeadPod:
    dead = cure.dead
    return EvictDeadPod(
        pool=view.pool.name,
        evictions=view.pool.evictions,
        claim=dead.claim.name,
        namespace=dead.pod.namespace,
        name=dead.pod.name,
        uid=dead.pod.uid,
        now=view.now,
        timeout=view.terms.timeout,
        event=_dead_pod_event(view, cure),
        removal=cure.removal,
    )


def _dead_pod_event(view: View, cure: Cure) -> EmitEvent:
    """Return the Warning that a dead Pod is detached, evicted or deleted."""
    pod = cure.dead.pod
    since = format_timestamp(failing_since(cure.dead.verdict))
    cause = quote_pod(pod)
    refusal = _REFUSALS.get(cure.removal, "")
    note = (
        f"noderotation {cure.removal} Pod {pod.key}, because it has failed since {since} on NodeClaim"
        f" {cure.dead.claim.name}, which is Drifted. {cure.evidence}{refusal} {cause and f'{cause}.'}"
    )
    name = event_name(view.pool.uid, names.DEAD_POD_EVICTED, pod.uid)
    return event_about(view.pool, name, names.DEAD_POD_EVICTED, note.rstrip(), view.now)


def _kept_pod_event(view: View, kept: KeptPod) -> EmitEvent:
    """Return the Warning about a dead Pod that only a user can remove."""
    note = f"{kept.message} Run `noderotation status {view.pool.name}` for the next step."
    name = event_name(view.pool.uid, names.DEAD_POD_KEPT, kept.claim, kept.pod)
    return event_about(view.pool, name, names.DEAD_POD_KEPT, note, view.now)
