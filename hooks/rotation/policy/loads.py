"""Chooses the nodes whose Pods the plan for ``rotateAhead`` reads, and estimates the loads of the others.

The cost of the plan must not grow with the NodePool, so a large NodePool is sampled.
"""

from collections.abc import Iterable, Mapping, Sequence
from math import ceil
from typing import Final

from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.shares import hashes_in, shares_in, with_shares
from hooks.rotation.policy.last_chance import Queued

_MOST_URGENT: Final = 25
"""The number of nodes at the front of the queue that are all read."""
_SAMPLED: Final = 25
"""The most nodes that are read behind those, at even distances."""


def sample_of(claims: Sequence[Claim]) -> list[Claim]:
    """Return the NodeClaims whose Pods the plan reads. ``claims`` begins with the most urgent one."""
    return [*claims[:_MOST_URGENT], *claims[_MOST_URGENT :: _distance(claims)]]


def loads_of(claims: Sequence[Claim], known: Mapping[str, Queued]) -> list[Queued]:
    """Return the loads of the NodeClaims. ``known`` has the loads that were read, by NodeClaim name.

    A node that was not read is assumed to be like the last known node before it, if that node is near.
    """
    distance = _distance(claims)
    if distance == 1:
        return [known[claim.name] for claim in claims if claim.name in known]
    # A workload that runs on only one known node is probably not on any other node.
    shared = shared_workloads(known.values())
    loads = []
    for position, claim in enumerate(claims):
        load = known.get(claim.name)
        if load is None:
            continue
        loads.append(load)
        assumed = with_shares(hashes_in(load.workloads) & shared, shares_in(load.workloads))
        for following in claims[position + 1 : position + distance]:
            if following.name in known:
                break
            loads.append(Queued(following, load.blocked, assumed))
    return loads


def shared_workloads(loads: Iterable[Queued]) -> set[str]:
    """Return the workloads that run on more than one of the nodes."""
    seen: set[str] = set()
    shared: set[str] = set()
    for load in loads:
        shared |= seen & load.workloads
        seen |= load.workloads
    return shared


def _distance(claims: Sequence[Claim]) -> int:
    return max(ceil((len(claims) - _MOST_URGENT) / _SAMPLED), 1)
