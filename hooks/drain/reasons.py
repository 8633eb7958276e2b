"""Defines the strings that logs, Events and metrics use for evictions and rollouts, such as ``PodGone``.

Users depend on these strings, and a test verifies that they do not change.
"""

from enum import StrEnum
from typing import Final


class Answer(StrEnum):
    """Whether an eviction is allowed or denied; the ``decision`` label of gracefuldrain_evictions_total."""

    ALLOW = "allow"
    DENY = "deny"


class Reason(StrEnum):
    """The reason why an eviction was allowed or denied, as reported in logs and metrics."""

    # Before any object is read.
    NOT_AN_EVICTION = "NotAnEviction"
    DRY_RUN = "DryRun"
    # After reading the Pod.
    POD_NOT_READ = "PodNotRead"
    POD_GONE = "PodGone"
    ANOTHER_POD = "AnotherPod"
    POD_TERMINATING = "PodTerminating"
    POD_FINISHED = "PodFinished"
    POD_NOT_READY = "PodNotReady"
    # While looking up the Pod's ReplicaSet and Deployment.
    NO_DEPLOYMENT = "NoDeployment"
    OWNER_NOT_READ = "OwnerNotRead"
    OWNER_GONE = "OwnerGone"
    # After reading the Deployment.
    DEPLOYMENT_DELETING = "DeploymentDeleting"
    OPTED_OUT = "OptedOut"
    NOT_A_SINGLETON = "NotASingleton"
    TRACKING_UNREADABLE = "TrackingUnreadable"
    ROLLOUT_TIMED_OUT = "RolloutTimedOut"
    # After reading the Node.
    NODE_INTERRUPTED = "NodeInterrupted"
    IS_SUCCESSOR = "IsSuccessor"
    SUCCESSOR_READY = "SuccessorReady"
    ALREADY_ROLLED = "AlreadyRolled"
    NO_SUCCESSOR_FIRST = "NoSuccessorFirst"
    VOLUME_NOT_SHARED = "VolumeNotShared"
    ROLLOUT_IN_PROGRESS = "RolloutInProgress"
    ROLLOUT_ADOPTED = "RolloutAdopted"
    ROLLOUT_REQUESTED = "RolloutRequested"
    # For a Deployment with several replicas, if protectLastReplica is on.
    REPLICAS_NOT_READ = "ReplicasNotRead"
    ANOTHER_REPLICA_STAYS = "AnotherReplicaStays"
    KEPT_POD_CHANGING = "KeptPodChanging"
    LAST_REPLICA_TIMED_OUT = "LastReplicaTimedOut"
    LAST_REPLICA = "LastReplica"
    # Failures of the webhook itself. These never begin or prolong a delay.
    MALFORMED_REVIEW = "MalformedReview"
    TRACKING_NOT_WRITTEN = "TrackingNotWritten"
    OUT_OF_TIME = "OutOfTime"
    INTERNAL_ERROR = "InternalError"


FAILURES: Final = frozenset(
    {
        Reason.OWNER_NOT_READ,
        Reason.REPLICAS_NOT_READ,
        Reason.TRACKING_NOT_WRITTEN,
        Reason.OUT_OF_TIME,
        Reason.INTERNAL_ERROR,
    }
)
"""The reasons that say nothing about the Pod. They allow a drain's eviction unless its delay has begun."""
GIVEN_UP: Final = FAILURES | {Reason.ROLLOUT_TIMED_OUT, Reason.ALREADY_ROLLED}
"""The reasons that allow an eviction only so that a drain ends. A move's eviction is denied instead."""


class Outcome(StrEnum):
    """The way in which a rollout that the eviction webhook requested has ended.

    The values appear in the ``outcome`` label of the gracefuldrain_rollouts_total metric.
    """

    COMPLETED = "completed"
    TIMEOUT = "timeout"
    IMPOSSIBLE = "impossible"
    SCALED = "scaled"
    OPTED_OUT = "opted-out"
    DELETED = "deleted"
    UNREADABLE = "unreadable"
    REVERTED = "reverted"
    MISPLACED = "misplaced"


class Stage(StrEnum):
    """The state of a Deployment rollout that the eviction webhook requested, such as running or timed out.

    The state determines what the Deployment sync hook does next.
    """

    # The sync does nothing.
    NOT_TRACKED = "NotTracked"
    # The sync removes the `restarted-at` annotation.
    TRACKING_UNREADABLE = "TrackingUnreadable"
    DELETING = "DeploymentDeleting"
    OPTED_OUT = "OptedOut"
    NOT_A_SINGLETON = "NotASingleton"
    COMPLETED = "RolloutCompleted"
    TIMED_OUT = "RolloutTimedOut"
    NO_SUCCESSOR_FIRST = "NoSuccessorFirst"
    # The sync waits.
    SCALING_UP = "ScalingUp"
    ROLLING = "RolloutInProgress"
    NOT_SETTLED = "AnotherRolloutUnderWay"
    # The sync patches the Deployment, once for each request.
    ROLLS = "RolloutStarted"
