"""Parsing of Pods, Nodes, ReplicaSets and Deployments for the graceful drain (the eviction webhook).

The schemas are in :mod:`hooks.protocol.apps_shapes`, and :mod:`hooks.drain` makes the decisions. An
invalid annotation value raises no error: the result holds the raw text in a ``Malformed`` object. A
field that the API server would have rejected raises :class:`ShapeError`.
"""

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.drain.model import (
    LONG_AGO,
    Deployment,
    KeptPod,
    Node,
    Owner,
    Pod,
    ReplicaSet,
    Revision,
    Span,
    Strategy,
)
from hooks.drain.nodes import CORDON
from hooks.protocol import core, placement
from hooks.protocol.apps_shapes import (
    DeploymentShape,
    DeploymentSyncShape,
    EvictedPodShape,
    EvictedPodSpec,
    OwnerReferenceShape,
    ReplicaSetShape,
    StrategyShape,
    TemplateShape,
)
from hooks.protocol.common_fields import READY, is_condition_true, replica_failure, transition_time
from hooks.protocol.validation import from_bytes, from_object
from hooks.rotation.model.durations import parse_duration, parse_timestamp
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.selectors import format_selector, matches

_ROLLING_UPDATE: Final = "RollingUpdate"
_MAX_REVISION_DIGITS: Final = 18
"""The maximum number of digits in a Deployment revision, which must fit a signed 64-bit integer."""


def parse_pod(value: object) -> Pod:
    """Parse a Pod for the eviction webhook, or raise ShapeError if ``value`` is not a valid Pod."""
    shape = from_object(EvictedPodShape, value)
    meta, status = shape["metadata"], shape.get("status") or {}
    spec = shape.get("spec") or {}
    started = parse_timestamp(status.get("startTime"))
    return Pod(
        namespace=meta["namespace"],
        name=meta["name"],
        uid=meta["uid"],
        owners=_owners(meta.get("ownerReferences")),
        phase=status.get("phase") or "",
        ready=is_condition_true(status.get("conditions"), READY),
        terminating=bool(meta.get("deletionTimestamp")),
        node_name=spec.get("nodeName") or "",
        ready_since=transition_time(status.get("conditions"), READY, LONG_AGO),
        claims=_claims(spec),
        shared_volume=placement.shared_volume(spec),
        started=started if isinstance(started, datetime) else None,
        has_do_not_disrupt=names.DO_NOT_DISRUPT in (meta.get("annotations") or ()),
        tolerations=placement.tolerations(spec.get("tolerations")),
    )


def parse_node(value: object) -> Node:
    """Parse a Node for the eviction webhook, or raise ShapeError if ``value`` is not a valid Node.

    If the Node is cordoned (``spec.unschedulable``), the result has one extra taint for the cordon.
    Callers can then treat a cordon like any other taint.
    """
    node = core.parse_node(value)
    return Node(
        name=node.name,
        uid=node.uid,
        taints=(*node.taints, CORDON) if node.unschedulable else node.taints,
        spot=node.labels.get(names.CAPACITY_TYPE_LABEL) == "spot",
        deleting=node.deleting,
        in_rotation=node.surge_for is not None and node.surge_for == node.owner_claim,
    )


def parse_replica_set(value: object) -> ReplicaSet:
    """Parse a ReplicaSet, or raise ShapeError if ``value`` is not a valid ReplicaSet."""
    shape = from_object(ReplicaSetShape, value)
    meta, spec = shape["metadata"], shape.get("spec") or {}
    return ReplicaSet(
        namespace=meta["namespace"],
        name=meta["name"],
        uid=meta["uid"],
        owners=_owners(meta.get("ownerReferences")),
        revision=parse_revision((meta.get("annotations") or {}).get(names.REVISION)),
        template=_without_hash(spec.get("template") or {}),
    )


def parse_deployment(value: object) -> Deployment:
    """Parse a Deployment, or raise ShapeError if ``value`` is not a valid Deployment."""
    return deployment_from(from_object(DeploymentShape, value))


def parse_deployment_sync(body: bytes) -> Deployment:
    """Return the Deployment in the body of Metacontroller's request to ``/sync/deployment``.

    The DecoratorController ``graceful-drain`` has neither attachments nor related objects. Raises
    ShapeError, with the path of the invalid field, if the body does not match the schema. Recorded
    requests are in tests/fixtures/recorded/deployment-rollout.jsonl.gz.
    """
    return deployment_from(from_bytes(DeploymentSyncShape, body)["object"])


