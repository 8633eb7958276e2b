"""Finds the Pods that would block Karpenter's drain, but that a move takes off their node itself.

Karpenter does not know ``move-in-window``, and detaches no Pod. A check may therefore leave out these Pods
only while a move is still to come. The checks before the deletion never do.
"""

from datetime import datetime

from hooks.rotation.checks.may_move.detach import detachable_pods
from hooks.rotation.checks.may_move.drain_blockers import must_release_dead_pods
from hooks.rotation.checks.may_move.rounds import pods_of_all_rounds
from hooks.rotation.model.eviction import do_not_disrupt_blocker, refusing_budgets
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, budgets_of
from hooks.rotation.move.movable import may_be_evicted


def released_pods(reader: Reader, safety: Safety, claim: Claim, now: datetime) -> frozenset[str]:
    """Return the Pods that a move replaces in spite of their protection, as ``namespace/name``."""
    protected = {pod.key for pod in _protected_pods_that_consent(reader, claim, now)}
    protected |= detachable_pods(reader, safety, reader.pods_on(claim.node_name))
    # Most nodes have no such Pod, and need no further read.
    if not protected:
        return frozenset()
    evicted = pods_of_all_rounds(reader, safety, claim, now)
    evicted += released_dead_pods(reader, claim, now)
    return frozenset(pod.key for pod in evicted if pod.key in protected)


def released_dead_pods(reader: Reader, claim: Claim, now: datetime) -> list[Pod]:
    """Return the unready Pods that an urgent rotation must evict, because no drain would.

    Any other rotation leaves unready Pods to Karpenter, so their ``do-not-disrupt`` still blocks it.
    """
    protected = _protected_pods_that_consent(reader, claim, now)
    dead = [pod for pod in protected if not pod.ready and may_be_evicted(pod, now)]
    if not dead or not must_release_dead_pods(reader, claim):
        return []
    budgets = budgets_of(reader, dead)
    return [pod for pod in dead if not refusing_budgets(pod, budgets)]


def _protected_pods_that_consent(reader: Reader, claim: Claim, now: datetime) -> list[Pod]:
    pods = reader.pods_on(claim.node_name)
    return [pod for pod in pods if pod.consents_to_move and do_not_disrupt_blocker(pod, now)]
