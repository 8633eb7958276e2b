"""Recognizes the Pods that run the same version of their workload as before a rotation.

A Pod of another version may fail because of its own change, so its failure says nothing about its node.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from hashlib import sha256
from typing import Final

from hooks.rotation.health.controllers import version_of, workload_of
from hooks.rotation.model.pods import Pod, once_per_pod
from hooks.rotation.model.records import VerificationRecord, Workload

_HASH_LENGTH: Final = 6
"""The number of hex digits in a hash. A collision only makes one more Pod count as a moved one."""


@once_per_pod
def version_hash(pod: Pod) -> str:
    """Return a short hash of the Pod's workload and template. Hashes keep the annotations small."""
    workload = workload_of(pod)
    # The Pods of many operators have no label for their template, but most releases change an image.
    template = version_of(pod) or sorted(image.reference for image in pod.images)
    text = f"{workload and workload.title} {template}"
    return sha256(text.encode()).hexdigest()[:_HASH_LENGTH]


def workload_hash(workload: Workload) -> str:
    """Return a short hash of the workload, whatever its version."""
    return sha256(workload.title.encode()).hexdigest()[:_HASH_LENGTH]


def versions_and_workloads(pods: Sequence[Pod]) -> set[str]:
    """Return the hashes of the Pods' versions, and those of their workloads, which outlast a restart."""
    workloads = filter(None, map(workload_of, pods))
    return {*map(version_hash, pods), *map(workload_hash, workloads)}


def version_hashes(pods: Iterable[Pod]) -> str:
    """Return the versions of the Pods as a record stores them."""
    return joined_versions(map(version_hash, pods))


def joined_versions(versions: Iterable[str]) -> str:
    """Return the versions, each once, sorted and separated by commas."""
    return ",".join(sorted(set(versions) - {""}))


def has_same_version(pod: Pod, record: VerificationRecord) -> bool:
    """Return whether a Pod of one of the rotation's workloads has the version that was drained."""
    # An older release has recorded no versions.
    if not record.versions or version_hash(pod) in record.versions.split(","):
        return True
    # The graceful drain moves a Pod with a restart, which changes the template but not the version.
    return is_restarted_since(pod, record.started)


def is_restarted_since(pod: Pod, time: datetime) -> bool:
    """Return whether the Pod's template has the annotation of a restart at or after ``time``."""
    return pod.rollout_restart >= time
