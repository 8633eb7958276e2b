"""Counts the calls to the API server by verb, resource and result.

This module defines the values of the ``result`` label. :mod:`hooks.cluster.verbs` makes the calls.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Final, TypeVar

from hooks.cluster import errors
from hooks.cluster.resources import Resource
from hooks.cluster.responses import Json
from hooks.cluster.verbs import Api
from hooks.telemetry.metrics import Metrics

T = TypeVar("T")

OK: Final = "ok"
NOT_FOUND: Final = "notFound"
ALREADY_EXISTS: Final = "alreadyExists"
RESULTS: Final = (
    (errors.NotFound, NOT_FOUND),
    (errors.AlreadyExists, ALREADY_EXISTS),
    (errors.Conflict, "conflict"),
    (errors.NotServed, "notServed"),
    (errors.Refused, "refused"),
    (errors.OutOfTime, "outOfTime"),
    (errors.ClusterError, "unavailable"),
)
"""The value of the ``result`` label for each exception class. The first matching entry is used."""


@dataclass(frozen=True, slots=True)
class CountedApi:
    """Wraps a :class:`hooks.cluster.verbs.Api` and counts every API call in the Prometheus metrics."""

    api: Api
    metrics: Metrics

    def within(self, deadline: float) -> CountedApi:
        """Return a copy of this client whose calls raise OutOfTime once ``deadline`` is reached.

        ``deadline`` is a value of ``time.monotonic``.
        """
        return replace(self, api=self.api.within(deadline))

    def briefly(self, seconds: float) -> CountedApi:
        """Return a copy of this client whose API calls must all finish within ``seconds`` from now.

        If this client already has an earlier deadline, the copy keeps that deadline.
        """
        return replace(self, api=self.api.briefly(seconds))

    def get_nodepool(self, name: str) -> Json | None:
        """Return the named NodePool, or None if it does not exist, and count the API call."""
        return self._read("nodepools", lambda: self.api.get_nodepool(name))

    def get_nodeclaim(self, name: str) -> Json | None:
        """Return the named NodeClaim, or None if it does not exist, and count the API call."""
        return self._read("nodeclaims", lambda: self.api.get_nodeclaim(name))

    def get_node(self, name: str) -> Json | None:
        """Return the named Node, or None if it does not exist, and count the API call."""
        return self._read("nodes", lambda: self.api.get_node(name))

    def get_pod(self, namespace: str, name: str) -> Json | None:
        """Return the named Pod, or None if it does not exist, and count the API call."""
        return self._read("pods", lambda: self.api.get_pod(namespace, name))

    def list_pods_on(self, node: str) -> list[Json]:
        """Return the Pods that are bound to the named Node, and count the API call."""
        return self._count("list", "pods", lambda: self.api.list_pods_on(node))

    def get_one(self, kind: Resource, name: str, namespace: str | None = None) -> Json | None:
        """Return the named object of a kind, or None if it does not exist, and count the API call."""
        return self._read(kind.plural, lambda: self.api.get_one(kind, name, namespace))

    def list_all(
        self,
        kind: Resource,
        fields: str = "",
        most: int | None = None,
        *,
        namespace: str | None = None,
        labels: str = "",
    ) -> list[Json]:
        """Return the objects of a kind that match the given selectors, and count the API call.

        If ``most`` is given, return at most that many objects.
        """
        return self._count(
            "list",
            kind.plural,
            lambda: self.api.list_all(kind, fields, most, namespace=namespace, labels=labels),
        )

    def patch_nodeclaim(self, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a NodeClaim, count the API call, and return the patched NodeClaim."""
        return self._count("patch", "nodeclaims", lambda: self.api.patch_nodeclaim(name, ops))

    def patch_node(self, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a Node, count the API call, and return the patched Node."""
        return self._count("patch", "nodes", lambda: self.api.patch_node(name, ops))

    def delete_nodeclaim(self, name: str, *, uid: str, resource_version: str) -> None:
        """Delete a NodeClaim if its UID and resourceVersion match, and count the API call."""
        self._count(
            "delete",
            "nodeclaims",
            lambda: self.api.delete_nodeclaim(name, uid=uid, resource_version=resource_version),
        )

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event and count the API call. Return False if the Event already exists."""
        return self._count(
            "create",
            "events",
            lambda: self.api.create_event(namespace, body),
            lambda created: OK if created else ALREADY_EXISTS,
        )

    def _read(self, resource: str, call: Callable[[], Json | None]) -> Json | None:
        return self._count("get", resource, call, read_result_of)

    def _count(
        self,
        verb: str,
        resource: str,
        call: Callable[[], T],
        result: Callable[[T], str] = lambda _: OK,
    ) -> T:
        return call_and_count(self.metrics, verb, resource, call, result)


def read_result_of(found: Json | None) -> str:
    """Return the value of the ``result`` metric label for an API call that read one object.

    ``found`` is the object that was read. The value is ``notFound`` if ``found`` is None, and
    ``ok`` otherwise.
    """
    return NOT_FOUND if found is None else OK


def call_and_count(
    metrics: Metrics,
    verb: str,
    resource: str,
    call: Callable[[], T],
    result: Callable[[T], str] = lambda _: OK,
) -> T:
    """Run ``call``, which makes one Kubernetes API request, count the request, and return the response.

    The function ``result`` turns the response into the counter's ``result`` label, such as ``ok`` or
    ``notFound``. If ``call`` raises a ClusterError, count the failure and raise the error again.
    """
    try:
        response = call()
    except errors.ClusterError as error:
        # RESULTS gives the value of the `result` label for each type of error.
        kind = next(label for kind, label in RESULTS if isinstance(error, kind))
        metrics.count_api_call(verb, resource, kind)
        raise
    metrics.count_api_call(verb, resource, result(response))
    return response
