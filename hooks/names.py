"""Every annotation, label and other name that this software writes or reads on a cluster.

Owns the spelling, and says for each key who writes it, who clears it, and its format. Leaves the
meaning to :mod:`hooks.rotation` and :mod:`hooks.drain`.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Final

PREFIX: Final = "noderotation.io/"

# --- On the NodePool. Written and cleared by answers to /sync/nodepool unless said otherwise. ---
ACTIVE_ROTATION: Final = PREFIX + "active-rotation"
"""NodeClaim name: the durable anchor and serial gate. A start writes it, CLEAR removes it."""
ACTIVE_ROTATION_UID: Final = PREFIX + "active-rotation-uid"
"""UID of the anchored NodeClaim, so that a namesake counts as gone. Written with the anchor."""
ACTIVE_ROTATION_STATE: Final = PREFIX + "active-rotation-state"
"""``draining``: the delete is decided. Written by ``decide-delete`` or ``start-fallback``."""
DRAINING_AT: Final = PREFIX + "draining-at"
"""RFC 3339: when the delete was decided; anchors the drain's duration."""
SURGE_WAIT: Final = PREFIX + "surge-wait"
"""Go duration: how long the surge took. Written when the delete is decided."""
ROTATION_MODE: Final = PREFIX + "rotation-mode"
"""``forceful-fallback``, ``recreate``, or absent for a surge. ``start-fallback`` writes it."""
WORKLOADS: Final = PREFIX + "workloads"
"""Short hashes, with commas: the workloads that have Pods on the candidate. Written with the anchor."""
LAST_WORKLOADS: Final = PREFIX + "last-workloads"
"""The same of the last rotation. ``completed`` writes it; ``idle`` removes it when nobody needs it."""
AWAITED: Final = PREFIX + "awaited"
"""Deadline and workloads of a node that waits for another pool. Only ``idle`` leaves it there."""
ABORT: Final = PREFIX + "abort"
"""NodeClaim name: written by ``noderotation abort``; the answer that ends the rotation removes it."""
FREEZE: Final = PREFIX + "freeze"
"""RFC 3339: nothing starts or escalates before it. Written and removed by operators only."""
LAST_ROTATION_AT: Final = PREFIX + "last-rotation-at"
"""RFC 3339: the cooldown counts from it. ``completed`` writes it; never cleared."""
LAST_FAILURE_AT: Final = PREFIX + "last-failure-at"
"""RFC 3339: the pause after a failure counts from it. ``roll-back`` and ``rest`` write it; never cleared."""
DUE_BEFORE: Final = PREFIX + "due-before"
"""RFC 3339: every NodeClaim created before it is due. Written by ``noderotation rotate``."""
RENEWED_BEFORE: Final = PREFIX + "renewed-before"

CLEARED_AT_THE_END: Final = (
    ACTIVE_ROTATION,
    ACTIVE_ROTATION_UID,
    ACTIVE_ROTATION_STATE,
    DRAINING_AT,
    SURGE_WAIT,
    ROTATION_MODE,
    WORKLOADS,
    ABORT,
)
"""The one list of the fields that end a rotation."""
OF_A_LANE: Final = (*CLEARED_AT_THE_END, LAST_ROTATION_AT, LAST_WORKLOADS)
"""What each of a pool's rotations has for itself: see :func:`lane_key`."""
MOST_LANES: Final = 50


def lane_key(lane: int, key: str) -> str:
    """An annotation of the NodePool as a lane writes it; the first lane has the plain keys."""
    return f"lane-{lane}.{key}" if lane > 1 and key in OF_A_LANE else key


LANE_KEYS: Final[Mapping[str, tuple[int, str]]] = MappingProxyType(
    {lane_key(lane, key): (lane, key) for lane in range(2, MOST_LANES + 1) for key in OF_A_LANE}
)
"""Each key of the further lanes, with its lane and its plain key."""


DRAINING: Final = "draining"

# --- On the NodeClaim that is rotated. Written and cleared through the client. ---
STATE: Final = PREFIX + "state"
"""``pending``, ``draining``, ``failed`` or ``expired``."""
STARTED_AT: Final = PREFIX + "started-at"
"""RFC 3339: when this attempt began; bounds the wait by readyTimeout."""
FAILED_AT: Final = PREFIX + "failed-at"
"""RFC 3339: anchors the backoff."""
RETRY_COUNT: Final = PREFIX + "retry-count"
"""Integer: failed attempts so far; escalates the backoff."""
OTHER_FAILURES: Final = PREFIX + "other-failures"
"""Integer: how many of those didn't fail for want of capacity, and so relax no requirement."""
FROZEN_ATTEMPT: Final = PREFIX + "frozen-attempt"
"""Time: the started-at of an attempt that a freeze has held."""
SURGE_CLAIM: Final = PREFIX + "surge-claim"
"""Name of the NodeClaim that the placeholder's host belongs to."""
DUE: Final = PREFIX + "due"
"""``"true"``: this claim is due at once. Written by ``noderotation rotate --claim``."""

