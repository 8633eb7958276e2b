"""Without a successor, a node goes only when what the last one left behind has found its place."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.durations import shifted
from hooks.rotation.lanes import lanes_of
from hooks.rotation.model import Mode, Observation, Pod, Policy, Pool
from hooks.rotation.policy.schedule import t_rot
from hooks.rotation.reader import Reader
from hooks.rotation.successor.effective import moving
from hooks.rotation.workloads import workloads_of

_STRAGGLERS: Final = timedelta(minutes=2)
"""A Pod that went with its node is made anew only once the garbage collector has noticed."""


@dataclass(frozen=True, slots=True)
class Missing:
    """What isn't up yet, and since when it is waited for."""

    what: str
    since: datetime


def unreplaced(
    obs: Observation, policy: Policy, reader: Reader, next_workloads: frozenset[str]
) -> Missing | None:
    """What of the last rotations has been missing for longest; None when all is up.

    Recreate has the time to wait for the ``next_workloads`` too, whoever has taken a node from them.
    """
    missing = [
        each for lane in lanes_of(obs.pool) for each in _of_a_lane(obs, lane, policy, reader)
    ]
    if policy.recreate and not missing:
        homeless = (pod for pod in _pending(reader, next_workloads) if not pod.node_name)
        missing = [Missing(f"Pod {pod.key} has no node", _made(pod, obs.now)) for pod in homeless]
    return min(missing, key=lambda each: each.since, default=None)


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
        homeless = not pod.node_name and (began <= made or policy.recreate)
        if homeless or began <= made <= settled:
            yield Missing(f"Pod {pod.key} doesn't run yet", max(ended, made))


def _pending(reader: Reader, workloads: frozenset[str]) -> list[Pod]:
    """Their Pods that don't run, and that a new node could take."""
    pods = moving(sorted(reader.pending_pods(), key=lambda pod: pod.key)) if workloads else ()
    return [pod for pod in pods if workloads_of((pod,), ()) & workloads]


def _made(pod: Pod, otherwise: datetime) -> datetime:
    return pod.created if isinstance(pod.created, datetime) else otherwise
