"""Compares a failed Pod with the other Pods of its workload, which can show that its node is not at fault."""

from collections.abc import Callable, Sequence
from datetime import datetime
from typing import Final

from hooks.rotation.health.controllers import version_of
from hooks.rotation.model.verdicts import Verdict

_MAX_NODES_TO_READ: Final = 3


def fails_on_old_node_too(
    failed: Verdict, siblings: Sequence[Verdict], is_old: Callable[[str], bool], started: datetime
) -> bool:
    """Return whether a sibling fails in the same way on an old node. The rotation began at ``started``."""
    working_versions = {version_of(each.pod) for each in siblings if each.is_healthy}
    alike = []
    for sibling in siblings:
        # A Pod that had hung before the rotation, while others of its version worked, explains nothing.
        is_telling = sibling.since >= started or version_of(sibling.pod) not in working_versions
        # Nor does a Pod that hangs explain a crash.
        hangs_too = sibling.is_failing and is_telling and not failed.sign.is_error
        if sibling.sign.is_error or hangs_too:
            alike.append(sibling)
    # The oldest Pods are the most likely to be on old nodes.
    pods = sorted((each.pod for each in alike), key=lambda pod: (str(pod.created), pod.key))
    nodes = dict.fromkeys(pod.node_name for pod in pods)
    others = [name for name in nodes if name not in {"", failed.pod.node_name}]
    return any(map(is_old, others[:_MAX_NODES_TO_READ]))
