"""Schemas of the Node, Pod, DaemonSet and PodDisruptionBudget fields that node rotation reads.

:mod:`hooks.protocol.core` converts the validated objects to dataclasses. Validation renames each
annotation key to the Python field name declared here. For example,
``noderotation.io/do-not-disrupt-owned`` becomes ``owned``.
"""

from typing import Annotated, Final, NotRequired, TypedDict

from pydantic import AliasChoices, Field, StrictBool, StrictInt

from hooks import names
from hooks.protocol.common_fields import (
    ConditionDetail,
    Name,
    ObjectShape,
    OwnerShape,
    Quantities,
    RequirementShape,
    TaintShape,
)
from hooks.protocol.quotes import Quoted


class KnownAnnotations(TypedDict, total=False):
    """The annotations of a Node or Pod that noderotation reads."""

    surge_for: Annotated[str, Field(alias=names.SURGE_FOR)]
    do_not_disrupt: Annotated[str, Field(alias=names.DO_NOT_DISRUPT)]
    owned: Annotated[str, Field(alias=names.DO_NOT_DISRUPT_OWNED)]
    move_in_window: Annotated[str, Field(alias=names.MOVE_IN_WINDOW)]
    cordoned: Annotated[str, Field(alias=names.CORDONED)]
    deregistered_at: Annotated[str, Field(alias=names.DEREGISTERED_AT)]
    closed_for: Annotated[str, Field(alias=names.CLOSED_FOR)]
    closed_at: Annotated[str, Field(alias=names.CLOSED_AT)]
    rollout_restart: Annotated[str, Field(alias=names.POD_TEMPLATE_RESTARTED_AT)]
    mirror: Annotated[str, Field(alias=names.MIRROR_ANNOTATION)]
    vpa_updates: Annotated[str, Field(alias="vpaUpdates")]
    daemon: Annotated[str, Field(alias=names.DAEMON_POD_ANNOTATION)]


class ObjectMeta(TypedDict):
    """The ``metadata`` of a Node, Pod, DaemonSet or PodDisruptionBudget."""

    name: Name
    namespace: NotRequired[str | None]
    uid: NotRequired[str | None]
    resourceVersion: NotRequired[str | None]
    creationTimestamp: NotRequired[str | None]
    deletionTimestamp: NotRequired[str | None]
    annotations: NotRequired[KnownAnnotations | None]
    labels: NotRequired[dict[str, str] | None]
    ownerReferences: NotRequired[list[OwnerShape] | None]
    generation: NotRequired[StrictInt | None]
    managedFields: NotRequired[object]


class NodeSpec(TypedDict, total=False):
    """The ``spec`` of a Node."""

    unschedulable: StrictBool | None
    taints: list[TaintShape] | None


class NodeInfo(TypedDict, total=False):
    """The ``status.nodeInfo`` of a Node."""

    kubeletVersion: str | None


class NodeStatus(TypedDict, total=False):
    """The ``status`` of a Node."""

    nodeInfo: NodeInfo | None
    allocatable: Quantities | None
    conditions: list[ConditionDetail] | None


NodeShape = ObjectShape[ObjectMeta, NodeSpec, NodeStatus]
"""The schema of a Node."""


class ResourcesShape(TypedDict, total=False):
    """The resource requests and limits of a container or of a whole Pod."""

    requests: Quantities | None
    limits: Quantities | None


class PortShape(TypedDict, total=False):
    """An entry of a container's ``ports``."""

    containerPort: StrictInt | None
    hostPort: StrictInt | None
    hostIP: str | None
    protocol: str | None


class MountShape(TypedDict, total=False):
    """An entry of a container's ``volumeMounts``."""

    name: str | None
    readOnly: bool | None


class Mounts(TypedDict, total=False):
    """The volumes that a container uses, as folders or as block devices."""

    volumeMounts: list[MountShape] | None
    volumeDevices: list[MountShape] | None


