"""Keeps Karpenter from provisioning a spare node for a Pod whose replacement already has capacity.

Karpenter looks for capacity for every Pod on a deleted node, and does not know that a rollout is replacing
the Pod. It leaves out Pods with ``do-not-disrupt``. Karpenter also stops retrying the eviction of such a Pod,
so the value is a duration that ends by itself, and needs no cleanup after a crash. A Karpenter that does not
support durations ignores the annotation.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.drain.facts import Facts
from hooks.drain.model import Node
from hooks.drain.tracking import timeout_of

MAX_PROTECTION: Final = timedelta(minutes=2)
"""The longest time for which a cancelled rollout can delay the drain."""


def annotations_for_replaced_pod(facts: Facts) -> tuple[tuple[str, str], ...]:
    """Return the annotations to set on the Pod when its eviction begins to wait for a rollout."""
    pod, node = facts.pod, facts.case.node
    # Only a rotation has provided the capacity. A spot interruption must be able to evict the Pod at once.
    if not (isinstance(node, Node) and node.in_rotation and node.deleting) or node.spot:
        return ()
    if pod.has_do_not_disrupt or pod.started is None:
        return ()
    until = facts.terms.now + min(MAX_PROTECTION, timeout_of(facts.deployment, facts.terms))
    # Karpenter counts the duration from the Pod's start.
    seconds = max(int((until - pod.started).total_seconds()), 1)
    return (names.DO_NOT_DISRUPT, f"{seconds}s"), (names.DO_NOT_DISRUPT_OWNED, names.TRUE)
