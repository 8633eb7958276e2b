"""A client that can read a cluster and try out writes, but cannot change anything.

Every request other than a GET is built by :meth:`DryRunClient._dry_run`, which always adds the dry-run
option. The API server then runs authorization and admission as usual, and stores nothing.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final
from urllib.parse import urlencode

from hooks.cluster.admin import server_time
from hooks.cluster.connection import FIELD_MANAGER, JSON, JSON_PATCH, NO_QUERY, OK, Connection
from hooks.cluster.errors import ClusterError
from hooks.cluster.impersonation import IMPERSONATE_USER
from hooks.cluster.reader import ApiReader
from hooks.cluster.responses import Json, error_of, json_object
from hooks.cluster.transport import Request, Response
from hooks.cluster.verbs import ApiClient
from hooks.rotation.model.reader import Reader

_DRY_RUN: Final = "All"
PROXY_TIMEOUT: Final = 4.0
"""The seconds to wait for the API server's proxy, which hangs if a firewall drops its packets."""


@dataclass(frozen=True, slots=True)
class DryRunResult:
    """The API server's response to a dry run. ``error`` is None if the request was admitted."""

    error: ClusterError | None
    body: Json
    warnings: str = ""
    """The Warning headers, which admission webhooks can add even to a refusal."""


class DryRunClient:
    """Reads objects, and sends writes as server-side dry runs.

    A write impersonates the user ``as_user``, or uses the caller's own identity if that is empty. All
    methods raise a ClusterError if the API server does not respond.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def server_time(self) -> datetime | None:
        """Return the time on the API server, or None if it sends none."""
        return server_time(self._connection)

    def get(self, path: str, query: Mapping[str, str] = NO_QUERY) -> Json:
        """Return the object at an API path."""
        return self._connection.get(path, query)

    def first(self, path: str, most: int, *, labels: str = "", fields: str = "") -> list[Json]:
        """Return at most ``most`` objects of a collection that match the label and field selectors."""
        selectors = {"labelSelector": labels, "fieldSelector": fields}
        query = {key: value for key, value in selectors.items() if value} | {"limit": str(most)}
        items = self._connection.items(path, query)
        return [item for _, item in zip(range(most), items, strict=False)]

    def text(self, path: str) -> str:
        """Return the text at an API path, such as a Pod's metrics behind the API server's proxy."""
        response = self.proxied(path)
        if response.status not in OK:
            raise error_of(path, response.status, response.body)
        return response.body.decode(errors="replace")

    def proxied(self, path: str) -> Response:
        """Return the response to a GET through the API server's proxy, whatever its status."""
        impatient = self._connection.within(self._connection.clock() + PROXY_TIMEOUT)
        return _send(impatient, "GET", path, {"Accept": "*/*"})

    def reader(self, namespace: str) -> Reader:
        """Return the reader that the rotation logic uses. ``namespace`` has the placeholder Pods."""
        return ApiReader(ApiClient(self._connection), namespace)

    def create(self, path: str, body: Json, *, as_user: str = "") -> DryRunResult:
        """Try to create an object in the collection at ``path``."""
        return self._dry_run("POST", path, body, as_user)

    def update(self, path: str, body: Json, *, as_user: str = "") -> DryRunResult:
        """Try to replace the object at ``path``."""
        return self._dry_run("PUT", path, body, as_user)

    def patch(self, path: str, ops: Sequence[Json], *, as_user: str = "") -> DryRunResult:
        """Try to apply a JSON Patch to the object at ``path``."""
        return self._dry_run("PATCH", path, list(ops), as_user)

    def delete(self, path: str, *, uid: str, as_user: str = "") -> DryRunResult:
        """Try to delete the object at ``path``, provided that it has the given UID."""
        options = {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": uid}}
        return self._dry_run("DELETE", path, options, as_user)

    def _dry_run(
        self, method: str, path: str, body: Json | list[Json], as_user: str
    ) -> DryRunResult:
        if "?" in path or "#" in path:
            raise ValueError(f"the path {path!r} would hide the dry-run option")
        if method == "DELETE" and isinstance(body, dict):
            # If a DELETE has a body, the API server ignores the options in the query.
            body = {**body, "dryRun": [_DRY_RUN]}
        headers = {"Accept": JSON, "Content-Type": JSON_PATCH if method == "PATCH" else JSON}
        query = {"dryRun": _DRY_RUN, **(FIELD_MANAGER if method == "PATCH" else NO_QUERY)}
        if as_user:
            headers[IMPERSONATE_USER] = as_user
        response = _send(
            self._connection,
            method,
            f"{path}?{urlencode(query)}",
            headers,
            json.dumps(body).encode(),
        )
        warnings = response.headers.get("Warning", "")
        if response.status in OK:
            return DryRunResult(None, json_object(response.body), warnings)
        error = error_of(path, response.status, response.body)
        return DryRunResult(error, {}, warnings)


def _send(
    connection: Connection,
    method: str,
    path: str,
    headers: Mapping[str, str],
    payload: bytes | None = None,
) -> Response:
    headers = {**headers, "User-Agent": "noderotation"}
    return connection.send(Request(method, f"{connection.host}{path}", headers, payload))
