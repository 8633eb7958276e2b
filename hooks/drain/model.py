"""Defines immutable copies of the Pods, Nodes, ReplicaSets and Deployments used to decide on evictions.

:mod:`hooks.protocol` builds these values from JSON, and parses times, durations and revisions. The
other modules of this package make the decisions. A missing annotation is None, and an invalid one is
:class:`Malformed`. Neither is ever treated as zero.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from enum import Enum
from typing import Final

from hooks.rotation.model.nodes import Taint
from hooks.rotation.model.parsed import Malformed, ParsedTime
from hooks.rotation.model.pods import Toleration

LONG_AGO: Final = datetime(1970, 1, 1, tzinfo=UTC)


type Span = timedelta | Malformed | None
"""A duration from an annotation: a timedelta of any sign, Malformed if invalid, or None if missing."""
type Revision = int | Malformed | None
"""The deployment.kubernetes.io/revision annotation: a number, Malformed if invalid, or None if missing.

:func:`hooks.protocol.apps.parse_revision` parses the annotation.
"""
type IntOrPercent = int | str | None
"""A maxSurge or maxUnavailable value: a number, a percentage string, or None for the default of 25%."""


@dataclass(frozen=True, slots=True)
class DrainContext:
    """The current time and the settings of the eviction webhook."""

    now: datetime
    """The current time, timezone-aware and in UTC. The clock is read once for each request."""
    rollout_timeout: timedelta
    """How long an eviction may wait for a rollout, unless the Deployment overrides it. Always positive."""
    enabled_annotation: str = ""
    """The annotation with which a Deployment opts in to the graceful drain. If empty, all are protected."""
    protect_last_replica: bool = False


@dataclass(frozen=True, slots=True)
class Review:
    """The fields of an AdmissionReview request that are needed to decide on the eviction of a Pod."""

    namespace: str
    pod: str
    """The name of the Pod to be evicted."""
    is_eviction: bool = True
    """Whether the request is a CREATE on the ``eviction`` subresource of a Pod."""
    dry_run: bool = False
    """Whether the AdmissionReview's dryRun or the Eviction's deleteOptions.dryRun asks for a dry run."""
    precondition_uid: str | None = None
    """The Pod UID in the Eviction's deleteOptions.preconditions.uid, or None if it is not set."""
    can_wait: bool = False
    """Whether a move asks. Unlike a drain, a move stops if the eviction stays denied."""


@dataclass(frozen=True, slots=True)
class Owner:
    """One entry of an object's metadata.ownerReferences."""

    api_version: str
    kind: str
    name: str
    uid: str
    controller: bool = False


@dataclass(frozen=True, slots=True)
class Node:
    """A Pod's Node, reduced to the fields that show whether the Node is being drained or terminated."""

    name: str
    uid: str = ""
    taints: tuple[Taint, ...] = ()
    spot: bool = False
    deleting: bool = False
    interrupted: bool = False
    """Whether Karpenter has emitted a SpotInterrupted Event for this Node."""
    in_rotation: bool = False
    """Whether the Node is the old node of a rotation."""


@dataclass(frozen=True, slots=True)
class Pod:
    """A Pod that is being evicted, or its replacement, reduced to fields such as owners and readiness."""

    namespace: str
    name: str
    uid: str
    owners: tuple[Owner, ...] = ()
    phase: str = "Running"
    ready: bool = False
    """Whether the Pod's Ready condition is True."""
    terminating: bool = False
    node_name: str = ""
    tolerations: tuple[Toleration, ...] = ()
    ready_since: datetime = LONG_AGO
    claims: tuple[str, ...] = ()
    """The Pod's PersistentVolumeClaims, without those of ephemeral volumes, which no other Pod uses."""
    shared_volume: str = ""
    """The name of a volume to which both the Pod and its replacement could write, or empty."""
    started: datetime | None = None
    has_do_not_disrupt: bool = False


@dataclass(frozen=True, slots=True)
class KeptPod:
    """The ``kept-pod`` annotation of a Deployment. A part that is missing or invalid has its default."""

    uid: str = ""
    since: datetime | None = None
    """When a drain began to wait for a Pod of the Deployment to be available elsewhere."""
    changed: datetime | None = None
    """When this Pod took the place of another kept Pod."""


@dataclass(frozen=True, slots=True)
class ReplicaSet:
    """The ReplicaSet that controls a Pod, reduced to its identity, owners, revision and Pod template."""

    namespace: str
    name: str
    uid: str
    owners: tuple[Owner, ...] = ()
    revision: Revision = None
    template: Mapping[str, object] = field(default_factory=dict)
    """The ReplicaSet's spec.template without the pod-template-hash label.

    This equals the template that the Deployment had when the ReplicaSet was created.
    """


@dataclass(frozen=True, slots=True)
class Strategy:
    """A Deployment's spec.strategy, which defines how the Deployment replaces its Pods."""

    type: str = "RollingUpdate"
    max_surge: IntOrPercent = None
    max_unavailable: IntOrPercent = None


