"""Defines small immutable classes for the Kubernetes objects that the rotation logic reads.

:mod:`hooks.protocol` builds these objects from JSON. A missing annotation becomes None, and an invalid
annotation becomes :class:`Malformed`. Neither is the same as a value of zero.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import StrEnum
from fractions import Fraction
from typing import Final, TypeAlias

from hooks import names
from hooks.rotation.model.closing import ClosingCheck
from hooks.rotation.model.codes import Finding
from hooks.rotation.model.images import Image, PrePull, PullRecord, PullStatus
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.model.records import UNKNOWN_REVISION, DriftProbe, Failures, Move, Revision


@dataclass(frozen=True, slots=True)
class Malformed:
    """A field or annotation value that is present but cannot be parsed. ``text`` is the original value."""

    text: str


ParsedTime: TypeAlias = datetime | Malformed | None
"""A parsed timestamp: a UTC datetime, :class:`Malformed` if it is invalid, or None if it is missing."""
ParsedDuration: TypeAlias = timedelta | Malformed | None
"""A parsed duration: a timedelta, :class:`Malformed` if invalid, or None if missing or ``Never``."""
Quantity: TypeAlias = Fraction
"""An exact amount of a resource in its base unit, such as cores, bytes or a number of devices."""
Resources: TypeAlias = Mapping[str, Quantity]
"""A mapping from a resource name, such as ``cpu``, to a quantity."""


_BUILTIN_CONTROLLERS: Final = frozenset({"ReplicaSet", "StatefulSet", "Job", "DaemonSet"})


class ClaimState(StrEnum):
    """The progress of a NodeClaim's rotation, as stored in the NodeClaim's ``state`` annotation."""

    PENDING = "pending"
    DRAINING = "draining"
    FAILED = "failed"
    EXPIRED = "expired"


class Mode(StrEnum):
    """The order in which a rotation gets the new node and deletes the old node.

    With ``SURGE``, the new node is ready first. The other modes delete the old node first: ``RECREATE``
    because the RotationPolicy chooses that strategy, and ``FALLBACK`` because the node is about to expire.
    """

    SURGE = "surge"
    FALLBACK = "forceful-fallback"
    RECREATE = "recreate"


@dataclass(frozen=True, slots=True)
class Requirement:
    """A requirement on a label, as used in node affinity, label selectors and Karpenter's requirements.

    ``operator`` is In, NotIn, Exists, DoesNotExist, Gt, Lt, Gte or Lte.
    """

    key: str
    operator: str
    values: tuple[str, ...] = ()
    min_values: int = 1
    """Karpenter's ``minValues``: the number of values that a new NodeClaim must be able to choose from."""


@dataclass(frozen=True, slots=True)
class Taint:
    """A taint on a Node or in a NodePool's template. ``value`` may be empty."""

    key: str
    effect: str
    value: str = ""


