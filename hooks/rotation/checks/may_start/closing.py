"""Decides whether a NodePool may have closed Nodes, and whether one Node may be closed.

Closing a Node takes capacity from the NodePool. That is only right if the Node will be rotated once its Jobs
have finished, and if the Pods that are kept off the Node can run elsewhere.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.hazards import (
    Hazard,
    blocking_hazard,
    find_hazards,
    job_hazards,
    queued_for,
)
from hooks.rotation.checks.may_move.jobs import awaited_pods, is_awaited
from hooks.rotation.checks.may_start import start
from hooks.rotation.checks.may_start.candidate import Candidate, Situation
from hooks.rotation.checks.may_start.retries import node_may_be_tried_again
from hooks.rotation.checks.may_start.workload_checks import workloads_not_reserved
from hooks.rotation.model.closing import ClosingCheck
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Taint
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.reader import CachingReader, Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.last_chance import last_chances
from hooks.rotation.state.closed_nodes import closed_since
from hooks.rotation.state.halt import halt_of
from hooks.rotation.successor.node_fit import term_matches_pod
from hooks.rotation.successor.nodepool_limits import has_no_room_for
from hooks.rotation.successor.pod_constraints import daemon_runs_on
from hooks.rotation.successor.pod_requests import PodSkipReason, is_disrupted, pod_skip_reason
from hooks.rotation.successor.taints import first_untolerated_taint

AT_LIMITS: Final = "the NodePool's spec.limits do not allow another node of this size"
MIN_CLOSED_TIME: Final = timedelta(minutes=5)
"""How long a Node stays closed before an unhealthy workload reopens it, because health can flicker."""
_MAX_PENDING_PODS: Final = 100
_TAINT: Final = (Taint(names.CLOSED, "NoSchedule"),)
_STOPPING_CHECKS: Final = tuple(check for check in start.POOL_CHECKS if check.reopens)


def pool_obstacle(situation: Situation) -> str:
    """Return why all Nodes of the NodePool must be open, or "" if Nodes may be closed."""
    pool = situation.pool
    if pool.deleting:
        return "the NodePool is being deleted"
    # The lane of `rotate --now` passes the check of the halt, which still applies to all other nodes.
    if halt_of(pool, situation.policy) is not None:
        return f"no rotation can start in the NodePool ({Reason.HALTED})"
    blocker = start.first_blocker(situation, _STOPPING_CHECKS)
    if blocker is not None:
        return f"no rotation can start in the NodePool ({blocker.reason})"
    return "" if can_add_nodes(pool) else "Karpenter cannot add a node to the NodePool"


def can_add_nodes(pool: Pool) -> bool:
    """Return whether Karpenter provisions nodes for Pending Pods in the NodePool, within its limits."""
    return not (pool.static or pool.not_ready or pool.not_registering)


def can_spare_node(candidate: Candidate) -> bool:
    """Return whether the Pods that closing would keep off the candidate's Node could run elsewhere."""
    pool = candidate.situation.pool
    if not can_add_nodes(pool) or has_no_room_for(pool, candidate.node):
        return False
    return not _stranded_pod(candidate)


def check_node(candidate: Candidate, jobs: Jobs) -> ClosingCheck:
    """Read the candidate's Node and Pods, and return whether the Node may be closed and needs to be."""
    node = candidate.node
    name = candidate.claim.name
    if has_no_room_for(candidate.situation.pool, node):
        return ClosingCheck(AT_LIMITS)
    now = candidate.situation.now
    rest = replace(candidate, reader=_WithoutAwaitedPods(candidate.reader, jobs, now))
    is_rotating = candidate.situation.pool.lane_of(name).anchor == name
    obstacle = "" if is_rotating else _rotation_obstacle(rest, jobs)
    if obstacle:
        return ClosingCheck(obstacle)
    since = _busy_since(candidate, jobs)
    needs_closing = node.closed or since is not None
    obstacle = (_stranded_pod(rest) or stranded_follower(candidate, jobs)) if needs_closing else ""
    return ClosingCheck(obstacle, since)


class _WithoutAwaitedPods(CachingReader):
    """A reader that shows each Node as it will be when its Jobs have finished."""

    def __init__(self, reader: Reader, jobs: Jobs, now: datetime) -> None:
        super().__init__(reader)
        self.pods_on = partial(_other_pods, reader, jobs, now)


def _other_pods(reader: Reader, jobs: Jobs, now: datetime, node: str) -> tuple[Pod, ...]:
    return tuple(pod for pod in reader.pods_on(node) if not is_awaited(jobs, pod, now))


def _rotation_obstacle(candidate: Candidate, jobs: Jobs) -> str:
    """Return why the node would be skipped even without its Jobs, or "" if it would be rotated."""
    node = candidate.node
    obs = candidate.situation.obs
    blocker = start.first_blocker(candidate, start.NODE_CHECKS)
    if blocker is not None:
        return f"its rotation cannot start ({blocker.counted_as})"
    if candidate.claim.pre_pull and node_may_be_tried_again(candidate.situation, candidate.claim):
        # A missing image fails every attempt, so the Node would keep the other Nodes from being closed.
        return "the node's pre-pull has failed, and its rotation is in its backoff"
    has_placeholder = any(pod.node_name == node.name for pod in obs.placeholders)
    if has_placeholder or (node.surge_for not in {None, candidate.claim.name} and not node.avoided):
        return "the node replaces another node"
    return _workload_obstacle(candidate, jobs)


