"""Closes the faulty new nodes of a halted NodePool, so that they break no further Pods.

The record of the halt names these Nodes. :mod:`hooks.rotation.upkeep.closing` reopens a closed Node once the
record no longer names it.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from hooks.rotation.checks.closing import can_spare_node
from hooks.rotation.context import Governed, View
from hooks.rotation.health.evidence import new_claims
from hooks.rotation.health.moved_pods import is_failing
from hooks.rotation.health.recovery import is_newer, moved_pods, time_to_recover
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import FailedRotations
from hooks.rotation.model.writes import CloseNode
from hooks.rotation.reports.closing_events import closed_events
from hooks.rotation.selection.closing_checks import cache_key
from hooks.rotation.state.closed_nodes import closed_since
from hooks.rotation.state.halt import faulty_nodes

_MAX_WORKLOADS: Final = 5
_MAX_NODES: Final = 5


def nodes_to_close(view: View, policy: Policy, failures: FailedRotations) -> tuple[str, ...]:
    """Return the names of the new Nodes that have failed, as far as the NodePool can do without them."""
    record = failures.move
    failed = [*failures.faulty, record.successor] if failures.node_failed else [*failures.faulty]
    for workload in record.workloads[:_MAX_WORKLOADS]:
        # A Pod that a trial has moved needs its time to start on the corrected node.
        patience = time_to_recover(record, policy.safety, workload)
        pods = (p for p in moved_pods(view.reader, record, workload) if is_failing(p, view.now))
        failed += sorted(p.node_name for p in pods if not is_newer(p, view.now - patience))
    new = {claim.node_name: claim for claim in new_claims(view.obs.claims, record)}
    claims = [new[name] for name in dict.fromkeys(failed) if name and name in new][:_MAX_NODES]
    governed = Governed(view.obs, policy)
    candidates = (governed.candidate(view.reader, claim, Mode.SURGE) for claim in claims)
    return tuple(each.claim.node_name for each in candidates if can_spare_node(each))


def close_faulty_nodes(view: View) -> Upkeep:
    """Return the writes that close the Nodes that the NodePool's halt names, and the Events about them."""
    policy = view.governance.policy
    faulty = faulty_nodes(view.pool, policy)
    closed = {node.name for node in view.obs.nodes if closed_since(node) is not None}
    others = {node.name for node in view.obs.nodes} - set(faulty)
    upkeep = Upkeep(events=tuple(closed_events(view, others)))
    # A Node whose closing was refused within the last minute is in `examined`.
    still_open = [n for n in faulty if n not in closed and cache_key(n) not in view.obs.examined]
    if not still_open:
        return upkeep
    with suppress(ReadError):
        # The request can show a halt that has already ended.
        pool = view.reader.pool(view.pool.name)
        confirmed = () if pool is None else faulty_nodes(pool, policy)
        writes = (
            CloseNode(name, view.now, faulty=True) for name in still_open if name in confirmed
        )
        upkeep += Upkeep(writes=tuple(writes))
    return upkeep