@dataclass(frozen=True, slots=True)
class Claim:
    """A Karpenter NodeClaim, including the annotations that record the progress of its rotation."""

    name: str
    uid: str
    created: datetime
    resource_version: str = ""
    deleting_since: datetime | None = None
    ready: bool = False
    registered: bool = False
    drifted: bool = False
    node_name: str = ""
    hostname: str = ""
    """The NodeClaim's ``kubernetes.io/hostname`` label, or the name of its Node if the label is missing."""
    pool: str = ""
    """The name of the NodePool, from the ``karpenter.sh/nodepool`` label."""
    instance_type: str = ""
    expire_after: ParsedDuration = None
    termination_grace_period: ParsedDuration = None
    revision: Revision = UNKNOWN_REVISION
    # None if the NodeClaim has no `state` annotation.
    state: ClaimState | Malformed | None = None
    started_at: ParsedTime = None
    failed_at: ParsedTime = None
    retry_count: int | Malformed = 0
    other_failures: int = 0
    frozen_attempt: ParsedTime = None
    waited_attempt: ParsedTime = None
    surge_claim: str | None = None
    pre_pull: PullRecord | None = None
    due_requested: bool = False
    # The next five fields are set only if the NodeClaim was read from the API server. They are empty if the
    # NodeClaim came from Metacontroller's request.
    requirements: tuple[Requirement, ...] = ()
    allocatable: Resources | None = None
    conditions: tuple[tuple[str, str, str], ...] = ()
    capacity: Resources | None = None
    drifted_at: ParsedTime = None
    """When the ``Drifted`` condition last changed."""
    # Only the history reads the last four fields. They are set whatever the source of the NodeClaim is.
    zone: str = field(default="", compare=False)
    capacity_type: str = field(default="", compare=False)
    disruption: str = ""
    """The reason in Karpenter's ``DisruptionReason`` condition, such as ``Underutilized``."""
    terminates_at: ParsedTime = field(default=None, compare=False)

    @property
    def initialized(self) -> bool:
        """Whether Karpenter has seen the node's startup taints removed and its devices registered."""
        statuses = (
            status == "True" for kind, status, _ in self.conditions if kind == "Initialized"
        )
        # Without the Initialized condition, use `ready`, because Ready implies Initialized.
        return next(statuses, self.ready)

    @property
    def was_frozen(self) -> bool:
        """Whether the NodePool's ``freeze`` annotation has paused the current attempt to replace the node."""
        # This stays true for the rest of the attempt, even after the pause has ended.
        return self.frozen_attempt is not None and self.frozen_attempt == self.started_at

    @property
    def deleting(self) -> bool:
        """Whether the NodeClaim has a ``deletionTimestamp``."""
        return self.deleting_since is not None


@dataclass(frozen=True, slots=True)
class Node:
    """A Kubernetes Node, reduced to the fields that rotation needs."""

    name: str
    uid: str = ""
    resource_version: str = ""
    owner_claim: str | None = None
    """The name of the NodeClaim in the Node's ownerReferences, which Karpenter sets at registration."""
    labels: Mapping[str, str] = field(default_factory=dict)
    surge_for: str | None = None
    surge_for_label: str | None = None
    do_not_disrupt: str | None = None
    # These two fields show whether noderotation, rather than an administrator, set
    # `karpenter.sh/do-not-disrupt` and cordoned the Node.
    do_not_disrupt_owned: bool = False
    cordoned_by_us: bool = False
    unschedulable: bool = False
    ready: bool = False
    deleting: bool = False
    taints: tuple[Taint, ...] = ()
    allocatable: Resources | None = None
    created: ParsedTime = None
    ready_since: ParsedTime = None
    """When the ``Ready`` condition last changed."""
    closed_at: ParsedTime = None

    @property
    def closed(self) -> bool:
        """Whether the Node has the taint, the label or the annotation with which noderotation closes it."""
        tainted = any(taint.key == names.CLOSED for taint in self.taints)
        return tainted or names.CLOSED in self.labels or self.closed_at is not None

    @property
    def opted_out(self) -> bool:
        """Whether a user has excluded the Node from rotation with ``karpenter.sh/do-not-disrupt``."""
        return self.do_not_disrupt == "true" and not self.do_not_disrupt_owned

    @property
    def avoided(self) -> str | None:
        """Why this Node must not receive the Pods of a node being replaced, or None if nothing is recorded.

        The value comes from the ``noderotation.io/avoid`` label. For example, ``due`` means that this Node
        is itself due for rotation.
        """
        # The label keeps placeholder Pods off the Node.
        return self.labels.get(names.AVOID)

    @property
    def marked(self) -> bool:
        """Whether the Node has any of the annotations or labels that noderotation sets during a rotation."""
        return (
            self.surge_for is not None
            or self.surge_for_label is not None
            or self.do_not_disrupt_owned
            or self.cordoned_by_us
            or self.avoided is not None
        )


