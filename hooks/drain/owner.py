"""Finds the ReplicaSet and Deployment that own a Pod, and checks whether the ReplicaSet is up to date."""

from typing import Final

from hooks.drain.model import Deployment, Kind, Owner, Pod, ReplicaSet

_GROUP: Final = "apps"


def owner_of(obj: Pod | ReplicaSet, kind: Kind) -> Owner | None:
    """Return the owner reference to the object's controller, or None if no controller has the given kind."""
    for owner in obj.owners:
        group, _, version = owner.api_version.partition("/")
        # Require the `apps` API group and the exact kind, because an Argo Rollout also owns ReplicaSets.
        if owner.controller and version and group == _GROUP and owner.kind == kind.value:
            # Callers compare the UID too, so that a recreated object with the same name is not mistaken
            # for the owner.
            return owner
    return None


def is_older(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet has a lower revision and a different Pod template than the Deployment."""
    set_revision, deployment_revision = replica_set.revision, deployment.revision
    # If either revision is missing or invalid, a running rollout can be missed. At worst, that causes one
    # extra rollout after the running one has finished. A higher revision is not outdated, because the
    # Deployment controller updates the ReplicaSet's revision before the Deployment's.
    has_lower_revision = (
        isinstance(set_revision, int)
        and isinstance(deployment_revision, int)
        and set_revision < deployment_revision
    )
    # A lower revision alone does not show that a rollout is replacing the Pods. After a rollout is
    # undone, the current ReplicaSet may still show its earlier revision.
    return has_lower_revision and has_outdated_template(replica_set, deployment)


def has_outdated_template(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet's Pod template differs from the Deployment's current template."""
    # Templates show a new rollout earlier than revisions do. The revisions stay equal until the
    # Deployment controller has observed the new template. The new ReplicaSet and its Pod may already
    # exist by then.
    return replica_set.template != deployment.template


def is_current(replica_set: ReplicaSet, deployment: Deployment) -> bool:
    """Return whether the ReplicaSet's revision is at least the Deployment's; False if either is unknown."""
    set_revision, deployment_revision = replica_set.revision, deployment.revision
    return (
        isinstance(set_revision, int)
        and isinstance(deployment_revision, int)
        and set_revision >= deployment_revision
    )