class ProbeShape(TypedDict, total=False):
    """The timing of a container's probe."""

    initialDelaySeconds: StrictInt | None
    periodSeconds: StrictInt | None
    failureThreshold: StrictInt | None


class ContainerShape(Mounts, total=False):
    """A container in a Pod's ``spec``. Only init containers have a ``restartPolicy``."""

    resources: ResourcesShape | None
    restartPolicy: str | None
    name: str | None
    ports: list[PortShape] | None
    image: str | None
    imagePullPolicy: str | None
    startupProbe: ProbeShape | None
    readinessProbe: ProbeShape | None


class Waiting(TypedDict, total=False):
    """Why a container has not started."""

    reason: str | None
    message: Quoted | None


class ContainerRun(TypedDict, total=False):
    """One run of a container. Only a run that has terminated has more than its start."""

    startedAt: str | None
    finishedAt: str | None
    reason: str | None
    exitCode: StrictInt | None


class ContainerState(TypedDict, total=False):
    """The ``state`` or the ``lastState`` in a container's status."""

    waiting: Waiting | None
    running: ContainerRun | None
    terminated: ContainerRun | None


class ResourceStatus(TypedDict, total=False):
    """The resources that the kubelet has granted, as reported in the status of a container or a Pod."""

    name: str | None
    restartCount: StrictInt | None
    state: ContainerState | None
    lastState: ContainerState | None
    allocatedResources: Quantities | None
    resources: ResourcesShape | None


class NodeTerm(TypedDict, total=False):
    """One of a node affinity's ``nodeSelectorTerms``. ``matchFields`` can match only the Node's name."""

    matchExpressions: list[RequirementShape] | None
    matchFields: list[RequirementShape] | None


class NodeTerms(TypedDict):
    """A required node affinity. A Node must match at least one of the terms."""

    nodeSelectorTerms: list[NodeTerm]


class WeightedNodeTerm(TypedDict, total=False):
    """A preferred node affinity term."""

    weight: StrictInt | None
    preference: NodeTerm | None


class NodeAffinity(TypedDict, total=False):
    """The ``spec.affinity.nodeAffinity`` of a Pod."""

    requiredDuringSchedulingIgnoredDuringExecution: NodeTerms | None
    preferredDuringSchedulingIgnoredDuringExecution: list[WeightedNodeTerm] | None


class SelectorShape(TypedDict, total=False):
    """A Kubernetes label selector. An empty selector matches every object."""

    matchLabels: dict[str, str] | None
    matchExpressions: list[RequirementShape] | None


class PodTermShape(TypedDict):
    """A Pod affinity term, a Pod anti-affinity term or a topology spread constraint."""

    topologyKey: Name
    labelSelector: NotRequired[SelectorShape | None]
    namespaces: NotRequired[list[str] | None]
    namespaceSelector: NotRequired[SelectorShape | None]
    matchLabelKeys: NotRequired[list[str] | None]
    maxSkew: NotRequired[StrictInt | None]
    minDomains: NotRequired[StrictInt | None]
    nodeAffinityPolicy: NotRequired[str | None]
    nodeTaintsPolicy: NotRequired[str | None]
    whenUnsatisfiable: NotRequired[str | None]


class WeightedPodTerm(TypedDict):
    """A preferred Pod affinity or anti-affinity term. Its weight is not read."""

    podAffinityTerm: PodTermShape


class PodAffinity(TypedDict, total=False):
    """The ``podAffinity`` or the ``podAntiAffinity`` of a Pod."""

    requiredDuringSchedulingIgnoredDuringExecution: list[PodTermShape] | None
    preferredDuringSchedulingIgnoredDuringExecution: list[WeightedPodTerm] | None


class PVCSource(TypedDict):
    """The reference from a Pod's volume to a PersistentVolumeClaim."""

    claimName: str


class ImageSource(TypedDict, total=False):
    """The image of an image volume."""

    reference: str | None
    pullPolicy: str | None