@dataclass(frozen=True, slots=True)
class Container:
    """A container's resource requests and limits. ``restartable`` is true for a sidecar init container."""

    requests: Resources = field(default_factory=dict)
    limits: Resources = field(default_factory=dict)
    restartable: bool = False
    # The larger of the resources that the kubelet has allocated and those that the container runs with.
    granted: Resources | None = None
    """The resources that the container really has, which differ from the spec during an in-place resize."""


@dataclass(frozen=True, slots=True)
class Toleration:
    """A toleration from a Pod's spec."""

    # An empty `key`, an empty `effect` and a `value` of None each match anything.
    key: str = ""
    effect: str = ""
    value: str | None = None
    # Whether the toleration sets `tolerationSeconds`.
    timed: bool = False


@dataclass(frozen=True, slots=True)
class PodTerm:
    """A Pod affinity term, a Pod anti-affinity term or a topology spread constraint."""

    topology_key: str
    selector: Selector
    namespaces: tuple[str, ...] = ()
    namespace_selector: Selector | None = None
    max_skew: int = 1
    min_domains: int = 1
    honors_node_affinity: bool = True
    honors_taints: bool = False


@dataclass(frozen=True, slots=True)
class HostPort:
    """A host port that a Pod uses on its node. An empty ``address`` means all addresses of the node."""

    port: int
    protocol: str = "TCP"
    address: str = ""


@dataclass(frozen=True, slots=True)
class Volume:
    """A Pod's volume that is backed by the PersistentVolumeClaim named ``claim``.

    An ``ephemeral`` volume is created again for each new Pod.
    """

    claim: str
    ephemeral: bool = False
    driver: str = ""
    node_terms: tuple[tuple[Requirement, ...], ...] | None = None
    """The node selector terms of the PersistentVolume, of which a node must match at least one.

    An empty tuple means that any node can use the volume. None means that the terms are unknown.
    """


