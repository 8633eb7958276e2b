"""Defines the API calls of the graceful drain, and builds its Deployment patches and Events.

The graceful drain delays the eviction of a Deployment's Pod until a rollout has started a new Pod.

This module lists every API call of the graceful drain. The RBAC rules of the eviction webhook and
the hook server match this list. Objects are passed as plain JSON.

:mod:`hooks.drain` decides what to write and when, and :mod:`hooks.cluster.connection` sends the
requests.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final, Protocol

from hooks import names
from hooks.cluster.connection import PAGE_SIZE, Connection
from hooks.cluster.events import common_event_fields
from hooks.cluster.patches import build_patch
from hooks.cluster.resources import (
    DEPLOYMENTS,
    PODS,
    REPLICASETS,
    escape_field_value,
    event_resource_of,
)
from hooks.cluster.responses import Json
from hooks.cluster.verbs import ApiClient, none_if_not_found
from hooks.drain.writes import DeploymentEvent, PatchDeployment

MAX_LISTED: Final = PAGE_SIZE
"""The most objects that a list returns. The lists are about a Deployment with one replica, or one Node."""


class DrainApi(Protocol):
    """The Kubernetes API calls that noderotation uses to restart a Deployment instead of evicting its Pod.

    Every call raises a :class:`hooks.cluster.errors.ClusterError` if it fails.
    """

    def within(self, deadline: float) -> DrainApi:
        """Return a copy of this client whose calls raise OutOfTime once ``deadline`` is reached.

        ``deadline`` is a value of ``time.monotonic``.
        """

    def briefly(self, seconds: float) -> DrainApi:
        """Return a copy of this client whose API calls must all finish within ``seconds`` from now.

        If this client already has an earlier deadline, the copy keeps that deadline.
        """

    def get_pod(self, namespace: str, name: str) -> Json | None:
        """Return the named Pod, or None if it does not exist."""

    def get_replicaset(self, namespace: str, name: str) -> Json | None:
        """Return the named ReplicaSet, or None if it does not exist."""

    def get_deployment(self, namespace: str, name: str) -> Json | None:
        """Return the named Deployment, or None if it does not exist."""

    def get_node(self, name: str) -> Json | None:
        """Return the named Node, or None if it does not exist."""

    def list_labelled_pods(self, namespace: str, labels: Mapping[str, str]) -> list[Json]:
        """Return the first :data:`MAX_LISTED` Pods of a namespace that have all of the given labels."""

    def list_node_events(self, name: str, reason: str) -> list[Json]:
        """Return the Events about the Node called ``name`` whose ``reason`` field equals ``reason``.

        Events are matched by Node name, so they may be about an earlier Node with the same name.
        """

    def patch_deployment(self, namespace: str, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a Deployment and return the patched Deployment.

        Raise NotFound if the Deployment does not exist. Raise Conflict if the patch cannot be
        applied, for example because a ``test`` operation fails or a path is missing.
        """

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event. Return False if an Event with the same name already exists."""


@dataclass(frozen=True, slots=True)
class DrainApiClient:
    """Sends the API calls of :class:`DrainApi`, such as patching a Deployment, to a real API server."""

    connection: Connection

    def within(self, deadline: float) -> DrainApiClient:
        """Return a copy of this client whose calls raise OutOfTime once ``deadline`` is reached.

        ``deadline`` is a value of ``time.monotonic``.
        """
        return DrainApiClient(self.connection.within(deadline))

    def briefly(self, seconds: float) -> DrainApiClient:
        """Return a copy of this client whose API calls must all finish within ``seconds`` from now.

        If this client already has an earlier deadline, the copy keeps that deadline.
        """
        return DrainApiClient(ApiClient(self.connection).briefly(seconds).connection)

    def get_pod(self, namespace: str, name: str) -> Json | None:
        """Return the named Pod, or None if it does not exist."""
        return none_if_not_found(lambda: self.connection.get(PODS.object_path(name, namespace)))

    def get_replicaset(self, namespace: str, name: str) -> Json | None:
        """Return the named ReplicaSet, or None if it does not exist."""
        return none_if_not_found(
            lambda: self.connection.get(REPLICASETS.object_path(name, namespace))
        )

    def get_deployment(self, namespace: str, name: str) -> Json | None:
        """Return the named Deployment, or None if it does not exist."""
        return none_if_not_found(
            lambda: self.connection.get(DEPLOYMENTS.object_path(name, namespace))
        )

    def get_node(self, name: str) -> Json | None:
        """Return the named Node, or None if it does not exist."""
        return ApiClient(self.connection).get_node(name)

    def list_labelled_pods(self, namespace: str, labels: Mapping[str, str]) -> list[Json]:
        """Return the first :data:`MAX_LISTED` Pods of a namespace that have all of the given labels."""
        query = {"labelSelector": ",".join(f"{key}={value}" for key, value in labels.items())}
        return self._first(PODS.collection_path(namespace), query)

    def list_node_events(self, name: str, reason: str) -> list[Json]:
        """Return the Events about the Node called ``name`` whose ``reason`` field equals ``reason``.

        Events are matched by Node name, so they may be about an earlier Node with the same name.
        """
        node_selector = f"involvedObject.kind=Node,involvedObject.name={escape_field_value(name)}"
        query = {"fieldSelector": f"{node_selector},reason={reason}"}
        return self._first(event_resource_of("v1").collection_path(names.EVENT_NAMESPACE), query)

    def patch_deployment(self, namespace: str, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a Deployment and return the patched Deployment.

        See :meth:`DrainApi.patch_deployment` for the errors.
        """
        # Distinguishing a failed `test` from a missing path would cost a second API call. After a
        # Conflict, the caller must read the Deployment and decide again in either case.
        return self.connection.patch(DEPLOYMENTS.object_path(name, namespace), ops, ask=False)

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event, with a timeout of one second. Return False if the Event already exists."""
        return ApiClient(self.connection).create_event(namespace, body)

    def _first(self, path: str, query: Mapping[str, str]) -> list[Json]:
        return list(islice(self.connection.items(path, query), MAX_LISTED))


def send_deployment_patch(api: DrainApi, write: PatchDeployment, observed: Json) -> None:
    """Patch a Deployment with ``write.annotations``, and restart it if ``write.restarted_at`` is set.

    The restart works like ``kubectl rollout restart`` with that timestamp. ``observed`` is the
    Deployment as the caller last read it. Raise Conflict if the Deployment has changed since then, and
    NotFound if it was deleted.
    """
    # The patch is computed from `observed`. A patch that would change nothing is not sent.
    operations = build_patch(
        observed, annotations=dict(write.annotations), restarted_at=write.restarted_at
    )
    if operations:
        api.patch_deployment(write.namespace, write.name, operations)


def event_body(announcement: DeploymentEvent) -> Json:
    """Return the manifest of a Kubernetes Event (events.k8s.io/v1) about a Deployment."""
    return {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        # The Event belongs in the Deployment's namespace.
        "metadata": {"name": announcement.name, "namespace": announcement.namespace},
        "action": "Drain",
        "reason": announcement.reason,
        "type": names.DRAIN_EVENTS[announcement.reason],
        "reportingInstance": names.DRAIN_CONTROLLER,
        "regarding": {
            "apiVersion": "apps/v1",
            "kind": names.DEPLOYMENT_KIND,
            "namespace": announcement.namespace,
            "name": announcement.regarding,
            "uid": announcement.regarding_uid,
        },
        **common_event_fields(announcement.at, announcement.note),
    }
