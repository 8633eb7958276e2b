"""Defines the reasons why a NodePool sync did or did not act, as shown in logs, Events and metrics.

Users depend on these strings, so a test verifies that they do not change.
"""

from __future__ import annotations

from enum import StrEnum


class Reason(StrEnum):
    """Why a NodePool sync acted or did nothing, such as ``OutsideWindow`` or ``RotationStarted``."""

    # The members are grouped by the stage of a rotation.
    # Why no rotation starts, in the order in which a sync checks these conditions.
    POOL_DELETING = "PoolDeleting"
    NO_POLICY = "NoPolicy"
    POLICY_CONFLICT = "PolicyConflict"
    POLICY_INVALID = "PolicyInvalid"
    FATAL_FINDING = "FatalFinding"
    SUSPENDED = "Suspended"
    MALFORMED_STATE = "MalformedState"
    HALTED = "Halted"
    FROZEN = "Frozen"
    OUTSIDE_WINDOW = "OutsideWindow"
    EXCLUDED = "Excluded"
    COOLING_DOWN = "CoolingDown"
    FAILURE_PAUSE = "FailurePause"
    NODE_POOL_NOT_READY = "NodePoolNotReady"
    DRY_RUN = "DryRun"
    BACKING_OFF = "BackingOff"
    NO_CANDIDATE = "NoCandidate"
    STATIC_NODE_POOL = "StaticNodePool"
    NO_HEADROOM = "NoHeadroom"
    OTHER_SURGES_FIRST = "OtherSurgesFirst"
    NO_SUCCESSOR_POSSIBLE = "NoSuccessorPossible"
    OPTED_OUT = "OptedOut"
    DRAIN_CANNOT_END = "DrainCannotEnd"
    WORKLOAD_BUSY = "WorkloadBusy"
    AWAITING_REPLACEMENT = "AwaitingReplacement"
    JOB_PROTECTED = "JobProtected"
    DISRUPTION_NOT_ALLOWED = "DisruptionNotAllowed"
    POD_PROTECTED = "PodProtected"
    WORKLOAD_DEGRADED = "WorkloadDegraded"
    HEALTH_UNKNOWN = "HealthUnknown"
    JOB_RUNNING = "JobRunning"
    AWAITING_CANARY = "AwaitingCanary"
    DRIFT_LOOP = "DriftLoop"
    # The state of a rotation that is in progress.
    ROTATION_STARTED = "RotationStarted"
    FORCEFUL_FALLBACK = "ForcefulFallback"
    SURGE_PENDING = "SurgePending"
    SURGE_UNSCHEDULABLE = "SurgeUnschedulable"
    SURGE_NOT_CREATED = "SurgeNotCreated"
    CANDIDATE_NODE_GONE = "CandidateNodeGone"
    PLACEHOLDER_LOST = "PlaceholderLost"
    SURGE_READY = "SurgeReady"
    DRAIN_STARTED = "DrainStarted"
    DRAINING = "Draining"
    DRAIN_STUCK = "DrainStuck"
    DECISION_RESTORED = "MirrorRestored"
    RETRYING = "Retrying"
    WITHDRAWING = "Withdrawing"
    # How a rotation ended.
    ROTATION_COMPLETED = "RotationCompleted"
    ROTATION_EXPIRED = "RotationExpired"
    ROTATION_FAILED = "RotationFailed"
    FALLBACK_WITHDRAWN = "FallbackWithdrawn"
    NO_LONGER_DUE = "NoLongerDue"
    GOVERNANCE_LOST = "GovernanceLost"
    # Why the check before a write failed, or why the successor node is not ready.
    POOL_GONE = "PoolGone"
    ANCHOR_ELSEWHERE = "AnchorElsewhere"
    MODE_CHANGED = "ModeChanged"
    OUTCOME_CHANGED = "OutcomeChanged"
    CLAIM_GONE = "ClaimGone"
    CLAIM_DELETING = "ClaimDeleting"
    STATE_CHANGED = "StateChanged"
    DECISION_MISSING = "MirrorMissing"
    ABORTED = "Aborted"
    WRITE_REFUSED = "WriteRefused"
    FALLBACK_NOT_OK = "FallbackNotOk"
    PLACEHOLDER_MISSING = "PlaceholderMissing"
    PLACEHOLDER_NOT_RUNNING = "PlaceholderNotRunning"
    PLACEHOLDER_ON_CANDIDATE = "PlaceholderOnCandidate"
    HOST_NOT_READY = "HostNotReady"
    HOST_NOT_INITIALIZED = "HostNotInitialized"
    HOST_TAKEN = "HostTaken"
    HOST_DUE = "HostDue"
    POD_DOES_NOT_FIT = "PodDoesNotFit"
    DAEMON_SET_NOT_READY = "DaemonSetNotReady"
    PRE_PULLING = "PrePulling"
    PRE_PULL_FAILED = "PrePullFailed"
    HOST_LEAVING = "HostLeaving"
    HOST_UNSCHEDULABLE = "HostUnschedulable"
    HOST_OF_ANOTHER_POOL = "HostOfAnotherPool"
    CONFLICT = "Conflict"
    UNKNOWN_STATE = "UnknownState"


class SkipReason(StrEnum):
    """The reasons why a NodeClaim was not selected for rotation.

    The log line ``no candidate`` shows how many NodeClaims were skipped for each reason.
    """

    TOO_YOUNG = "tooYoung"
    DELETING = "deleting"
    NOT_READY = "notReady"
    NO_NODE = "noNode"
    IN_BACKOFF = "inBackoff"
    IN_FLIGHT = "inFlight"
    UNREADABLE = "unreadable"
    OPTED_OUT = "optedOut"
    DISRUPTED = "disrupted"
    NO_SUCCESSOR = "noSuccessor"
    ENDLESS_DRAIN = "endlessDrain"
    WORKLOAD_BUSY = "workloadBusy"
