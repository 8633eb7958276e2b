"""The nodes that came for an attempt go with it, if nothing runs there. In doubt they stay."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from hooks.rotation.checks.pre_delete import came_for
from hooks.rotation.model.objects import Claim, ClaimState, Observation, Pod, Policy, Pool
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.writes import Reap
from hooks.rotation.policy.schedule import is_overdue
from hooks.rotation.state.lanes import is_anothers, lane_of, names_claim
from hooks.rotation.successor import placeholder

_MOST_SUSPECTS: Final = 5


def reaps(obs: Observation, claim: Claim, policy: Policy | None) -> tuple[Reap, ...]:
    """The writes for the attempt's successor, and for nodes that came and were of no use."""
    coming = tuple(c.name for c in obs.claims if _is_coming(c) and c != claim)
    own = Reap(obs.pool.name, claim.name, claim.uid, policy, coming, obs.now)
    young = (c for c in obs.claims if came_for(c, claim) and c.registered and not c.deleting)
    others = sorted((c.created, c.name) for c in young if c.name != claim.surge_claim)
    return (own, *(replace(own, suspect=name) for _, name in others[:_MOST_SUSPECTS]))


def is_contested(obs: Observation, claim: Claim) -> bool:
    """Whether a node on its way may be this attempt's as well as that of a lane that still waits."""
    wanted = any(not pod.node_name and not pod.deleting for pod in obs.placeholders)
    unnamed = wanted and claim.surge_claim is None
    return unnamed and any(_is_coming(c) and came_for(c, claim) for c in obs.claims)


def _is_coming(claim: Claim) -> bool:
    return not claim.registered or not claim.initialized


def reap_victim(reader: Reader, write: Reap) -> Claim | None:
    """The live NodeClaim that may be reaped with this write, or None: in doubt, don't."""
    pool = lane_of(reader.pool(write.pool), write.claim)
    if pool is None or pool.delete_decided or not names_claim(pool, write.claim, write.uid):
        return None
    if _still_wanted(reader, write):
        return None
    candidate = reader.claim(write.claim)
    if candidate is None or candidate.uid != write.uid or candidate.state is not ClaimState.PENDING:
        return None
    overdue = write.policy is None or is_overdue(write.policy, candidate.started_at, write.now)
    if not overdue and pool.abort != candidate.name:
        return None
    victim = _victim(reader, write, pool, candidate)
    if victim is None or victim.pool != write.pool or victim.deleting:
        return None
    return victim if _is_empty(reader, victim, candidate) else None


def _still_wanted(reader: Reader, write: Reap) -> bool:
    """Whether the placeholder is still there: then no answer of ours has withdrawn it.

    A request body says how long to be patient, and could lie; only an answer that Metacontroller
    applied makes the placeholder go.
    """
    pod = reader.placeholder(placeholder.name_of(write.claim))
    return pod is not None and not pod.deleting


def _victim(reader: Reader, write: Reap, pool: Pool, candidate: Claim) -> Claim | None:
    named = write.suspect or candidate.surge_claim
    live = (reader.claim(name) for name in ((named,) if named else write.coming))
    young = [c for c in live if c and c.name != candidate.name and came_for(c, candidate)]
    if young and (write.suspect or not named):
        return _guess(reader, write, pool, young)
    node = reader.node(young[0].node_name) if young and pool.siblings else None
    return None if not young or (node is not None and is_anothers(pool, node)) else young[0]


def _guess(reader: Reader, write: Reap, pool: Pool, young: list[Claim]) -> Claim | None:
    """Of nodes that nobody has named: none while another lane may count on one, else one a lane."""
    waiting = (each.anchor for each in pool.siblings if each.anchor and not each.delete_decided)
    pods = [reader.placeholder(placeholder.name_of(anchor)) for anchor in waiting]
    if any(pod is not None and not pod.node_name for pod in pods):
        return None
    young = [
        c
        for c in young
        if not c.deleting and c.node_name not in {pod.node_name for pod in pods if pod}
    ]
    if write.suspect:
        young = [c for c in young if _is_useless(reader, write, pool, c)]
    else:
        young = [c for c in young if _is_coming(c) and not _is_kept(reader, c)]
    explained = len(young) <= 1 + pods.count(None)
    return min(young, key=lambda c: (c.created, c.name), default=None) if explained else None


def _is_kept(reader: Reader, claim: Claim) -> bool:
    """Whether somebody has protected or cordoned its Node."""
    node = reader.node(claim.node_name) if claim.node_name else None
    return node is not None and (node.opted_out or node.unschedulable)


def _is_useless(reader: Reader, write: Reap, pool: Pool, claim: Claim) -> bool:
    """Whether this attempt ruled it out, or it has taken no Pods for half of readyTimeout.

    Karpenter never consolidates a node that isn't initialized.
    """
    node = reader.node(claim.node_name)
    if node is None or _is_kept(reader, claim):
        return False
    if node.marked:
        return node.avoided is not None and node.surge_for == write.claim
    tainted = any(t not in pool.taints and t.effect != "PreferNoSchedule" for t in node.taints)
    waited = write.policy is not None and write.now - claim.created > write.policy.ready_timeout / 2
    return waited and (tainted or not claim.initialized)


def _is_empty(reader: Reader, victim: Claim, candidate: Claim) -> bool:
    if not victim.node_name:
        return True
    pods = reader.pods_on(victim.node_name)
    return all(_goes_with_the_node(pod, candidate) for pod in pods)


def _goes_with_the_node(pod: Pod, candidate: Claim) -> bool:
    finished = pod.phase in {"Succeeded", "Failed"}
    ours = pod.name == placeholder.name_of(candidate.name) and pod.surge_for == candidate.name
    return finished or pod.mirror or pod.controller_kind == "DaemonSet" or ours
