"""What one pass sees of the cluster: small frozen values, every string already parsed.

Owns the vocabulary of the core. Leaves the wire shapes to :mod:`hooks.protocol` and all decisions
to the other modules here. Of each annotation, *missing* (None), *unreadable* (:class:`Malformed`)
and *zero* are three different things. It passes 300 lines because a vocabulary is read, and searched,
in one place.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from fractions import Fraction
from typing import TypeAlias

from hooks import names
from hooks.rotation.model.codes import Finding
from hooks.rotation.model.reasons import Reason, SkipReason


@dataclass(frozen=True, slots=True)
class Malformed:
    """A value that is there and can't be read; ``text`` is what stood there."""

    text: str


Stamp: TypeAlias = datetime | Malformed | None
"""A time (aware, UTC), an unreadable one, or none."""
Span: TypeAlias = timedelta | Malformed | None
"""A duration, an unreadable one, or none ("Never" and absent are both none)."""
Quantity: TypeAlias = Fraction
"""An exact amount of a resource in its base unit (cores, bytes, pieces)."""
Resources: TypeAlias = Mapping[str, Quantity]
"""Resource name to amount."""


class ClaimState(StrEnum):
    """Where a NodeClaim's rotation is (annotation ``state``); none is ``None``."""

    PENDING = "pending"
    DRAINING = "draining"
    FAILED = "failed"
    EXPIRED = "expired"


class Mode(StrEnum):
    """How a rotation replaces its node."""

    SURGE = "surge"
    FALLBACK = "forceful-fallback"
    RECREATE = "recreate"


@dataclass(frozen=True, slots=True)
class Requirement:
    """One scheduling requirement: ``operator`` is In, NotIn, Exists, DoesNotExist, Gt, Lt, Gte or Lte."""

    key: str
    operator: str
    values: tuple[str, ...] = ()
    min_values: int = 1
    """Karpenter's minValues: among how many values a new NodeClaim must still have the choice."""


@dataclass(frozen=True, slots=True)
class Taint:
    """A taint of a Node or of a NodePool's template; ``value`` may be empty."""

    key: str
    effect: str
    value: str = ""


@dataclass(frozen=True, slots=True)
class Claim:
    """A NodeClaim. All from ``requirements`` on is filled by live reads only."""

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
    """Label kubernetes.io/hostname of the claim, else its Node's name."""
    pool: str = ""
    """Label karpenter.sh/nodepool."""
    instance_type: str = ""
    expire_after: Span = None
    termination_grace_period: Span = None
    state: ClaimState | Malformed | None = None
    started_at: Stamp = None
    failed_at: Stamp = None
    retry_count: int | Malformed = 0
    other_failures: int = 0
    frozen_attempt: Stamp = None
    surge_claim: str | None = None
    due_requested: bool = False
    requirements: tuple[Requirement, ...] = ()
    allocatable: Resources | None = None
    conditions: tuple[tuple[str, str, str], ...] = ()
    capacity: Resources | None = None

    @property
    def initialized(self) -> bool:
        """Whether Karpenter has seen its startup taints go and its devices come; Ready includes it."""
        told = (status == "True" for kind, status, _ in self.conditions if kind == "Initialized")
        return next(told, self.ready)

    @property
    def was_frozen(self) -> bool:
        """Whether a freeze, which may be lifted by now, has held this very attempt."""
        return self.frozen_attempt is not None and self.frozen_attempt == self.started_at

    @property
    def deleting(self) -> bool:
        """Whether somebody has asked for its deletion."""
        return self.deleting_since is not None


@dataclass(frozen=True, slots=True)
class Node:
    """A Node, with our marks on it read apart from an operator's."""

    name: str
    uid: str = ""
    resource_version: str = ""
    owner_claim: str | None = None
    """Name in the ownerReference of kind NodeClaim, which Karpenter sets at registration."""
    labels: Mapping[str, str] = field(default_factory=dict)
    surge_for: str | None = None
    surge_for_label: str | None = None
    do_not_disrupt: str | None = None
    do_not_disrupt_owned: bool = False
    cordoned_by_us: bool = False
    unschedulable: bool = False
    ready: bool = False
    deleting: bool = False
    taints: tuple[Taint, ...] = ()
    allocatable: Resources | None = None

    @property
    def opted_out(self) -> bool:
        """Whether an operator's own do-not-disrupt keeps it from proactive rotation."""
        return self.do_not_disrupt == "true" and not self.do_not_disrupt_owned

    @property
    def avoided(self) -> str | None:
        """Why placeholders are kept off it, if they are."""
        return self.labels.get(names.AVOID)

    @property
    def marked(self) -> bool:
        """Whether it carries any mark of ours."""
        return (
            self.surge_for is not None
            or self.surge_for_label is not None
            or self.do_not_disrupt_owned
            or self.cordoned_by_us
            or self.avoided is not None
        )


