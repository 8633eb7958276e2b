"""Nodes, Pods (core/v1) and PodDisruptionBudgets (policy/v1) become values of the rotation.

Leaves the shapes to :mod:`hooks.protocol.core_shapes` and what the values mean to
:mod:`hooks.rotation`. A part that the API server would never have let in is a
:class:`ShapeError`; annotations are kept as they stand.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from pydantic import TypeAdapter

from hooks import names
from hooks.protocol import placement
from hooks.protocol.core_shapes import (
    BudgetShape,
    ContainerShape,
    DaemonSetShape,
    Granted,
    NodeShape,
    PodShape,
    PodStatus,
    TolerationShape,
)
from hooks.protocol.errors import ShapeError
from hooks.protocol.metadata import READY, OwnerShape, amounts, holds, taints
from hooks.protocol.validation import from_object
from hooks.rotation.model.durations import parse_stamp
from hooks.rotation.model.objects import Budget, Container, Node, Pod, Resources
from hooks.rotation.successor.effective import larger

_ALWAYS: Final = "Always"
_ALWAYS_ALLOW: Final = "AlwaysAllow"
_INFEASIBLE: Final = "Infeasible"
_EXISTS: Final = "Exists"
_NO_SCHEDULE: Final = "NoSchedule"
_NODECLAIM: Final = "NodeClaim"


_NODE: Final = TypeAdapter(NodeShape)
_POD: Final = TypeAdapter(PodShape)
_DAEMON_SET: Final = TypeAdapter(DaemonSetShape)
_BUDGET: Final = TypeAdapter(BudgetShape)


def parse_node(value: object) -> Node:
    """Read a Node; raises ShapeError when it isn't one."""
    return node_from(from_object(_NODE, value))


def parse_pod(value: object) -> Pod:
    """Read a Pod; raises ShapeError when it isn't one."""
    return pod_from(from_object(_POD, value))


def parse_any_pod(value: Mapping[str, Any]) -> Pod:
    """Read somebody else's Pod: one that can't be read holds up its own node, and no other."""
    try:
        return parse_pod(value)
    except ShapeError as error:
        meta = value.get("metadata")
        if not isinstance(meta, dict) or not isinstance(meta.get("name"), str):
            raise
        return Pod(meta["name"], str(meta.get("namespace")), unreadable=str(error))


def parse_daemon_set(value: object) -> Pod:
    """Read a DaemonSet as the Pod that it would put on a node; raises ShapeError when it isn't one."""
    shape = from_object(_DAEMON_SET, value)
    meta = shape["metadata"]
    meta["ownerReferences"] = [{"kind": "DaemonSet", "name": meta["name"]}]
    return pod_from({"metadata": meta, "spec": shape["spec"]["template"]["spec"]})


def parse_budget(value: object) -> Budget:
    """Read a PodDisruptionBudget; raises ShapeError when it isn't one."""
    shape = from_object(_BUDGET, value)
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    wanted = status.get("desiredHealthy") or 0
    expected = status.get("expectedPods") or 0
    strict = spec.get("maxUnavailable") in {0, "0%"} or spec.get("minAvailable") == "100%"
    broken = any(each.get("reason") == "SyncFailed" for each in status.get("conditions") or ())
    return Budget(
        name=meta["name"],
        namespace=meta.get("namespace") or "",
        selector=placement.selector(spec.get("selector")),
        allowed=status.get("disruptionsAllowed") or 0,
        enough_healthy=(status.get("currentHealthy") or 0) >= wanted > 0,
        always_evicts_unhealthy=spec.get("unhealthyPodEvictionPolicy") == _ALWAYS_ALLOW,
        never_allows=strict or broken or wanted >= expected > 0,
        expected=expected,
    )


def node_from(shape: NodeShape) -> Node:
    """Read a Node whose shape was checked; raises ShapeError for an unreadable quantity."""
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    marks, labels = meta.get("annotations") or {}, meta.get("labels") or {}
    allocatable = status.get("allocatable")
    return Node(
        name=meta["name"],
        uid=meta.get("uid") or "",
        resource_version=meta.get("resourceVersion") or "",
        owner_claim=_owner_claim(meta.get("ownerReferences")),
        labels=labels,
        surge_for=marks.get("surge_for"),
        surge_for_label=labels.get(names.SURGE_FOR),
        do_not_disrupt=marks.get("do_not_disrupt"),
        do_not_disrupt_owned=marks.get("owned") == names.TRUE,
        cordoned_by_us=marks.get("cordoned") == names.TRUE,
        unschedulable=bool(spec.get("unschedulable")),
        ready=holds(status.get("conditions"), READY),
        deleting=bool(meta.get("deletionTimestamp")),
        taints=taints(spec.get("taints")),
        allocatable=None if allocatable is None else amounts(allocatable, "status.allocatable"),
    )


