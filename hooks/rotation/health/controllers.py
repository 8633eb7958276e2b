"""Finds the controller of a Pod, and counts how many of that controller's Pods are Ready."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Final, NamedTuple

from hooks import names
from hooks.rotation.model.pods import Controller, Owner, Pod, once_per_pod
from hooks.rotation.model.reader import LIST_LIMIT, ListTooLongError, Reader
from hooks.rotation.model.records import Workload
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.pod_requests import reschedulable_pods

MAX_COUNTED_PODS: Final = 50
"""The number of replicas above which the controller's status is used instead of a list of its Pods."""
REVISION_HASH_LABEL: Final = "controller-revision-hash"
ROLLOUT_HASH_LABEL: Final = "rollouts-pod-template-hash"
"""The label by which an Argo Rollout tells its ReplicaSets apart."""
_VERSION_LABELS: Final = (ROLLOUT_HASH_LABEL, names.POD_TEMPLATE_HASH_LABEL, REVISION_HASH_LABEL)
APP_LABELS: Final = (names.APP_NAME_LABEL, names.APP_INSTANCE_LABEL)
_OWN_APPS: Final = frozenset({*names.METACONTROLLER_APP_NAMES, "noderotation"})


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


class _Family(NamedTuple):
    """The ReplicaSets of an owner whose own object is not read, such as an Argo Rollout."""

    owner: Owner
    selector: Selector
    replica_set: str
    """The name of the ReplicaSet through which the owner was found."""


@once_per_pod
def workload_of(pod: Pod) -> Workload | None:
    """Return the controller that recreates the Pod, or None for a Pod without a controller.

    The Pods of a Deployment's or an Argo Rollout's ReplicaSets belong to that owner. A Pod does not show
    any other owner of its ReplicaSet, so :func:`read_pods` and :func:`read_health` look that one up.
    """
    kind = pod.controller_kind
    name = pod.controller_name
    if not kind:
        return None
    if not pod.has_builtin_controller:
        labels = identifying_labels(pod)
        return Workload(pod.namespace, kind, name, labels=labels, finite=pod.runs_to_completion)
    version = pod.labels.get(ROLLOUT_HASH_LABEL, "")
    if kind == "ReplicaSet" and name.endswith(f"-{version}"):
        name = name.removesuffix(f"-{version}")
        labels = (*_labels_naming(pod.labels, name), (ROLLOUT_HASH_LABEL, version))
        return Workload(pod.namespace, "Rollout", name, labels=labels)
    suffix = f"-{pod.labels.get(names.POD_TEMPLATE_HASH_LABEL)}"
    if kind == "ReplicaSet" and name.endswith(suffix):
        kind = "Deployment"
        name = name.removesuffix(suffix)
    return Workload(pod.namespace, kind, name, finite=kind == "Job")


def identifying_labels(pod: Pod) -> tuple[tuple[str, str], ...]:
    """Return labels that all Pods of the Pod's controller can be expected to have."""
    return _labels_naming(pod.labels, pod.controller_name)


def _labels_naming(labels: Mapping[str, str], name: str) -> tuple[tuple[str, str], ...]:
    # Most operators label their Pods with the name of the custom resource, as in `cnpg.io/cluster: db`.
    named = [key for key, value in labels.items() if value == name]
    keys = sorted(named)[:1] or [key for key in (*APP_LABELS, names.APP_LABEL) if key in labels]
    return tuple((key, labels[key]) for key in keys)


def workloads_of_pods(pods: Iterable[Pod]) -> list[Workload]:
    """Return the controllers of the given Pods, each once and sorted."""
    found = {each.identity: each for pod in pods if (each := workload_of(pod)) is not None}
    return [found[identity] for identity in sorted(found)]


