"""Parsing of Nodes, Pods, DaemonSets and PodDisruptionBudgets for node rotation.

The schemas are in :mod:`hooks.protocol.core_shapes`, and :mod:`hooks.rotation` makes the decisions. A
field that the API server would have rejected raises :class:`ShapeError`. Annotation values are not
validated.
"""

import re
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from hooks import names
from hooks.protocol import placement
from hooks.protocol.common_fields import (
    READY,
    OwnerShape,
    Quantities,
    condition_problem,
    is_condition_true,
    parse_quantities,
    parse_taints,
    transition_time,
)
from hooks.protocol.container_states import (
    idle_since,
    init_time,
    last_crash,
    probe_time,
    running_since,
    waiting_reason,
)
from hooks.protocol.core_shapes import (
    ContainerShape,
    DaemonSetShape,
    KnownAnnotations,
    NodeShape,
    ObjectMeta,
    PDBShape,
    PodShape,
    PodStatus,
    ResourceStatus,
)
from hooks.protocol.errors import ShapeError
from hooks.protocol.images import images_of, pull_status_of
from hooks.protocol.ownership import member_at
from hooks.protocol.validation import from_object
from hooks.rotation.model.durations import ALWAYS, NEVER, known, parse_time, parse_timestamp
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Budget, Container, Pod
from hooks.rotation.model.quantity import Resources
from hooks.rotation.model.selectors import NO_PODS
from hooks.rotation.successor.node_health import reports_fault
from hooks.rotation.successor.pod_requests import max_resources

_CRITICAL_CLASSES: Final = frozenset({"system-cluster-critical", "system-node-critical"})
_ALWAYS: Final = "Always"
_INFEASIBLE: Final = "Infeasible"

_BUILTIN_API_VERSIONS: Final = frozenset({None, "apps/v1", "batch/v1"})
_MAX_GRACE_SECONDS: Final = 10**9
_MAX_GENERATED_PREFIX: Final = 58
"""The length to which the API server cuts a ``generateName``."""


def parse_node(value: object) -> Node:
    """Parse a Node, or raise ShapeError if ``value`` is not a valid Node."""
    return node_from(from_object(NodeShape, value))


def parse_pod(value: object) -> Pod:
    """Parse a Pod, or raise ShapeError if ``value`` is not a valid Pod."""
    return pod_from(from_object(PodShape, value))


def parse_pod_leniently(value: Mapping[str, Any]) -> Pod:
    """Parse a Pod that noderotation does not own, without failing if the Pod is invalid.

    For an invalid Pod, the result has only the name, the namespace and the error message (in
    ``unreadable``). The invalid Pod then blocks the rotation of the node that it runs on, but other
    nodes can still be rotated. Raises ShapeError if the Pod does not even have a name.
    """
    try:
        return parse_pod(value)
    except ShapeError as error:
        meta = value.get("metadata")
        if not isinstance(meta, dict) or not isinstance(meta.get("name"), str):
            raise
        return Pod(meta["name"], str(meta.get("namespace")), unreadable=str(error))


def parse_daemon_set(value: object) -> Pod:
    """Parse a DaemonSet and return the Pod that the DaemonSet would create on a node.

    Raises ShapeError if ``value`` is not a valid DaemonSet.
    """
    shape = from_object(DaemonSetShape, value)
    meta = shape["metadata"]
    meta["ownerReferences"] = [{"kind": "DaemonSet", "name": meta["name"]}]
    return pod_from({"metadata": meta, "spec": shape["spec"]["template"]["spec"]})


