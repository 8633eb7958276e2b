"""Describes what a move is waiting for, and why a workload's Pods could not be moved."""

from collections.abc import Container, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final

from hooks.rotation.health.recovery import quote_cause
from hooks.rotation.model.durations import format_go_duration
from hooks.rotation.model.eviction import read_refusals
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.verdicts import Cause, Sign
from hooks.rotation.move.progress import Progress
from hooks.rotation.move.terms import seconds, time_waited
from hooks.rotation.policy.waits import Scope, Wait
from hooks.rotation.state.halt import name_image

_MAX_DENIAL_LENGTH: Final = 300
EVIDENCE_OF_RETURNS: Final = {
    Cause.REVISION: "moved Pods have failed only on the new nodes",
    Cause.SURROUNDINGS: "several workloads got no image or no node when they were moved",
    Cause.UNKNOWN: "several workloads have failed when they were moved",
}
"""Why returns concern the whole NodePool, as clauses that follow "because"."""


def describe_wait(workloads: Sequence[Progress]) -> str:
    """Return what the move has been waiting for the longest, as words that follow "waiting for"."""
    waiting = [each for each in workloads if each.record.since is not None]
    waiting.sort(key=lambda each: (not each.outstanding, each.record.since))
    first = next(iter(waiting or workloads))
    title = first.record.workload.title
    if not first.outstanding:
        return f"the eviction of Pod {first.to_move[0].key} of {title}"
    if not first.unhealthy:
        return f"{title} to replace its Pod"
    verdict = min(first.unhealthy, key=lambda each: not each.is_failing)
    return f"Pod {verdict.pod.key} of {title} to become Ready ({verdict.state}: {verdict.sign})"


def describe_outages(workloads: Sequence[Progress], now: datetime) -> str:
    """Return a sentence about the workloads that are down as a move goes back, or "". It stays true."""
    down = [each.record for each in workloads if each.missing and each.is_down]
    if not down:
        return ""
    titles = format_name_list([each.workload.title for each in down], 3)
    minutes = round(max(time_waited(each, now) for each in down).total_seconds() / 60)
    lasted = f", after about {minutes} minutes without a healthy Pod" if minutes > 1 else ""
    return f"{titles} {'were' if down[1:] else 'was'} down when the move went back{lasted}."


def describe_failure(
    reader: Reader, late: Sequence[Progress], new_image: str, stranded: str
) -> str:
    """Return sentences that name the first of the late workloads, and that quote the cause.

    ``new_image`` is the successor's machine image, if that differs from the old node's. ``stranded`` is the
    result of :func:`describe_stranded_pod`.
    """
    first = late[0]
    workload = first.record.workload
    if first.stuck:
        stuck = first.stuck[0]
        return (
            f"{workload.title} cannot replace Pod {stuck.key}, which is stuck in Terminating on Node"
            f" {stuck.node_name}. Once its containers have stopped, remove the Pod with"
            f" `kubectl delete pod -n {stuck.namespace} {stuck.name} --force`."
        )
    waited = format_go_duration(seconds(first.record.failed_after))
    pods = [each.pod for each in first.returnable]
    hosts = [pod.node_name for pod in pods if pod.node_name]
    where = f" on Node {hosts[0]}" if hosts else ""
    sentences = [f"The new Pod of {workload.title} was not Ready{where} after {waited}."]
    if first.record.sign is Sign.RELAPSED:
        sentences = [f"The new Pod of {workload.title} did not stay Ready{where}."]
    if new_image and first.record.points_to in {Cause.REVISION, Cause.UNKNOWN}:
        sentences.append(f"The successor has the new image {new_image}.")
    # A command comes before the quote, because a long message is cut.
    if stranded:
        sentences.append(stranded)
    if cause := quote_cause(reader, workload, pods):
        sentences.append(f"{cause}.")
    is_waiting = first.record.sign in {Sign.NOT_READY, Sign.NOT_RUNNING, Sign.UNSCHEDULED}
    if not first.missing and is_waiting:
        sentences.append(
            "If its Pods cannot overlap, the strategy Recreate lets the old Pod stop first."
        )
    if len(late) > 1:
        sentences.append(f"In all, {len(late)} workloads were late.")
    return " ".join(sentences)


