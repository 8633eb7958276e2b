"""Finds the nodes that Karpenter has launched for a surge, and explains why they cannot take Pods."""

from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime, timedelta
from math import ceil
from typing import Final

from hooks.rotation.checks.may_move.rounds import forbids_old_instance_type, pods_for_successor
from hooks.rotation.checks.may_write.daemons import daemon_hazard
from hooks.rotation.checks.may_write.pre_delete import check_pods_fit, created_during_attempt
from hooks.rotation.health.verdict import Terms, judge, time_needed_to_start
from hooks.rotation.model.durations import ZERO, elapsed
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.successor.node_fit import AvoidReason, Host, capacity_failure
from hooks.rotation.successor.node_health import health_problem
from hooks.rotation.successor.pod_requests import reschedulable_pods, total_requests
from hooks.rotation.successor.taints import first_untolerated_taint, placeholder_tolerations
from hooks.rotation.successor.template_checks import ROUNDS_ADVICE

_MAX_NODES: Final = 5
_MAX_QUOTE_LENGTH: Final = 500
_TIME_TO_START: Final = timedelta(minutes=1)


def _possible_successors(obs: Observation, old: Claim) -> list[Claim]:
    """Return the few NodeClaims on which Karpenter most likely expects the placeholder Pod to run."""
    taken = {node.name for node in obs.all_nodes if node.marked}
    # Karpenter launches nothing for a Pod that fits on an uninitialized node, however old that node is.
    found = [
        claim
        for claim in obs.all_claims
        if (created_during_attempt(claim, old) or not claim.initialized)
        and not (claim.deleting or claim.node_name in taken or claim.name == old.name)
    ]
    found.sort(key=lambda c: (not created_during_attempt(c, old), c.initialized, c.created, c.name))
    return found[:_MAX_NODES]


def _recorded_successor(obs: Observation, old: Claim) -> list[Claim]:
    return [claim for claim in obs.all_claims if claim.name == old.surge_claim != old.name]


def _read_successors(obs: Observation, reader: Reader, old: Claim) -> Iterator[Claim]:
    """Yield the recorded successor, or else the possible ones, as the API server has them."""
    for cached in _recorded_successor(obs, old) or _possible_successors(obs, old):
        if new := reader.claim(cached.name):
            yield new


def is_node_launched_for(placeholder: Pod, obs: Observation, reader: Reader, old: Claim) -> bool:
    """Return whether Karpenter has launched a node that has room for the placeholder Pod."""
    for cached in _possible_successors(obs, old):
        claim = reader.claim(cached.name)
        # Until the DaemonSets have their Pods, the requests may seem to fit on the old instance type.
        if claim is not None and claim.instance_type != old.instance_type:
            pods = reader.pods_on(claim.node_name)
            host = Host(Node(claim.name, allocatable=claim.allocatable), pods)
            if capacity_failure((placeholder,), host) is None:
                return True
    return False


def has_launched_node(obs: Observation, old: Claim) -> bool:
    """Return whether Karpenter has launched any node during the attempt, or has one that is starting."""
    # A node that is lost, or that another rotation has taken, still shows that Karpenter can launch nodes.
    for claim in obs.all_claims:
        starting = not claim.initialized and not claim.deleting
        if claim.is_launched and (starting or created_during_attempt(claim, old)):
            return True
    return False


def explain_new_node(obs: Observation, reader: Reader, old: Claim) -> str:
    """Return why the node that should replace ``old`` cannot take Pods, or "" if that is not known."""
    with suppress(ReadError):
        for new in _read_successors(obs, reader, old):
            if problem := _problem_of(new, obs, reader, old):
                return problem
        if not _recorded_successor(obs, old) and not has_launched_node(obs, old):
            return _describe_smaller_nodes(obs, reader, old)
    return ""


def advise_more_time(obs: Observation, reader: Reader, old: Claim, timeout: timedelta) -> str:
    """Return which ``readyTimeout`` to set, if the new node is still starting and reports no error, or ""."""
    with suppress(ReadError):
        for new in _read_successors(obs, reader, old):
            if _is_starting(reader, old, new, obs.now):
                minutes = _minutes_needed(reader, old, new, timeout)
                return (
                    f"If new nodes only need longer to start, set surge.readyTimeout to {minutes}m"
                )
    return ""


def _is_starting(reader: Reader, old: Claim, new: Claim, now: datetime) -> bool:
    # An older node has had more time than the attempt.
    if new.launch_problem or not new.instance_type or not created_during_attempt(new, old):
        return False
    pods = reader.pods_on(new.node_name)
    unready = [pod for pod in pods if pod.is_daemon and not pod.ready]
    if any(judge(pod, now, Terms(ZERO)).sign.is_error for pod in unready):
        return False
    return bool(unready) or not new.initialized