@dataclass(frozen=True, slots=True)
class Container:
    """A container's requests and limits; ``restartable`` marks a sidecar among the init containers."""

    requests: Resources = field(default_factory=dict)
    limits: Resources = field(default_factory=dict)
    restartable: bool = False
    granted: Resources | None = None
    """The larger of what the kubelet has allocated and what runs; not the spec's during a resize."""


@dataclass(frozen=True, slots=True)
class Toleration:
    """Taints that a Pod puts up with: an empty key or effect, and a value of None, mean each."""

    key: str = ""
    effect: str = ""
    value: str | None = None
    timed: bool = False


@dataclass(frozen=True, slots=True)
class PodTerm:
    """Pods that a Pod must be with, apart from, or spread with, in the domains of a label."""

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
    """A port of the node that a Pod takes; an empty address means each."""

    port: int
    protocol: str = "TCP"
    address: str = ""


@dataclass(frozen=True, slots=True)
class Volume:
    """A Pod's PersistentVolumeClaim; an ``ephemeral`` one is made anew with each Pod."""

    claim: str
    ephemeral: bool = False
    driver: str = ""
    node_terms: tuple[tuple[Requirement, ...], ...] | None = None
    """Where it can be used, as alternatives; none: everywhere. None: that isn't known."""


@dataclass(frozen=True, slots=True)
class Pod:
    """A Pod, as far as sizing, readiness and the reap guards need it."""

    name: str
    namespace: str = ""
    uid: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    phase: str = ""
    started: Stamp = None
    """When the kubelet took it up (status.startTime)."""
    deleting: bool = False
    ends_by: Stamp = None
    """Of a deleting one: when its grace is over, which is what its deletionTimestamp says."""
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
    """It tolerates Karpenter's taint karpenter.sh/disrupted, so a drain doesn't wait for it."""
    conditions: tuple[tuple[str, str, str], ...] = ()
    """(type, status, message) of each condition."""
    created: Stamp = None
    controller_name: str = ""
    resize_infeasible: bool = False
    pod_granted: Resources | None = None
    """As :attr:`Container.granted`, of the requests of the Pod as a whole."""
    tolerations: tuple[Toleration, ...] = ()
    affinity: tuple[PodTerm, ...] = ()
    anti_affinity: tuple[PodTerm, ...] = ()
    spread: tuple[PodTerm, ...] = ()
    """Of these three only what is required."""
    host_ports: tuple[HostPort, ...] = ()
    volumes: tuple[Volume, ...] = ()
    claims_devices: bool = False
    """It has ResourceClaims, which no request stands for."""
    unreadable: str = ""
    """What of it can't be read; nothing but its name is known then."""

    @property
    def key(self) -> str:
        """Its namespace and name."""
        return f"{self.namespace}/{self.name}"

    @property
    def unready(self) -> bool:
        """Whether its condition Ready says that it doesn't serve."""
        return any(kind == "Ready" and status != "True" for kind, status, _ in self.conditions)


@dataclass(frozen=True, slots=True)
class Pool:
    """A NodePool: its rotation state, and what of its spec and status rotation needs."""

    name: str
    uid: str = ""
    resource_version: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    deleting: bool = False
    anchor: str | None = None
    anchor_uid: str | None = None
    delete_decided: bool = False
    draining_at: Stamp = None
    surge_wait: str | None = None
    mode: Mode = Mode.SURGE
    workloads: frozenset[str] = frozenset()
    last_workloads: frozenset[str] = frozenset()
    abort: str | None = None
    freeze: Stamp = None
    last_rotation_at: Stamp = None
    last_failure_at: Stamp = None
    due_before: Stamp = None
    awaited: str | None = None
    renewed_before: str | None = None
    leftovers: frozenset[str] = frozenset()
    """Which of the rotation-scoped annotation keys (names.CLEARED_AT_THE_END) are present at all."""
    static: bool = False
    replicas: int = 0
    auto_mode: bool = False
    """Its nodes are those of EKS Auto Mode."""
    built_in: bool = False
    """EKS made it and lets nobody change it."""
    nodes_opt_out: bool = False
    """Its template gives each node karpenter.sh/do-not-disrupt."""
    expire_after: Span = None
    termination_grace_period: Span = None
    requirements: tuple[Requirement, ...] = ()
    """Of the template, its labels included as ``In`` requirements."""
    taints: tuple[Taint, ...] = ()
    limits: Resources = field(default_factory=dict)
    used: Resources = field(default_factory=dict)
    """status.resources, with the count of nodes under ``nodes``."""
    not_ready: str | None = None
    """What its condition Ready says against it; None when Karpenter makes nodes for it."""
    not_registering: str | None = None
    """That its last new nodes didn't join. A surge may try: it risks no Pod, and its node ends this."""
    drift_is_held: bool = False
    """Its disruption budgets never let Karpenter replace a drifted node."""
    lane: int = 1
    """Whose rotation state this is: see :mod:`hooks.rotation.state.lanes`."""
    siblings: tuple[Pool, ...] = ()
    """The same NodePool as each other lane sees it that has any state."""


