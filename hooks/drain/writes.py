"""Defines the Deployment patches, Events and warnings of the eviction webhook and Deployment sync hook.

These are plain values. :mod:`hooks.cluster` sends the patches and Events to the API server.
"""

import hashlib
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from hooks import names
from hooks.drain.model import Deployment


@dataclass(frozen=True, slots=True)
class PatchDeployment:
    """A patch to a Deployment that is only applied if the Deployment's resourceVersion is unchanged."""

    namespace: str
    name: str
    uid: str
    resource_version: str
    # Each entry sets an annotation, or removes the annotation if the value is None. Removing a missing
    # annotation has no effect.
    annotations: tuple[tuple[str, str | None], ...]
    # If set, the value for the Pod template's `restartedAt` annotation, which starts a rollout.
    restarted_at: str | None = None
    # If set, only the annotations must be unchanged. The status changes constantly during a drain.
    ignores_status: bool = False


# An Event that reports a change to the Deployment is created after the change has succeeded, and never
# delays the change.
@dataclass(frozen=True, slots=True)
class DeploymentEvent:
    """An Event to create for a Deployment, in the Deployment's namespace."""

    # Repeated reports of one incident get the same name, which prevents duplicate Events.
    name: str
    # A key of `names.DRAIN_EVENTS`, which also gives the Event's type.
    reason: str
    note: str
    namespace: str
    regarding: str
    regarding_uid: str
    at: datetime


class Code(StrEnum):
    """The kinds of invalid Deployment annotation that are reported in the log and in admission warnings."""

    TIMEOUT_INVALID = "RolloutTimeoutInvalid"
    TRACKING_UNREADABLE = "TrackingUnreadable"
    TRACKING_AHEAD = "TrackingAhead"


@dataclass(frozen=True, slots=True)
class Finding:
    """A report that a Deployment annotation is invalid, with a message that explains the consequence."""

    code: Code
    message: str


def build_patch(
    deployment: Deployment,
    *annotations: tuple[str, str | None],
    restarted_at: str | None = None,
) -> PatchDeployment:
    """Return a patch of the Deployment's annotations that is conditional on its current resourceVersion.

    If ``restarted_at`` is given, the patch also writes it to the Pod template, which starts a rollout.
    """
    return PatchDeployment(
        namespace=deployment.namespace,
        name=deployment.name,
        uid=deployment.uid,
        resource_version=deployment.resource_version,
        annotations=annotations,
        restarted_at=restarted_at,
    )


def build_event(
    deployment: Deployment, reason: str, key: str, note: str, at: datetime
) -> DeploymentEvent:
    """Return an Event to create for the Deployment.

    Calls with the same Deployment, ``reason`` and ``key`` give the same Event name, which prevents
    duplicates. For example, pass a Pod's UID as ``key`` to get one Event for each Pod.
    """
    digest = hashlib.sha256(f"{deployment.uid} {reason} {key}".encode()).hexdigest()
    return DeploymentEvent(
        name=f"{names.DRAIN_CONTROLLER}-{digest[:40]}",
        reason=reason,
        note=note,
        namespace=deployment.namespace,
        regarding=deployment.name,
        regarding_uid=deployment.uid,
        at=at,
    )
