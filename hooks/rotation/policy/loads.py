"""Estimates the workloads of the nodes whose Pods the plan for ``rotateAhead`` does not read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import cycle
from typing import Final

from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.last_chance import Queued

MAX_KNOWN_LOADS: Final = 50
"""The number of nodes, most urgent first, whose Pods the plan reads. Its cost must not grow with the pool."""


def loads_of(claims: Sequence[Claim], known: Mapping[str, Queued]) -> list[Queued]:
    """Return the load of each NodeClaim. ``known`` has the loads that were read, by NodeClaim name.

    The other nodes are assumed to share workloads as the known nodes do, and to drain in the usual time.
    """
    sample = [known[claim.name] for claim in claims if claim.name in known]
    if not sample:
        return []
    # A workload that runs on only one known node is probably not on any other node.
    counts = Counter(workload for load in sample for workload in load.workloads)
    shared = {workload for workload, count in counts.items() if count > 1}
    estimates = cycle([load.workloads & shared for load in sample])
    return [
        known[claim.name]
        if claim.name in known
        else Queued(claim, blocked=False, workloads=next(estimates))
        for claim in claims
    ]
