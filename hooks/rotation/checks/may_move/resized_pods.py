"""Gives Pods that were shrunk in place the size that their replacements will have."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final

from hooks.rotation.health.controllers import workload_of
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Container, Pod
from hooks.rotation.model.quantity import Resources
from hooks.rotation.model.reader import Reader, ReadFailure
from hooks.rotation.successor.pod_requests import max_resources, pod_skip_reason

_KUBELET_WITHOUT_RESIZE: Final = re.compile(r"v1\.([12]\d|3[0-2])\.")


def with_template_sizes(reader: Reader, node: Node, pods: Iterable[Pod]) -> tuple[Pod, ...]:
    """Return the Node's Pods, of which each that will move requests at least what its template does."""
    # A Pod that was never resized can be smaller than its template too, because an admission webhook has
    # changed it. That webhook will also change the replacement, so the template would reserve too much.
    if _KUBELET_WITHOUT_RESIZE.match(node.kubelet_version):
        return tuple(pods)
    return tuple(_enlarged_pod(pod, _read_template(reader, pod)) for pod in pods)


def _read_template(reader: Reader, pod: Pod) -> Mapping[str, Resources]:
    """Return the requests of the Pod's template, or nothing if they are unknown or do not matter."""
    workload = workload_of(pod)
    if workload is None or not pod.has_builtin_controller:
        return {}
    if not pod.may_be_resized or pod_skip_reason(pod) is not None:
        return {}
    # The Deployment is read anyway, for its health. Any other owner of a ReplicaSet is never read.
    if workload.kind == "Deployment":
        kind, name = workload.kind, workload.name
    else:
        kind, name = pod.controller_kind, pod.controller_name
    try:
        controller = reader.controller(pod.namespace, kind, name)
    except ReadFailure:
        return {}
    return {} if controller is None else controller.template_requests


def _enlarged_pod(pod: Pod, template: Mapping[str, Resources]) -> Pod:
    if not template:
        return pod
    return replace(
        pod,
        containers=tuple(_enlarged(each, template) for each in pod.containers),
        init_containers=tuple(_enlarged(each, template) for each in pod.init_containers),
        pod_requests=max_resources(pod.pod_requests, template.get("", {})),
    )


def _enlarged(container: Container, template: Mapping[str, Resources]) -> Container:
    wanted = template.get(container.name, {})
    requests = max_resources({**container.limits, **container.requests}, wanted)
    granted = container.granted and max_resources(container.granted, wanted)
    return replace(container, requests=requests, granted=granted)