@dataclass(frozen=True, slots=True)
class Window:
    """One entry of maintenanceWindows: minutes are since local midnight; ``end`` may be up to 1440.

    ``end <= start`` means that it closes on the next day; ``days`` are 0 (Monday) to 6 (Sunday).
    """

    timezone: str
    days: frozenset[int]
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class Exclusion:
    """A span of time in which nothing starts: ``[start, end)``."""

    start: datetime
    end: datetime
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Selector:
    """A label selector; its specificity is the number of its constraints."""

    match_labels: tuple[tuple[str, str], ...] = ()
    match_expressions: tuple[Requirement, ...] = ()


@dataclass(frozen=True, slots=True)
class Budget:
    """A PodDisruptionBudget, as far as it decides on an eviction; no selector selects no Pod."""

    name: str
    namespace: str = ""
    selector: Selector | None = None
    allowed: int = 0
    """status.disruptionsAllowed."""
    enough_healthy: bool = False
    """At least as many Pods are healthy as it wants, and it wants some."""
    always_evicts_unhealthy: bool = False
    """spec.unhealthyPodEvictionPolicy is AlwaysAllow."""
    never_allows: bool = False
    """Not even with all of its Pods healthy."""
    expected: int = 0
    """status.expectedPods."""


@dataclass(frozen=True, slots=True)
class Policy:
    """A readable RotationPolicy, defaults applied. ``age_threshold`` None means ``auto``."""

    name: str
    selector: Selector
    windows: tuple[Window, ...]
    uid: str = ""
    generation: int = 0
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

    @property
    def may_forgo_successor(self) -> bool:
        """Whether any node may go before its successor is up."""
        return self.fallback or self.recreate


@dataclass(frozen=True, slots=True)
class BrokenPolicy:
    """A RotationPolicy that can't be read, with every problem.

    ``selector`` is None when not even that can be read; otherwise it still wins by its selector.
    """

    name: str
    problems: tuple[Finding, ...]
    selector: Selector | None = None
    uid: str = ""
    generation: int = 0


@dataclass(frozen=True, slots=True)
class StartBlocker:
    """The result of a start check that failed: why a rotation may not start, and until when."""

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
        """The key under which the log counts a NodeClaim that was skipped because of this blocker."""
        return self.reason[0].lower() + self.reason[1:] if self.skip is None else self.skip.value


@dataclass(frozen=True, slots=True)
class Examined:
    """The result of the Node checks for one NodeClaim: a blocker, or else the workloads on the Node."""

    blocker: StartBlocker | None = None
    workloads: frozenset[str] = frozenset()

    @property
    def opted_out(self) -> bool:
        """Whether the Node was skipped because of the user's ``karpenter.sh/do-not-disrupt``."""
        return self.blocker is not None and self.blocker.skip is SkipReason.OPTED_OUT


@dataclass(frozen=True, slots=True)
class Observation:
    """Everything that one pass rests on, the policy and the clock included."""

    now: datetime
    pool: Pool
    policies: tuple[Policy | BrokenPolicy, ...] = ()
    claims: tuple[Claim, ...] = ()
    nodes: tuple[Node, ...] = ()
    """The related Nodes: those with our label."""
    placeholders: tuple[Pod, ...] = ()
    suspended: bool = False
    """The setting NODEROTATION_SUSPEND."""
    namespace: str = "node-rotation-system"
    image: str = "registry.k8s.io/pause:3.10"
    examined: Mapping[str, Examined] = field(default_factory=dict)
    """By UID, claims that were passed over within the last minute. It never lets one start."""
    none_missing_at: datetime | None = None
    """When this lane last had a placeholder, or was answered without one, as far as this process
    remembers."""
    last_turn: bool = True
    """Of the lanes of a pass the last one also does what is the whole pool's."""