def describe_stranded_pod(
    reader: Reader, late: Sequence[Progress], detachable: Container[str]
) -> str:
    """Return sentences with the command for a failed Pod that its PDB keeps from going back, or ""."""
    for pod in (verdict.pod for each in late if each.missing for verdict in each.returnable):
        budgets = read_refusals(reader, pod)
        if budgets and pod.key not in detachable:
            return (
                f"PodDisruptionBudget {budgets[0].name} keeps Pod {pod.key} from going back. Delete the"
                f" Pod with `kubectl delete pod -n {pod.namespace} {pod.name}`, and set"
                " unhealthyPodEvictionPolicy: AlwaysAllow."
            )
    return ""


def describe_given_up(reader: Reader, workload: Progress) -> str:
    """Return a clause about a workload whose new Pod would do no better on the old node."""
    record = workload.record
    pods = [each.pod for each in workload.unhealthy]
    what = f"{record.workload.title} needs long to become Ready on any node"
    if workload.is_shared and workload.returnable:
        what = f"a Pod of {record.workload.title} that this move has not evicted is not Ready"
    elif not record.is_slow_anywhere:
        what = f"a new version of {record.workload.title} is not Ready"
    cause = quote_cause(reader, record.workload, pods) or "Check the workload"
    return f"{what}, and its other Pods must wait for that. {cause}"


def describe_refusal(reader: Reader, workload: Progress, waited: str, kept: Container[str]) -> str:
    """Return a clause that names a Pod that could not be evicted, followed by the cause if that is known."""
    pod = workload.to_move[0]
    refused = f"Pod {pod.key} could not be evicted within {waited}"
    if pod.key in kept:
        return f"{refused}. The Pod's database has not failed over"
    if workload.is_restarted:
        cause = (
            quote_cause(reader, workload.record.workload, ()) or "Check the Deployment's rollout"
        )
        return f"{refused}. The graceful drain could not start a second Pod. {cause}"
    budgets = read_refusals(reader, pod)
    if budgets:
        return f"{refused}. PodDisruptionBudget {budgets[0].name} allows no disruption"
    if workload.ready < workload.size:
        title = workload.record.workload.title
        return f"{refused}. {title} has only {workload.ready} of {workload.size} Pods Ready"
    with suppress(ReadError):
        if denial := reader.briefly().eviction_denial(pod):
            return f'{refused}. The API server responds "{denial[:_MAX_DENIAL_LENGTH]}"'
    return f"{refused}. Check whether an admission webhook denies the eviction"


def describe_next_attempt(wait: Wait) -> str:
    """Return sentences that say why a node waits for its next attempt."""
    if wait.scope is Scope.ATTEMPT:
        return "The node waits after a failed attempt."
    latest = wait.returns[-1]
    if wait.scope is Scope.NODE:
        return f"The move of this node's Pods went back. {latest.cause}"
    if wait.scope is Scope.WORKLOAD:
        return f"A workload on this node failed when it was moved off another node. {latest.cause}"
    evidence = EVIDENCE_OF_RETURNS[wait.points_to]
    if wait.scope is Scope.NODEPOOL:
        return f"The node waits for a later window, because {evidence}."
    return (
        f"The node waits for another image or template, because {evidence}."
        f" The new image is {name_image(latest.revision)}. {latest.cause}"
    )


def return_advice(pool: str) -> str:
    """Return what the user can do after a move in the NodePool has gone back, without the final period."""
    return (
        "Fix the cause. noderotation tries again by itself, and sooner if the workload starts a Pod"
        f" elsewhere. To skip the wait, run `noderotation resume {pool}`"
    )
