"""Finds the ReplicaSet and Deployment that own a Pod, and checks whether the ReplicaSet is up to date.

Only a controller reference with the API group ``apps`` and the exact kind counts as an owner, because
an Argo Rollout also owns ReplicaSets. Callers compare the UID too, so that a recreated object with the
same name is not mistaken for the owner.
"""

from __future__ import annotations

from typing import Final

from hooks.drain.model import Deployment, Kind, Owner, Pod, ReplicaSet

_GROUP: Final = "apps"


def owner_of(obj: Pod | ReplicaSet, kind: Kind) -> Owner | None:
    """Return the owner reference to the controller of ``obj``, if that controller has the given ``kind``.

    Return None if the object has no controller, or if the controller has another kind or is not in the
    ``apps`` API group.
    """
    for owner in obj.owners:
        group, _, version = owner.api_version.partition("/")
        if owner.controller and version and group == _GROUP and owner.kind == kind.value:
            return owner
    return None


def is_older(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet is outdated, which means that a rollout is replacing its Pods.

    The ReplicaSet must have both a lower revision and a different Pod template than the Deployment. A
    lower revision alone is not enough: after a rollout is undone, the current ReplicaSet may still show
    its earlier revision. A higher revision is not outdated, because the Deployment controller updates
    the ReplicaSet's revision before the Deployment's.

    Return False if either revision is missing or invalid. A running rollout can then be missed, which
    at worst causes one extra rollout after the running one has finished.
    """
    set_revision, deployment_revision = replica_set.revision, deployment.revision
    has_lower_revision = (
        isinstance(set_revision, int)
        and isinstance(deployment_revision, int)
        and set_revision < deployment_revision
    )
    return has_lower_revision and has_outdated_template(replica_set, deployment)


def has_outdated_template(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet's Pod template differs from the Deployment's current template.

    This detects a new rollout earlier than comparing revision numbers does. The revision numbers stay
    equal until the Deployment controller has observed the new template. The new ReplicaSet and its Pod
    may already exist by then.
    """
    return replica_set.template != deployment.template


def is_current(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet's revision is at least the Deployment's; False if either is unknown."""
    set_revision, deployment_revision = replica_set.revision, deployment.revision
    return (
        isinstance(set_revision, int)
        and isinstance(deployment_revision, int)
        and set_revision >= deployment_revision
    )
