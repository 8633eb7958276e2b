"""Parsing of Deployments, ReplicaSets, StatefulSets, Jobs and their autoscalers into numbers of Pods."""

from typing import Final, NotRequired, TypedDict

from pydantic import StrictBool, StrictInt

from hooks import names
from hooks.drain.rollout import why_no_surge
from hooks.protocol import placement
from hooks.protocol.apps import parse_strategy
from hooks.protocol.apps_shapes import StrategyShape
from hooks.protocol.common_fields import (
    ConditionDetail,
    OwnerShape,
    is_condition_true,
    parse_quantities,
    replica_failure,
    transition_time,
)
from hooks.protocol.core_shapes import ObjectMeta, ResourcesShape, SelectorShape
from hooks.protocol.validation import from_object
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.pods import Autoscaler, Controller, Owner
from hooks.rotation.model.quantity import Resources

_JOB_ENDINGS: Final = ("Complete", "Failed", "FailureTarget", "SuccessCriteriaMet")


class _Meta(TypedDict, total=False):
    annotations: dict[str, str] | None
    generation: StrictInt | None
    deletionTimestamp: str | None
    ownerReferences: list[OwnerShape] | None


class _Ordinals(TypedDict, total=False):
    start: StrictInt | None


class _Container(TypedDict, total=False):
    name: str | None
    resources: ResourcesShape | None


class _PodSpec(TypedDict, total=False):
    containers: list[_Container] | None
    initContainers: list[_Container] | None
    resources: ResourcesShape | None


class _Template(TypedDict, total=False):
    spec: _PodSpec | None


class _Spec(TypedDict, total=False):
    podManagementPolicy: str | None
    ordinals: _Ordinals | None
    template: _Template | None
    selector: SelectorShape | None
    replicas: StrictInt | None
    parallelism: StrictInt | None
    completions: StrictInt | None
    suspend: StrictBool | None
    paused: StrictBool | None
    strategy: StrategyShape | None


class _Status(TypedDict, total=False):
    replicas: StrictInt | None
    observedGeneration: StrictInt | None
    updatedReplicas: StrictInt | None
    updateRevision: str | None
    readyReplicas: StrictInt | None
    active: StrictInt | None
    ready: StrictInt | None
    succeeded: StrictInt | None
    conditions: list[ConditionDetail] | None


class _Shape(TypedDict):
    metadata: _Meta
    spec: _Spec
    status: NotRequired[_Status | None]


class _Target(TypedDict):
    kind: str
    name: str


class _ResourceMetric(TypedDict, total=False):
    name: str


class _Metric(TypedDict, total=False):
    resource: _ResourceMetric | None
    containerResource: _ResourceMetric | None


class _AutoscalerSpec(TypedDict):
    metrics: NotRequired[list[_Metric] | None]
    scaleTargetRef: _Target
    maxReplicas: StrictInt
    minReplicas: NotRequired[StrictInt | None]


class _AutoscalerShape(TypedDict):
    metadata: ObjectMeta
    spec: _AutoscalerSpec


def parse_autoscaler(value: object) -> Autoscaler:
    """Parse a HorizontalPodAutoscaler, or raise ShapeError if ``value`` is not a valid one."""
    shape = from_object(_AutoscalerShape, value)
    meta, spec = shape["metadata"], shape["spec"]
    target, namespace = spec["scaleTargetRef"], meta.get("namespace") or ""
    limits = spec["maxReplicas"], _one_if_unset(spec.get("minReplicas"))
    sources = (
        e.get("resource") or e.get("containerResource") or {} for e in spec.get("metrics") or ()
    )
    on_memory = any(each.get("name") == "memory" for each in sources)
    return Autoscaler(meta["name"], namespace, target["kind"], target["name"], *limits, on_memory)


def parse_controller(kind: str, value: object) -> Controller:
    """Parse a Deployment, ReplicaSet, StatefulSet or Job, or raise ShapeError if ``value`` is invalid."""
    shape = from_object(_Shape, value)
    spec, status = shape["spec"], shape.get("status") or {}
    if kind == "Job":
        wanted, ready, existing = _job_size(spec, status), status.get("ready"), status.get("active")
    else:
        wanted = _one_if_unset(spec.get("replicas"))
        ready, existing = status.get("readyReplicas"), status.get("replicas")
    conditions = status.get("conditions")
    available = is_condition_true(conditions, "Available")
    # Only a StatefulSet that starts its Pods in order has a first Pod.
    first_ordinal = None
    if kind == "StatefulSet" and spec.get("podManagementPolicy") != "Parallel":
        first_ordinal = (spec.get("ordinals") or {}).get("start") or 0
    return Controller(
        selector=placement.selector(spec.get("selector")),
        wanted=0 if shape["metadata"].get("deletionTimestamp") else wanted,
        ready=ready or 0,
        unready=max((existing or 0) - (ready or 0), 0),
        problem=replica_failure(conditions),
        template_requests=_template_requests((spec.get("template") or {}).get("spec") or {}),
        unavailable_since=NEVER if available else transition_time(conditions, "Available", NEVER),
        owner=_owner(shape["metadata"].get("ownerReferences") or []),
        next_version=status.get("updateRevision") or "",
        first_ordinal=first_ordinal,
        replaced_pod=_replaced_pod(shape["metadata"], status) if kind == "Deployment" else "",
        forbids_surge=why_no_surge(
            parse_strategy(spec.get("strategy")), wanted, paused=bool(spec.get("paused"))
        ),
    )


def _replaced_pod(meta: _Meta, status: _Status) -> str:
    """Return the UID in ``last-pod-uid`` while the rollout for that Pod is requested or unfinished."""
    annotations = meta.get("annotations") or {}
    is_observed = (status.get("observedGeneration") or 0) >= (meta.get("generation") or 0)
    is_updated = (status.get("updatedReplicas") or 0) == (status.get("replicas") or 0)
    if names.DRAIN_RESTARTED_AT not in annotations and is_observed and is_updated:
        return ""
    return annotations.get(names.DRAIN_LAST_POD_UID, "")


def _owner(references: list[OwnerShape]) -> Owner | None:
    """Return the owner with ``controller: true``, or else the first owner. Operators write both forms."""
    first = max(references, key=lambda each: bool(each.get("controller")), default=None)
    return None if first is None else Owner(first["kind"], first["name"])


def _template_requests(spec: _PodSpec) -> dict[str, Resources]:
    pod_level = (spec.get("resources") or {}).get("requests")
    found = {"": parse_quantities(pod_level, "spec.template.spec.resources")}
    containers = (spec.get("initContainers") or []) + (spec.get("containers") or [])
    for container in containers:
        resources = container.get("resources") or {}
        # As in Kubernetes, a limit without a request counts as the request.
        amounts = {**(resources.get("limits") or {}), **(resources.get("requests") or {})}
        found[container.get("name") or ""] = parse_quantities(amounts, "spec.template.spec")
    return {name: requests for name, requests in found.items() if requests}


def _job_size(spec: _Spec, status: _Status) -> int:
    """Return the number of Pods that the Job wants to run now."""
    conditions = status.get("conditions")
    if spec.get("suspend") or any(is_condition_true(conditions, kind) for kind in _JOB_ENDINGS):
        return 0
    parallelism, succeeded = _one_if_unset(spec.get("parallelism")), status.get("succeeded") or 0
    completions = spec.get("completions")
    if completions is None:
        # A work queue starts no more Pods once one Pod has succeeded.
        return status.get("active") or 0 if succeeded else parallelism
    return max(min(parallelism, completions - succeeded), 0)


def _one_if_unset(count: int | None) -> int:
    return 1 if count is None else count