def _workload_obstacle(candidate: Candidate, jobs: Jobs) -> str:
    """Return why the health of its workloads would get the node skipped, or ""."""
    obs = candidate.situation.obs
    safety = candidate.situation.policy.safety
    since = closed_since(candidate.node)
    soon = add_clamped(obs.now, jobs.close_before)
    if since is not None:
        if obs.now - since < MIN_CLOSED_TIME:
            return ""
        # Between two windows, the health of a workload says little about the next window.
        if candidate.situation.timetable.calendar.first_open(obs.now) > soon:
            return ""
    hazards = find_hazards(
        candidate.reader, safety, candidate.claim, obs.now, moves_first=candidate.moves_first
    )
    policy = candidate.situation.policy
    forced = bool(hazards) and _nears_last_chance(candidate, jobs, hazards)
    hazard = blocking_hazard(hazards, policy, candidate.claim, soon, last_chance=forced)
    # Another rotation exhausts the PodDisruptionBudgets of its workloads only until the Pods have moved.
    if hazard is None or (since is not None and workloads_not_reserved(candidate)):
        return ""
    return f"its rotation cannot start ({hazard.reason})"


def _nears_last_chance(candidate: Candidate, jobs: Jobs, hazards: Sequence[Hazard]) -> bool:
    """Return whether the node will be rotated within ``closeBefore``, in spite of the hazards."""
    policy = candidate.situation.policy
    now = candidate.situation.now
    begins = last_chances(
        policy, (queued_for(policy, candidate.claim, hazards, now),), now
    ).values()
    soon = add_clamped(now, jobs.close_before)
    return any(at <= soon for at in begins)


def _busy_since(candidate: Candidate, jobs: Jobs) -> datetime | None:
    """Return when the Node's oldest awaited Pod started, or None if closing would keep no such Pod away."""
    node = candidate.node
    now = candidate.situation.now
    pods = awaited_pods(jobs, candidate.reader.pods_on(node.name), now)
    kept_away = [pod for pod in pods if first_untolerated_taint(pod, _TAINT)]
    if not pods or (not node.closed and (node.unschedulable or not kept_away)):
        return None
    hazards = job_hazards(candidate.reader, candidate.situation.policy, candidate.claim, now)
    if _nears_last_chance(candidate, jobs, hazards):
        # The node does not wait for its long Jobs any more. Closing it still saves the short ones.
        return now
    if len(kept_away) < len(pods):
        # Pods that tolerate the taint can keep arriving, so they count like one Pod that never ends.
        return candidate.claim.created
    return min(now, *(pod.started for pod in pods))


def _stranded_pod(candidate: Candidate) -> str:
    """Return a clause that names a Pod that can only run on this Node and needs it open, or ""."""
    node = candidate.node
    for pod in candidate.pods:
        if _is_tied_to_node(pod) and first_untolerated_taint(pod, _TAINT):
            return f"Pod {pod.key} can only run on this node"
    present = {(pod.namespace, pod.controller_name) for pod in candidate.pods if pod.is_daemon}
    other_taints = [taint for taint in node.taints if taint.key != names.CLOSED]
    # A rolling update deletes a DaemonSet's Pod from a closed Node, but cannot create the new Pod there.
    for template in candidate.reader.daemon_sets():
        if (
            (template.namespace, template.controller_name) not in present
            and first_untolerated_taint(template, _TAINT)
            and daemon_runs_on(template, node, other_taints)
        ):
            return f"DaemonSet {template.key} needs to start its Pod on the node"
    return ""


def stranded_follower(candidate: Candidate, jobs: Jobs) -> str:
    """Return a clause that names a Pod that must run beside a Pod of this Node, or "".

    The steps of a pipeline can be tied to one node in this way. The next step would stay Pending.
    """
    here = [pod for pod in candidate.pods if is_disrupted(pod)]
    pending = candidate.reader.unscheduled_pods(None, Selector(), _MAX_PENDING_PODS)
    for pod in (*awaited_pods(jobs, here, candidate.situation.now), *pending):
        terms = (term for term in pod.affinity if term.topology_key == names.HOSTNAME_LABEL)
        follows = any(term_matches_pod(term, other) for term in terms for other in here)
        if follows and first_untolerated_taint(pod, _TAINT):
            return f"the required Pod affinity of Pod {pod.key} ties it to this node"
    return ""


def _is_tied_to_node(pod: Pod) -> bool:
    """Return whether a replacement for the Pod would need the same Node, such as for a local volume."""
    reason = pod_skip_reason(pod)
    terms = (term for each in pod.volumes if not each.ephemeral for term in each.node_terms or ())
    is_local = any(rule.key == names.HOSTNAME_LABEL for term in terms for rule in term)
    return reason is PodSkipReason.NODE_PINNED or (reason is None and is_local)
