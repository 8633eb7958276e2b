"""Decides how long a rotation waits for a node that keeps the spread that the old node's Pods prefer.

:mod:`hooks.rotation.successor.spread` works out what such a node is like.
"""

from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.may_write.new_nodes import has_launched_node
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.durations import NEVER, add_clamped
from hooks.rotation.model.pods import Pod
from hooks.rotation.state.annotations import Changes
from hooks.rotation.successor.larger_node import TentativeSize

_STARTUP_SHARE: Final = 0.75
"""The share of an attempt in which a new node must start. The rest is left for using an existing node."""


def waits_for_spread(pod: Pod) -> bool:
    """Return whether the placeholder Pod has no node, and might get one without the preferred spread."""
    # A larger node is given up first, because a smaller new node may still keep the spread.
    is_larger = pod.labels.get(names.TENTATIVE_SIZE) == TentativeSize.LARGER
    return names.KEEPS_SPREAD in pod.labels and not pod.node_name and not is_larger


def spread_deadline(rotation: GovernedRotation) -> datetime:
    """Return when the placeholder Pod stops requiring the preferred spread, or NEVER."""
    pod = rotation.view.pod
    if pod is None or not waits_for_spread(pod):
        return NEVER
    launched_by = rotation.launch_deadline(pod)
    if not has_launched_node(rotation.view.obs, rotation.claim):
        return launched_by
    started_by = add_clamped(rotation.began, rotation.policy.ready_timeout * _STARTUP_SHARE)
    return max(launched_by, started_by)


def record_relaxed_spread(rotation: GovernedRotation) -> Changes:
    """Return the change to the old NodeClaim that records that this attempt does without the spread."""
    if rotation.now < spread_deadline(rotation) or rotation.claim.spread_relaxed:
        return {}
    return {names.SPREAD_RELAXED: names.TRUE}