def read_workloads(reader: Reader, pods: Iterable[Pod]) -> list[Workload]:
    """Return :func:`workloads_of_pods`, with only one entry for all ReplicaSets of the same owner."""
    found: dict[str, Workload] = {}
    for pod in pods:
        for guess in workloads_of_pods((pod,)):
            workload = guess
            # Other owners of ReplicaSets may copy the label and the names that a Deployment uses.
            if guess.kind == "Deployment" and reader.controller(*guess.identity) is None:
                workload = Workload(pod.namespace, pod.controller_kind, pod.controller_name)
            found.setdefault(read_title(reader, workload), workload)
    return sorted(found.values(), key=lambda workload: workload.identity)


def read_title(reader: Reader, workload: Workload) -> str:
    """Return the workload's title, or for a ReplicaSet that has an owner, the owner's title."""
    family = _family_of(reader, workload)
    return workload.title if family is None else Workload(workload.namespace, *family.owner).title


def version_of(pod: Pod) -> str | None:
    """Return the hash of the template from which the Pod was created, or None if it has no such label."""
    return next((pod.labels[key] for key in _VERSION_LABELS if key in pod.labels), None)


def belongs_to(pod: Pod, workload: Workload) -> bool:
    """Return whether ``workload`` is the Pod's controller."""
    # The records of release 0.4.0 name the ReplicaSets of an Argo Rollout.
    if (pod.namespace, pod.controller_kind, pod.controller_name) == workload.identity:
        return True
    own = workload_of(pod)
    return own is not None and own.identity == workload.identity


def members_on(reader: Reader, workload: Workload, node: str) -> list[Pod]:
    """Return the workload's Pods on the named Node, including those that have finished or are terminating."""
    return [pod for pod in reader.pods_on(node) if belongs_to(pod, workload)]


def is_restarted(reader: Reader, workload: Workload, pods: Iterable[Pod]) -> bool:
    """Return whether the graceful drain is replacing one of the workload's ``pods`` with a rollout."""
    deployment = reader.controller(*workload.identity) if workload.kind == "Deployment" else None
    return deployment is not None and any(pod.uid == deployment.replaced_pod for pod in pods)


@once_per_pod
def runs_rotations(pod: Pod) -> bool:
    """Return whether the Pod belongs to Metacontroller or to noderotation."""
    workload = workload_of(pod)
    return workload is not None and pod.labels.get(names.APP_NAME_LABEL, workload.name) in _OWN_APPS


def ready_pods_to_move(pods: Iterable[Pod]) -> list[Pod]:
    """Return those of a node's Pods that are Ready now and must be scheduled elsewhere after a drain."""
    return [pod for pod in reschedulable_pods(pods) if pod.ready]


def _family_of(reader: Reader, workload: Workload) -> _Family | None:
    """Return the owner of the workload's ReplicaSets, unless that is a Deployment or there is none."""
    labels = dict(workload.labels or ())
    if version := labels.pop(ROLLOUT_HASH_LABEL, None):
        owner = Owner(workload.kind, workload.name)
        return _Family(owner, Selector(tuple(labels.items())), f"{workload.name}-{version}")
    if workload.kind != "ReplicaSet":
        return None
    controller = controller_of(reader, workload)
    if controller is None or controller.owner is None or controller.selector is None:
        return None
    shared = _labels_naming(dict(controller.selector.match_labels), controller.owner.name)
    return _Family(controller.owner, Selector(shared), workload.name)


def _is_in_family(reader: Reader, pod: Pod, family: _Family) -> bool:
    own = workload_of(pod)
    if own is None or pod.controller_kind != "ReplicaSet":
        return False
    if (own.kind, own.name) == family.owner:
        return True
    # The name of a Deployment or a Rollout rules the Pod out without a read.
    if own.kind != "ReplicaSet" and own.name != family.owner.name:
        return False
    replica_set = reader.controller(pod.namespace, "ReplicaSet", pod.controller_name)
    return replica_set is not None and replica_set.owner == family.owner


def selector_of(reader: Reader, workload: Workload) -> Selector | None:
    """Return a selector that matches all Pods of the workload, or None if the workload has been deleted."""
    if family := _family_of(reader, workload):
        return family.selector
    if workload.labels is not None:
        return Selector(workload.labels)
    controller = reader.controller(*workload.identity)
    return None if controller is None else controller.selector


