"""Checks that no Pod has been left outside its ReplicaSet, where it would never get a new release."""

from functools import partial

from hooks import names
from hooks.cluster.resources import PODS
from hooks.protocol.core import parse_pod_leniently
from hooks.rotation.cleanup.sweep import is_left_detached
from hooks.rotation.model.name_lists import format_name_list
from noderotation.doctor.installation import MAX_OBJECTS, ROTATION_CONTROLLER, Installation
from noderotation.doctor.results import Outcome, failed, passed


def check_detached_pods(installation: Installation) -> Outcome | None:
    """Return whether noderotation will give back each detached Pod, or None if there is no such Pod."""
    first = partial(installation.client.first, PODS.collection_path(), MAX_OBJECTS)
    listed = (pod for key in names.DETACHED_LABELS for pod in first(labels=key))
    pods = [pod for pod in map(parse_pod_leniently, listed) if pod.detached and not pod.deleting]
    if not pods:
        return None
    fix = "Run `noderotation sweep`, or install noderotation again."
    if installation.controllers[ROTATION_CONTROLLER] is not None:
        pools = list(installation.parsed_pools())
        pods = [pod for pod in pods if is_left_detached(pod, pools)]
        fix = (
            "Make sure that the hook server may patch Pods, and restart it: `kubectl rollout restart"
            f" -n {installation.namespace} deployment/noderotation-hooks`."
        )
    if not pods:
        return passed("Each detached Pod belongs to a move in progress, or awaits its replacement.")
    return failed(
        "These Pods are detached from their ReplicaSets, so no release replaces them:"
        f" {format_name_list([pod.key for pod in pods], 5)}.",
        fix,
    )
