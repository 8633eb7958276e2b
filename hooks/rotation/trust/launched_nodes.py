"""Judges an untested revision on the nodes that Karpenter has launched by itself, as for a scale-up.

No rotation has put Pods on such a node, so nothing is stored about it. The old nodes are the control group.

A Pod that has failed for long enough counts against the revision if all of this is true:

- The same version of its workload is Ready on a Drifted node, and fails on none.
- More of the workload's Pods fail on the new nodes than work there.
- The workload did not lack Ready Pods before the launch, as one with a leader does.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.controllers import version_of, workloads_of_pods
from hooks.rotation.health.dead_pods import is_dead, read_siblings
from hooks.rotation.health.moved_pods import FailingPod
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.health.shortages import short_since
from hooks.rotation.health.siblings import fails_on_old_node_too
from hooks.rotation.health.verdict import Terms, is_unsteady, judge, time_needed_to_start
from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY
from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.model.records import FailedRotations, Revision, VerificationRecord, Workload
from hooks.rotation.model.verdicts import Cause, Sign, Verdict
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.trust.halt import first_deadline

_MAX_NODES: Final = 10
"""How many of the launched nodes are read in a minute."""
_MAX_WORKLOADS: Final = 5
_MAX_NODES_OF_A_WORKLOAD: Final = 5
_SAMPLED_OLD_NODES: Final = 4
_SHARE_OF_TIMEOUT: Final = 0.9
"""A node is judged shortly before its time is over, because it is then deleted."""


def _old_claims(view: View) -> list[Claim]:
    return [
        claim for claim in view.obs.claims if claim.drifted and claim.ready and not claim.deleting
    ]


def _record_of(old: Sequence[Claim], new: Sequence[Claim]) -> VerificationRecord:
    """Return the launches in the form of a rotation that has no old NodeClaim."""
    first = min(new, key=lambda claim: (claim.created, claim.name))
    # One blocked node can have a much older image, which nobody should be told to pin.
    ((usual, _),) = Counter(claim.revision for claim in old).most_common(1)
    return VerificationRecord("", first.created, old=usual, new=first.revision, outdated=True)


# --- Pods that fail. ---


def failures_on_launched_nodes(view: View, untested: Collection[str]) -> list[FailingPod]:
    """Return Pods that are dead on the ``untested`` Nodes, although their version works on an old node.

    The Nodes are read once a minute, and only while an old node is left.
    """
    old = _old_claims(view)
    # A move has its own verdict on its successor, and so has a return.
    judged = {move.successor for _, move in moves_in_progress(view)}
    judged.update(entry.successor for entry in view.pool.returns.standing)
    new = [c for c in view.obs.claims if c.node_name in untested and c.node_name not in judged]
    turn = turn_at(view.now, DEFAULT_RESYNC_DELAY)
    key = f"launched/{view.pool.uid}/{turn}"
    if not old or not new or key in view.obs.examined:
        return []
    view.examined[key] = NodeCheckResult()
    had_time = [claim for claim in new if view.now - claim.created >= view.terms.timeout]
    read = [claim.node_name for claim in share_of(had_time, _MAX_NODES, turn)]
    pods = (pod for node in read for pod in view.survey_reader.pods_on(node))
    troubled = workloads_of_pods(pod for pod in pods if is_dead(pod, view.now, view.terms))
    moving = {
        each.workload.identity for _, move in moves_in_progress(view) for each in move.workloads
    }
    troubled = [each for each in troubled if each.identity not in moving]
    sample = [*read, *(claim.node_name for claim in old[:_SAMPLED_OLD_NODES])]
    failures: list[FailingPod] = []
    for workload in share_of(troubled, _MAX_WORKLOADS, turn):
        failures += _witnesses_among(view, workload, sample, old, new)
    return failures


def _witnesses_among(
    view: View,
    workload: Workload,
    sample: Sequence[str],
    old: Sequence[Claim],
    new: Sequence[Claim],
) -> Iterator[FailingPod]:
    """Yield one dead Pod of the workload for each of a few new nodes, unless its other Pods explain it."""
    pods = read_siblings(view.survey_reader, workload, sample)
    old_nodes = {claim.node_name for claim in old}
    working = [pod for pod in pods if pod.node_name in old_nodes and pod.ready]
    if not working:
        return
    terms = Terms(
        view.terms.timeout,
        time_to_start=2 * max(map(time_needed_to_start, working)),
        was_unsteady=all(is_unsteady(pod, view.now, view.terms.timeout) for pod in working),
    )
    # A Pod of another version may fail because of its own change.
    versions = set(map(version_of, working))
    siblings = [judge(pod, view.now, terms) for pod in pods if version_of(pod) in versions]
    by_node = {claim.node_name: claim for claim in new}
    on_new_nodes = [each for each in siblings if each.pod.node_name in by_node]
    dead = [each for each in on_new_nodes if is_dead(each.pod, view.now, terms)]
    # Any Pod can hang now and then. An image on which as many of the workload's Pods work is not the cause.
    if len(dead) <= sum(each.is_healthy for each in on_new_nodes):
        return
    revision = by_node[dead[0].pod.node_name].revision
    record = _record_of(old, [claim for claim in new if claim.revision == revision])
    if _has_other_cause(view, workload, dead[0], siblings, old_nodes, record.started):
        return
    # The Pods for which Karpenter has launched the nodes count as moved too.
    created = (each.pod.created for each in dead if isinstance(each.pod.created, datetime))
    started = min((record.started, *created))
    record = replace(record, started=started, versions=version_hashes(working))
    one_per_node = {each.pod.node_name: each for each in dead}
    for verdict in list(one_per_node.values())[:_MAX_NODES_OF_A_WORKLOAD]:
        yield FailingPod(
            _with_lasting_pulls(view, verdict), workload, record, works_on_old_node=True
        )


def _with_lasting_pulls(view: View, verdict: Verdict) -> Verdict:
    """Return the verdict, which points to the revision once an image cannot be pulled for twice the time.

    Only time tells a node that cannot reach the registry from a registry that is down for a moment.
    """
    is_lasting = view.now - verdict.deadline >= view.terms.timeout
    if verdict.sign is Sign.PULL_FAILED and is_lasting:
        return replace(verdict, cause=Cause.REVISION)
    return verdict


def _has_other_cause(
    view: View,
    workload: Workload,
    dead: Verdict,
    siblings: Sequence[Verdict],
    old_nodes: Collection[str],
    started: datetime,
) -> bool:
    if fails_on_old_node_too(dead, siblings, old_nodes.__contains__, started):
        return True
    # In some workloads only the leader is Ready. The shortage that has caused the launch is younger.
    if ALWAYS < short_since(view.survey_reader, workload) < started - view.terms.timeout:
        return True
    has_one_leader = workload.kind != "Deployment" and sum(e.is_healthy for e in siblings) == 1
    return has_one_leader and dead.sign is Sign.NOT_READY


# --- Nodes that never join. ---


def halt_for_unjoined_nodes(view: View, policy: Policy) -> FailedRotations | None:
    """Return a halt if two nodes of a new image or node class have failed to join, and none has joined."""
    old = _old_claims(view)
    if not old:
        return None
    working = {_machine_of(claim.revision) for claim in view.obs.claims if claim.ready}
    unjoined = [
        claim
        for claim in view.obs.claims
        if claim.revision.image and _machine_of(claim.revision) not in working
        if not claim.drifted and _is_overdue(claim, policy, view.now)
    ]
    if not unjoined:
        return None
    # Any machine can fail to boot once. Karpenter deletes it, so its failure shows only in what it has left.
    changed = max(claim.drifted_at or ALWAYS for claim in old)
    ends = (view.pool.not_registering_since, *(claim.failed_at for claim in old))
    first = min(claim.created for claim in unjoined)
    has_failed_before = any(isinstance(at, datetime) and changed < at <= first for at in ends)
    if len(unjoined) == 1 and not has_failed_before:
        return None
    names = format_name_list([claim.name for claim in unjoined], 3)
    return FailedRotations(
        count=policy.safety.failure_threshold,
        at=view.now.replace(microsecond=0),
        move=_record_of(old, unjoined),
        node_failed=True,
        instance_type=unjoined[0].instance_type,
        deadline=first_deadline(view),
        cause=f"Karpenter has launched NodeClaim {names}, but no such node has become Ready",
    )


def _machine_of(revision: Revision) -> tuple[str, str]:
    """Return the parts of a revision that decide whether a node can boot and join."""
    return revision.image, revision.nodeclass_hash


def _is_overdue(claim: Claim, policy: Policy, now: datetime) -> bool:
    timeout: timedelta = policy.ready_timeout
    # Karpenter gives a node as long to register as the default limit.
    if not claim.registered:
        timeout = min(timeout, DEFAULT_POLICY.ready_timeout)
    return (claim.deleting_since or now) - claim.created >= _SHARE_OF_TIMEOUT * timeout
