"""Reads which nodes share a workload or will drain slowly, for ``rotateAhead`` and the queue's order."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Final

from hooks.rotation.checks.candidate import Situation
from hooks.rotation.checks.drain_blockers import describe_held_pods
from hooks.rotation.model.blockers import NodeCheckResult, load_key
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.state.workloads import workloads_on

LOAD_MEMORY: Final = timedelta(hours=6)
"""How long a result is cached. A Node is then read once in a window of ordinary length."""
MAX_NODE_READS: Final = 50


def read_loads(
    situation: Situation, reader: Reader, claims: Iterable[Claim]
) -> dict[str, NodeCheckResult]:
    """Return cache entries for those of the NodeClaims whose Nodes have not been read recently."""
    unread = [claim for claim in claims if load_key(claim.uid) not in situation.obs.examined]
    brief, loads = reader.briefly() if unread else reader, {}
    for claim in unread[:MAX_NODE_READS]:
        try:
            loads[load_key(claim.uid)] = _read_load(situation, brief, claim)
        except ReadTimeoutError:
            break
        except ReadError:
            # The Node counts as an ordinary one, and is read again in a minute.
            loads[load_key(claim.uid)] = NodeCheckResult()
    return loads


def known_workloads(
    claims: Iterable[Claim], loads: Mapping[str, NodeCheckResult]
) -> dict[str, frozenset[str]]:
    """Return the workloads of each NodeClaim's Node by the NodeClaim's name. An unread Node has none."""
    return {c.name: loads.get(load_key(c.uid), NodeCheckResult()).workloads for c in claims}


def _read_load(situation: Situation, reader: Reader, claim: Claim) -> NodeCheckResult:
    policy = situation.policy
    held = describe_held_pods(reader, policy.safety, claim, before_cordon=not policy.recreate)
    return NodeCheckResult(
        workloads=workloads_on(reader, claim.node_name),
        slow_drain=bool(held),
        # A new node is still receiving its Pods, so it is read again when its age has doubled.
        keep_until=situation.now + min(LOAD_MEMORY, situation.now - claim.created),
    )
