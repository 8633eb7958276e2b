"""Without a successor, a node goes only when what the last one left behind has found its place."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.decision import POLL
from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import Claim, Mode, Observation, Pod, Policy, Pool, StartBlocker
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import is_overdue, t_rot
from hooks.rotation.state.lanes import lanes_of
from hooks.rotation.state.workloads import held_until, workloads_of
from hooks.rotation.successor.effective import reschedulable

_STRAGGLERS: Final = timedelta(minutes=2)
"""A Pod that went with its node is made anew only once the garbage collector has noticed."""
_MOST_NODES: Final = 10
"""Of so many new nodes the Pods are read: those that came closest to the end of the rotation."""


@dataclass(frozen=True, slots=True)
class Missing:
    """What isn't up yet, and since when it is waited for."""

    what: str
    since: datetime


def unreplaced(obs: Observation, policy: Policy, reader: Reader) -> StartBlocker | None:
    """What of the pool's last rotations isn't up yet; None when all is, or there was none."""
    lanes = lanes_of(obs.pool)
    return _gate(
        (e for lane in lanes for e in _of_a_lane(obs, lane, policy, reader)), policy, obs.now
    )


def homeless(
    policy: Policy, reader: Reader, workloads: frozenset[str], now: datetime
) -> StartBlocker | None:
    """Recreate takes from no workload that has a Pod without a node, whoever has caused that."""
    pods = _pending(reader, workloads) if policy.recreate else ()
    missing = (Missing(f"Pod {p.key} has no node", _made(p, now)) for p in pods if not p.node_name)
    return _gate(missing, policy, now)


def is_to_be_confirmed(pool: Pool, policy: Policy, now: datetime) -> bool:
    """Whether a replacement has had its time, and nobody has seen it up yet.

    It is looked at even if no other node is due: to warn, or to forget its workloads, whose later
    troubles are none of ours.
    """
    ended = pool.last_rotation_at
    if not policy.recreate or not pool.last_workloads or not isinstance(ended, datetime):
        return False
    return is_overdue(policy, ended, now) and held_until(pool, policy, now) is None


def _gate(missing: Iterable[Missing], policy: Policy, now: datetime) -> StartBlocker | None:
    first = min(missing, key=lambda each: each.since, default=None)
    if first is None:
        return None
    late = is_overdue(policy, first.since, now)
    return StartBlocker(Reason.AWAITING_REPLACEMENT, now + POLL, first.what, overdue=late)


def _of_a_lane(obs: Observation, pool: Pool, policy: Policy, reader: Reader) -> Iterator[Missing]:
    if pool.anchor is not None and pool.mode is not Mode.SURGE:
        yield Missing(f"NodeClaim {pool.anchor} goes without a successor already", obs.now)
        return
    ended = pool.last_rotation_at
    if not isinstance(ended, datetime):
        return
    began = shifted(ended, -t_rot(policy, pool.termination_grace_period))
    settled = shifted(ended, _STRAGGLERS)
    living = [claim for claim in obs.claims if not claim.deleting]
    since = [claim for claim in living if claim.created >= began]
    # Once a node has come, those of a later time are the pool's growth.
    grows = not pool.static and any(claim.ready for claim in since)
    for claim in since:
        if not claim.ready and not (grows and claim.created > settled):
            yield Missing(f"NodeClaim {claim.name} isn't Ready yet", max(ended, claim.created))
    if len(living) < pool.replicas:
        yield Missing(f"{len(living)} of {pool.replicas} nodes are there", ended)
    for pod in _pending(reader, pool.last_workloads):
        made = _made(pod, ended)
        # One without a node may have been made anew since, or early in a drain that took too long.
        waits = not pod.node_name and (policy.recreate or (began <= made and not grows))
        if waits or began <= made <= settled:
            yield Missing(f"Pod {pod.key} doesn't run yet", max(ended, made))
    # A fallback would only leave its node to expire, for a Pod that may never have been Ready.
    for pod in _unready(reader, pool.last_workloads, since, ended) if policy.recreate else ():
        if began <= (made := _made(pod, ended)) <= settled:
            yield Missing(f"Pod {pod.key} isn't Ready yet", max(ended, made))


def _unready(
    reader: Reader, workloads: frozenset[str], new: list[Claim], ended: datetime
) -> list[Pod]:
    """Their Pods that run on a new node and don't serve: one that crashes there isn't Pending."""
    nearest = sorted(new, key=lambda claim: (abs(claim.created - ended), claim.name))[:_MOST_NODES]
    pods = (pod for claim in nearest if workloads for pod in reader.pods_on(claim.node_name))
    return _of(workloads, (pod for pod in pods if pod.phase == "Running" and pod.unready))


def _pending(reader: Reader, workloads: frozenset[str]) -> list[Pod]:
    """Their Pods that don't run, and that a new node could take."""
    return _of(workloads, reader.pending_pods()) if workloads else []


def _of(workloads: frozenset[str], pods: Iterable[Pod]) -> list[Pod]:
    movers = reschedulable(sorted(pods, key=lambda pod: pod.key))
    return [pod for pod in movers if workloads_of((pod,), ()) & workloads]


def _made(pod: Pod, otherwise: datetime) -> datetime:
    return pod.created if isinstance(pod.created, datetime) else otherwise
