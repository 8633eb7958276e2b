"""Functions that compare Pods' tolerations with taints, and choose the placeholder Pod's tolerations."""

from collections.abc import Iterable, Sequence
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node, Taint
from hooks.rotation.model.pods import Pod, Toleration

_NODE_STATE_TAINT_PREFIXES: Final = (
    "node.kubernetes.io/",
    "node.cloudprovider.kubernetes.io/",
    "karpenter.sh/",
    names.CLOSED,
)
"""The prefixes of taints that mark a node as still starting, unhealthy, closed or being removed.

Such a node cannot replace the old node, even if the Pods tolerate the taint.
"""


def first_untolerated_taint(pod: Pod, taints: Iterable[Taint]) -> str | None:
    """Return the first taint that would keep the Pod off a node or evict it, or None if there is none.

    The taint is formatted as in kubectl: ``key=value:Effect``.
    """
    for taint in taints:
        if taint.effect != "PreferNoSchedule" and not _tolerates(pod, _toleration_for(taint)):
            value = f"={taint.value}" if taint.value else ""
            return f"{taint.key}{value}:{taint.effect}"
    return None


def placeholder_tolerations(pool: Pool, node: Node, pods: Sequence[Pod]) -> tuple[Toleration, ...]:
    """Return the tolerations for the placeholder Pod, which reserves capacity for the old node's ``pods``.

    The placeholder Pod tolerates the NodePool's taints, and also taints that every Pod in ``pods`` tolerates.
    """
    template_keys = {taint.key for taint in pool.taints}
    candidates = [
        *(toleration for pod in pods for toleration in pod.tolerations),
        *map(_toleration_for, node.taints),
    ]
    shared = (
        toleration
        for toleration in dict.fromkeys(candidates if pods else ())
        if toleration.key
        and toleration.key not in template_keys
        # Do not add taints that mark a node as starting, unhealthy or being removed.
        and not toleration.key.startswith(_NODE_STATE_TAINT_PREFIXES)
        and all(_tolerates(pod, toleration) for pod in pods)
    )
    return tuple(dict.fromkeys((*map(_toleration_for, pool.taints), *shared)))


def _toleration_for(taint: Taint) -> Toleration:
    return Toleration(taint.key, taint.effect, taint.value)


def _tolerates(pod: Pod, wanted: Toleration) -> bool:
    """Return whether the Pod has a toleration at least as broad as ``wanted``, with no time limit."""
    return any(
        own.covers(wanted.key, wanted.effect, wanted.value) and not own.timed
        for own in pod.tolerations
    )