def pod_from(shape: PodShape) -> Pod:
    """Read a Pod whose shape was checked; raises ShapeError for an unreadable quantity."""
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    marks, labels = meta.get("annotations") or {}, meta.get("labels") or {}
    pod_level = spec.get("resources") or {}
    affinity = spec.get("affinity") or {}
    owner = _controller(meta.get("ownerReferences"))
    return Pod(
        name=meta["name"],
        namespace=meta.get("namespace") or "",
        uid=meta.get("uid") or "",
        labels=labels,
        phase=status.get("phase") or "",
        started=parse_stamp(status.get("startTime")),
        deleting=bool(meta.get("deletionTimestamp")),
        ends_by=parse_stamp(meta.get("deletionTimestamp")),
        node_name=spec.get("nodeName") or "",
        controller_kind=owner["kind"],
        controller_name=owner["name"],
        created=parse_stamp(meta.get("creationTimestamp")),
        mirror="mirror" in marks,
        # The annotation has the full name, where the label had to be cut.
        surge_for=marks.get("surge_for") or labels.get(names.SURGE_FOR),
        containers=_containers(
            spec.get("containers"), status.get("containerStatuses"), "spec.containers"
        ),
        init_containers=_containers(
            spec.get("initContainers"), status.get("initContainerStatuses"), "spec.initContainers"
        ),
        overhead=amounts(spec.get("overhead"), "spec.overhead"),
        pod_requests=amounts(pod_level.get("requests"), "spec.resources.requests"),
        pod_limits=amounts(pod_level.get("limits"), "spec.resources.limits"),
        pod_granted=_granted(status) if pod_level else None,
        resize_infeasible=_is_infeasible(status),
        node_selector=spec.get("nodeSelector") or {},
        required_node_terms=placement.node_terms(
            (affinity.get("nodeAffinity") or {}).get(placement.REQUIRED)
        ),
        affinity=placement.pod_terms(affinity.get("podAffinity"), meta),
        anti_affinity=placement.pod_terms(affinity.get("podAntiAffinity"), meta),
        spread=placement.spread(spec, meta),
        tolerations=placement.tolerations(spec),
        host_ports=placement.host_ports(spec),
        volumes=placement.volumes(spec, meta),
        claims_devices=bool(spec.get("resourceClaims")),
        do_not_disrupt=marks.get("do_not_disrupt"),
        outlives_drain=any(map(_bears_the_drain, spec.get("tolerations") or ())),
        conditions=tuple(
            (entry["type"], entry["status"], entry.get("message") or "")
            for entry in status.get("conditions") or ()
        ),
    )


def _owner_claim(owners: Iterable[OwnerShape] | None) -> str | None:
    return next((owner["name"] for owner in owners or () if owner["kind"] == _NODECLAIM), None)


def _controller(owners: Iterable[OwnerShape] | None) -> OwnerShape:
    """The owner that calls itself the controller, else the first that doesn't deny it.

    Karpenter, which re-fits a node's Pods, doesn't ask for more than an owner of the kind.
    """
    possible = [owner for owner in owners or () if owner.get("controller") is not False]
    possible.sort(key=lambda owner: not owner.get("controller"))
    return possible[0] if possible else {"kind": "", "name": ""}


def _containers(
    shapes: Iterable[ContainerShape] | None, statuses: Iterable[Granted] | None, field: str
) -> tuple[Container, ...]:
    by_name = {status.get("name"): status for status in statuses or ()}
    return tuple(
        _container(shape, by_name.get(shape.get("name"), {}), f"{field}[{i}]")
        for i, shape in enumerate(shapes or ())
    )


def _container(shape: ContainerShape, status: Granted, field: str) -> Container:
    resources = shape.get("resources") or {}
    return Container(
        requests=amounts(resources.get("requests"), f"{field}.resources.requests"),
        limits=amounts(resources.get("limits"), f"{field}.resources.limits"),
        restartable=shape.get("restartPolicy") == _ALWAYS,
        granted=_granted(status),
    )


def _granted(status: Granted) -> Resources | None:
    allocated = amounts(status.get("allocatedResources"), "status.allocatedResources")
    actual = amounts((status.get("resources") or {}).get("requests"), "status.resources.requests")
    return larger(allocated, actual) or None


def _is_infeasible(status: PodStatus) -> bool:
    """Whether the node can never grant a resize; before Kubernetes 1.33 a field of its own said so."""
    return status.get("resize") == _INFEASIBLE or any(
        entry["type"] == "PodResizePending" and entry.get("reason") == _INFEASIBLE
        for entry in status.get("conditions") or ()
    )


def _bears_the_drain(toleration: TolerationShape) -> bool:
    """Whether it tolerates the taint that Karpenter drains under, which has no value."""
    if toleration.get("effect") not in {None, "", _NO_SCHEDULE}:
        return False
    key, anything = toleration.get("key"), toleration.get("operator") == _EXISTS
    if not key:
        return anything
    return key == names.DISRUPTED_TAINT and (anything or not toleration.get("value"))