def parse_pdb(value: object) -> Budget:
    """Parse a PodDisruptionBudget, or raise ShapeError if ``value`` is not a valid one."""
    shape = from_object(PDBShape, value)
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    desired_healthy = status.get("desiredHealthy") or 0
    expected = status.get("expectedPods") or 0
    allows_none = spec.get("maxUnavailable") in {0, "0%"} or spec.get("minAvailable") == "100%"
    sync_failed = any(
        condition.get("reason") == "SyncFailed" for condition in status.get("conditions") or ()
    )
    observed = status.get("observedGeneration")
    stale = (observed or 0) < (meta.get("generation") or 0)
    # Kubernetes expects no Pods, and so never allows an eviction, if the PDB sets no limit or if the limit
    # needs a replica count that Pods without a controller do not have.
    expects_none = observed is not None and not stale and not expected
    min_available = spec.get("minAvailable")
    percentage = re.fullmatch(r"([0-9]{1,3})%", str(min_available))
    return Budget(
        name=meta["name"],
        namespace=meta.get("namespace") or "",
        selector=placement.selector(spec.get("selector")) or NO_PODS,
        allowed=status.get("disruptionsAllowed") or 0,
        enough_healthy=(status.get("currentHealthy") or 0) >= desired_healthy > 0,
        always_evicts_unhealthy=spec.get("unhealthyPodEvictionPolicy") == "AlwaysAllow",
        never_allows=allows_none or sync_failed or expects_none or desired_healthy >= expected > 0,
        expected=expected,
        spare=max(expected - desired_healthy, 0),
        min_pods=min_available if isinstance(min_available, int) else 0,
        min_percentage=int(percentage[1]) if percentage else 0,
        stale=stale,
        labels=meta.get("labels") or {},
        opens_with_more_pods=not (allows_none or sync_failed or expects_none),
        sync_failed=sync_failed,
        owner=next((f"{o['kind']} {o['name']}" for o in meta.get("ownerReferences") or ()), ""),
        created=parse_time(meta.get("creationTimestamp"), NEVER),
        written=_last_written(meta),
        changed=transition_time(status.get("conditions"), "DisruptionAllowed", NEVER),
    )


def _last_written(meta: ObjectMeta) -> datetime:
    """Return the latest time at which the object's spec can have been changed, or NEVER if it is unknown."""
    if (meta.get("generation") or 1) == 1:
        return parse_time(meta.get("creationTimestamp"), NEVER)
    times = (member_at(each, "time") for each in _managers_of(meta, "f:spec"))
    return parse_time(max((at for at in times if isinstance(at, str)), default=None), NEVER)


def _managers_of(meta: ObjectMeta, *path: str) -> list[object]:
    """Return the entries of ``managedFields`` that list the field at ``path``."""
    managers = meta.get("managedFields")
    if not isinstance(managers, list):
        return []
    return [each for each in managers if member_at(each, "fieldsV1", *path) is not None]


def node_from(shape: NodeShape) -> Node:
    """Convert a Node that has passed schema validation to the :class:`Node` dataclass.

    Raises ShapeError if a resource quantity is invalid.
    """
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    annotations, labels = meta.get("annotations") or {}, meta.get("labels") or {}
    owners = meta.get("ownerReferences") or ()
    return Node(
        name=meta["name"],
        uid=meta.get("uid") or "",
        resource_version=meta.get("resourceVersion") or "",
        owner_claim=next((each["name"] for each in owners if each["kind"] == "NodeClaim"), None),
        labels=labels,
        surge_for=annotations.get("surge_for"),
        surge_for_label=labels.get(names.SURGE_FOR),
        do_not_disrupt=annotations.get("do_not_disrupt"),
        do_not_disrupt_owned=annotations.get("owned") == names.TRUE,
        cordoned_by_us=annotations.get("cordoned") == names.TRUE,
        unschedulable=bool(spec.get("unschedulable")),
        ready=is_condition_true(status.get("conditions"), READY),
        deleting=bool(meta.get("deletionTimestamp")),
        faults=tuple(
            f"{entry['type']}={entry['status']}"
            for entry in status.get("conditions") or ()
            if reports_fault(entry["type"], entry["status"])
        ),
        ready_problem=condition_problem(status.get("conditions"), READY),
        taints=parse_taints(spec.get("taints")),
        allocatable=parse_quantities(status.get("allocatable"), "status.allocatable"),
        deregistered_at=parse_timestamp(annotations.get("deregistered_at")),
        kubelet_version=(status.get("nodeInfo") or {}).get("kubeletVersion") or "",
        closed_for=annotations.get("closed_for"),
        closed_at=parse_timestamp(annotations.get("closed_at")),
        created=parse_timestamp(meta.get("creationTimestamp")),
        ready_since=known(transition_time(status.get("conditions"), READY, NEVER)),
    )


