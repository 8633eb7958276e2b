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
    """Return the controller reference of a Pod or ReplicaSet if it is a ``kind`` of the ``apps`` API group.

    Return None if the object has no controller, or a controller of another kind or group.
    """
    for owner in obj.owners:
        group, _, version = owner.api_version.partition("/")
        if owner.controller and version and group == _GROUP and owner.kind == kind.value:
            return owner
    return None


def is_older(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet has both a lower revision and a different template than its Deployment.

    If so, a rollout is replacing the ReplicaSet's Pods. A lower revision alone is not enough: after a
    rollout is undone, the ReplicaSet has the current template but may still show its earlier revision.
    A higher revision counts as current, because the Deployment controller numbers the ReplicaSet first.

    Return False if either revision is missing or invalid. If a rollout is running anyway,
    :mod:`hooks.drain.progress` waits for it to finish, so at worst one extra rollout follows.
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

    This detects a rollout before the revisions do. The revisions stay equal until the Deployment
    controller has observed the new template, and the new ReplicaSet and its Pod may already exist by
    then.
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