# --- On Nodes (frozen for a rotation) and on the placeholder Pod. ---
SURGE_FOR: Final = PREFIX + "surge-for"
"""Annotation: full NodeClaim name. Label of the same key: the name, cut and hashed over 63."""
AVOID: Final = PREFIX + "avoid"
"""Label: no placeholder may run on this Node, and why. It comes and goes with ``surge-for``."""
DO_NOT_DISRUPT: Final = "karpenter.sh/do-not-disrupt"
"""``"true"`` keeps Karpenter's voluntary disruption away. Ours only beside the owned marker."""
DO_NOT_DISRUPT_OWNED: Final = PREFIX + "do-not-disrupt-owned"
"""``"true"``: the do-not-disrupt beside it was applied by us."""
CORDONED: Final = PREFIX + "cordoned"
"""``"true"``: spec.unschedulable was set by us."""

TRUE: Final = "true"

# --- On the Deployment whose only Pod is to be replaced before it goes. ---
DRAIN_PREFIX: Final = "graceful-drain.stonal.com/"
DRAIN_RESTARTED_AT: Final = DRAIN_PREFIX + "restarted-at"
"""RFC 3339: tracking. The webhook writes it; the answer to /sync/deployment clears it at the end."""
DRAIN_ROLLED_FOR: Final = DRAIN_PREFIX + "rolled-for"
"""The tracking value that a rollout was begun, or adopted, for. Written in one patch with it."""
DRAIN_LAST_POD_UID: Final = DRAIN_PREFIX + "last-pod-uid"
"""UID of the Pod that tracking began for: never twice for one Pod. The webhook writes it; stays."""
DRAIN_WITHDRAWN_AT: Final = DRAIN_PREFIX + "withdrawn-at"
"""RFC 3339: when a tracking ended before it rolled. That answer writes it, and removes the UID."""
DRAIN_ROLLOUT_TIMEOUT: Final = DRAIN_PREFIX + "rollout-timeout"
"""Go duration: overrides the setting for this Deployment. Written by operators only."""

# --- Karpenter's and Kubernetes' own. ---
POD_TEMPLATE_RESTARTED_AT: Final = "kubectl.kubernetes.io/restartedAt"
"""RFC 3339, on the Pod template: a new value rolls the Deployment out, as kubectl's restart does."""
REVISION: Final = "deployment.kubernetes.io/revision"
"""Integer, on a Deployment and its ReplicaSets: which ReplicaSet is the current one."""
NODEPOOL_LABEL: Final = "karpenter.sh/nodepool"
DISRUPTED_TAINT: Final = "karpenter.sh/disrupted"
HOSTNAME_LABEL: Final = "kubernetes.io/hostname"
ZONE_LABEL: Final = "topology.kubernetes.io/zone"
ARCH_LABEL: Final = "kubernetes.io/arch"
OS_LABEL: Final = "kubernetes.io/os"
INSTANCE_TYPE_LABEL: Final = "node.kubernetes.io/instance-type"
CAPACITY_TYPE_LABEL: Final = "karpenter.sh/capacity-type"
MIRROR_ANNOTATION: Final = "kubernetes.io/config.mirror"

# --- Objects that we bring. ---
NAMESPACE: Final = "node-rotation-system"
PRIORITY_CLASS: Final = "noderotation-placeholder"
PLACEHOLDER_PREFIX: Final = "noderotation-surge-"
DECORATOR_CONTROLLER: Final = "node-rotation"
COMPOSITE_CONTROLLER: Final = "rotation-policy"
DRAIN_CONTROLLER: Final = "graceful-drain"
WEBHOOK_CONFIGURATION: Final = "graceful-drain"
WEBHOOK: Final = "eviction.graceful-drain.stonal.com"
EVICTION_SERVER: Final = "noderotation-eviction"
"""Name of the webhook's own Deployment, Service and ServiceAccount."""
POLICY_GROUP: Final = "noderotation.io"
POLICY_VERSION: Final = "v1alpha1"
POLICY_KIND: Final = "RotationPolicy"
REPORTING_CONTROLLER: Final = "noderotation.io/hooks"
EVENT_NAMESPACE: Final = "default"
"""Where Events about cluster-scoped objects must live."""

