"""Finds the unscheduled Pods of a node's workloads in a cluster that has too many such Pods to list.

The Recreate strategy does not delete a node while one of the node's workloads has an unscheduled Pod.
:mod:`hooks.rotation.checks.may_start.replacements` looks at the first few unscheduled Pods of the cluster. If
there are more, for example in a batch queue, this module asks for the Pods of each workload by selector.
"""

from collections.abc import Iterator
from dataclasses import replace

from hooks.rotation.checks.may_move.hazards import blocking_hazard, forcible_from, health_unknown
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.checks.may_start.replacements import (
    UNSCHEDULED_SAMPLE,
    blocker_for_unscheduled,
    unscheduled_sample,
)
from hooks.rotation.health.controllers import identifying_labels, selector_of, workload_of
from hooks.rotation.health.groups import group_labels, repelled_pods
from hooks.rotation.model.blockers import StartBlocker, polled
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.reader import (
    LIST_LIMIT,
    ListTooLongError,
    ReadFailure,
)
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.pod_requests import reschedulable_pods


def no_unscheduled_pods_in_long_queue(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a workload on this Node has an unscheduled Pod among many others, else None."""
    policy = candidate.situation.policy
    now = candidate.situation.now
    if not policy.recreate or len(unscheduled_sample(candidate.reader)) < UNSCHEDULED_SAMPLE:
        return None
    try:
        blockers = (_blocker_among(candidate, *each) for each in _selectors(candidate))
        return next(filter(None, blockers), None) or _blocker_of_last_rotation(candidate)
    except ReadFailure as error:
        unknown = health_unknown(f"the workloads on Node {candidate.claim.node_name}", error)
    last_chance = candidate.is_on_last_chance((unknown,))
    hazard = blocking_hazard((unknown,), policy, candidate.claim, now, last_chance=last_chance)
    if hazard is None:
        return None
    blocker = polled(hazard.reason, now + POLL_DELAY, hazard.detail)
    return replace(blocker, forcible_from=forcible_from((unknown,), policy.safety))


def _selectors(candidate: Candidate) -> Iterator[tuple[str, Selector]]:
    """Yield a namespace and a selector for each workload of the Node and of the lane's last rotation."""
    reader = candidate.reader
    last_move = candidate.situation.lane.verifying
    pods = reschedulable_pods(reader.pods_on(candidate.claim.node_name))
    repelled = (other for pod in pods for other in repelled_pods(reader, pod))
    moved = last_move.workloads if last_move is not None else ()
    # If a Pod's controller does not exist, the Pod's own labels have to stand for the controller's selector.
    yield from (
        (pod.namespace, selector_of(reader, workload) or Selector(identifying_labels(pod)))
        for pod in (*pods, *repelled)
        if (workload := workload_of(pod)) is not None
    )
    yield from ((pod.namespace, Selector(group)) for pod in pods for group in group_labels(pod))
    yield from ((each.namespace, found) for each in moved if (found := selector_of(reader, each)))


def _blocker_of_last_rotation(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a workload of the lane's last rotation is among the first unscheduled Pods.

    The NodePool may have only hashes of those workloads, from which no selector can be made.
    """
    situation = candidate.situation
    others = situation.lane.last_workloads - candidate.workloads
    pods = candidate.reader.unscheduled_pods(None, Selector(), LIST_LIMIT) if others else ()
    return blocker_for_unscheduled(pods, others, situation.policy, situation.now)


def _blocker_among(candidate: Candidate, namespace: str, selector: Selector) -> StartBlocker | None:
    """Return a blocker if one of the selected unscheduled Pods belongs to a workload that matters.

    Raise ListTooLongError if the selector matches too many Pods of other workloads to tell.
    """
    situation = candidate.situation
    workloads = candidate.workloads | situation.lane.last_workloads
    for most in (UNSCHEDULED_SAMPLE, LIST_LIMIT):
        pods = candidate.reader.unscheduled_pods(namespace, selector, most)
        blocker = blocker_for_unscheduled(pods, workloads, situation.policy, situation.now)
        if blocker is not None:
            return blocker
        if len(pods) < most:
            return None
    raise ListTooLongError(
        f"{LIST_LIMIT} or more unscheduled Pods in namespace {namespace} have the labels of one of"
        " these workloads, but belong to other workloads"
    )
