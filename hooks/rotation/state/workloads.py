"""Two rotations never take from one workload at once: who holds which, in all pools.

A rotation writes its candidate's workloads beside its anchor, and holds them until its cooldown is
over. A workload is a controller (a Deployment, whatever its ReplicaSets) or a PodDisruptionBudget.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256
from typing import Final

from hooks.rotation.model.durations import format_stamp, parse_stamp, shifted
from hooks.rotation.model.objects import BrokenPolicy, Budget, Claim, Pod, Policy, Pool
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.selectors import covers
from hooks.rotation.policy.governance import govern
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.state.lanes import lanes_of
from hooks.rotation.successor.effective import Skipped, why_skipped

_DIGITS: Final = 8
"""Two workloads with the same hash only wait for each other."""
_REVISIONS: Final = ("pod-template-hash", "rollouts-pod-template-hash")


@dataclass(frozen=True, slots=True)
class WorkloadReservation:
    """The workloads of a rotation: one in flight, or one that cools down ``until`` then."""

    pool: Pool
    workloads: frozenset[str]
    until: datetime | None = None

    def keeps_from_deleting(self, other: Pool) -> bool:
        """Whether its Pods have gone or may go at any moment; of two that could decide, it is first."""
        first = (self.pool.name, self.pool.lane) < (other.name, other.lane)
        return (
            self.until is not None
            or self.pool.delete_decided
            or (first and not other.delete_decided)
        )

    @property
    def worded(self) -> str:
        """Why another node waits."""
        whose = f"NodeClaim {self.pool.anchor}" if self.until is None else "the node last rotated"
        return f"it shares a workload with {whose} in NodePool {self.pool.name}"


def workloads_of(pods: Iterable[Pod], budgets: Sequence[Budget]) -> frozenset[str]:
    """Short hashes of the workloads that lose a Pod when these go."""
    found: set[str] = set()
    for pod in pods:
        if why_skipped(pod) in {None, Skipped.NODE_PINNED}:
            found |= {f"{pod.namespace}/budget/{b.name}" for b in budgets if covers(b, pod)}
            found |= {_controller(pod)} if pod.controller_kind else set()
    return frozenset(sha256(name.encode()).hexdigest()[:_DIGITS] for name in found)


def _controller(pod: Pod) -> str:
    name = pod.controller_name
    for label in _REVISIONS:
        name = name.removesuffix(f"-{pod.labels.get(label)}")
    return f"{pod.namespace}/{pod.controller_kind}/{name}"


def workloads_on(reader: Reader, node: str) -> frozenset[str]:
    """The workloads of a Node, read live."""
    return workloads_of(reader.pods_on(node), reader.budgets())


def other_pools(reader: Reader, own: Pool) -> list[Pool]:
    """Those that stay, by name, read live."""
    pools = (pool for pool in reader.pools() if pool.name != own.name and not pool.deleting)
    return sorted(pools, key=lambda pool: pool.name)


def holds_of_others(
    reader: Reader, own: Pool, policies: tuple[Policy | BrokenPolicy, ...], now: datetime
) -> tuple[WorkloadReservation, ...]:
    """What the other rotations of the cluster hold: the other lanes, and, read live, other pools."""
    lanes = (lane for pool in other_pools(reader, own) for lane in lanes_of(pool))
    return holds_of(reader, (*own.siblings, *lanes), policies, now)


def holds_of(
    reader: Reader,
    lanes: Iterable[Pool],
    policies: tuple[Policy | BrokenPolicy, ...],
    now: datetime,
) -> tuple[WorkloadReservation, ...]:
    """What these lanes hold."""
    found = []
    for pool in lanes:
        if pool.anchor is not None:
            found.append(
                WorkloadReservation(pool, pool.workloads or _unwritten(reader, pool.anchor))
            )
        elif pool.last_workloads:
            until = held_until(pool, govern(policies, pool.labels).policy, now)
            found += (
                [] if until is None else [WorkloadReservation(pool, pool.last_workloads, until)]
            )
    return tuple(found)


def _unwritten(reader: Reader, anchor: str) -> frozenset[str]:
    """Those of a rotation that an older version began."""
    claim = reader.claim(anchor)
    return frozenset() if claim is None else workloads_on(reader, claim.node_name)


def held_until(pool: Pool, policy: Policy | None, now: datetime) -> datetime | None:
    """The end of the cooldown, while it lasts."""
    if policy is None or not isinstance(pool.last_rotation_at, datetime):
        return None
    until = shifted(pool.last_rotation_at, policy.cooldown_after)
    return until if now < until else None


def holder(
    holds: Iterable[WorkloadReservation], workloads: frozenset[str]
) -> WorkloadReservation | None:
    """The first that holds any of them."""
    return next((hold for hold in holds if hold.workloads & workloads), None)


# Of two pools that want one workload, the node with the earlier deadline goes first.
#
# No pool sees another's NodeClaims. So one whose first node waits for another pool says so on its
# NodePool, with that node's deadline and workloads. That only ever makes a later deadline wait, so no two
# wait for each other; and it is void once its own is over.


def awaiting(claim: Claim, workloads: frozenset[str]) -> str | None:
    """What its pool says while the claim waits; one without a deadline has time."""
    due = deadline(claim)
    return None if due is None else f"{format_stamp(due)} {','.join(sorted(workloads))}"


def comes_first(
    others: Iterable[Pool], claim: Claim, workloads: frozenset[str], now: datetime
) -> Pool | None:
    """A pool that waits for one of the claim's workloads, with an earlier deadline."""
    own = deadline(claim)
    for pool in others:
        stamp, _, hashes = (pool.awaited or "").partition(" ")
        due = parse_stamp(stamp)
        # Stamps have whole seconds.
        earlier = (
            isinstance(due, datetime)
            and now < due
            and (own is None or due < own.replace(microsecond=0))
        )
        if earlier and workloads.intersection(hashes.split(",")):
            return pool
    return None
