"""Schemas of the Pod, ReplicaSet and Deployment fields that the graceful drain (eviction webhook) reads.

:mod:`hooks.protocol.apps` converts the validated objects to dataclasses.
"""

from typing import Annotated, NotRequired, TypedDict

from pydantic import AliasPath, ConfigDict, Field, StrictBool, StrictInt, with_config

from hooks.protocol.common_fields import ConditionDetail, Name, ObjectShape
from hooks.protocol.core_shapes import (
    Mounts,
    PodAffinity,
    SelectorShape,
    TolerationShape,
    VolumeShape,
)


class OwnerReferenceShape(TypedDict):
    """An entry of ``metadata.ownerReferences``, with the UID that distinguishes owners of the same name."""

    apiVersion: str
    kind: str
    name: str
    uid: str
    controller: NotRequired[bool | None]


class WorkloadMeta(TypedDict):
    """The ``metadata`` of a Pod, ReplicaSet or Deployment."""

    name: Name
    namespace: Name
    uid: Name
    resourceVersion: NotRequired[str | None]
    generation: NotRequired[StrictInt | None]
    deletionTimestamp: NotRequired[str | None]
    annotations: NotRequired[dict[str, str] | None]
    ownerReferences: NotRequired[list[OwnerReferenceShape] | None]


class EvictedPodStatus(TypedDict, total=False):
    """The ``status`` of a Pod that is being evicted."""

    phase: str | None
    startTime: str | None
    conditions: list[ConditionDetail] | None


class EvictedPodSpec(TypedDict, total=False):
    """The ``spec`` fields of a Pod that name its Node, its volumes and the taints that it tolerates."""

    nodeName: str | None
    tolerations: list[TolerationShape] | None
    volumes: list[VolumeShape] | None
    containers: list[Mounts] | None
    initContainers: list[Mounts] | None
    podAffinity: Annotated[
        PodAffinity | None, Field(validation_alias=AliasPath("affinity", "podAffinity"))
    ]


EvictedPodShape = ObjectShape[WorkloadMeta, EvictedPodSpec, EvictedPodStatus]
"""The schema of a Pod that is being evicted."""


@with_config(ConfigDict(extra="allow"))
class TemplateMeta(TypedDict, total=False):
    """The ``metadata`` of a Pod template.

    ``kubectl rollout restart`` sets its ``restartedAt`` annotation here.
    """

    labels: dict[str, str] | None
    annotations: dict[str, str] | None


@with_config(ConfigDict(extra="allow"))
class TemplateShape(TypedDict, total=False):
    """The Pod template of a Deployment or ReplicaSet.

    Validation keeps the fields that this class does not declare, so that whole templates can be
    compared.
    """

    metadata: TemplateMeta | None


class ReplicaSetSpec(TypedDict, total=False):
    """The ``spec`` of a ReplicaSet."""

    template: TemplateShape | None


ReplicaSetShape = ObjectShape[WorkloadMeta, ReplicaSetSpec, object]
"""The schema of a ReplicaSet."""


class RollingUpdateShape(TypedDict, total=False):
    """A Deployment's ``spec.strategy.rollingUpdate``. Each value is a number or a percentage of replicas."""

    maxSurge: StrictInt | str | None
    maxUnavailable: StrictInt | str | None


class StrategyShape(TypedDict, total=False):
    """The ``spec.strategy`` of a Deployment, which specifies how its Pods are replaced."""

    type: str | None
    rollingUpdate: RollingUpdateShape | None


class DeploymentSpec(TypedDict, total=False):
    """The ``spec`` of a Deployment."""

    replicas: StrictInt | None
    minReadySeconds: Annotated[StrictInt, Field(ge=0, lt=2**31)] | None
    paused: StrictBool | None
    selector: SelectorShape | None
    strategy: StrategyShape | None
    template: TemplateShape | None


class DeploymentStatus(TypedDict, total=False):
    """The ``status`` of a Deployment. A missing count means zero."""

    observedGeneration: StrictInt | None
    replicas: StrictInt | None
    updatedReplicas: StrictInt | None
    readyReplicas: StrictInt | None
    availableReplicas: StrictInt | None
    unavailableReplicas: StrictInt | None
    conditions: list[ConditionDetail] | None


DeploymentShape = ObjectShape[WorkloadMeta, DeploymentSpec, DeploymentStatus]
"""The schema of a Deployment."""


class DeploymentSyncShape(TypedDict):
    """The schema of the sync request that Metacontroller sends for a Deployment."""

    object: DeploymentShape
