"""Checks that the DaemonSets that work on the old node also work on the successor."""

from __future__ import annotations

from hooks.rotation.checks.drain_blockers import join_for_event
from hooks.rotation.checks.hazards import Hazard, health_unknown
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.successor.pod_constraints import daemon_runs_on


def daemon_hazard(reader: Reader, old_node: str, host: Node) -> Hazard | None:
    """Return a hazard if a DaemonSet is Ready on the old node but not on the new Node ``host``, else None."""
    working = {_owner(pod): pod for pod in reader.pods_on(old_node) if pod.is_daemon and pod.ready}
    on_host = [pod for pod in reader.pods_on(host.name) if pod.is_daemon] if working else []
    present, ready = set(map(_owner, on_host)), {_owner(pod) for pod in on_host if pod.ready}
    try:
        failing = [
            f"{pod.controller_kind} {pod.namespace}/{pod.controller_name}"
            for owner, pod in sorted(working.items())
            if owner not in ready and (owner in present or _belongs_on(reader, pod, host))
        ]
    except ReadTimeoutError:
        raise
    except ReadError as error:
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


def _belongs_on(reader: Reader, pod: Pod, host: Node) -> bool:
    """Return whether the DaemonSet of ``pod`` should run a Pod on the Node ``host``."""
    # The Pod's own node affinity names its node, so the DaemonSet's template has to be read.
    is_daemon_set = pod.controller_kind == "DaemonSet"
    template = reader.daemon_set(pod.namespace, pod.controller_name) if is_daemon_set else None
    return template is not None and daemon_runs_on(template, host, host.taints)