@dataclass(frozen=True, slots=True)
class Deployment:
    """The fields of a Deployment that the eviction webhook needs to decide on a rolling restart.

    Missing fields have the defaults of the Kubernetes API: 0 for the status counts and 1 for
    ``replicas``.
    """

    namespace: str
    name: str
    uid: str
    resource_version: str = ""
    generation: int = 0
    deleting: bool = False
    annotations: Mapping[str, str] = field(default_factory=dict)
    """All annotations of the Deployment, used to look up the configurable opt-in annotation."""
    owner: str = ""
    """The kind and name of the Deployment's owner, such as an operator's custom resource, or empty."""
    # spec
    replicas: int = 1
    paused: bool = False
    strategy: Strategy = Strategy()
    template: Mapping[str, object] = field(default_factory=dict)
    """The Deployment's spec.template, from which new Pods are created."""
    pod_labels: Mapping[str, str] = field(default_factory=dict)
    """The labels in the Deployment's Pod template."""
    pinned: bool = False
    """Whether the Pod template sets nodeName, so that new Pods bypass the scheduler."""
    shares_node: bool = False
    """Whether a required Pod affinity keeps the Deployment's Pods together on one node."""
    last_restart: ParsedTime = None
    """The Pod template's kubectl.kubernetes.io/restartedAt annotation, regardless of who wrote it."""
    selector: str = ""
    """The Deployment's spec.selector, in the syntax of a list request."""
    min_ready: timedelta = timedelta(0)
    claims: tuple[str, ...] = ()
    """The PersistentVolumeClaims that the Pod template names."""
    shared_volume: str = ""
    """The name of a volume in the Pod template to which two Pods could write at once, or empty."""
    # status
    observed_generation: int = 0
    total: int = 0
    """The number of non-terminating Pods of all revisions (status.replicas)."""
    updated: int = 0
    """The number of Pods that have the current template (status.updatedReplicas)."""
    ready: int = 0
    """The number of ready Pods (status.readyReplicas)."""
    ready_not_available: int = 0
    """The number of Pods that are ready but not yet available, because minReadySeconds has not passed."""
    unavailable: int = 0
    """The number of desired Pods that are not available (status.unavailableReplicas)."""
    problem: str = ""
    """Why the Deployment cannot create a Pod, from its ReplicaFailure condition."""
    # annotations
    revision: Revision = None
    restarted_at: ParsedTime = None
    """The ``restarted-at`` annotation: when the webhook requested a rollout for a waiting eviction."""
    rolled_for: ParsedTime = None
    """The ``rolled-for`` annotation: the time of the last rollout request that has had its rollout.

    The annotation is set when the rollout starts, or when the webhook decides to wait for a rollout
    that is already running.
    """
    last_pod_uid: str | None = None
    """The ``last-pod-uid`` annotation: the UID of the Pod for which a rollout was last requested.

    The annotation stays after the request ends, unless the request was withdrawn before its rollout
    started.
    """
    withdrawn_at: ParsedTime = None
    """The ``withdrawn-at`` annotation: when a rollout request last ended before its rollout started."""
    rollout_timeout: Span = None
    kept_pod: KeptPod = KeptPod()

    @property
    def key(self) -> str:
        """The namespace and name, such as ``shop/web``."""
        return f"{self.namespace}/{self.name}"

    @property
    def available(self) -> int:
        """The number of Pods that have been ready for minReadySeconds."""
        return self.ready - self.ready_not_available


@dataclass(frozen=True, slots=True)
class ReadFailure:
    """A failed read from the API server, with the error message. The object may or may not exist."""

    text: str


class Unread(Enum):
    """A sentinel for an object that has not been read from the API server yet."""

    UNREAD = "unread"


class Kind(Enum):
    """The kinds of object that the webhook may read to decide on an eviction, in the order of reading."""

    POD = "Pod"
    REPLICA_SET = "ReplicaSet"
    DEPLOYMENT = "Deployment"
    NODE = "Node"
    REPLICAS = "Pods of the Deployment"
    REPLICA_NODE = "Node of a replica"
    CLAIM = "PersistentVolumeClaim"


@dataclass(frozen=True, slots=True)
class Read:
    """An object that must be read from the API server before an eviction can be decided."""

    kind: Kind
    namespace: str
    name: str
    """The name of the object, or the label selector of a list."""
    row: int = field(default=0, compare=False)
    """The row of the decision table at which to continue after the read."""


@dataclass(frozen=True, slots=True)
class DenialHistory:
    """An in-memory record of the webhook's earlier denials of one Pod's eviction.

    The webhook uses the record to limit the Pod's wait, and to request only one rollout for the Pod.
    """

    # These fields remain even if the webhook's annotations are removed from the Deployment.
    denied_since: datetime | None = None
    """When this process first denied the Pod's eviction, or None if it has not.

    Denials that are due to a rollout for another Pod do not count. The time is reset once, when this
    process first requests a rollout for the Pod.
    """
    recorded: bool = False
    """Whether this process has written a rollout request for the Pod to its Deployment."""


@dataclass(frozen=True, slots=True)
class EvictionCase:
    """An eviction request, together with the Kubernetes objects that have been read for it so far."""

    review: Review
    terms: DrainContext
    # Each of the next three fields is the object, Unread if the object has not been read yet, ReadFailure
    # if the read failed, or None if the object does not exist.
    pod: Pod | ReadFailure | Unread | None = Unread.UNREAD
    replica_set: ReplicaSet | ReadFailure | Unread | None = Unread.UNREAD
    deployment: Deployment | ReadFailure | Unread | None = Unread.UNREAD
    remembered: DenialHistory = DenialHistory()
    node: Node | Unread | None = Unread.UNREAD
    """The Pod's Node. None if the Node does not exist or if reading it failed."""
    claims: Mapping[str, bool] = field(default_factory=dict)
    """For each PersistentVolumeClaim that has been read, whether only one node can mount it."""
    replicas: tuple[Pod, ...] | ReadFailure | Unread = Unread.UNREAD
    """The first running Pods that match the Deployment's selector."""
    replica_nodes: Mapping[str, Node | ReadFailure | None] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class RemainingPod:
    """The Pod that is left after the rollout of a single-replica Deployment, and the Pod's Node."""

    # The sync hook checks that the old Pod was replaced, and that the new Pod is not on a draining Node.
    pod: Pod
    # None if the Node does not exist.
    node: Node | None = None