def _minutes_needed(reader: Reader, old: Claim, new: Claim, timeout: timedelta) -> int:
    """Return a time limit with a margin, from the new node's boot and the old node's DaemonSet Pods."""
    node = reader.node(new.node_name)
    # Karpenter gives a node as long to join as the default limit.
    boot = max(timeout, DEFAULT_POLICY.ready_timeout)
    if node is not None and node.ready and node.ready_since is not None:
        boot = elapsed(new.created, node.ready_since)
    daemons = (pod for pod in reader.pods_on(old.node_name) if pod.is_daemon)
    slowest = max(map(time_needed_to_start, daemons), default=ZERO)
    # The old Pods may not show their start any more, so the limit at least doubles.
    needed = max((boot + slowest) * 1.5, 2 * timeout)
    return ceil(needed / timedelta(minutes=5)) * 5


def _describe_smaller_nodes(obs: Observation, reader: Reader, old: Claim) -> str:
    """Return why Karpenter may have launched nothing, if the old instance type is no longer allowed."""
    node = next((each for each in obs.nodes if each.name == old.node_name), None)
    if node is None or not forbids_old_instance_type(obs.pool, node):
        return ""
    requests = total_requests(reschedulable_pods(pods_for_successor(reader, old, node)))
    amounts = ", ".join(f"{name}: {format_quantity(requests[name])}" for name in sorted(requests))
    advice = "" if old.round_divisor > 1 else f", {ROUNDS_ADVICE}"
    return (
        f"The NodePool no longer allows the instance type {old.instance_type}, and Karpenter has launched"
        f" no other node for the requests of the Pods ({amounts}). If they fit on no instance type that"
        f" the NodePool allows, allow a larger one{advice}"
    )


def _problem_of(new: Claim, obs: Observation, reader: Reader, old: Claim) -> str:
    node = reader.node(new.node_name)
    if node is None:
        return _describe_missing_node(new)
    if not node.ready or node.unschedulable:
        return _describe_unready_node(node)
    old_node = reader.node(old.node_name)
    # A startup taint keeps the node uninitialized even if every Pod tolerates it.
    pods = reschedulable_pods(reader.pods_on(old.node_name)) if new.initialized else ()
    placeholder = Pod("", tolerations=placeholder_tolerations(obs.pool, node, pods))
    taints = [
        text for taint in node.taints if (text := first_untolerated_taint(placeholder, [taint]))
    ]
    if taints:
        return (
            f"The new Node {node.name} still has the taint {' and the taint '.join(taints)}. Check the"
            " agent that should remove the taint, such as a storage or network driver"
        )
    if problem := health_problem(node, old_node) or _describe_stuck_placeholder(obs, reader, node):
        return problem
    misfit = check_pods_fit(reader, obs.pool, old, node)
    # A full node may have been launched for other Pods.
    if misfit and misfit.cause is not AvoidReason.UNPREPARED and new.name != old.surge_claim:
        return ""
    found = daemon_hazard(reader, old, node), misfit
    return ". ".join(each.detail for each in found if each is not None)


def _describe_missing_node(new: Claim) -> str:
    if new.launch_problem:
        return (
            f"Karpenter could not launch the new NodeClaim {new.name}, and reports"
            f" {_quote(new.launch_problem)}"
        )
    return (
        f"The node of the new NodeClaim {new.name} has not joined the cluster. Check Karpenter's log"
        " and the machine's boot log"
    )


def _describe_unready_node(node: Node) -> str:
    if node.ready_problem:
        return f"The new Node {node.name} is not Ready, and reports {_quote(node.ready_problem)}"
    state = "cordoned" if node.ready else "not Ready"
    return f"The new Node {node.name} is {state}. Check the Node's conditions and Events"


def _describe_stuck_placeholder(obs: Observation, reader: Reader, node: Node) -> str:
    """Return what the kubelet says about a placeholder Pod that has not started on the Node, or ""."""
    pending = (pod for pod in obs.placeholders if pod.phase == "Pending")
    cached = next((pod for pod in pending if pod.node_name == node.name), None)
    # The request may be stale, and must not cause a Warning about a rotation that has gone well.
    pod = None if cached is None else reader.placeholder(cached.name)
    if pod is None or (pod.phase, pod.node_name) != ("Pending", node.name):
        return ""
    causes = [pod.problem]
    # The status of a Pod that gets no network or volume says only ContainerCreating.
    if pod.problem in {"", "ContainerCreating"}:
        with suppress(ReadError):
            causes += (
                f"{event.reason}: {event.message}"
                for event in reader.pod_events(pod.uid)
                if event.is_warning and event.reason != "FailedScheduling"
            )
    # Every Pod is in ContainerCreating for a moment, also if its node was slow to start.
    is_new = node.ready_since is not None and obs.now - node.ready_since < _TIME_TO_START
    if is_new and causes[-1] == "ContainerCreating":
        return ""
    return causes[-1] and (
        f"The new Node {node.name} is Ready, but the placeholder Pod has not started there. The"
        f" kubelet reports {_quote(causes[-1])}"
    )


def _quote(message: str) -> str:
    is_long = len(message) > _MAX_QUOTE_LENGTH
    return f'"{message[:_MAX_QUOTE_LENGTH]}..."' if is_long else f'"{message}"'