@dataclass(frozen=True, slots=True)
class Pod:
    """A Kubernetes Pod, reduced to the fields that rotation needs."""

    # The fields are used to work out how much capacity to reserve on the new node, to check readiness, and
    # to check that an unused node is safe to delete.
    name: str
    namespace: str = ""
    uid: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    phase: str = ""
    started: ParsedTime = None
    """The time at which the kubelet accepted the Pod (``status.startTime``)."""
    deleting: bool = False
    ends_by: ParsedTime = None
    """The end of the grace period of a terminating Pod, which is the Pod's ``deletionTimestamp``."""
    node_name: str = ""
    controller_kind: str = ""
    mirror: bool = False
    surge_for: str | None = None
    containers: tuple[Container, ...] = ()
    init_containers: tuple[Container, ...] = ()
    overhead: Resources = field(default_factory=dict)
    pod_requests: Resources = field(default_factory=dict)
    pod_limits: Resources = field(default_factory=dict)
    node_selector: Mapping[str, str] = field(default_factory=dict)
    required_node_terms: tuple[tuple[Requirement, ...], ...] = ()
    do_not_disrupt: str | None = None
    outlives_drain: bool = False
    """Whether the Pod tolerates the ``karpenter.sh/disrupted`` taint, so a drain does not wait for it."""
    conditions: tuple[tuple[str, str, str], ...] = ()
    """The type, status and message of each of the Pod's conditions."""
    created: ParsedTime = None
    controller_name: str = ""
    resize_infeasible: bool = False
    pod_granted: Resources | None = None
    """The Pod-level resources that the kubelet has allocated or applied. See :attr:`Container.granted`."""
    tolerations: tuple[Toleration, ...] = ()
    affinity: tuple[PodTerm, ...] = ()
    anti_affinity: tuple[PodTerm, ...] = ()
    spread: tuple[PodTerm, ...] = ()
    """The topology spread constraints. Like ``affinity`` and ``anti_affinity``, this omits preferences."""
    host_ports: tuple[HostPort, ...] = ()
    volumes: tuple[Volume, ...] = ()
    claims_devices: bool = False
    """Whether the Pod uses ResourceClaims, whose devices do not appear in its resource requests."""
    foreign_controller: bool = False
    """Whether the controller's API group is not Kubernetes' own, even if its kind has a familiar name."""
    assigned_at_creation: bool = False
    """Whether the Pod was created with ``spec.nodeName``, so that the scheduler never placed it."""
    restarts_always: bool = True
    restarted: bool = False
    """Whether any container of the Pod has been restarted."""
    grace: timedelta = timedelta(0)
    """The Pod's ``terminationGracePeriodSeconds``."""
    ready_since: ParsedTime = None
    """When the ``Ready`` condition last changed."""
    images: tuple[Image, ...] = ()
    has_pull_secrets: bool = False
    pull_status: PullStatus | None = None
    """The progress of a pre-pull Pod, and None for any other Pod."""
    unreadable: str = ""
    """A description of what could not be parsed, or empty. If this is set, only the Pod's name is known."""

    @property
    def key(self) -> str:
        """The Pod's namespace and name, as ``namespace/name``."""
        return f"{self.namespace}/{self.name}"

    @property
    def unready(self) -> bool:
        """Whether the Pod has a ``Ready`` condition whose status is not ``True``."""
        return any(kind == "Ready" and status != "True" for kind, status, _ in self.conditions)

    @property
    def ready(self) -> bool:
        """Whether the Pod is running, is Ready, and is not terminating."""
        return self.phase == "Running" and not self.deleting and not self.unready

    @property
    def runs_to_completion(self) -> bool:
        """Whether the Pod is meant to finish, as the Pod of a Job or a CI runner is."""
        return self.controller_kind == "Job" or not self.restarts_always

    @property
    def has_builtin_controller(self) -> bool:
        """Whether the Pod belongs to one of Kubernetes' ReplicaSets, StatefulSets, Jobs or DaemonSets."""
        return self.controller_kind in _BUILTIN_CONTROLLERS and not self.foreign_controller

    @property
    def is_daemon(self) -> bool:
        """Whether every node gets a Pod like this one, from a DaemonSet or from an operator."""
        custom = self.controller_kind not in {"", "Node"} and not self.has_builtin_controller
        per_node = custom and self.assigned_at_creation and not self.runs_to_completion
        return self.controller_kind == "DaemonSet" or per_node


@dataclass(frozen=True, slots=True)
class Controller:
    """A Deployment, ReplicaSet, StatefulSet or Job, reduced to its selector and its numbers of Pods."""

    selector: Selector | None
    wanted: int
    # The following two numbers come from the controller's status.
    ready: int = 0
    unready: int = 0


