"""Makes the rounds of a move smaller while Karpenter launches no node for them, and begins the next round."""

from datetime import datetime

from hooks import names
from hooks.rotation.checks.may_move.rounds import forbids_old_instance_type, next_divisor
from hooks.rotation.checks.may_write.new_nodes import is_node_launched_for
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, Decision, LogLine, Step
from hooks.rotation.model.durations import NEVER, format_timestamp
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.governance import may_move_pods
from hooks.rotation.state.annotations import Changes, clear_delete_decision, record_attempt_end


def is_for_another_round_size(rotation: GovernedRotation, pod: Pod) -> bool:
    """Return whether the placeholder Pod was built for a ``round-divisor`` that no longer applies."""
    return pod.labels.get(names.ROUND_DIVISOR, "1") != str(rotation.claim.round_divisor)


def round_deadline(rotation: GovernedRotation) -> datetime:
    """Return when the round is made smaller unless Karpenter has launched a node, or NEVER."""
    pod = rotation.view.waiting_pod
    node = rotation.view.node_named(rotation.claim.node_name)
    if pod is None or node is None or not may_move_pods(rotation.policy, rotation.pool):
        return NEVER
    if not any(forbids_old_instance_type(e, node) for e in rotation.pools_for_successor(node)):
        return NEVER
    if is_for_another_round_size(rotation, pod):
        return NEVER
    return rotation.launch_deadline(pod)


def record_round_size(rotation: GovernedRotation) -> Changes:
    """Return the change to the old NodeClaim that halves the round, if Karpenter has had its time."""
    claim = rotation.claim
    if claim.round_divisor > 1 and not may_move_pods(rotation.policy, rotation.pool):
        # A drain takes all Pods at once, so the placeholder Pod must reserve capacity for all of them.
        return {names.ROUND_DIVISOR: None}
    pod = rotation.view.pod
    if pod is None or rotation.now < round_deadline(rotation):
        return {}
    if is_node_launched_for(pod, rotation.view.obs, rotation.reader, claim):
        return {}
    divisor = next_divisor(rotation.reader, claim, rotation.view.shown_node(claim.node_name))
    return {} if divisor is None else {names.ROUND_DIVISOR: str(divisor)}


def next_round(rotation: GovernedRotation) -> Decision:
    """Wait for a successor again, for the Pods that are left. The old node stays cordoned."""
    changes = record_attempt_end(ClaimState.PENDING, rotation.now)
    # Each round gets the whole of readyTimeout, and keeps what the earlier ones have found out.
    changes[names.STARTED_AT] = format_timestamp(rotation.now)
    del changes[names.ROUND_DIVISOR]
    del changes[names.FAILOVERS]
    return Decision(
        Step.NEXT_ROUND,
        Reason.SURGE_PENDING,
        claim=rotation.claim.name,
        writes=(rotation.patch(changes),),
        annotations=clear_delete_decision(rotation.lane),
        resync_after=SHORT_RESYNC_DELAY,
        reports=(LogLine("round complete", (("node", rotation.host_name),)),),
    )
