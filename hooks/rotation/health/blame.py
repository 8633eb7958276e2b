"""Weighs failed Pods, and decides whether their workloads, the surroundings or the revision are to blame.

Verifications, the watch and returns all supply their failures as witnesses to the same rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks.rotation.health.controllers import version_of
from hooks.rotation.model.verdicts import Cause, Verdict

_MAX_NODES_TO_READ: Final = 3


@dataclass(frozen=True, slots=True)
class Witness:
    """A workload that has failed on a new node, for longer than a bumpy start explains."""

    workload: str
    node: str
    cause: Cause
    image: str = ""
    changes_revision: bool = True
    works_on_old_node: bool = False
    is_drained_canary: bool = False
    """Whether a drain has put the Pod on an untested revision. A second witness would cost another node."""


def blame(witnesses: Sequence[Witness]) -> Cause:
    """Return what the failures point to together. Any result but WORKLOAD concerns the whole NodePool."""
    if against_the_revision(witnesses):
        return Cause.REVISION
    unexplained = [each for each in witnesses if each.cause is not Cause.WORKLOAD]
    if len({each.workload for each in unexplained}) <= 1:
        return Cause.WORKLOAD
    if all(each.cause is Cause.SURROUNDINGS for each in unexplained):
        return Cause.SURROUNDINGS
    return Cause.UNKNOWN


def against_the_revision(witnesses: Iterable[Witness]) -> list[Witness]:
    """Return the witnesses that together show that a revision is at fault, or an empty list."""
    # An edit of the template must not make a bad image look corrected, so only images are told apart.
    by_image: dict[str, list[Witness]] = {}
    for each in witnesses:
        if each.cause is Cause.REVISION:
            by_image.setdefault(each.image, []).append(each)
    return next(filter(_are_enough, reversed(by_image.values())), [])


def _are_enough(witnesses: Sequence[Witness]) -> bool:
    if any(each.is_drained_canary for each in witnesses):
        return True
    has_two_nodes = len({each.node for each in witnesses}) > 1
    if len({each.workload for each in witnesses}) > 1:
        # If nothing has changed, two workloads on one node may just both be broken.
        return has_two_nodes or any(each.changes_revision for each in witnesses)
    # A workload that has lost its database fails on every node.
    return has_two_nodes and any(each.works_on_old_node for each in witnesses)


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
