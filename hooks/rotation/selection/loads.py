"""Reads which nodes share a workload or will drain slowly, so that ``rotateAhead`` starts early enough."""

from __future__ import annotations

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


def read_loads(situation: Situation, reader: Reader) -> dict[str, NodeCheckResult]:
    """Return cache entries for the Nodes that matter to the plan and have not been read recently."""
    contested = situation.contested if situation.plans_ahead else ()
    unread = [claim for claim in contested if load_key(claim.uid) not in situation.obs.examined]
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


def _read_load(situation: Situation, reader: Reader, claim: Claim) -> NodeCheckResult:
    policy = situation.policy
    held = describe_held_pods(reader, policy.safety, claim, before_cordon=not policy.recreate)
    return NodeCheckResult(
        workloads=workloads_on(reader, claim.node_name),
        slow_drain=bool(held),
        # A new node is still receiving its Pods, so it is read again when its age has doubled.
        keep_until=situation.now + min(LOAD_MEMORY, situation.now - claim.created),
    )
