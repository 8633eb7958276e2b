"""Keeps Karpenter from provisioning a spare node for a Pod whose replacement already has capacity.

Karpenter looks for capacity for every Pod on a deleted node, and does not know that a rollout is replacing
the Pod. It leaves out Pods with ``do-not-disrupt``. Since 1.15, Karpenter also stops retrying the eviction of
such a Pod. The value is therefore a short duration, which ends by itself even after a crash. Before 1.12,
Karpenter ignores durations.
"""

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.drain.facts import Facts
from hooks.drain.model import Node
from hooks.drain.tracking import timeout_of

MAX_PROTECTION: Final = timedelta(minutes=1)
"""The longest time for which the annotation can delay an eviction that the webhook would allow."""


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
    value = f"{max(int((until - pod.started).total_seconds()), 1)}s"
    return (names.DO_NOT_DISRUPT, value), (names.DO_NOT_DISRUPT_OWNED, value)
