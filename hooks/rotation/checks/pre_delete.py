"""The last question before a delete, asked live: what would become of the node's Pods?

Leaves whether a successor is up at all to :mod:`hooks.rotation.checks.guards`, and the scheduler's rules to
:mod:`hooks.rotation.successor.fit`.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from hooks.rotation.checks.drain_blockers import endless_drain
from hooks.rotation.model.objects import BrokenPolicy, Claim, Mode, Node, Policy, Pool
from hooks.rotation.model.reader import Reader, pods_with_volumes
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import DeleteCandidate
from hooks.rotation.policy.due import is_due
from hooks.rotation.policy.schedule import derive
from hooks.rotation.state.lanes import is_anothers
from hooks.rotation.state.workloads import (
    WorkloadReservation,
    holder,
    holds_of_others,
    workloads_on,
)
from hooks.rotation.successor.effective import reschedulable
from hooks.rotation.successor.fit import Cause, Host, Misfit, misfit
from hooks.rotation.successor.placeholder import name_of
from hooks.rotation.successor.size import size


@dataclass(frozen=True, slots=True)
class Objection:
    """Why the node can't go now; with a ``cause`` where another host might do."""

    reason: Reason
    detail: str
    cause: Cause | None = None
    awaits_handover: bool = False
    """All else is ready, and the cordon may yet make an operator move a role away."""


def objection(reader: Reader, write: DeleteCandidate, pool: Pool, claim: Claim) -> Objection | None:
    """What speaks against the delete, once a successor is up or none is wanted."""
    node = reader.node(claim.node_name)
    if node is not None and node.opted_out:
        return Objection(
            Reason.OPTED_OUT, f"an operator has set do-not-disrupt on Node {node.name}"
        )
    endless = endless_drain(reader, claim)
    if endless is not None and endless_drain(reader, claim, before_cordon=True):
        return Objection(Reason.DRAIN_CANNOT_END, endless)
    pod = reader.placeholder(name_of(claim.name)) if write.mode is Mode.SURGE else None
    host = None if pod is None else reader.node(pod.node_name)
    # Before the lists: a surge waits here for many passes.
    if host is not None and (early := _to_the_host(reader, write, pool, claim, host)) is not None:
        return early
    hold = in_the_way(reader, pool, claim, write.policies, write.now)
    if hold is not None:
        return Objection(Reason.WORKLOAD_BUSY, hold.worded)
    against = None if host is None else _of_the_pods(reader, pool, claim, host)
    if against is None and endless is not None:
        return Objection(Reason.DRAIN_CANNOT_END, endless, awaits_handover=True)
    return against


def in_the_way(
    reader: Reader,
    pool: Pool,
    claim: Claim,
    policies: tuple[Policy | BrokenPolicy, ...],
    now: datetime,
) -> WorkloadReservation | None:
    """Another rotation that takes, or has just taken, from a workload that is on the node now."""
    holds = holds_of_others(reader, pool, policies, now)
    taken = [hold for hold in holds if hold.keeps_from_deleting(pool)]
    return holder(taken, workloads_on(reader, claim.node_name)) if taken else None


def _to_the_host(
    reader: Reader, write: DeleteCandidate, pool: Pool, claim: Claim, host: Node
) -> Objection | None:
    if is_anothers(pool, host):
        return Objection(Reason.HOST_TAKEN, f"Node {host.name} is another rotation's")
    owner = claim_of(reader, host, write.successor)
    if owner is None or not owner.initialized:
        why = f"the NodeClaim of Node {host.name} isn't Initialized"
        return Objection(Reason.HOST_NOT_INITIALIZED, why)
    if is_next_in_line(write.policy, pool, owner, claim, write.now):
        return Objection(Reason.HOST_DUE, f"Node {host.name} is due itself", Cause.DUE)
    return None


def _of_the_pods(reader: Reader, pool: Pool, claim: Claim, host: Node) -> Objection | None:
    found = _misfit(reader, pool, claim, host)
    if found is None:
        return None
    why = f"Pod {found.pod.key} {found.why}; so Node {host.name} is no successor"
    return Objection(Reason.POD_DOES_NOT_FIT, why, found.cause)


def _misfit(reader: Reader, pool: Pool, claim: Claim, node: Node) -> Misfit | None:
    pods = pods_with_volumes(reader, claim.node_name)
    movers, old = reschedulable(pods), reader.node(claim.node_name) or Node(claim.node_name)
    if any(volume.driver for pod in movers for volume in pod.volumes):
        host = Host(node, pods_with_volumes(reader, node.name), reader.volume_limits(node.name))
    else:
        host = Host(node, reader.pods_on(node.name))
    found = misfit(movers, old, host)
    if found is None or found.cause is Cause.UNPREPARED:
        return found
    room = size(pool, reader.claim(claim.name) or claim, old, pods, reader.daemon_sets())
    return misfit(movers, old, host, room.shortfall)


def came_for(other: Claim, candidate: Claim) -> bool:
    """Whether a NodeClaim is younger than the candidate's attempt."""
    return isinstance(candidate.started_at, datetime) and other.created > candidate.started_at


def is_next_in_line(
    policy: Policy, pool: Pool, host: Claim, candidate: Claim, now: datetime
) -> bool:
    """Whether the Pods would have to move again soon. A new node never is, or none would ever do."""
    if came_for(host, candidate) or host.created == candidate.started_at:
        return False
    return is_due(policy, pool, host, derive(policy, pool, now), now)


def claim_of(reader: Reader, host: Node, successor: str | None) -> Claim | None:
    """The live NodeClaim of a host: its owner, else the one that says that this is its Node."""
    owner = reader.claim(host.owner_claim) if host.owner_claim else None
    if owner is not None or successor is None:
        return owner
    named = reader.claim(successor)
    return named if named is not None and named.node_name == host.name else None