# --- Routes. ---
SYNC_NODEPOOL: Final = "/sync/nodepool"
CUSTOMIZE_NODEPOOL: Final = "/customize/nodepool"
SYNC_ROTATIONPOLICY: Final = "/sync/rotationpolicy"
CUSTOMIZE_ROTATIONPOLICY: Final = "/customize/rotationpolicy"
SYNC_DEPLOYMENT: Final = "/sync/deployment"
ADMISSION_EVICTION: Final = "/admission/eviction"
METRICS: Final = "/metrics"
HEALTHZ: Final = "/healthz"
READYZ: Final = "/readyz"

# --- How Metacontroller keys attachments and related objects (Kind.group/version). ---
POD_GROUP: Final = "Pod.v1"
NODE_GROUP: Final = "Node.v1"
NODEPOOL_GROUP: Final = "NodePool.karpenter.sh/v1"
NODECLAIM_GROUP: Final = "NodeClaim.karpenter.sh/v1"
ROTATIONPOLICY_GROUP: Final = f"{POLICY_KIND}.{POLICY_GROUP}/{POLICY_VERSION}"


# --- Events (events.k8s.io/v1): why, and about what. ---
ROTATION_STARTED: Final = "RotationStarted"
ROTATION_COMPLETED: Final = "RotationCompleted"
RENEWAL_COMPLETED: Final = "RenewalCompleted"
ROTATION_POSTPONED: Final = "RotationPostponed"
PODS_MAY_WAIT: Final = "PodsMayWait"
SURGE_CLAMPED: Final = "SurgeClamped"
SURGE_CLAMP_REFUSED: Final = "SurgeClampRefused"
SURGE_CLAMP_BAND_EXCEEDED: Final = "SurgeClampBandExceeded"

NORMAL_EVENTS: Final = frozenset(
    {ROTATION_STARTED, ROTATION_COMPLETED, RENEWAL_COMPLETED, ROTATION_POSTPONED, SURGE_CLAMPED}
)
"""Reasons of Events of type Normal; all others are Warnings."""

POOL: Final = "NodePool"
CLAIM: Final = "NodeClaim"
EVENTS: Final[Mapping[str, tuple[str, ...]]] = MappingProxyType(
    dict.fromkeys(
        (
            ROTATION_STARTED,
            ROTATION_COMPLETED,
            RENEWAL_COMPLETED,
            "ForcefulFallback",
            "GovernanceLost",
            "PolicyConflict",
            "StaticNodePool",
            "NodePoolNotReady",
            "AwaitingReplacement",
            "KBelowTwo",
            "AVeryAggressive",
            "TGPUnset",
            "HardCapExceeded",
            "RetryBackoffShort",
            "DrainEstimateAboveTGP",
            "ProvisioningEstimateAboveReadyTimeout",
            "ThroughputBelowArrival",
            "ThroughputBurstShortfall",
            "RotationSpansNextWindow",
            "OverrideGBelowK",
            "ZoneNotReplicated",
            "NoHeadroom",
            "ExclusionShortensLead",
        ),
        (POOL,),
    )
    | dict.fromkeys(
        (
            "ShortLead",
            "NoSuccessorPossible",
            "DrainCannotEnd",
            "PodDoesNotFit",
            PODS_MAY_WAIT,
            ROTATION_POSTPONED,
            "RotationFailed",
            "RotationExpired",
            "SurgeUnschedulable",
            "SurgeNotCreated",
            SURGE_CLAMPED,
            SURGE_CLAMP_REFUSED,
            SURGE_CLAMP_BAND_EXCEEDED,
            "DrainStuck",
        ),
        (CLAIM,),
    )
    | {"MalformedState": (POOL, CLAIM)}
)
"""Reason of each Event of a rotation, and the kinds of objects that it may be about."""

DRAIN_TRIGGERED: Final = "GracefulDrainTriggered"
DRAIN_COMPLETED: Final = "GracefulDrainCompleted"
DRAIN_TIMEOUT: Final = "GracefulDrainTimeout"
DRAIN_IMPOSSIBLE: Final = "GracefulDrainImpossible"
DRAIN_REVERTED: Final = "GracefulDrainReverted"
DRAIN_NODE_TOLERATED: Final = "GracefulDrainNodeTolerated"
DRAIN_MISPLACED: Final = "GracefulDrainMisplaced"
DEPLOYMENT: Final = "Deployment"
DRAIN_EVENTS: Final[Mapping[str, str]] = MappingProxyType(
    {
        DRAIN_TRIGGERED: "Normal",
        DRAIN_COMPLETED: "Normal",
        DRAIN_TIMEOUT: "Warning",
        DRAIN_IMPOSSIBLE: "Warning",
        DRAIN_REVERTED: "Warning",
        DRAIN_NODE_TOLERATED: "Warning",
        DRAIN_MISPLACED: "Warning",
    }
)
"""Reason of each Event of a graceful drain, and its type; all are about a Deployment, beside it."""