def deployment_from(shape: DeploymentShape) -> Deployment:
    """Convert a Deployment that has passed schema validation to the :class:`Deployment` dataclass."""
    meta = shape["metadata"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    annotations, replicas = meta.get("annotations") or {}, spec.get("replicas")
    template = spec.get("template") or {}
    pod_spec = from_object(EvictedPodSpec, template.get("spec") or {})
    ready = status.get("readyReplicas") or 0
    available = (status.get("availableReplicas") or 0) if spec.get("minReadySeconds") else ready
    selector = placement.selector(spec.get("selector"))
    labels = (template.get("metadata") or {}).get("labels") or {}
    pod_annotations = (template.get("metadata") or {}).get("annotations") or {}
    return Deployment(
        namespace=meta["namespace"],
        name=meta["name"],
        uid=meta["uid"],
        resource_version=meta.get("resourceVersion") or "",
        generation=meta.get("generation") or 0,
        deleting=bool(meta.get("deletionTimestamp")),
        annotations=annotations,
        owner=_describe_owner(_owners(meta.get("ownerReferences"))),
        replicas=1 if replicas is None else replicas,
        paused=bool(spec.get("paused")),
        strategy=parse_strategy(spec.get("strategy")),
        template=_without_hash(template),
        pod_labels=labels,
        shares_node=_attracts_itself(pod_spec, meta["namespace"], labels),
        pinned=bool(pod_spec.get("nodeName")),
        last_restart=parse_timestamp(pod_annotations.get(names.POD_TEMPLATE_RESTARTED_AT)),
        selector=format_selector(selector) if selector else "",
        min_ready=timedelta(seconds=spec.get("minReadySeconds") or 0),
        claims=_claims(pod_spec),
        shared_volume=placement.shared_volume(pod_spec),
        observed_generation=status.get("observedGeneration") or 0,
        total=status.get("replicas") or 0,
        updated=status.get("updatedReplicas") or 0,
        ready=ready,
        ready_not_available=ready - available,
        unavailable=status.get("unavailableReplicas") or 0,
        problem=replica_failure(status.get("conditions")),
        revision=parse_revision(annotations.get(names.REVISION)),
        restarted_at=parse_timestamp(annotations.get(names.DRAIN_RESTARTED_AT)),
        rolled_for=parse_timestamp(annotations.get(names.DRAIN_ROLLED_FOR)),
        last_pod_uid=annotations.get(names.DRAIN_LAST_POD_UID),
        withdrawn_at=parse_timestamp(annotations.get(names.DRAIN_WITHDRAWN_AT)),
        rollout_timeout=_parse_optional_duration(annotations.get(names.DRAIN_ROLLOUT_TIMEOUT)),
        kept_pod=_parse_kept_pod(annotations.get(names.DRAIN_KEPT_POD, "")),
    )


def _attracts_itself(spec: EvictedPodSpec, namespace: str, labels: dict[str, str]) -> bool:
    terms = placement.pod_terms(spec.get("podAffinity"), {"name": "", "namespace": namespace})
    return any(
        term.topology_key == names.HOSTNAME_LABEL
        and namespace in term.namespaces
        and matches(term.selector, labels)
        for term in terms
    )


def _claims(spec: EvictedPodSpec) -> tuple[str, ...]:
    sources = (volume.get("persistentVolumeClaim") for volume in spec.get("volumes") or ())
    return tuple(source["claimName"] for source in sources if source)


def _parse_kept_pod(text: str) -> KeptPod:
    uid, *parts = text.split(" ", 2)
    times = {
        key: at
        for key, _, value in (part.partition("=") for part in parts)
        if isinstance(at := parse_timestamp(value), datetime)
    }
    return KeptPod(uid, times.get("since"), times.get("changed"))


def _owners(shapes: Iterable[OwnerReferenceShape] | None) -> tuple[Owner, ...]:
    return tuple(
        Owner(
            api_version=shape["apiVersion"],
            kind=shape["kind"],
            name=shape["name"],
            uid=shape["uid"],
            controller=bool(shape.get("controller")),
        )
        for shape in shapes or ()
    )


def _describe_owner(owners: tuple[Owner, ...]) -> str:
    """Return the kind and name of the controller, or else of the first owner, or ""."""
    if not owners:
        return ""
    owner = next((each for each in owners if each.controller), owners[0])
    return f"{owner.kind} {owner.name}"


def _without_hash(template: TemplateShape) -> Mapping[str, object]:
    """Return a copy of a Pod template without the ``pod-template-hash`` label.

    The Deployment controller adds this label to distinguish its ReplicaSets, and ignores the label when
    it compares templates.
    """
    meta = template.get("metadata") or {}
    labels = meta.get("labels") or {}
    other_labels = {k: v for k, v in labels.items() if k != names.POD_TEMPLATE_HASH_LABEL}
    return {**template, "metadata": {**meta, "labels": other_labels}}


def parse_strategy(shape: StrategyShape | None) -> Strategy:
    """Return a Deployment's ``spec.strategy``, with the default type if it has none."""
    strategy = shape or {}
    rolling = strategy.get("rollingUpdate") or {}
    return Strategy(
        type=strategy.get("type") or _ROLLING_UPDATE,
        max_surge=rolling.get("maxSurge"),
        max_unavailable=rolling.get("maxUnavailable"),
    )


def _parse_optional_duration(text: str | None) -> Span:
    if text is None:
        return None
    try:
        return parse_duration(text)
    except ValueError:
        return Malformed(text)


def parse_revision(text: str | None) -> Revision:
    """Parse the value of the ``deployment.kubernetes.io/revision`` annotation as an integer.

    Return None if the annotation is absent, and ``Malformed`` if the value is not a valid revision.
    """
    if text is None:
        return None
    if not text.isascii() or not text.isdecimal() or len(text) > _MAX_REVISION_DIGITS:
        return Malformed(text)
    return int(text)
