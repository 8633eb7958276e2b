"""Defines the API calls of the graceful drain, and builds its Deployment patches and Events.

This module lists every API call of the graceful drain. The RBAC rules of the eviction webhook and
the hook server match this list. Objects are passed as plain JSON.

:mod:`hooks.drain` decides what to write and when, and :mod:`hooks.cluster.connection` sends the
requests.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from hooks import names
from hooks.cluster.connection import PAGE_SIZE
from hooks.cluster.events import common_event_fields
from hooks.cluster.patches import build_patch
from hooks.cluster.resources import (
    DEPLOYMENTS,
    PERSISTENTVOLUMECLAIMS,
    PODS,
    REPLICASETS,
    escape_field_value,
    event_resource_of,
)
from hooks.cluster.responses import Json
from hooks.cluster.verbs import ApiClient, BaseClient
from hooks.drain.writes import DeploymentEvent, PatchDeployment

MAX_LISTED: Final = PAGE_SIZE
"""The most objects that a list returns. The lists are about a Deployment with one replica, or one Node."""


class DrainApiClient(BaseClient):
    """Sends the API calls with which noderotation restarts a Deployment instead of evicting its Pod."""

    def get_replicaset(self, namespace: str, name: str) -> Json | None:
        """Return the named ReplicaSet, or None if it does not exist."""
        return self._get(REPLICASETS, name, namespace)

    def get_deployment(self, namespace: str, name: str) -> Json | None:
        """Return the named Deployment, or None if it does not exist."""
        return self._get(DEPLOYMENTS, name, namespace)

    def list_labelled_pods(self, namespace: str, labels: Mapping[str, str]) -> list[Json]:
        """Return the first :data:`MAX_LISTED` Pods of a namespace that have all of the given labels."""
        selector = ",".join(f"{key}={value}" for key, value in labels.items())
        api = ApiClient(self.connection)
        return list(api.list_all(PODS, most=MAX_LISTED, namespace=namespace, labels=selector))

    def list_running_pods(self, namespace: str, selector: str, most: int) -> list[Json]:
        """Return the first ``most`` Pods of a namespace that are running and match the label selector."""
        api = ApiClient(self.connection)
        return list(
            api.list_all(PODS, "status.phase=Running", most, namespace=namespace, labels=selector)
        )

    def get_volume_claim(self, namespace: str, name: str) -> Json | None:
        """Return the named PersistentVolumeClaim, or None if it does not exist."""
        return self._get(PERSISTENTVOLUMECLAIMS, name, namespace)

    def list_node_events(self, name: str, reason: str) -> list[Json]:
        """Return the Events about the Node called ``name`` whose ``reason`` field equals ``reason``.

        Events are matched by Node name, so they may be about an earlier Node with the same name.
        """
        node_selector = f"involvedObject.kind=Node,involvedObject.name={escape_field_value(name)}"
        fields = f"{node_selector},reason={reason}"
        return list(
            ApiClient(self.connection).list_all(
                event_resource_of("v1"), fields, MAX_LISTED, namespace=names.EVENT_NAMESPACE
            )
        )

    def patch_pod(self, namespace: str, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a Pod, with the same result and errors as :meth:`patch_deployment`."""
        with self.connection.count("patch", PODS):
            return self.connection.patch(PODS.object_path(name, namespace), ops, ask=False)


def send_deployment_patch(api: DrainApiClient, write: PatchDeployment, observed: Json) -> None:
    """Patch a Deployment with ``write.annotations``, and restart it if ``write.restarted_at`` is set.

    The restart works like ``kubectl rollout restart`` with that timestamp. ``observed`` is the
    Deployment as the caller last read it. Raise Conflict if the Deployment has changed since then, and
    NotFound if it was deleted.
    """
    # The patch is computed from `observed`. A patch that would change nothing is not sent.
    operations = build_patch(
        observed, annotations=dict(write.annotations), restarted_at=write.restarted_at
    )
    if write.ignores_status and (annotations := observed["metadata"].get("annotations")):
        unchanged = {"op": "test", "path": "/metadata/annotations", "value": annotations}
        operations = [
            unchanged if each["path"] == "/metadata/resourceVersion" else each
            for each in operations
        ]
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
