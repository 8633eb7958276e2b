"""Decides whether a Pod's failure says anything about the new node on which the Pod runs."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from hooks.rotation.health.controllers import belongs_to, ready_pods_to_move, version_of
from hooks.rotation.health.recovery import (
    has_only_failed,
    missing_pods,
    moved_pods,
    pods_after_drain,
)
from hooks.rotation.health.versions import has_same_version
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import VerificationRecord, Workload

_MAX_PODS_EXAMINED: Final = 20
_MISSING_OBJECT: Final = re.compile(
    r"(ErrImagePull|ImagePullBackOff|CreateContainerConfigError)(?!.*no match for platform)"
    r".*(not found|manifest unknown|couldn't find key)"
)
"""What the kubelet reports for an image tag, a Secret or a ConfigMap that exists for no node."""
_PULL_WITHOUT_CAUSE: Final = re.compile(r'ImagePullBackOff(: Back-off pulling image "[^"]*")?$')
"""What a kubelet before Kubernetes 1.32 reports between two pulls, whatever made them fail."""
_REGISTRY_FAILURE: Final = re.compile(
    r"(ErrImagePull|ImagePullBackOff|RegistryUnavailable).*"
    r"(?i:dial tcp|timeout|deadline exceeded|connection re|\bEOF\b|unavailable|bad gateway"
    r"|internal server error|too ?many ?requests|QPS exceeded)"
)
"""What the kubelet reports for a registry that is down or overloaded."""


def lacks_an_object(pod: Pod) -> bool:
    """Return whether the Pod's image, Secret or ConfigMap does not exist, so that it starts on no node."""
    return bool(_MISSING_OBJECT.match(pod.problem))


def may_lack_its_registry(pod: Pod) -> bool:
    """Return whether the Pod cannot pull its image, and the fault may be the registry's."""
    return bool(_REGISTRY_FAILURE.match(pod.problem) or _PULL_WITHOUT_CAUSE.match(pod.problem))


def has_own_fault(pod: Pod, record: VerificationRecord) -> bool:
    """Return whether a moved Pod that fails lacks an object, or runs another version than before."""
    return lacks_an_object(pod) or not has_same_version(pod, record)


def new_claims(claims: Sequence[Claim], record: VerificationRecord) -> list[Claim]:
    """Return the successor of ``record``, the NodeClaims that are like it, and those created since."""
    successor = successor_claim(claims, record)
    # Karpenter rewrites all hashes when their version changes, so the stored revision may be outdated.
    revision = record.new if successor is None else successor.revision
    return [
        claim
        for claim in claims
        if claim is successor
        or claim.created >= record.started
        or (claim.revision == revision and not claim.drifted and record.changes_revision)
    ]


def successor_claim(claims: Iterable[Claim], record: VerificationRecord) -> Claim | None:
    """Return the NodeClaim of the rotation's successor, or None if it is unknown or gone."""
    return next((c for c in claims if record.successor and c.node_name == record.successor), None)


def fails_on_new_node(
    reader: Reader, claims: Sequence[Claim], record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether a moved Pod of the workload fails on a new node, and nothing clears that node."""
    new = {record.successor, *(claim.node_name for claim in new_claims(claims, record))} - {""}
    pods = pods_after_drain(reader, record, workload)
    failing = [
        p for p in moved_pods(reader, record, workload) if not p.ready and p.node_name in new
    ]
    like_the_old_node = {claim.node_name for claim in claims if claim.revision == record.old}

    def is_known_to_work(node: str) -> bool:
        # A node from an earlier edit of the template can have the same fault as the new ones.
        return node not in new and (
            node in like_the_old_node or bool(ready_pods_to_move(reader.pods_on(node)))
        )

    return (workload.finite and has_only_failed(reader, record, workload)) or any(
        not has_own_fault(pod, record)
        and not _would_start_nowhere(reader, pod, workload)
        and not version_fails_on_old_node(pod, pods, is_known_to_work)
        for pod in failing[:_MAX_PODS_EXAMINED]
    )


def lags_during_drain(
    reader: Reader, claims: Sequence[Claim], record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether the workload lacks Ready Pods, or has a new Pod that is not Ready on a canary's node."""
    # The graceful drain keeps the old Pod Ready while its replacement fails.
    was_steady = not (workload.unready or workload.finite)
    return bool(missing_pods(reader, workload, record.started)) or (
        record.canary and was_steady and fails_on_new_node(reader, claims, record, workload)
    )


def recovered_only_elsewhere(
    reader: Reader, record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether a new Pod of the workload is Ready, although no workload is Ready on the successor."""
    has_ready_pod = any(pod.ready for pod in moved_pods(reader, record, workload))
    return has_ready_pod and not ready_pods_to_move(reader.pods_on(record.successor))


def got_no_node(reader: Reader, record: VerificationRecord, workload: Workload) -> bool:
    """Return whether a rotation without a successor has left a Pod of the workload unscheduled."""
    return not record.surge and any(
        not pod.node_name for pod in moved_pods(reader, record, workload)
    )


def version_fails_on_old_node(
    pod: Pod, siblings: Iterable[Pod], is_old: Callable[[str], bool]
) -> bool:
    """Return whether the Pod's template is Ready nowhere, and has been tried on an old node too."""
    same = [other for other in siblings if version_of(other) == version_of(pod)]
    if version_of(pod) is None or any(other.ready for other in same):
        return False
    nodes = sorted({other.node_name for other in same} - {"", pod.node_name})
    return any(map(is_old, nodes[:_MAX_PODS_EXAMINED]))


def _would_start_nowhere(reader: Reader, pod: Pod, workload: Workload) -> bool:
    """Return whether the Pod never started, and may lack its image or runs beside workloads that did."""
    if pod.phase != "Pending" or pod.restarts:
        return False
    if _PULL_WITHOUT_CAUSE.match(pod.problem):
        return True
    others = ready_pods_to_move(reader.pods_on(pod.node_name))
    return any(not belongs_to(other, workload) for other in others)