def pod_from(shape: PodShape) -> Pod:
    """Convert a Pod that has passed schema validation to the :class:`Pod` dataclass.

    Raises ShapeError if a resource quantity or a label selector operator is invalid.
    """
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    annotations, labels = meta.get("annotations") or {}, meta.get("labels") or {}
    pod_level = spec.get("resources") or {}
    affinity = spec.get("affinity") or {}
    owner = _controller(meta.get("ownerReferences"))
    replica_set = _replica_set_before_detach(meta)
    if replica_set:
        owner = {"kind": "ReplicaSet", "name": replica_set}
        labels = {**labels, names.POD_TEMPLATE_HASH_LABEL: detached_revision(labels)}
    states = (
        *(status.get("initContainerStatuses") or ()),
        *(status.get("containerStatuses") or ()),
    )
    tolerations = placement.tolerations(spec.get("tolerations"))
    return Pod(
        name=meta["name"],
        namespace=meta.get("namespace") or "",
        uid=meta.get("uid") or "",
        labels=labels,
        phase=status.get("phase") or "",
        started=parse_time(status.get("startTime"), NEVER),
        deleting=bool(meta.get("deletionTimestamp")),
        ends_by=parse_time(meta.get("deletionTimestamp"), NEVER),
        node_name=spec.get("nodeName") or "",
        controller_kind=owner["kind"],
        controller_name=owner["name"],
        detached=bool(replica_set),
        created=parse_time(meta.get("creationTimestamp"), ALWAYS),
        mirror="mirror" in annotations,
        critical=spec.get("priorityClassName") in _CRITICAL_CLASSES,
        declared_daemon=annotations.get("daemon") == names.TRUE,
        # Prefer the annotation: it has the full NodeClaim name, which the label may truncate.
        surge_for=annotations.get("surge_for") or labels.get(names.SURGE_FOR),
        containers=_containers(
            spec.get("containers"), status.get("containerStatuses"), "spec.containers"
        ),
        init_containers=_containers(
            spec.get("initContainers"), status.get("initContainerStatuses"), "spec.initContainers"
        ),
        overhead=parse_quantities(spec.get("overhead"), "spec.overhead"),
        pod_requests=parse_quantities(pod_level.get("requests"), "spec.resources.requests"),
        pod_limits=_limits(pod_level.get("limits"), "spec.resources.limits"),
        pod_granted=_granted_resources(status) if pod_level else None,
        may_be_resized=meta.get("generation") != 1 and "vpa_updates" not in annotations,
        resize_infeasible=_is_resize_infeasible(status),
        node_selector=spec.get("nodeSelector") or {},
        required_node_terms=placement.node_terms(
            (affinity.get("nodeAffinity") or {}).get(placement.REQUIRED)
        ),
        affinity=placement.pod_terms(affinity.get("podAffinity"), meta),
        anti_affinity=placement.pod_terms(affinity.get("podAntiAffinity"), meta),
        spread=placement.spread_constraints(spec, meta),
        preferred_spread=placement.preferred_spread(spec, meta),
        preferred_labels=placement.preferred_labels(spec),
        tolerations=tolerations,
        host_ports=placement.host_ports(spec),
        volumes=placement.volumes(spec, meta),
        shared_volume=placement.shared_volume(spec),
        foreign_controller=owner.get("apiVersion") not in _BUILTIN_API_VERSIONS,
        assigned_at_creation=_was_assigned_at_creation(shape),
        restarts=sum(each.get("restartCount") or 0 for each in states),
        last_crash=last_crash(states, meta.get("creationTimestamp")),
        rollout_restart=parse_time(annotations.get("rollout_restart"), ALWAYS),
        problem=waiting_reason(states),
        idle_since=idle_since(spec, status, meta.get("creationTimestamp")),
        running_since=running_since(states),
        init_time=init_time(status),
        probe_time=probe_time(spec),
        restarts_always=spec.get("restartPolicy") in {None, _ALWAYS},
        grace=timedelta(
            seconds=min(max(spec.get("terminationGracePeriodSeconds") or 0, 0), _MAX_GRACE_SECONDS)
        ),
        ready_since=transition_time(status.get("conditions"), READY, ALWAYS),
        images=images_of(spec, states),
        has_pull_secrets=bool(spec.get("imagePullSecrets")),
        pull_status=pull_status_of(spec, status)
        if meta["name"].startswith(names.PRE_PULL_PREFIX)
        else None,
        claims_devices=bool(spec.get("resourceClaims")),
        # The graceful drain's own annotation blocks no drain, because a rollout removes the Pod.
        do_not_disrupt=_users_do_not_disrupt(annotations),
        move_in_window=annotations.get("move_in_window"),
        outlives_drain=any(
            each.covers(names.DISRUPTED_TAINT, "NoSchedule", "") for each in tolerations
        ),
        conditions=tuple(
            (entry["type"], entry["status"], entry.get("message") or "")
            for entry in status.get("conditions") or ()
        ),
    )


