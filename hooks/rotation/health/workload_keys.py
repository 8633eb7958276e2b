"""Names a Pod's workload by a short hash, under which the NodePool's annotations store it."""

from hashlib import sha256
from typing import Final

from hooks import names
from hooks.rotation.health.controllers import ROLLOUT_HASH_LABEL
from hooks.rotation.health.groups import group_labels
from hooks.rotation.model.pods import Pod, once_per_pod

_HASH_LENGTH: Final = 8
"""The number of hex digits in a workload's hash. A collision only makes one rotation wait for another."""
_REVISION_LABELS: Final = (names.POD_TEMPLATE_HASH_LABEL, ROLLOUT_HASH_LABEL)


def workload_key(pod: Pod) -> str:
    """Return the hash of the Pod's group, or else that of its controller."""
    group = next(group_labels(pod), None)
    return short_hash(controller_name(pod) if group is None else group_name(pod, group))


@once_per_pod
def controller_name(pod: Pod) -> str:
    """Return the name of the Pod's controller, with its namespace and kind."""
    # Remove the revision suffix, so that all ReplicaSets of a Deployment count as one workload.
    name = pod.controller_name
    for label in _REVISION_LABELS:
        name = name.removesuffix(f"-{pod.labels.get(label)}")
    return f"{pod.namespace}/{pod.controller_kind}/{name}"


def group_name(pod: Pod, labels: tuple[tuple[str, str], ...]) -> str:
    """Return the name of the group that the labels define in the Pod's namespace."""
    return f"{pod.namespace}/group/{labels}"


def short_hash(name: str) -> str:
    """Return the hash of a name, as the annotations store it."""
    return sha256(name.encode()).hexdigest()[:_HASH_LENGTH]
