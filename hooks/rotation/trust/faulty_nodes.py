"""Finds the faulty new nodes of a halted NodePool, which must break no further Pods.

The record of the halt names these Nodes, and :mod:`hooks.rotation.upkeep.closed_nodes` closes them.
"""

from typing import Final

from hooks.rotation.checks.may_start.closing import can_spare_node
from hooks.rotation.context import Governed, View
from hooks.rotation.health.drift import new_claims
from hooks.rotation.health.recovery import judge_new_pods
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.trial import Failure, Halt

_MAX_WORKLOADS: Final = 5
_MAX_NODES: Final = 5


def find_faulty_nodes(view: View, policy: Policy, failures: Halt) -> tuple[str, ...]:
    """Return the names of the new Nodes that have failed, as far as the NodePool can do without them."""
    trial = failures.trial
    failed = [*failures.closed, *(() if failures.failure is Failure.PODS else trial.nodes)]
    for workload in failures.workloads[:_MAX_WORKLOADS]:
        # A Pod that healing has replaced needs its time to start on the corrected node.
        verdicts = judge_new_pods(view.reader, trial, workload, view.terms, view.now)
        failed += sorted(each.pod.node_name for each in verdicts if each.deadline <= view.now)
    # A node that is newer than the halt and its rotations was launched for a Pod that the closed Nodes kept
    # away, or that a descheduler evicted from them. Closing that node would only cause the next launch.
    latest = max(failures.at, view.pool.last_success)
    existing = (claim for claim in new_claims(view.obs, trial) if claim.created <= latest)
    new = {claim.node_name: claim for claim in existing}
    claims = [new[name] for name in dict.fromkeys(failed) if name and name in new][:_MAX_NODES]
    governed = Governed(view.obs, policy)
    candidates = (governed.candidate(view.reader, claim, Mode.SURGE) for claim in claims)
    return tuple(each.claim.node_name for each in candidates if can_spare_node(each))