@dataclass(frozen=True, slots=True)
class Pool:
    """A Karpenter NodePool, including the annotations that record how far a node's rotation has got.

    If the NodePool rotates several nodes at once, this object describes one of the rotations, and
    ``siblings`` contains a ``Pool`` object for each of the others.
    """

    name: str
    uid: str = ""
    resource_version: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    deleting: bool = False
    anchor: str | None = None
    """The name of the NodeClaim being rotated (the ``active-rotation`` annotation), or None."""
    anchor_uid: str | None = None
    delete_decided: bool = False
    """Whether the decision to delete the old NodeClaim is recorded (``active-rotation-state: draining``)."""
    draining_at: ParsedTime = None
    surge_wait: str | None = None
    mode: Mode = Mode.SURGE
    workloads: frozenset[str] = frozenset()
    last_workloads: frozenset[str] = frozenset()
    abort: str | None = None
    freeze: ParsedTime = None
    last_rotation_at: ParsedTime = None
    last_failure_at: ParsedTime = None
    due_before: ParsedTime = None
    awaited: str | None = None
    renewed_before: str | None = None
    # The following fields are the annotations of the same names. See `hooks.names`.
    moving: Move | None = None
    last_chance: str | None = None
    for_drift: str | None = None
    successor_size: str | None = None
    verifying: Move | None = None
    last_verified: Move | None = None
    failures: Failures | None = None
    """The ``verification-failed`` annotation."""
    drift_probe: DriftProbe | None = None
    registered_since: ParsedTime = None
    ahead_until: ParsedTime = None
    invalid_records: tuple[tuple[str, str], ...] = ()
    """The key and value of each JSON annotation, in any lane, that cannot be parsed."""
    annotation_bytes: int = field(default=0, compare=False)
    """The total size of all annotations of the NodePool."""
    template_hash: str = ""
    """Karpenter's hash of the NodePool's template."""
    # A subset of `names.ACTIVE_ROTATION_KEYS`. These annotations are removed when the rotation ends.
    leftovers: frozenset[str] = frozenset()
    """The keys of this rotation's annotations that are present on the NodePool, whatever their values."""
    static: bool = False
    replicas: int = 0
    auto_mode: bool = False
    """Whether the NodePool provisions EKS Auto Mode nodes."""
    built_in: bool = False
    """Whether this is a built-in NodePool of EKS Auto Mode, which users cannot modify."""
    nodes_opt_out: bool = False
    """Whether the NodePool's template sets ``karpenter.sh/do-not-disrupt`` on every node."""
    expire_after: ParsedDuration = None
    termination_grace_period: ParsedDuration = None
    requirements: tuple[Requirement, ...] = ()
    """The requirements of the NodePool's template, plus an ``In`` requirement for each template label."""
    taints: tuple[Taint, ...] = ()
    limits: Resources = field(default_factory=dict)
    used: Resources = field(default_factory=dict)
    """The resources in use (``status.resources``), with the number of nodes under the key ``nodes``."""
    not_ready: str | None = None
    """Why the NodePool is not ready, from its ``Ready`` condition. None if Karpenter can provision nodes."""
    # This does not block a rotation that provisions the new node first. Such a rotation puts no Pod at
    # risk, and the condition clears if the new node joins.
    not_registering: str | None = None
    """A message if the NodePool's latest nodes failed to join the cluster, and otherwise None."""
    not_registering_since: ParsedTime = None
    """When the ``NodeRegistrationHealthy`` condition turned False, or None if the condition is not False."""
    drift_is_held: bool = False
    """Whether the NodePool's disruption budgets never allow Karpenter to replace a drifted node."""
    # See `hooks.rotation.state.lanes`.
    lane: int = 1
    """The number that distinguishes this rotation from the NodePool's other concurrent rotations."""
    siblings: tuple[Pool, ...] = ()
    """The NodePool's other concurrent rotations, including finished ones that still have annotations."""

    @property
    def pending_verification(self) -> Move | None:
        """The lane's finished rotation if its workloads have not been verified yet, and otherwise None."""
        return self.verifying if self.verifying is not None and self.verifying.pending else None


@dataclass(frozen=True, slots=True)
class Window:
    """One weekly maintenance window, from a RotationPolicy's ``maintenanceWindows``."""

    timezone: str
    # From 0 (Monday) to 6 (Sunday).
    days: frozenset[int]
    # Minutes since local midnight. `end` can be up to 1440. If `end <= start`, the window closes on the
    # next day.
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class Exclusion:
    """A period in which no rotation is allowed to start. It includes ``start`` and excludes ``end``."""

    start: datetime
    end: datetime
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Selector:
    """A Kubernetes label selector, with its ``matchLabels`` and ``matchExpressions``."""

    match_labels: tuple[tuple[str, str], ...] = ()
    match_expressions: tuple[Requirement, ...] = ()