def read_pods(reader: Reader, workload: Workload, most: int = LIST_LIMIT) -> list[Pod]:
    """Return the workload's Pods that have neither finished nor begun to terminate.

    Raise ListTooLongError if ``most`` or more Pods have its labels.
    """
    return list(reader.once(_read_pods, workload, most))


def _selected_pods(reader: Reader, workload: Workload, most: int) -> tuple[Pod, ...]:
    selector = selector_of(reader, workload)
    return () if selector is None else reader.active_pods(workload.namespace, selector, most)


def _read_pods(reader: Reader, workload: Workload, most: int) -> list[Pod]:
    listed = _selected_pods(reader, workload, most)
    pods = [_as_adopted(pod, workload) for pod in listed if not pod.deleting]
    if family := _family_of(reader, workload):
        return [pod for pod in pods if _is_in_family(reader, pod, family)]
    return [pod for pod in pods if belongs_to(pod, workload)]


def _as_adopted(pod: Pod, workload: Workload) -> Pod:
    """Return the Pod with its ReplicaSet as the controller, if it has just been given back to that."""
    replica_set = f"{workload.name}-{version_of(pod)}"
    if pod.controller_kind or not pod.name.startswith(f"{replica_set}-"):
        return pod
    return replace(pod, controller_kind="ReplicaSet", controller_name=replica_set)


def has_stopping_pod(reader: Reader, workload: Workload, now: datetime) -> bool:
    """Return whether one of the workload's Pods is in its grace period. A very large one has none."""
    with suppress(ListTooLongError):
        listed = _selected_pods(reader, workload, LIST_LIMIT)
        return any(pod.deleting and not pod.is_stuck_terminating(now) for pod in listed)
    return False


def controller_of(reader: Reader, workload: Workload) -> Controller | None:
    """Return the workload's controller, or None if that is gone, or is a custom one and so is not read."""
    return reader.controller(*workload.identity) if workload.labels is None else None


def read_health(reader: Reader, workload: Workload) -> Health:
    """Return how many Pods the workload wants and has. A workload that has been deleted wants none."""
    return reader.once(_read_health, workload)


def _read_health(reader: Reader, workload: Workload) -> Health:
    if family := _family_of(reader, workload):
        return _read_family_health(reader, workload, family)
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


def _read_family_health(reader: Reader, workload: Workload, family: _Family) -> Health:
    try:
        pods = read_pods(reader, workload)
    except ListTooLongError:
        # The status of one ReplicaSet has to stand for a very large workload.
        known = reader.controller(workload.namespace, "ReplicaSet", family.replica_set)
        return Health(0) if known is None else Health(known.wanted, known.ready, known.unready)
    existing = Counter(pod.controller_name for pod in pods)
    wanted = 0
    for name in sorted({family.replica_set, *existing}):
        replica_set = reader.controller(workload.namespace, "ReplicaSet", name)
        wanted += existing[name] if replica_set is None else replica_set.wanted
    return _count(wanted, pods)


def first_unready_predecessor(reader: Reader, pod: Pod) -> str:
    """Return the name of the Pod for which an ``OrderedReady`` StatefulSet would wait to recreate ``pod``.

    Return "" if there is no such Pod, or if ``pod`` has another kind of controller.
    """
    workload = workload_of(pod)
    if workload is None or workload.kind != "StatefulSet":
        return ""
    controller = controller_of(reader, workload)
    if controller is None or controller.first_ordinal is None:
        return ""
    health = read_health(reader, workload)
    if health.ready >= health.size:
        return ""
    ready = {each.name for each in read_pods(reader, workload) if each.ready}
    ordinals = range(controller.first_ordinal, controller.first_ordinal + controller.wanted)
    in_order = [f"{workload.name}-{ordinal}" for ordinal in ordinals]
    earlier = in_order[: in_order.index(pod.name)] if pod.name in in_order else []
    return next((name for name in earlier if name not in ready), "")


def _count(wanted: int | None, pods: list[Pod]) -> Health:
    ready = sum(pod.ready for pod in pods)
    return Health(wanted, ready, len(pods) - ready, pods)
