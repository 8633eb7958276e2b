"""Checks that the DaemonSets that work on the old node also work on the successor."""

from typing import Final

from hooks.rotation.checks.may_move.drain_blockers import join_for_event
from hooks.rotation.checks.may_move.hazards import Hazard, health_unknown
from hooks.rotation.health.controllers import REVISION_HASH_LABEL, ready_pods_to_move, version_of
from hooks.rotation.health.revisions import revision_of
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import (
    ListTooLongError,
    Reader,
    ReadFailure,
)
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.pod_constraints import daemon_runs_on

_MAX_NODES_TO_READ: Final = 20


def daemon_hazard(reader: Reader, claim: Claim, host: Node) -> Hazard | None:
    """Return a hazard if a DaemonSet is Ready on the old node but not on the new Node ``host``, else None."""
    old_node = claim.node_name
    daemons = (pod for pod in reader.pods_on(old_node) if pod.is_daemon and not pod.is_node_helper)
    working = {_owner(pod): pod for pod in daemons if pod.ready}
    on_host = [pod for pod in reader.pods_on(host.name) if pod.is_daemon] if working else []
    present = {_owner(pod): pod for pod in sorted(on_host, key=lambda pod: pod.ready)}
    try:
        failing = [
            f"{pod.controller_kind} {pod.namespace}/{pod.controller_name}"
            for owner, pod in sorted(working.items())
            if (
                _fails_there(reader, claim, pod, present[owner], host)
                if owner in present
                else _belongs_on(reader, pod, host)
            )
        ]
    except ReadFailure as error:
        unknown = health_unknown(f"the DaemonSets on Node {host.name}", error)
        return Hazard(unknown.reason, f"{unknown.detail}. {unknown.reason.traits.event_advice}")
    if not failing:
        return None
    detail = (
        f"The Pod of {join_for_event(failing)} is Ready on Node {old_node}, but not on the new "
        f"Node {host.name}. Check the Events and logs of the DaemonSet's Pod on the new Node"
    )
    return Hazard(Reason.DAEMON_SET_NOT_READY, detail)


def _owner(pod: Pod) -> tuple[str, str, str]:
    return pod.namespace, pod.controller_kind, pod.controller_name


def _fails_there(reader: Reader, claim: Claim, old: Pod, new: Pod, host: Node) -> bool:
    """Return whether the Pod ``new`` is not Ready, and its DaemonSet's rollout does not explain that."""
    version = version_of(new)
    if new.ready or version is None or version == version_of(old):
        return not new.ready
    try:
        pods = reader.active_pods(new.namespace, Selector(((REVISION_HASH_LABEL, version),)))
    except ListTooLongError:
        return True

    def is_old(name: str) -> bool:
        revision = revision_of(reader, reader.node(name))
        if revision == claim.revision or revision != revision_of(reader, host):
            return True
        # Once the node with the stuck Pod has been rotated, the rollout is stuck on that node's successor.
        return bool(ready_pods_to_move(reader.pods_on(name)))

    siblings = [pod for pod in pods if _owner(pod) == _owner(new)]
    if any(pod.ready for pod in siblings):
        return True
    nodes = sorted({pod.node_name for pod in siblings} - {"", host.name})
    return not any(map(is_old, nodes[:_MAX_NODES_TO_READ]))


def _belongs_on(reader: Reader, pod: Pod, host: Node) -> bool:
    """Return whether the DaemonSet of ``pod`` should run a Pod on the Node ``host``."""
    # The Pod's own node affinity names its node, so the DaemonSet's template has to be read.
    is_daemon_set = pod.controller_kind == "DaemonSet"
    template = reader.daemon_set(pod.namespace, pod.controller_name) if is_daemon_set else None
    return template is not None and daemon_runs_on(template, host, host.taints)
