"""Divides a node's Pods into rounds, if the NodePool allows no machine on which they all fit.

Each round has its own placeholder Pod and its own move. The cloud provider's instance types cannot be listed,
so the size of a round is found by halving it until Karpenter launches a node.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from fractions import Fraction
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.detach import detachable_pods
from hooks.rotation.checks.may_move.drain_blockers import describe_held_among
from hooks.rotation.checks.may_move.resized_pods import with_template_sizes
from hooks.rotation.model.durations import known
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, pods_with_volumes
from hooks.rotation.move.movable import movable_pods
from hooks.rotation.move.ties import tied_pods
from hooks.rotation.successor.pod_requests import daemon_pods, reschedulable_pods, total_requests
from hooks.rotation.successor.requirements import conflicting_requirement

MAX_DIVISOR: Final = 16
_USABLE_SHARE: Final = Fraction(9, 10)
"""A machine of half the size offers less than half, because the kubelet's reservation shrinks less."""


def forbids_old_instance_type(pool: Pool, node: Node) -> bool:
    """Return whether the NodePool no longer allows the Node's instance type, so new nodes may be smaller."""
    return (
        conflicting_requirement(names.INSTANCE_TYPE_LABEL, node.labels, pool.requirements)
        is not None
    )


def pods_of_all_rounds(reader: Reader, safety: Safety, claim: Claim, now: datetime) -> list[Pod]:
    """Return the Pods that noderotation would move off the NodeClaim's Node."""
    pods = reader.pods_on(claim.node_name)
    unprotected = [replace(p, do_not_disrupt=None) if p.consents_to_move else p for p in pods]
    # A node with a Pod that can never be evicted is rotated only if Karpenter may force that Pod.
    held = describe_held_among(reader, safety, claim, unprotected).keys()
    left = (held - detachable_pods(reader, safety, pods)) | tied_pods(reader, pods)
    return [pod for pod in movable_pods(pods, now) if pod.key not in left]


def pods_for_successor(reader: Reader, claim: Claim, node: Node) -> tuple[Pod, ...]:
    """Return the old node's Pods at the size of their replacements, without those of later rounds."""
    pods = with_template_sizes(reader, node, pods_with_volumes(reader, node.name))
    later = _later_pods(reader, claim, node, pods, claim.round_divisor)
    return tuple(pod for pod in pods if pod.key not in later)


def pods_of_later_rounds(reader: Reader, claim: Claim) -> frozenset[str]:
    """Return the Pods that stay on the old node during the current round, as ``namespace/name``."""
    node = reader.node(claim.node_name) if claim.round_divisor > 1 else None
    if node is None:
        return frozenset()
    pods = with_template_sizes(reader, node, reader.pods_on(node.name))
    return _later_pods(reader, claim, node, pods, claim.round_divisor)


def next_divisor(reader: Reader, claim: Claim, node: Node) -> int | None:
    """Return the smallest ``round-divisor`` that takes Pods out of the current round, or else None."""
    pods = with_template_sizes(reader, node, reader.pods_on(node.name))
    current = _later_pods(reader, claim, node, pods, claim.round_divisor)
    divisor = claim.round_divisor * 2
    while divisor <= MAX_DIVISOR:
        if _later_pods(reader, claim, node, pods, divisor) != current:
            return divisor
        divisor *= 2
    return None


def _later_pods(
    reader: Reader, claim: Claim, node: Node, pods: Sequence[Pod], divisor: int
) -> frozenset[str]:
    """Return the Pods that do not fit into the old node's capacity divided by ``divisor``."""
    if divisor <= 1:
        return frozenset()
    # The round must not change while it waits for its node, so the time is that of its start.
    now = known(claim.started_at) or claim.created
    movable = {pod.key for pod in pods_of_all_rounds(reader, Safety(), claim, now)}
    # The Pods that Karpenter drains leave at the very end, so the last round reserves their capacity.
    queue = sorted(
        reschedulable_pods(pods), key=lambda p: (p.key not in movable, p.critical, p.key)
    )
    limits = {name: size * _USABLE_SHARE / divisor for name, size in node.allocatable.items()}
    taken = [*daemon_pods(pods), *queue[:1]]
    later: list[str] = []
    for pod in queue[1:]:
        requests = total_requests((*taken, pod))
        fits = all(amount <= limits.get(name, amount) for name, amount in requests.items())
        if fits and (pod.key in movable or not later):
            taken.append(pod)
        else:
            later.append(pod.key)
    return frozenset(later)