@dataclass(frozen=True, slots=True)
class Budget:
    """A PodDisruptionBudget (PDB), reduced to the fields that decide whether a Pod can be evicted.

    A PDB whose ``selector`` is None matches no Pod.
    """

    name: str
    namespace: str = ""
    selector: Selector | None = None
    allowed: int = 0
    """The number of evictions that the PDB currently allows (``status.disruptionsAllowed``)."""
    enough_healthy: bool = False
    """Whether ``status.currentHealthy`` is at least ``status.desiredHealthy``, and the latter is not 0."""
    always_evicts_unhealthy: bool = False
    """Whether ``spec.unhealthyPodEvictionPolicy`` is ``AlwaysAllow``."""
    never_allows: bool = False
    """Whether the PDB would allow no eviction even if all of its Pods were healthy."""
    expected: int = 0
    """The total number of Pods that the PDB counts (``status.expectedPods``)."""
    min_pods: int = 0
    """The value of ``spec.minAvailable`` if that is a number, and otherwise 0."""
    stale: bool = False
    """Whether the status was computed for an earlier version of the PDB's spec."""
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Safety:
    """A RotationPolicy's ``spec.safety``, with defaults applied."""

    enforce: bool = True
    """False for ``workloadChecks: Warn``, which reports problems but neither waits nor halts."""
    rotate_on_last_chance: bool = True
    recovery_timeout: timedelta = timedelta(minutes=15)
    canary_soak: timedelta = timedelta(minutes=5)
    failure_threshold: int = 1
    managed_budgets: Selector | None = None
    """The selector of the PDBs that an operator opens during a drain, or None if there are none."""


@dataclass(frozen=True, slots=True)
class Jobs:
    """A RotationPolicy's ``spec.jobs``, with defaults applied."""

    close_before: timedelta = timedelta(hours=1)
    selector: Selector | None = None
    """The selector of the Pods that are awaited in addition to the Pods of Jobs, or None."""
    max_closed: int = 10
    is_percentage: bool = True
    """Whether ``max_closed`` is a percentage of the NodePool's nodes, and not a number of nodes."""


@dataclass(frozen=True, slots=True)
class Policy:
    """A valid RotationPolicy, with defaults applied."""

    name: str
    selector: Selector
    windows: tuple[Window, ...]
    uid: str = ""
    generation: int = 0
    # None stands for `ageThreshold: auto`.
    age_threshold: timedelta | None = None
    chances: int = 2
    exclusions: tuple[Exclusion, ...] = ()
    suspend: bool = False
    dry_run: bool = False
    ready_timeout: timedelta = timedelta(minutes=15)
    cooldown_after: timedelta = timedelta(minutes=10)
    failure_pause: timedelta | None = None
    drain_estimate: timedelta | None = None
    provisioning_estimate: timedelta | None = None
    retry_backoff: timedelta = timedelta(minutes=30)
    required: tuple[str, ...] = (
        "topology.kubernetes.io/zone",
        "kubernetes.io/arch",
        "karpenter.sh/capacity-type",
    )
    preferred: tuple[str, ...] = ()
    fallback: bool = False
    cordon_at_once: bool = True
    parallelism: int = 1
    recreate: bool = False
    rotate_drifted: bool = False
    rotate_ahead: bool = False
    safety: Safety = Safety()
    pre_pull: PrePull | None = None
    """The settings of the pre-pull, or None if it is not enabled."""
    jobs: Jobs | None = None

    @property
    def may_forgo_successor(self) -> bool:
        """Whether the policy ever allows a node to be deleted before its replacement is ready."""
        return self.fallback or self.recreate


@dataclass(frozen=True, slots=True)
class InvalidPolicy:
    """A RotationPolicy that failed validation, with all the problems that were found in it."""

    name: str
    problems: tuple[Finding, ...]
    # The policy's NodePool selector, or None if the selector is invalid too. When several policies select a
    # NodePool, the most specific selector wins, even if it belongs to an invalid policy.
    selector: Selector | None = None
    uid: str = ""
    generation: int = 0


