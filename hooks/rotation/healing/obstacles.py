"""Finds what keeps healing from removing a dead Pod. Each answer is a clause that follows "because"."""

from hooks import names
from hooks.rotation.checks.may_start.closing import can_add_nodes
from hooks.rotation.context import View
from hooks.rotation.model.eviction import do_not_disrupt_blocker
from hooks.rotation.model.healing import Removal
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadFailure
from hooks.rotation.move.movable import may_be_evicted
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.successor.nodepool_limits import has_no_room_for


def obstacle_to_removal(view: View, reader: Reader, policy: Policy, pod: Pod) -> str:
    """Return why the Pod cannot be taken off its Node, or "" if it can."""
    node = reader.node(pod.node_name)
    if node is None:
        return "its Node is gone"
    if node.opted_out:
        return f"its Node has {names.DO_NOT_DISRUPT}"
    if not may_be_evicted(pod, view.now):
        protection = do_not_disrupt_blocker(pod, view.now)
        return f"it has {protection}" if protection else "only a drain can move it"
    if policy.recreate and (not can_add_nodes(view.pool) or has_no_room_for(view.pool, node)):
        return "the NodePool has no capacity for its replacement"
    if not policy.repairs_outside_windows and open_occurrence(policy.windows, view.now) is None:
        return "drift.repairOutsideWindows is false, and no maintenance window is open"
    return ""


def refusal_of_dry_run(reader: Reader, pod: Pod, removal: Removal) -> str:
    """Return why the API server would refuse the removal, so that no Node is closed in vain, or ""."""
    # The choice of a detach includes its dry run.
    if removal is Removal.DETACH:
        return ""
    if removal is Removal.DELETE:
        denial = reader.deletion_denial(pod)
        return denial and f"its PodDisruptionBudget refuses the eviction, and {denial}"
    try:
        return reader.eviction_denial(pod) and "an admission webhook or policy denies the eviction"
    except ReadFailure:
        return f"it lacks the permission to evict Pods (ClusterRole {names.EVICTION_ROLE})"