def detached_revision(labels: Mapping[str, str]) -> str:
    """Return the ``pod-template-hash`` that a Pod had before its detach, or "" for any other Pod."""
    return next(filter(None, map(labels.get, names.DETACHED_LABELS)), "")


def _replica_set_before_detach(meta: ObjectMeta) -> str:
    """Return the name of the ReplicaSet that a detached Pod has come from, or "" for any other Pod."""
    labels = meta.get("labels") or {}
    revision = detached_revision(labels)
    if not revision or names.POD_TEMPLATE_HASH_LABEL in labels:
        return ""
    for owner in meta.get("ownerReferences") or ():
        name = f"{owner['name']}-{revision}"
        # Anyone who may edit the Pod can set its labels and owners, but nobody can change its name.
        is_origin = meta["name"].startswith(f"{name}-"[:_MAX_GENERATED_PREFIX])
        if is_origin and owner["kind"] == names.DEPLOYMENT_KIND and not owner.get("controller"):
            return name
    return ""


def _was_assigned_at_creation(shape: PodShape) -> bool:
    """Return whether the Pod's creator chose its node, instead of the scheduler."""
    meta, node = shape["metadata"], (shape.get("spec") or {}).get("nodeName")
    # The scheduler's binding leaves no entry in `managedFields`, but a creator that sets the field does.
    # kubectl omits `managedFields` from its output, so a Pod that is named after its node counts too.
    is_named_after_node = meta["name"].endswith(f"-{node}")
    return bool(node and (is_named_after_node or _managers_of(meta, "f:spec", "f:nodeName")))


def _controller(owners: Iterable[OwnerShape] | None) -> OwnerShape:
    """Return the owner reference that noderotation treats as a Pod's controller.

    Return the owner with ``controller: true``, or else the first owner that omits ``controller``. If
    there is neither, return a reference with an empty kind and name.
    """
    # An owner that omits the controller field is accepted because Karpenter looks only at an owner's kind
    # when it simulates rescheduling a node's Pods.
    eligible = [owner for owner in owners or () if owner.get("controller") is not False]
    eligible.sort(key=lambda owner: not owner.get("controller"))
    return eligible[0] if eligible else {"kind": "", "name": ""}


def _containers(
    shapes: Iterable[ContainerShape] | None, statuses: Iterable[ResourceStatus] | None, field: str
) -> tuple[Container, ...]:
    by_name = {status.get("name"): status for status in statuses or ()}
    return tuple(
        _container(shape, by_name.get(shape.get("name"), {}), f"{field}[{i}]")
        for i, shape in enumerate(shapes or ())
    )


def _container(shape: ContainerShape, status: ResourceStatus, field: str) -> Container:
    resources = shape.get("resources") or {}
    return Container(
        requests=parse_quantities(resources.get("requests"), f"{field}.resources.requests"),
        limits=_limits(resources.get("limits"), f"{field}.resources.limits"),
        restartable=shape.get("restartPolicy") == _ALWAYS,
        granted=_granted_resources(status),
        name=shape.get("name") or "",
    )


def _limits(quantities: Quantities | None, field: str) -> Resources:
    """Return the limits, except for those that reserve nothing and never count as a request."""
    limits = parse_quantities(quantities, field)
    return {name: amount for name, amount in limits.items() if name not in {"pids", "swap"}}


def _granted_resources(status: ResourceStatus) -> Resources | None:
    """Return the resources that the kubelet has granted to a container or Pod, according to its status.

    ``allocatedResources`` and ``resources.requests`` can differ during an in-place resize, so the
    larger amount of each resource is used. Return None if the status has neither field.
    """
    allocated = parse_quantities(status.get("allocatedResources"), "status.allocatedResources")
    actual = parse_quantities(
        (status.get("resources") or {}).get("requests"), "status.resources.requests"
    )
    return max_resources(allocated, actual) or None


def _is_resize_infeasible(status: PodStatus) -> bool:
    """Return whether the Pod's status reports an in-place resize that its node can never grant.

    Kubernetes reports this in ``status.resize`` before 1.33, and in the PodResizePending condition from
    1.33.
    """
    return status.get("resize") == _INFEASIBLE or any(
        entry["type"] == "PodResizePending" and entry.get("reason") == _INFEASIBLE
        for entry in status.get("conditions") or ()
    )


def _users_do_not_disrupt(annotations: KnownAnnotations) -> str | None:
    value = annotations.get("do_not_disrupt")
    return None if annotations.get("owned") == value != names.TRUE else value
