"""The API calls that the hook server makes to rotate nodes.

This module lists every API call of a rotation, and the RBAC rules of the hook server match this
list. Objects are passed as plain JSON. :mod:`hooks.cluster.connection` sends the requests.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from http import HTTPStatus
from itertools import islice
from typing import Final, Self

from hooks import names
from hooks.cluster.connection import NO_QUERY, PAGE_SIZE, Connection
from hooks.cluster.errors import AlreadyExists, Conflict, NotFound, Refused, TooManyRequests
from hooks.cluster.resources import (
    DEPLOYMENTS,
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    PODS,
    ROTATIONPOLICIES,
    Resource,
    escape_field_value,
    event_resource_of,
)
from hooks.cluster.responses import Json

EVENT_TIMEOUT: Final = 1.0
"""The timeout for creating one Event, in seconds."""
_DRY_RUN: Final = {"dryRun": "All"}
_EVICTIONS: Final = replace(PODS, plural="pods/eviction")
"""The resource under which evictions are counted."""
_POLICY_STATUS: Final = replace(ROTATIONPOLICIES, plural="rotationpolicies/status")


@dataclass(frozen=True, slots=True)
class BaseClient:
    """Sends the API calls that the rotation and the graceful drain both make.

    Each call raises a :class:`hooks.cluster.errors.ClusterError` if it fails.
    """

    connection: Connection

    def within(self, deadline: float) -> Self:
        """Return a copy of this client whose calls raise OutOfTime once ``deadline`` is reached.

        ``deadline`` is a value of ``time.monotonic``.
        """
        return replace(self, connection=self.connection.within(deadline))

    def briefly(self, seconds: float) -> Self:
        """Return a copy of this client whose API calls must all finish within ``seconds`` from now.

        If this client already has an earlier deadline, the copy keeps that deadline.
        """
        deadline = self.connection.clock() + seconds
        return self.within(min(self.connection.deadline, deadline))

    def get_node(self, name: str) -> Json | None:
        """Return the named Node, or None if it does not exist."""
        return self._get(NODES, name)

    def get_pod(self, namespace: str, name: str) -> Json | None:
        """Return the named Pod, or None if it does not exist."""
        return self._get(PODS, name, namespace)

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event. Return False if an Event with the same name already exists.

        The timeout is one second, so that an Event API that hangs leaves time for the following writes.
        """
        connection = self.briefly(EVENT_TIMEOUT).connection
        kind = event_resource_of(body["apiVersion"])
        try:
            with connection.count("create", kind):
                connection.create(kind.collection_path(namespace), body)
        except AlreadyExists:
            return False
        return True

    def patch_deployment(self, namespace: str, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a Deployment. Raise Conflict if it has changed, or NotFound."""
        # Distinguishing a failed `test` from a missing path would cost a second API call. After a
        # Conflict, the caller must read the Deployment and decide again in either case.
        with self.connection.count("patch", DEPLOYMENTS):
            return self.connection.patch(DEPLOYMENTS.object_path(name, namespace), ops, ask=False)

    def _get(self, kind: Resource, name: str, namespace: str | None = None) -> Json | None:
        try:
            with self.connection.count("get", kind):
                return self.connection.get(kind.object_path(name, namespace))
        except NotFound:
            return None


class ApiClient(BaseClient):
    """Sends the API calls of a NodePool sync."""

    def get_nodepool(self, name: str) -> Json | None:
        """Return the named NodePool, or None if it does not exist."""
        return self._get(NODEPOOLS, name)

    def get_nodeclaim(self, name: str) -> Json | None:
        """Return the named NodeClaim, or None if it does not exist."""
        return self._get(NODECLAIMS, name)

    def list_pods_on(self, node: str) -> list[Json]:
        """Return the Pods of all namespaces that are bound to the named Node."""
        query = {"fieldSelector": f"spec.nodeName={escape_field_value(node)}"}
        with self.connection.count("list", PODS):
            # An empty node name would select all unscheduled Pods.
            return list(self.connection.items(PODS.collection_path(), query)) if node else []

    def get_one(self, kind: Resource, name: str, namespace: str | None = None) -> Json | None:
        """Return the named object of the given kind, or None if it does not exist.

        Use this method for kinds that the hook server never writes, such as PersistentVolumes.
        """
        return self._get(kind, name, namespace)

    def list_all(
        self,
        kind: Resource,
        fields: str = "",
        most: int | None = None,
        *,
        namespace: str | None = None,
        labels: str = "",
    ) -> Iterable[Json]:
        """Yield the objects of a kind that match the field selector ``fields`` and the selector ``labels``.

        If ``most`` is given, yield at most that many objects. Without ``namespace``, list all namespaces.
        Each page is read when the iteration reaches it, so a long list is never in memory as a whole.
        """
        selectors = {"fieldSelector": fields, "labelSelector": labels}
        query = {key: value for key, value in selectors.items() if value}
        if most is not None and most < PAGE_SIZE:
            query["limit"] = str(most)
        # The call is counted even if the caller stops early.
        with self.connection.count("list", kind), suppress(GeneratorExit):
            yield from islice(self.connection.items(kind.collection_path(namespace), query), most)

    def patch_nodeclaim(self, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a NodeClaim and return the patched NodeClaim.

        Raise NotFound if the NodeClaim does not exist, and Conflict if a ``test`` operation fails.
        """
        with self.connection.count("patch", NODECLAIMS):
            return self.connection.patch(NODECLAIMS.object_path(name), ops)

    def patch_nodepool(self, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a NodePool and return it. Raise Conflict if a ``test`` operation fails."""
        with self.connection.count("patch", NODEPOOLS):
            return self.connection.patch(NODEPOOLS.object_path(name), ops)

    def patch_policy_status(self, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to the status of a RotationPolicy, and return the policy."""
        with self.connection.count("patch", _POLICY_STATUS):
            path = f"{ROTATIONPOLICIES.object_path(name)}/status"
            return self.connection.patch(path, ops, ask=False)

    def patch_node(self, name: str, ops: Sequence[Json], *, dry_run: bool = False) -> Json:
        """Apply a JSON Patch to a Node and return the patched Node. A dry run stores nothing.

        Raise NotFound if the Node does not exist, and Conflict if a ``test`` operation fails.
        """
        query = _DRY_RUN if dry_run else NO_QUERY
        with self.connection.count("patch", NODES):
            return self.connection.patch(NODES.object_path(name), ops, query=query)

    def patch_pod(
        self, namespace: str, name: str, ops: Sequence[Json], *, dry_run: bool = False
    ) -> Json:
        """Apply a JSON Patch to a Pod. Raise Conflict if it has changed, or NotFound."""
        query = _DRY_RUN if dry_run else NO_QUERY
        with self.connection.count("patch", PODS):
            return self.connection.patch(PODS.object_path(name, namespace), ops, query=query)

    def evict_pod(
        self, namespace: str, name: str, *, uid: str, dry_run: bool = False, can_wait: bool = False
    ) -> str:
        """Evict the Pod with this UID. Return why the eviction was denied, or "" if it was accepted.

        With ``can_wait``, the graceful drain never gives up waiting for the Pod's replacement.
        Raise Refused if the hook server lacks the permission to evict Pods.
        """
        path = f"{PODS.object_path(name, namespace)}/eviction"
        metadata: dict[str, object] = {"name": name, "namespace": namespace}
        if can_wait:
            metadata["annotations"] = {names.MOVE: names.TRUE}
        eviction = {
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": metadata,
            "deleteOptions": {"preconditions": {"uid": uid}},
        }
        # A denial is the usual answer to an eviction, so it is not counted as a failed call.
        with self.connection.count("create", _EVICTIONS):
            try:
                self.connection.create(path, eviction, _DRY_RUN if dry_run else NO_QUERY)
            except (NotFound, Conflict, TooManyRequests) as denial:
                return str(denial)
            except Refused as denial:
                if denial.is_by_rbac or denial.status == HTTPStatus.UNAUTHORIZED:
                    raise
                return denial.message
        return ""

    def delete_nodeclaim(self, name: str, *, uid: str, resource_version: str) -> None:
        """Delete a NodeClaim, provided that its UID and resourceVersion match.

        Raise NotFound if the NodeClaim does not exist, and Conflict if either value differs.
        """
        with self.connection.count("delete", NODECLAIMS):
            path = NODECLAIMS.object_path(name)
            self.connection.delete(path, uid=uid, resource_version=resource_version)

    def delete_pod(
        self,
        namespace: str,
        name: str,
        *,
        uid: str,
        version: str | None = None,
        dry_run: bool = False,
    ) -> None:
        """Delete a Pod. Raise NotFound if it is gone, and Conflict if its UID or resourceVersion differs."""
        path = PODS.object_path(name, namespace)
        with self.connection.count("delete", PODS):
            self.connection.delete(path, uid=uid, resource_version=version, dry_run=dry_run)
