"""Finds the controller of a Pod, and counts how many of that controller's Pods are Ready."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from hooks import names
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.records import Workload
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.pod_requests import reschedulable_pods

MAX_COUNTED_PODS: Final = 50
"""The number of replicas above which the controller's status is used instead of a list of its Pods."""
REVISION_HASH_LABEL: Final = "controller-revision-hash"
_VERSION_LABELS: Final = (names.POD_TEMPLATE_HASH_LABEL, REVISION_HASH_LABEL)
APP_LABELS: Final = (names.APP_NAME_LABEL, names.APP_INSTANCE_LABEL)


@dataclass(frozen=True, slots=True)
class Health:
    """The number of Pods that a workload wants, and the numbers that are and are not Ready."""

    wanted: int | None
    """The desired number of Pods, or None for a custom controller, whose object is not read."""
    ready: int = 0
    unready: int = 0
    """The number of Pods that exist and are not Ready. Terminating Pods do not count."""
    pods: Sequence[Pod] = field(default=(), compare=False)
    """The Pods that were counted. This is empty if the numbers come from the controller's status."""

    @property
    def size(self) -> int:
        """The desired number of Pods, or the number of existing Pods if the desired number is unknown."""
        return self.ready + self.unready if self.wanted is None else self.wanted


def workload_of(pod: Pod) -> Workload | None:
    """Return the controller that recreates the Pod, or None for a Pod without a controller.

    The Pods of all ReplicaSets of a Deployment belong to that Deployment.
    """
    kind = pod.controller_kind
    name = pod.controller_name
    if not kind:
        return None
    if not pod.has_builtin_controller:
        labels = identifying_labels(pod)
        return Workload(pod.namespace, kind, name, labels=labels, finite=pod.runs_to_completion)
    suffix = f"-{pod.labels.get(names.POD_TEMPLATE_HASH_LABEL)}"
    if kind == "ReplicaSet" and name.endswith(suffix):
        kind = "Deployment"
        name = name.removesuffix(suffix)
    return Workload(pod.namespace, kind, name, finite=kind == "Job")


def identifying_labels(pod: Pod) -> tuple[tuple[str, str], ...]:
    """Return labels that all Pods of the Pod's controller can be expected to have."""
    # Most operators label their Pods with the name of the custom resource, as in `cnpg.io/cluster: db`.
    named = [key for key, value in pod.labels.items() if value == pod.controller_name]
    keys = sorted(named)[:1] or [key for key in (*APP_LABELS, names.APP_LABEL) if key in pod.labels]
    return tuple((key, pod.labels[key]) for key in keys)


def workloads_of_pods(pods: Iterable[Pod]) -> list[Workload]:
    """Return the controllers of the given Pods, each once and sorted."""
    found = {each.identity: each for pod in pods if (each := workload_of(pod)) is not None}
    return [found[identity] for identity in sorted(found)]


def version_of(pod: Pod) -> str | None:
    """Return the hash of the template from which the Pod was created, or None if it has no such label."""
    return next((pod.labels[key] for key in _VERSION_LABELS if key in pod.labels), None)


def belongs_to(pod: Pod, workload: Workload) -> bool:
    """Return whether ``workload`` is the Pod's controller."""
    own = workload_of(pod)
    return own is not None and own.identity == workload.identity


def ready_pods_to_move(pods: Iterable[Pod]) -> list[Pod]:
    """Return those of a node's Pods that are Ready now and must be scheduled elsewhere after a drain."""
    return [pod for pod in reschedulable_pods(pods) if pod.ready]


def selector_of(reader: Reader, workload: Workload) -> Selector | None:
    """Return a selector that matches all Pods of the workload, or None if the workload has been deleted."""
    if workload.labels is not None:
        return Selector(workload.labels)
    controller = reader.controller(*workload.identity)
    return None if controller is None else controller.selector


def read_pods(reader: Reader, workload: Workload) -> list[Pod]:
    """Return the workload's Pods that have neither finished nor begun to terminate."""
    selector = selector_of(reader, workload)
    pods = () if selector is None else reader.active_pods(workload.namespace, selector)
    return [pod for pod in pods if not pod.deleting and belongs_to(pod, workload)]


def read_health(reader: Reader, workload: Workload) -> Health:
    """Return how many Pods the workload wants and has. A workload that has been deleted wants none."""
    if workload.labels is not None:
        return _count(None, read_pods(reader, workload))
    controller = reader.controller(*workload.identity)
    if controller is None:
        return Health(0)
    # The Pods are the better source, because a status can be out of date. For a large workload a list of
    # all Pods would cost too much, and one Pod matters little.
    if controller.wanted <= MAX_COUNTED_PODS:
        with suppress(ListTooLongError):
            return _count(controller.wanted, read_pods(reader, workload))
    return Health(controller.wanted, controller.ready, controller.unready)


def _count(wanted: int | None, pods: list[Pod]) -> Health:
    ready = sum(pod.ready for pod in pods)
    return Health(wanted, ready, len(pods) - ready, pods)