_SHARED_SOURCES: Final = (
    "persistentVolumeClaim",
    "awsElasticBlockStore",
    "azureDisk",
    "azureFile",
    "cephfs",
    "cinder",
    "csi",
    "fc",
    "flexVolume",
    "flocker",
    "gcePersistentDisk",
    "glusterfs",
    "hostPath",
    "iscsi",
    "nfs",
    "photonPersistentDisk",
    "portworxVolume",
    "quobyte",
    "rbd",
    "scaleIO",
    "storageos",
    "vsphereVolume",
)
"""The volume types whose files can outlive a Pod. New kinds of storage come as CSI drivers.

A ``hostPath`` counts, because it can be a network mount, and a replacement can start on the same node.
"""


class SharedSource(TypedDict, total=False):
    """The source of a volume whose files another Pod can reach too."""

    readOnly: bool | None


class VolumeShape(TypedDict, total=False):
    """An entry of a Pod's ``spec.volumes``."""

    name: str | None
    persistentVolumeClaim: PVCSource | None
    ephemeral: object
    image: ImageSource | None
    shared: Annotated[SharedSource | None, Field(validation_alias=AliasChoices(*_SHARED_SOURCES))]


class Affinity(TypedDict, total=False):
    """The ``spec.affinity`` of a Pod."""

    nodeAffinity: NodeAffinity | None
    podAffinity: PodAffinity | None
    podAntiAffinity: PodAffinity | None


class TolerationShape(TypedDict, total=False):
    """An entry of a Pod's ``spec.tolerations``.

    A missing ``effect`` matches every effect. A missing ``key`` with the operator Exists matches every
    key.
    """

    key: str | None
    operator: str | None
    value: str | None
    effect: str | None
    tolerationSeconds: StrictInt | None


class PodSpec(TypedDict, total=False):
    """The ``spec`` of a Pod."""

    nodeName: str | None
    restartPolicy: str | None
    priorityClassName: str | None
    terminationGracePeriodSeconds: StrictInt | None
    containers: list[ContainerShape] | None
    initContainers: list[ContainerShape] | None
    overhead: Quantities | None
    resources: ResourcesShape | None
    nodeSelector: dict[str, str] | None
    affinity: Affinity | None
    tolerations: list[TolerationShape] | None
    topologySpreadConstraints: list[PodTermShape] | None
    hostNetwork: StrictBool | None
    volumes: list[VolumeShape] | None
    resourceClaims: list[object] | None
    imagePullSecrets: list[object] | None


class PodStatus(ResourceStatus, total=False):
    """The ``status`` of a Pod."""

    phase: str | None
    reason: str | None
    message: Quoted | None
    startTime: str | None
    resize: str | None
    containerStatuses: list[ResourceStatus] | None
    initContainerStatuses: list[ResourceStatus] | None
    conditions: list[ConditionDetail] | None


PodShape = ObjectShape[ObjectMeta, PodSpec, PodStatus]
"""The schema of a Pod."""


class PodTemplate(TypedDict):
    """The Pod template of a DaemonSet."""

    spec: PodSpec


class DaemonSetSpec(TypedDict):
    """The ``spec`` of a DaemonSet."""

    template: PodTemplate


class DaemonSetShape(TypedDict):
    """The schema of a DaemonSet."""

    metadata: ObjectMeta
    spec: DaemonSetSpec


class PDBSpec(TypedDict, total=False):
    """The ``spec`` of a PodDisruptionBudget."""

    selector: SelectorShape | None
    minAvailable: StrictInt | str | None
    maxUnavailable: StrictInt | str | None
    unhealthyPodEvictionPolicy: str | None


class PDBStatus(TypedDict, total=False):
    """The ``status`` of a PodDisruptionBudget."""

    disruptionsAllowed: StrictInt | None
    currentHealthy: StrictInt | None
    expectedPods: StrictInt | None
    desiredHealthy: StrictInt | None
    observedGeneration: StrictInt | None
    conditions: list[ConditionDetail] | None


PDBShape = ObjectShape[ObjectMeta, PDBSpec, PDBStatus]
"""The schema of a PodDisruptionBudget."""