@dataclass(frozen=True, slots=True)
class StartBlocker:
    """A reason why noderotation cannot start a rotation now, such as a closed maintenance window."""

    reason: Reason
    until: datetime | None = None
    """When to check again. None means that the blocker does not end with time alone."""
    detail: str = ""
    """A sentence for the log and for Events."""
    overdue: bool = False
    """Whether waiting is normal for this reason, but has lasted unusually long."""
    skip: SkipReason | None = None
    """The key under which the log counts the skipped NodeClaim, if that key differs from the reason."""

    @property
    def counted_as(self) -> str:
        """The log field, such as ``optedOut``, that counts the NodeClaims skipped for this reason."""
        return self.reason[0].lower() + self.reason[1:] if self.skip is None else self.skip.value


@dataclass(frozen=True, slots=True)
class NodeCheckResult:
    """The result of checking whether a NodeClaim's Node can be rotated now.

    ``blocker`` is the reason why the Node cannot be rotated, or None if the Node can be.
    """

    blocker: StartBlocker | None = None
    # If the Node can be rotated, this identifies the controllers and PodDisruptionBudgets of its Pods.
    workloads: frozenset[str] = frozenset()
    size: str = ""
    """The size class of the successor. See :mod:`hooks.rotation.successor.size_class`."""
    hazard: StartBlocker | None = None
    """The reason why draining the Node would harm a workload, or None if none is known."""
    closing: ClosingCheck | None = None
    """Whether the Node may be closed. Such a result has its own key in the cache, and no other field."""

    @property
    def recheck_at(self) -> datetime | None:
        """The time at which the result should be read again, or None if the blocker names no time."""
        blocker = self.blocker or self.hazard or self.closing
        return None if blocker is None else blocker.until

    def without_recheck(self) -> NodeCheckResult:
        """Return a copy of the result whose blockers name no time at which to read the Node again."""
        blocker, hazard = (
            each and replace(each, until=None) for each in (self.blocker, self.hazard)
        )
        return replace(self, blocker=blocker, hazard=hazard)

    @property
    def is_opted_out(self) -> bool:
        """Whether the Node cannot be rotated because a user set ``karpenter.sh/do-not-disrupt``."""
        return self.blocker is not None and self.blocker.skip is SkipReason.OPTED_OUT


@dataclass(frozen=True, slots=True)
class Observation:
    """The inputs of one NodePool sync: the objects that Metacontroller sent, the settings and the time."""

    now: datetime
    pool: Pool
    policies: tuple[Policy | InvalidPolicy, ...] = ()
    claims: tuple[Claim, ...] = ()
    nodes: tuple[Node, ...] = ()
    """The Nodes that Metacontroller sent, which have noderotation's ``surge-for`` or ``closed`` label."""
    placeholders: tuple[Pod, ...] = ()
    pre_pull_pods: tuple[Pod, ...] = ()
    suspended: bool = False
    """Whether the ``NODEROTATION_SUSPEND`` setting prevents new rotations from starting."""
    namespace: str = "node-rotation-system"
    image: str = "registry.k8s.io/pause:3.10"
    placeholder_labels: Mapping[str, str] = field(default_factory=dict)
    placeholder_annotations: Mapping[str, str] = field(default_factory=dict)
    examined: Mapping[str, NodeCheckResult] = field(default_factory=dict)
    """The cached check results of NodeClaims that were skipped within the last minute, by UID.

    A cached result can only make the sync skip a NodeClaim. It never allows a rotation to start.
    """
    # The last time at which this rotation's placeholder Pod either existed or was not requested. The time
    # is kept only in the hook server's memory.
    none_missing_at: datetime | None = None
    """The time from which to measure how long the placeholder Pod has been missing, or None if unknown."""
    # The work that concerns the whole NodePool is done together with the last rotation.
    last_turn: bool = True
    """Whether this is the last of the NodePool's concurrent rotations that the sync processes."""
