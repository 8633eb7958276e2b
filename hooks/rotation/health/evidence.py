"""Finds the new nodes of a rotation, and the moved Pods that are witnesses against them."""

import re
from collections.abc import Iterable
from typing import Final

from hooks.rotation.health.controllers import belongs_to, ready_pods_to_move
from hooks.rotation.health.recovery import (
    has_only_failed,
    judge_moved_pods,
    missing_pods,
    moved_pods,
    pods_after_drain,
)
from hooks.rotation.health.siblings import fails_on_old_node_too
from hooks.rotation.health.verdict import Terms, judge
from hooks.rotation.model.blame import Witness
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.model.verdicts import Cause, Verdict

_MAX_PODS_EXAMINED: Final = 20
_PULL_WITHOUT_CAUSE: Final = re.compile(r'ImagePullBackOff(: Back-off pulling image "[^"]*")?$')
"""What a kubelet before Kubernetes 1.32 reports between two pulls, whatever made them fail."""


def new_claims(obs: Observation, record: VerificationRecord) -> list[Claim]:
    """Return the successor of ``record``, the NodeClaims that are like it, and those created since."""
    claims = obs.of_pool(record.pool).claims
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


def witness_of(
    reader: Reader, obs: Observation, safety: Safety, record: VerificationRecord, workload: Workload
) -> Witness | None:
    """Return a witness if a moved Pod of the workload fails on a new node, and nothing clears that node."""
    witness = Witness(
        workload.title,
        record.successor,
        Cause.REVISION,
        is_drained_canary=record.tests_revision,
        changes_revision=record.changes_revision,
    )
    if workload.finite and has_only_failed(reader, record, workload):
        return witness
    new = {record.successor, *(claim.node_name for claim in new_claims(obs, record))} - {""}
    like_the_old_node = {claim.node_name for claim in obs.claims if claim.revision == record.old}

    def is_known_to_work(node: str) -> bool:
        # A node from an earlier edit of the template can have the same fault as the new ones.
        return node in like_the_old_node or bool(ready_pods_to_move(reader.pods_on(node)))

    # A sibling that the same drain has evicted a little later must not count as starting.
    terms = Terms(safety.recovery_timeout / 2)
    pods = pods_after_drain(reader, record, workload)
    siblings = [judge(pod, obs.now, terms) for pod in pods if pod.node_name not in new]
    verdicts = judge_moved_pods(reader, record, safety, workload, obs.now)
    down = [each for each in verdicts if not each.is_healthy and each.pod.node_name in new]
    for verdict in down[:_MAX_PODS_EXAMINED]:
        if _is_conclusive(reader, verdict, workload) and not fails_on_old_node_too(
            verdict, siblings, is_known_to_work, record.started
        ):
            return witness
    return None


def _is_conclusive(reader: Reader, verdict: Verdict, workload: Workload) -> bool:
    """Return whether the failure needs no second one to count. The watch weighs all other failures."""
    pod = verdict.pod
    if verdict.cause in {Cause.WORKLOAD, Cause.UNKNOWN}:
        return False
    if pod.phase != "Pending" or pod.restarts:
        return True
    if _PULL_WITHOUT_CAUSE.match(pod.problem):
        return False
    # A bad revision can also cut a node off from its registry, but then nothing starts there.
    others = ready_pods_to_move(reader.pods_on(pod.node_name))
    return all(belongs_to(other, workload) for other in others)


def lags_during_drain(
    reader: Reader, obs: Observation, safety: Safety, record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether the workload lacks Ready Pods, or has a new Pod that is not Ready on a canary's node."""
    if missing_pods(reader, workload, record.started):
        return True
    # The graceful drain keeps the old Pod Ready while its replacement fails.
    was_steady = not (workload.unready or workload.finite)
    return record.canary and was_steady and bool(witness_of(reader, obs, safety, record, workload))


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
